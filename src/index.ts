// Owns: what the package offers to programs: a node inside a process, the client, plugins. Names only.

// This comes first, so that a bundled copy explains itself before one of its dependencies fails.
import "./base/version.ts";

export { createNode } from "./embed.ts";
export type { EmbeddedNode, EmbedOptions } from "./embed.ts";
export { createWorker } from "./workernode.ts";
export type { RunningWorker, WorkerEnd, WorkerOptions } from "./workernode.ts";
export { alertForms, createClient, PawlError } from "./client/index.ts";
export type { AlertForm, Client, ClientOptions, ErrorCode, NewJob, Outcome } from "./client/index.ts";
export { definePlugin } from "./worker/plugin.ts";
export type { Handler, HandlerContext, HandlerNews, Plugin } from "./worker/plugin.ts";
export { GiveUp, Retry, StepError } from "./handler/errors.ts";
export type { RetryOptions } from "./handler/errors.ts";
export type { StepContext, StepFunctions } from "./handler/workflow-types.ts";
export type { FollowedRun } from "./handler/context.ts";
