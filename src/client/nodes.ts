// Client calls and types for nodes: both cluster members and standalone workers.

import type { Static } from "typebox";
import type * as answers from "../api/answers.ts";
import { parseDuration } from "../base/time.ts";
import type { ClientCall } from "./caller.ts";
import type { TakeAnswer, TakeRequest } from "./take.ts";
import type { NodeSetting, ReadOptions } from "./types.ts";

type Deps = {
  readonly json: <T>(call: ClientCall) => Promise<T>;
  readonly queryOf: (given: Readonly<Record<string, string | undefined>>) => string;
};

/** "draining": the node gets no new runs. "leaving": it is finishing its runs before it exits. */
export type NodeState = Node["state"];
/**
 * `draining` says who drained the node. `offered` is the node's capacity, or null until the node reports it. `reserved` is the capacity in
 * use.
 */
export type Node = Static<typeof answers.nodes>[number];

/** `ahead` is the look-ahead period, up to PT1H. */
export type DemandOptions = {
  readonly tags?: readonly string[] | undefined;
  readonly types?: readonly string[] | undefined;
  readonly ahead?: string | undefined;
};
/** `wanted` is the number of worker slots needed. `running`, `waiting` and `coming` (due soon) count jobs that match the tags. */
export type Demand = Static<typeof answers.demand>;

type NodeResult<Status extends string> = { status: Status; node_id: string };

const API = "/api/v1";

export type NodeCalls = {
  readonly list: (read?: ReadOptions) => Promise<Node[]>;
  /** The settings that a member was started with. */
  readonly settings: (id: string) => Promise<NodeSetting[]>;
  /** Stops new runs from starting on the node until it is resumed. Runs in progress continue. */
  readonly drain: (id: string, reason?: string) => Promise<NodeResult<"draining">>;
  readonly resume: (id: string) => Promise<NodeResult<"resumed">>;
  /** Returns how many worker slots are needed for the given tags. */
  readonly demand: (options?: DemandOptions) => Promise<Demand>;
  /** The low-level HTTP worker call. createWorker() is easier to use. */
  readonly take: (name: string, request: TakeRequest, options?: { readonly signal?: AbortSignal }) => Promise<TakeAnswer>;
};

export function nodeCalls({ json, queryOf }: Deps): NodeCalls {
  const path = (id: string, rest: string): string => `${API}/nodes/${encodeURIComponent(id)}${rest}`;
  const joinNames = (names: readonly string[] | undefined): string | undefined => (names?.length ? names.join(",") : undefined);
  return {
    list: async (read = {}) => json({ method: "GET", path: `${API}/nodes${queryOf(read)}` }),
    settings: async (id) => json({ method: "GET", path: path(id, "/settings") }),
    drain: async (id, reason) =>
      json({ method: "POST", path: path(id, "/drain"), body: reason === undefined ? {} : { reason }, change: true }),
    resume: async (id) => json({ method: "POST", path: path(id, "/resume"), change: true }),
    take: async (name, body, { signal } = {}) =>
      json({
        method: "POST",
        path: `${API}/workers/${encodeURIComponent(name)}/take`,
        body,
        signal,
        waitMs: parseDuration(body.wait ?? "0s", "wait"),
      }),
    demand: async ({ tags, types, ahead } = {}) =>
      json({ method: "GET", path: `${API}/workers/demand${queryOf({ tags: joinNames(tags), types: joinNames(types), ahead })}` }),
  };
}
