// Owns: the routes of executions and of their output. Output stays on the node that ran the attempt; the backend fetches it.

import { PawlError } from "../base/errors.ts";
import * as answers from "./answers.ts";
import type { Requester } from "./access/authentication.ts";
import type { Consistency } from "../jobs/views.ts";
import type { Backend, OutputPart } from "./backend.ts";
import { changed } from "./responses/change-result.ts";
import type { FollowedOutputs } from "./routes/follow-output.ts";
import { presentExecution } from "./present.ts";
import { PREFIX, route } from "./registry.ts";
import type { Call, Result, Route } from "./registry.ts";
import { nextLink, pageLimit, pagesSummary, read } from "./reading.ts";
import { executionsQuery, jobExecutionsQuery, logsQuery, noQuery, readQuery, verifying, wakeQuery } from "./schemas.ts";
import type { ExecutionsQuery } from "./schemas.ts";
import type { Permission } from "../jobs/access.ts";
import { mayHear } from "../jobs/alerts/rights.ts";
import { executionFilterOf } from "./routes/list-filters.ts";

export function executionRoutes(backend: Backend, followed: FollowedOutputs): readonly Route[] {
  const path = `${PREFIX}/executions`;
  const one = `${path}/{execution_id}`;
  return [
    route({
      method: "GET", path: `${PREFIX}/jobs/{job_id}/executions`, permission: "executions:read", reach: "job", change: false, isShared: true,
      summary: `Lists a job's executions, newest first. ${pagesSummary}`,
      query: jobExecutionsQuery, answers: { 200: answers.executions },
      handle: (call) => list(backend, call, call.param("job_id")),
    }),
    route({
      method: "GET", path, permission: "executions:read", reach: "list", change: false, isShared: true,
      summary: `Lists executions: live ones, then the rest, newest first. With node_id, those running on that node. ${pagesSummary}`,
      query: executionsQuery, answers: { 200: answers.executions },
      handle: (call) => list(backend, call, call.query.job_id),
    }),
    route({
      method: "GET", path: one, permission: "executions:read", reach: "execution", change: false,
      summary: "Returns an execution, with its steps and the attempts that this node remembers",
      query: readQuery, answers: { 200: answers.execution },
      handle: async ({ param, query, origin }) => {
        const executionId = param("execution_id");
        const question = { kind: "execution", executionId, withAttempts: true, withSteps: true } as const;
        const { answer, headers } = await read(backend, origin, question, query.consistency);
        if (answer.execution === undefined) throw unknownExecution(executionId);
        const attempts = answer.execution.attempts?.map((each) => ({ ...each, usage: backend.usageOf(executionId, each.attempt) }));
        return { body: presentExecution({ ...answer.execution, attempts }), headers };
      },
    }),
    route({
      method: "POST", path: `${one}/cancel`, permission: "executions:cancel", reach: "execution", change: true, audit: "command",
      summary: "Cancels an execution",
      query: noQuery, answers: { 200: answers.executionCancelled },
      handle: (call) => steer(backend, call, "cancel_execution", "executions:cancel"),
    }),
    route({
      method: "POST", path: `${one}/wake`, permission: "jobs:trigger", reach: "execution", change: true, audit: "command",
      summary: "Ends an execution's sleep, or its wait for a retry",
      query: wakeQuery, answers: { 200: answers.executionWoken },
      handle: (call) => steer(backend, call, "wake", "jobs:trigger", call.query),
    }),
    route({
      method: "POST", path: `${one}/verify`, permission: "executions:verify", reach: "execution", change: false,
      summary: "Checks whether a fencing token is its execution's newest, so that a target can reject a superseded attempt",
      body: verifying, query: noQuery, answers: { 200: answers.verified },
      handle: async ({ param, body, origin }) => {
        const executionId = param("execution_id");
        const { answer, headers } = await read(backend, origin, { kind: "execution", executionId });
        if (answer.execution === undefined) throw unknownExecution(executionId);
        const { fencing_token: newest, status } = presentExecution(answer.execution);
        const { withdrawn } = answer.execution;
        return { body: { newest: newest !== null && newest === body.fencing_token, status, ...(withdrawn && { withdrawn }) }, headers };
      },
    }),
    route({
      method: "GET", path: `${one}/logs`, permission: "logs:read", reach: "execution", change: false,
      summary: "Returns an execution's output as text, or by attempt and stream with Accept: application/json. `follow` streams it",
      query: logsQuery, answers: { 200: answers.outputs },
      handle: async ({ param, header, query, caller }) => {
        const executionId = param("execution_id");
        await checkMayRead(backend, executionId, caller, query.consistency);
        if (query.follow === true) return follow(backend, followed, caller.name, executionId, query.consistency);
        return logs(backend, executionId, header("accept"));
      },
    }),
  ];
}

