// Declares each request that a remote worker can send to its member. The frame types, the wire format and both of the worker's threads
// follow this table, and api/workers/websockets.ts must serve every row.

import type { ErrorCode } from "../../base/errors.ts";
import type { StepWrite } from "../../definition/steps.ts";
import type { StoreVerdicts } from "../../handler/step-batches.ts";
import type { SavedProgress } from "../../jobs/about.ts";
import type { EndedTokens, PodWrite } from "../../jobs/pods/types.ts";
import type { ProgressReport, StepReport } from "../../jobs/results.ts";
import type { AlertFindings } from "../alerts/context.ts";

const saved = { kind: "saved", code: 23, fields: {} as { error?: { code: ErrorCode; message: string } | undefined } } as const;
const findings = { kind: "findings", code: 25, fields: {} as { findings?: AlertFindings | undefined } } as const;
/** Without `refused`, the outcome is unknown, and the worker sends the steps again. */
const stored = { kind: "stored", code: 26, fields: {} as { refused?: StoreVerdicts | undefined } } as const;
const ended = { kind: "ended", code: 27, fields: {} as { found?: EndedTokens | undefined } } as const;

/** `code` is a frame's first byte, and `fields` only carries a type. */
export const requests = {
  save: { code: 5, reply: saved, fields: {} as { executionId: string; token: number } & SavedProgress },
  investigate: { code: 7, reply: findings, fields: {} as { executionId: string; withinMs: number } },
  progress: { code: 9, reply: undefined, fields: {} as ProgressReport },
  steps: { code: 10, reply: stored, fields: {} as { writes: readonly StepWrite[] } },
  pod: { code: 11, reply: saved, fields: {} as { write: PodWrite } },
  tokens: { code: 12, reply: ended, fields: {} as { tokens: readonly string[] } },
  currentStep: { code: 13, reply: undefined, fields: {} as StepReport },
  targets: { code: 14, reply: undefined, fields: {} as { targets: readonly string[] } },
} as const;

export type RequestKind = keyof typeof requests;
export type RequestFields<Kind extends RequestKind> = (typeof requests)[Kind]["fields"];
type Reply<Kind extends RequestKind> = NonNullable<(typeof requests)[Kind]["reply"]>;
export type ReplyFields<Kind extends RequestKind> = Reply<Kind>["fields"];

/** A reply has the `id` of its request. */
export type RequestFrame = { [Kind in RequestKind]: { readonly kind: Kind; readonly id?: number } & RequestFields<Kind> }[RequestKind];
export type ReplyFrame = {
  [Kind in RequestKind]: { readonly kind: Reply<Kind>["kind"]; readonly id: number } & ReplyFields<Kind>;
}[RequestKind];
