// API types for execution output.

import type * as answers from "../api/answers.ts";
import type { LastStatus } from "./types.ts";
import type { Shape } from "../protocol/derive.ts";

export type Output = Shape<typeof answers.outputs>[number];

/** A chunk of new output or, as the last item, the execution's final status. */
export type FollowedOutput = { attempt: number; stream: Output["stream"]; text: string } | { status: LastStatus };
