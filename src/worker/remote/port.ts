// Owns: what the thread that speaks to the cluster and the one that runs executions say to each other.

import type { ErrorCode } from "../../base/errors.ts";
import type { MemberFrame, OutputFrame, WorkerFrame, WorkerHello } from "./messages.ts";

export type ThreadOptions = {
  readonly servers: readonly string[];
  readonly token: string;
  readonly tokenFile: string | undefined;
  readonly ca: string | undefined;
  readonly about: Omit<WorkerHello, "birth" | "turn" | "newest" | "held">;
};

export type ToThread =
  /** Where they are to be answered, "outputs_left" says that a member has taken them. */
  | { readonly kind: "outputs"; readonly outputs: readonly OutputFrame[]; readonly isAnswered: boolean }
  | Extract<WorkerFrame, { kind: "results" | "save" | "investigate" }>
  /** It takes nothing new. */
  | { readonly kind: "leaving" }
  /** Nothing runs any more: what has ended is to reach the log within this time. Answered by "left". */
  | { readonly kind: "leave"; readonly patienceMs: number };

export type FromThread =
  | { readonly kind: "attached"; readonly clusterId: string }
  | Extract<MemberFrame, { kind: "start" | "stop" | "saved" | "heard" | "findings" }>
  | { readonly kind: "outputs_left" }
  | { readonly kind: "warn"; readonly text: string }
  | { readonly kind: "failed"; readonly code: ErrorCode; readonly message: string }
  /** Results that no member has acknowledged. */
  | { readonly kind: "left"; readonly unsettled: number };