async function steer(
  backend: Backend, { param, origin, caller }: Call<unknown, unknown>, kind: "cancel_execution" | "wake", permission: Permission,
  own: { readonly wait?: string } = {},
): Promise<Result> {
  const executionId = param("execution_id");
  // Of one that has ended the leader knows no namespace.
  if (caller.rights.where(permission) !== undefined) {
    const { answer } = await read(backend, origin, { kind: "execution", executionId });
    if (answer.execution === undefined) throw new PawlError("not_found", "no such execution");
  }
  return changed(backend, { kind, executionId, ...own }, origin);
}

async function list(backend: Backend, { query, url, origin }: Call<unknown, ExecutionsQuery>, jobId: string | undefined): Promise<Result> {
  const { answer, headers } = await read(
    backend,
    origin,
    {
      kind: "executions",
      filter: executionFilterOf(query, jobId),
      limit: pageLimit(query.limit),
      cursor: query.cursor,
      ...(query.sort && { sort: query.sort }),
    },
    query.consistency,
  );
  return { body: answer.page.items.map(presentExecution), headers: { ...headers, ...nextLink(url, answer.page.cursor) } };
}

/** Output is not in the state, so the core does not look at who reads it: the namespace is that of the job. */
async function checkMayRead(backend: Backend, executionId: string, caller: Requester, consistency?: Consistency): Promise<void> {
  const { number, rights } = caller;
  if (number === 0 || rights.where("logs:read") === undefined) return;
  const { execution } = (await read(backend, "itself", { kind: "execution", executionId }, consistency)).answer;
  const job = execution && (await read(backend, "itself", { kind: "job", jobId: execution.jobId }, consistency)).answer.job;
  if (job !== undefined && rights.may("logs:read", job.spec.namespace) && mayHear(rights, job.spec)) return;
  throw unknownOutput(executionId);
}

async function follow(
  backend: Backend, followed: FollowedOutputs, caller: string, executionId: string, consistency?: Consistency,
): Promise<Result> {
  const { answer } = await read(backend, "itself", { kind: "execution", executionId }, consistency);
  if (answer.execution === undefined) throw unknownExecution(executionId);
  // A node that is away is named now: later nobody knows whether there is nothing new, or nobody to tell of it.
  await backend.logs(executionId);
  const headers = { "cache-control": "no-store", "x-accel-buffering": "no" };
  return { body: followed.follow(answer.execution, caller), contentType: "text/event-stream", headers };
}

async function logs(backend: Backend, executionId: string, accept: string | undefined): Promise<Result> {
  const parts = await backend.logs(executionId);
  if (parts === undefined) throw unknownOutput(executionId);
  if (accept?.includes("application/json") === true) return { body: parts.map(({ keptBy: _, replay: __, ...part }) => part) };
  return {
    body: plainText(parts),
    contentType: "text/plain; charset=utf-8",
    // Output is written by whatever ran: no browser may take it for a page of this site.
    headers: { "content-disposition": "attachment", "content-security-policy": "default-src 'none'; sandbox" },
  };
}

/** A heading per attempt and stream, so that the text alone says where each part came from. */
function plainText(parts: readonly OutputPart[]): string {
  return parts
    .map(({ attempt, stream, text, truncated }) => {
      const end = text === "" || text.endsWith("\n") ? "" : "\n";
      return `--- attempt ${attempt}, ${stream}${truncated ? ", cut" : ""} ---\n${text}${end}`;
    })
    .join("");
}

function unknownOutput(executionId: string): PawlError {
  return new PawlError("not_found", `no output is stored for execution ${executionId}`, { field: "execution_id" });
}

function unknownExecution(executionId: string): PawlError {
  return new PawlError("not_found", `there is no execution ${executionId}`, { field: "execution_id" });
}
