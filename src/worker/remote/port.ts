// Messages between a worker's connection thread and its main thread, which runs the executions.

import type { ErrorCode } from "../../base/errors.ts";
import type { MemberFrame, OutputFrame, WorkerFrame, WorkerHello } from "./messages.ts";
import type { ReplyFrame, RequestFrame } from "./requests.ts";

export type ThreadOptions = {
  readonly servers: readonly string[];
  readonly remembered: readonly string[];
  readonly token: string;
  readonly tokenFile: string | undefined;
  readonly ca: string | undefined;
  readonly pool?: string | undefined;
  readonly shellUser?: string | undefined;
  readonly about: Omit<WorkerHello, "birth" | "turn" | "newest" | "held">;
};

export type ToThread =
  /** If `isAnswered` is set, the thread responds with "outputs_left" once a member has received the output. */
  | { readonly kind: "outputs"; readonly outputs: readonly OutputFrame[]; readonly isAnswered: boolean }
  | Extract<WorkerFrame, { kind: "results" }>
  | RequestFrame
  | { readonly kind: "withdrawn"; readonly types: readonly string[] }
  /** The worker takes no new work. */
  | { readonly kind: "leaving" }
  /** All attempts have ended. The thread waits up to `patienceMs` for their results to commit, then responds with "left". */
  | { readonly kind: "leave"; readonly patienceMs: number };

export type FromThread =
  | { readonly kind: "attached"; readonly clusterId: string }
  | Extract<MemberFrame, { kind: "start" | "stop" | "heard" }>
  /** There is no `frame` if the request wasn't sent, because the worker isn't attached to a member that can handle it. */
  | { readonly kind: "reply"; readonly id: number; readonly frame?: ReplyFrame }
  | { readonly kind: "members"; readonly urls: readonly string[] }
  | { readonly kind: "outputs_left" }
  | { readonly kind: "warn"; readonly text: string }
  | { readonly kind: "failed"; readonly code: ErrorCode; readonly message: string }
  /** `unsettled` counts the results that no member has acknowledged. */
  | { readonly kind: "left"; readonly unsettled: number };
