// The `details` of a job, as the API sends them.

import Type from "typebox";
import { hookNames } from "../base/abilities.ts";
import { count, instant, text } from "./schema-parts.ts";

const optional = Type.Optional;
const outcomes = ["completed", "failed", "cancelled", "unknown", "missed", "skipped"] as const;
const status = Type.Enum(["scheduled", "waiting", "running", "retrying", "sleeping", "paused", ...outcomes]);

export const currentStep = optional(
  Type.Object({ name: text, started_at: instant }, { description: "The oldest step that has run a second" }),
);
export const itemCursor = optional(Type.String({ description: "In a list by time: the `cursor` that continues after this item" }));

export const jobDetails = Type.Object(
  {
    status,
    payload: optional(Type.Unknown({ description: "Needs jobs:payload" })),
    superseded: optional(Type.Boolean({ description: "The job has changed or run again since this run" })),
    created_at: instant,
    due_at: optional(instant),
    started_at: optional(instant),
    first_started_at: optional(instant),
    finished_at: optional(instant),
    next_run_at: optional(instant),
    attempts: optional(count),
    error: optional(text),
    waiting_for: optional(text),
    parent_id: optional(text),
    outcome: optional(Type.Enum([...outcomes], { description: "How the run ended. From here on, fields need executions:read" })),
    result: optional(Type.Unknown()),
    result_omitted: optional(text),
    progress: optional(Type.Unknown()),
    current_step: currentStep,
    hook: optional(Type.Object({ name: Type.Enum(hookNames), id: text, status, error: optional(text), waiting_for: optional(text) })),
    dead_letter: optional(Type.Object({ error: text, failed_at: instant, superseded: Type.Boolean() })),
  },
  { description: "With details=true: the job and its current run" },
);
