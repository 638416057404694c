// Owns: the calls about nodes: members that run jobs, and workers that are no members; and their shapes.

import type { Static } from "typebox";
import type * as answers from "../api/answers.ts";
import { parseDuration } from "../base/time.ts";
import type { ClientCall } from "./caller.ts";
import type { TakeAnswer, TakeRequest } from "./take.ts";
import type { ReadOptions } from "./types.ts";
import type { AddedLater } from "./derive.ts";

type Parts = {
  readonly json: <T>(call: ClientCall) => Promise<T>;
  readonly queryOf: (given: Readonly<Record<string, string | undefined>>) => string;
};

/** "draining": it is given nothing new; "leaving": it ends what it runs, and goes. */
export type NodeState = Node["state"];
/**
 * `draining`: who stopped new starts there. `offered`: what it has for jobs that say what they need, null while it has not told;
 * `reserved`: what those have that run there. All three are absent in answers of a server that is older.
 */
export type Node = AddedLater<Static<typeof answers.nodes>[number], "draining" | "offered" | "reserved" | "kind" | "types" | "version">;

/** `ahead`: how far it looks, at most PT1H. */
export type DemandOptions = {
  readonly tags?: readonly string[] | undefined;
  readonly types?: readonly string[] | undefined;
  readonly ahead?: string | undefined;
};
/** `wanted`: slots of workers. Of jobs that are content with the tags: those that run, that wait for a slot, and that are due soon. */
export type Demand = Static<typeof answers.demand>;

type OfNode<Status extends string> = { status: Status; node_id: string };

const API = "/api/v1";

export type NodeCalls = {
  readonly list: (read?: ReadOptions) => Promise<Node[]>;
  /** Gives it nothing new until it is resumed; what runs there goes on. */
  readonly drain: (id: string, reason?: string) => Promise<OfNode<"draining">>;
  readonly resume: (id: string) => Promise<OfNode<"resumed">>;
  /** How many slots of workers with these tags are wanted. */
  readonly demand: (options?: DemandOptions) => Promise<Demand>;
  /** One call of an HTTP worker; createWorker() is easier. */
  readonly take: (name: string, request: TakeRequest, options?: { readonly signal?: AbortSignal }) => Promise<TakeAnswer>;
};

export function nodeCalls({ json, queryOf }: Parts): NodeCalls {
  const path = (id: string, rest: string): string => `${API}/nodes/${encodeURIComponent(id)}${rest}`;
  const listed = (names: readonly string[] | undefined): string | undefined => (names?.length ? names.join(",") : undefined);
  return {
    list: async (read = {}) => json({ method: "GET", path: `${API}/nodes${queryOf(read)}` }),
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
      json({ method: "GET", path: `${API}/workers/demand${queryOf({ tags: listed(tags), types: listed(types), ahead })}` }),
  };
}
