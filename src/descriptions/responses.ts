// The API's responses that are put into words here, derived from the route schemas.

import type * as answers from "../api/answers.ts";
import type { Shape } from "../protocol/derive.ts";

export type DescribedJob = Shape<typeof answers.jobs>[number];
export type DescribedRun = Shape<typeof answers.execution>;
export type DescribedLetter = Shape<typeof answers.deadLetters>[number];
