// Checkpoint and heartbeat routes for work that runs outside Pawl, such as the target of an http job.
// - Only the latest attempt may report. An older attempt gets an error telling it to stop.
// (P2) A node's state may be out of date, so the node checks with the leader before telling an attempt to stop.

import { PawlError } from "../../base/errors.ts";
import { parseToken } from "../../base/token.ts";
import type { Consistency, ExecutionView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { checkpointText } from "../../handler/values.ts";
import type { Requester } from "../access/authentication.ts";
import * as answers from "../answers.ts";
import type { Backend } from "../backend.ts";
import { changed } from "../responses/change-result.ts";
import { read } from "../reading.ts";
import { changes } from "../endpoint.ts";
import { PREFIX, route, type Call, type Route } from "../registry.ts";
import { beating, noQuery, saving } from "../schemas.ts";

export function progressRoutes(backend: Backend, system: System): readonly Route[] {
  const itemPath = `${PREFIX}/executions/{execution_id}`;
  const throttle = new Throttle(system, limits.progressEveryMs, limits.progressThrottledMax);
  return [
    route({
      ...changes("POST", `${itemPath}/checkpoint`, "executions:report", "execution"),
      audit: "never",
      summary: `Saves a checkpoint for the next attempt to start from: up to ${limits.progressMaxBytes} bytes, at most once a second`,
      body: saving,
      answers: { 200: answers.checkpointSaved },
      handle: async (call) => {
        const executionId = call.param("execution_id");
        const text = checkpointText(call.body.checkpoint);
        const token = tokenOf(call);
        // Check access here, because the leader doesn't know the namespace of a finished execution.
        if (call.caller.rights.where("executions:report") !== undefined) {
          await checkMayReport(backend, executionId, await find(backend, executionId, "linearizable"), call.caller);
        }
        throttle.take(executionId, "an execution's checkpoint");
        const result = await changed(backend, { kind: "save", executionId, token, text }, call.origin);
        // A checkpoint also counts as a heartbeat. If this heartbeat is rejected, carry on, since the next heartbeat makes up for it.
        await sendHeartbeat(backend, await find(backend, executionId, "stale"), token).catch(ignoreRefusal);
        return result;
      },
    }),
    route({
      method: "POST",
      path: `${itemPath}/heartbeat`,
      permission: "executions:report",
      reach: "execution",
      change: false,
      summary: "Sends a heartbeat, for a job with a heartbeat_timeout. If the response has `cancelling`, the attempt must stop",
      body: beating,
      revised: (body) => (body ? undefined : {}),
      query: noQuery,
      answers: { 200: answers.heartbeatTaken },
      handle: async (call) => {
        const executionId = call.param("execution_id");
        const seen = await find(backend, executionId, "stale");
        const text = call.body.fencing_token ?? call.header("pawl-fencing-token");
        const isKnown = seen?.nodeId !== undefined && seen.fencingToken === text;
        const execution = isKnown ? seen : await find(backend, executionId, "linearizable");
        await checkMayReport(backend, executionId, execution, call.caller);
        const status = await sendHeartbeat(backend, execution, tokenOf(call));
        return { body: { status, execution_id: executionId } };
      },
    }),
  ];
}

async function find(backend: Backend, executionId: string, consistency: Consistency): Promise<ExecutionView | undefined> {
  return (await read(backend, "itself", { kind: "execution", executionId, orRedrive: true }, consistency)).answer.execution;
}

/** Forwards a heartbeat to the attempt's node, and returns the execution's status. */
async function sendHeartbeat(backend: Backend, execution: ExecutionView | undefined, token: number): Promise<"running" | "cancelling"> {
  const { status, nodeId, executionId = "", fencingToken = "0" } = execution ?? {};
  if (parseToken(fencingToken).counter !== token) {
    throw new PawlError("stale_token", "this fencing token is no longer the execution's newest; stop the attempt");
  }
  if (status !== "running" && status !== "cancelling") {
    throw new PawlError("conflict", `the execution isn't running: its status is ${status}`);
  }
  // An attempt has no node while its pod waits for another worker to take over. It is safe to drop the heartbeat then, because the new
  // worker restarts the heartbeat timeout.
  if (nodeId !== undefined) await backend.heartbeat(nodeId, executionId, token);
  return status;
}

function ignoreRefusal(error: unknown): void {
  if (!(error instanceof PawlError)) throw error;
}

function tokenOf({ body, header }: Call<{ readonly fencing_token?: string }, unknown>): number {
  const text = body.fencing_token ?? header("pawl-fencing-token");
  if (text !== undefined) return parseToken(text).counter;
  const how = "send the Pawl-Fencing-Token header that came with the attempt";
  throw new PawlError("invalid", `fencing_token: ${how}`, { field: "fencing_token" });
}

/** To report, the caller needs only the executions:report permission. Read access to the namespace isn't required. */
async function checkMayReport(
  backend: Backend,
  executionId: string,
  execution: ExecutionView | undefined,
  { rights, name }: Requester,
): Promise<void> {
  if (execution !== undefined && rights.where("executions:report") === undefined) return;
  const { job } = execution === undefined ? {} : (await read(backend, "itself", { kind: "job", jobId: execution.jobId }, "stale")).answer;
  const space = job?.spec.namespace;
  if (space !== undefined && rights.may("executions:report", space)) return;
  if (space !== undefined && rights.may("executions:read", space)) {
    throw new PawlError("forbidden", `${name} lacks executions:report in ${space}`);
  }
  throw new PawlError("not_found", `there is no execution ${executionId}`, { field: "execution_id" });
}

/** Enforces a minimum interval between repeats of the same action on this node. */
class Throttle {
  private readonly system: System;
  private readonly everyMs: number;
  private readonly most: number;
  /** When each action last ran, oldest first. */
  private readonly doneAtMs = new Map<string, number>();

  constructor(system: System, everyMs: number, maxEntries: number) {
    this.system = system;
    this.everyMs = everyMs;
    this.most = maxEntries;
  }

  /** Throws "overloaded" if the action ran too recently. `what` names it in the error message. */
  take(id: string, what: string): void {
    const { doneAtMs, everyMs } = this;
    const nowMs = this.system.monotonicMs();
    const sinceMs = nowMs - (doneAtMs.get(id) ?? Number.NEGATIVE_INFINITY);
    if (sinceMs < everyMs) {
      throw new PawlError("overloaded", `${what} is accepted once every ${everyMs / 1_000} s; this came after ${Math.floor(sinceMs)} ms`);
    }
    doneAtMs.delete(id);
    doneAtMs.set(id, nowMs);
    for (const [oldest, atMs] of doneAtMs) {
      if (nowMs - atMs < everyMs && doneAtMs.size <= this.most) return;
      doneAtMs.delete(oldest);
    }
  }
}
