// How a job that runs on every node fares on each of them, as the API answers it.

import type * as answers from "../api/answers.ts";
import type { Shape } from "./derive.ts";

/** `reason`: why the node has no copy. */
export type JobCopy = NonNullable<JobCopies["nodes"]>[number];

/** `text` sums it up, like "9 of 10, web7 failed". Lists leave `nodes` out. */
export type JobCopies = NonNullable<Shape<typeof answers.job>["copies"]>;
