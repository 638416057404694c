// API types for the per-node status of a job that runs on every node.

import type * as answers from "../api/answers.ts";
import type { Shape } from "./derive.ts";

/** `reason`: why the node has no copy. */
export type JobCopy = NonNullable<JobCopies["nodes"]>[number];

/** `text` is a summary, like "9 of 10, web7 failed". List responses omit `nodes`. */
export type JobCopies = NonNullable<Shape<typeof answers.job>["copies"]>;
