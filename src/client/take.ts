// Request and response types for HTTP workers. docs/http-workers.md explains each field.

import type { Static } from "typebox";
import type * as schemas from "../api/workers/take-schemas.ts";

export type TakeResult = NonNullable<TakeRequest["results"]>[number];
export type TakeRequest = Static<typeof schemas.takeRequest>;
export type TakenAttempt = TakeAnswer["attempts"][number];
export type TakeAnswer = Static<typeof schemas.takeResponse>;
