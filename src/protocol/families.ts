// The parts of responses that say what a change means for a job's earlier work and for its relatives.

import Type, { type TInteger, type TOptional } from "typebox";
import { count, errorReason, instant, text } from "./schema-parts.ts";

export const changeWarning = Type.Optional(Type.String({ description: "The change was made, but may repeat or undo work" }));
export const jobWarnings = Type.Optional(Type.Array(Type.Object({ job_id: text, message: text })));

const some = (description: string): TOptional<TInteger> => Type.Optional(Type.Integer({ minimum: 1, description }));

export const cancelEffects = Type.Optional(
  Type.Object(
    {
      hooks: some("Its own onCancel hooks"),
      descendants: some("Unfinished descendants, which are cancelled too. The count stops at about 10,000 for each run"),
      descendant_hooks: some("Their onCancel hooks"),
      possible_hooks: some("Further onCancel hooks, of running attempts that can still end by themselves"),
      parents: some("Calls that throw JobFailed in a parent that goes on"),
      group_items: some("Items that their summary no longer waits for"),
    },
    { description: "What follows if you cancel this run, delete this job, or restart or set aside this dead letter" },
  ),
);

const ancestors = Type.Optional(
  Type.Array(
    Type.Object({
      job_id: text,
      job_type: text,
      call: text,
      resumes: Type.Boolean({ description: "It has failed, and resuming it resumes the child of that call" }),
    }),
    { description: "The workflows above a child, nearest first. Like cancel_effects, only with actions=true for jobs that you name" },
  ),
);

export const relatives = {
  display_name: Type.Optional(
    Type.String({ description: 'For people, like "order 1009 / label". Only with actions=true for jobs that you name' }),
  ),
  belongs_to: Type.Optional(
    Type.Object(
      { job_id: text, display_name: text, role: Type.String({ description: "What this job is to that one: child, hook or item" }) },
      { description: "A child's workflow, a hook's job, or the summary of an item's group. Only with display_name" },
    ),
  ),
  ancestors,
};

export const children = Type.Optional(
  Type.Array(
    Type.Object({
      job_id: text,
      name: text,
      state: Type.String({ description: "Its detail, or else its status" }),
      error: Type.Optional(text),
      held_back: Type.Optional(Type.String({ description: "Why it doesn't start" })),
      start_time: Type.Optional(instant),
      next_attempt_at: Type.Optional(instant),
    }),
    { description: "The current state of each child whose call hasn't succeeded" },
  ),
);

const refusal = Type.Object({ code: text, message: text, reason: errorReason });

export const redriveAdvice = {
  needs_force: Type.Optional(Type.String({ description: "Why its work may have been undone, so that a redrive needs `force`" })),
  may_be_undone: Type.Optional(Type.String({ description: "As `needs_force`. Before state version 8, it may apply only in bulk" })),
  final_failure: Type.Optional(Type.String({ description: "The failed step or call, if resuming wouldn't run it again" })),
  needs_retry: Type.Optional(Type.Array(text, { description: "Calls whose work can only start over, if `retry` names them" })),
  redrive_warning: Type.Optional(Type.String({ description: "What to know before you redrive or resume it" })),
  restart_warning: Type.Optional(Type.String({ description: "What to know before you redrive it afresh" })),
  cancel_effects: cancelEffects,
  aside_warning: Type.Optional(Type.String({ description: "What setting it aside means for its parent" })),
  held_descendants: Type.Optional(Type.Array(text, { description: "Up to ten descendants that are held until a resume or a wake" })),
  has_on_cancel: Type.Optional(Type.Boolean({ description: "Of a workflow: whether it has an onCancel hook" })),
  on_failure: Type.Optional(
    Type.Object({ status: text, ended_at: Type.Optional(instant) }, { description: "The state of its onFailure hook" }),
  ),
  refusal: Type.Optional(Type.Union([refusal, Type.Null()], { description: "Only with `preview`. Null if the job would run" })),
};

export const operationAdvice = {
  force: Type.Optional(Type.Boolean()),
  final: Type.Optional(Type.Boolean()),
  warnings: jobWarnings,
  left_running: Type.Optional(
    Type.Integer({ minimum: 0, description: "Cancelled jobs whose attempts still run. `done` gets those that then don't complete" }),
  ),
  released_summaries: Type.Optional(
    Type.Object(
      { count, job_ids: Type.Array(text) },
      { description: "Summaries that run because it cancelled their last items. It names the first ten" },
    ),
  ),
};
