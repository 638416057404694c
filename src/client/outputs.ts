// Owns: the shapes of what executions wrote, as the API answers it.

import type * as answers from "../api/answers.ts";
import type { LastStatus } from "./types.ts";
import type { Shape } from "./derive.ts";

export type Output = Shape<typeof answers.outputs>[number];

/** What was written since the last one, and at last how the execution ended. */
export type FollowedOutput = { attempt: number; stream: Output["stream"]; text: string } | { status: LastStatus };
