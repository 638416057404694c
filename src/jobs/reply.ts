// Owns: what apply answers to a caller's command. The same on every replica; only the proposer passes it on.

import type { Receipt } from "./results.ts";
import type { WorkflowNews } from "../definition/workflows.ts";
import type { RepeatedWork } from "../definition/actions.ts";
import { refusal, worded, type NamedRefusal, type RefusalValues, type WordedRefusal } from "./refusals.ts";
import type { RefusalName } from "./refusal-table.ts";

/** Order is part of the stored form of Idempotency-Keys. */
export const doneWords = [
  "submitted", "updated", "cancelled", "paused", "resumed", "triggered", "cancelling", "confirmed", "changed", "lowered",
  "redriven", "put_aside", "muted", "saved", "begun", "woken", "summarizing", "signalled",
] as const;

/** A job of a batch that was refused: its place in the batch, from 0. */
export type RefusedJob = NamedRefusal & { readonly at: number };

/** The order is part of the stored form of Idempotency-Keys. "submitted" means that the existing job had been deleted. */
export const existingWords = ["submitted", "kept", "replaced", "unchanged"] as const;

/** A job of a batch whose id was in use (H28). */
export type ExistingJob = { readonly at: number; readonly status: (typeof existingWords)[number] } & Omit<Receipt, "index">;

/** The response to the write of a workflow at this place in its batch. */
export type StepNews = WorkflowNews & { readonly at: number };

export type Reply =
  | {
      readonly kind: "done";
      readonly status: (typeof doneWords)[number];
      readonly jobId: string | undefined;
      readonly sequence: number | undefined;
      readonly index: number;
      /** Of a batch of jobs. */
      readonly refused?: readonly RefusedJob[];
      readonly existing?: readonly ExistingJob[];
      readonly news?: readonly StepNews[];
      /** Every job was refused, so its Idempotency-Key stays free, as after any other refusal. */
      readonly isVoid?: true;
      /** The name under which `pawl apply` manages the job. */
      readonly managedBy?: string;
      readonly repeats?: RepeatedWork;
      /** Of a redrive, an update or setting aside. Since state version 6. */
      readonly warning?: string;
    }
  | (NamedRefusal & { readonly kind: "refused" })
  /** What the command was computed from has changed: the leader computes it again (H1). */
  | { readonly kind: "stale" };

export const stale: Reply = { kind: "stale" };

export function refused<Name extends RefusalName>(name: Name, ...values: RefusalValues<Name>): Reply {
  return { kind: "refused", ...refusal(name, ...values) };
}

export function refusedJob(at: number, { kind: _, ...why }: Extract<Reply, { kind: "refused" }>): RefusedJob {
  return { at, ...why };
}

/** What a worker is told about its writes of steps. */
export function verdictsOf(
  reply: { readonly refused?: readonly RefusedJob[] | undefined; readonly news?: readonly StepNews[] | undefined },
): (StepNews | (WordedRefusal & { readonly at: number }))[] {
  return [...(reply.refused ?? []).map((each) => ({ at: each.at, ...worded(each) })), ...(reply.news ?? [])];
}

/** Of a membership entry, which the state only counts. */
export function changedMembers(index: number): Reply {
  return { kind: "done", status: "changed", jobId: undefined, sequence: undefined, index };
}
