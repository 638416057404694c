// Routes to drain or resume a node, and to pause or resume the cluster. Attempts that are already running aren't affected.

import { PawlError } from "../../base/errors.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import type { Change } from "../../jobs/views.ts";
import type { System } from "../../system.ts";
import * as answers from "../answers.ts";
import type { Backend } from "../backend.ts";
import { read } from "../reading.ts";
import { changes } from "../endpoint.ts";
import { PREFIX, route, type Call, type Route } from "../registry.ts";
import { halting } from "../schemas.ts";

export function haltRoutes(backend: Backend, system: System): readonly Route[] {
  const node = `${PREFIX}/nodes/{node_id}`;
  const withReason = { body: halting, revised: (body: unknown) => body ?? {} } as const;
  const halt = ({ body: { reason = "" }, origin }: Call<{ reason?: string }, unknown>): object => {
    return { reason, by: origin.principal, atMs: system.wallMs() };
  };
  const set = (name: string, value: object | undefined, what: string): Change => ({ kind: "set", name, value, what });
  return [
    route({
      ...changes("POST", `${node}/drain`, "cluster:operate", "cluster"),
      ...withReason,
      answers: { 200: answers.nodeDrained },
      summary: "Drains a node: it gets no new work until resumed. Running attempts continue, and leadership moves to another member",
      handle: async (call) => {
        const id = await knownNode(backend, call.param("node_id"));
        await backend.change(set(settingNames.nodeHalt(id), halt(call), "drain"), call.origin);
        return { body: { status: "draining", node_id: id } };
      },
    }),
    route({
      ...changes("POST", `${node}/resume`, "cluster:operate", "cluster"),
      answers: { 200: answers.nodeResumed },
      summary: "Resumes a drained node",
      handle: async ({ param, origin }) => {
        const id = await knownNode(backend, param("node_id"));
        await backend.change(set(settingNames.nodeHalt(id), undefined, "drain"), origin);
        return { body: { status: "resumed", node_id: id } };
      },
    }),
    route({
      ...changes("POST", `${PREFIX}/cluster/pause`, "cluster:operate", "cluster"),
      ...withReason,
      answers: { 200: answers.clusterPaused },
      summary: "Pauses the cluster: nothing starts until it is resumed. Running attempts continue, and due runs wait",
      handle: async (call) => {
        await backend.change(set(settingNames.halt, halt(call), "pause"), call.origin);
        return { body: { status: "paused" } };
      },
    }),
    route({
      ...changes("POST", `${PREFIX}/cluster/resume`, "cluster:operate", "cluster"),
      answers: { 200: answers.clusterResumed },
      summary: "Resumes the cluster",
      handle: async ({ origin }) => {
        await backend.change(set(settingNames.halt, undefined, "pause"), origin);
        return { body: { status: "resumed" } };
      },
    }),
  ];
}

async function knownNode(backend: Backend, id: string): Promise<string> {
  const { answer } = await read(backend, "itself", { kind: "nodes" });
  if (answer.nodes.some(({ nodeId }) => nodeId === id)) return id;
  throw new PawlError("not_found", `there is no node ${id}; list the nodes with \`pawl node ls\``, { field: "node_id" });
}
