// The schema of a workflow's open waits and unread signals, as executions and results show them.

import Type from "typebox";
import { callKinds, waitKinds } from "../definition/workflows.ts";
import { limits } from "../limits.ts";
import { count, instant, text } from "./schema-parts.ts";

const wait = Type.Object({
  name: text,
  kind: Type.Enum([...waitKinds], { description: "A retry is the backoff of a step" }),
  start_time: instant,
  until: Type.Optional(instant),
  tries: Type.Optional(count),
  topics: Type.Optional(Type.Array(text)),
  job_id: Type.Optional(Type.String({ description: "The child. A call without one is a stop, which waits for all descendants" })),
  error: Type.Optional(Type.String({ description: "Why the step's last try failed, or why the child can't be created yet" })),
});

export const openWaits = Type.Optional(
  Type.Array(wait, { description: "What a workflow waits for, earliest deadline first. Only a single execution lists more than 20" }),
);

const signal = Type.Object({
  topic: text,
  time: Type.Optional(instant),
  value: Type.Optional(Type.String({ description: "As JSON text. Requires jobs:payload, and an unfinished run or a dead letter" })),
});

export const unreadSignals = Type.Optional(Type.Array(signal, { description: "Oldest first" }));

const stoppedCall = Type.Object(
  { kind: Type.Enum([...callKinds]), name: Type.String({ maxLength: limits.stepNameMaxBytes }), unknown: Type.Optional(Type.Boolean()) },
  { additionalProperties: false },
);

export const stoppedCalls = Type.Optional(
  Type.Array(stoppedCall, { maxItems: limits.stepsMax, description: "Makes a `sleep` a stop, which ends these calls. Needs `can_stop`" }),
);
