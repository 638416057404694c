// API types for the per-node status of a job that runs on every node.

import type * as answers from "../api/answers.ts";
import type { Shape } from "../protocol/derive.ts";

/** One node's copy of the job. If the node has no copy, `reason` says why. */
export type JobCopy = NonNullable<JobCopies["nodes"]>[number];

/** `text` is a summary, like "9 of 10, web7 failed". List responses omit `nodes`. */
export type JobCopies = NonNullable<Shape<typeof answers.job>["copies"]>;
