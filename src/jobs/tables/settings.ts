// Owns: what operators set for all nodes: of queues, of nodes, of the cluster. Few and small, so they are stored with the scalars.
// - In the order of their names, whenever they were set: replicas store equal bytes.
// (O2) When a queue last went on is remembered under the name of its pause, whether or not it has jobs now. Nobody can take that away, so
//      it makes room, the oldest first, where there is none for what is set.

import type { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { limits } from "../../limits.ts";
import type { Groups, QueueSettings, StoredHalt } from "./groups.ts";
import type { NodeOffer, NodeRegistry } from "./nodes.ts";

export const settingNames = {
  queue: (name: string): string => `queue/${name}`,
  queueHalt: (name: string): string => `halt/${name}`,
  /** What a node has for jobs that say what they need. */
  offer: (node: string): string => `offer/${node}`,
  nodeHalt: (node: string): string => `drain/${node}`,
  /** How many jobs a namespace may have. */
  namespace: (name: string): string => `namespace/${name}`,
  /** Until when certificates of a node that was removed count no more. */
  revoked: (node: string): string => `revoked/${node}`,
  halt: "pause",
  /** What is wrong with members, as leaders see it: it is told by alerts when it begins and ends. */
  trouble: "trouble",
  /** The fingerprint of the key that protects secrets. */
  key: "key",
  /** Dashboard sessions of the admin that ended before their time. */
  adminLogouts: "logouts",
  /** Types of jobs that workers have offered to run, as a list. */
  types: "types",
} as const;

export type Trouble = { readonly name: string; readonly text: string };

export class Settings {
  /** Of the whole cluster. */
  halt: StoredHalt | undefined;
  /** When the cluster last went on. */
  resumedAtMs = 0;
  private readonly texts = new Map<string, string>();
  /** By queue: when it last went on. */
  private readonly resumed = new Map<string, number>();
  private readonly groups: Groups;
  private readonly nodes: NodeRegistry;

  constructor(groups: Groups, nodes: NodeRegistry) {
    this.groups = groups;
    this.nodes = nodes;
  }

  /** Whether there is room for one of this name, if need be that of a queue which went on long ago (O2). */
  makeRoom(name: string): boolean {
    if (this.texts.has(name) || this.texts.size < limits.settingsMax) return true;
    let oldest: string | undefined;
    for (const [queue, atMs] of this.resumed) {
      const leastMs = oldest === undefined ? Number.POSITIVE_INFINITY : this.resumedAtMsOf(oldest);
      if (atMs < leastMs || (atMs === leastMs && queue < (oldest as string))) oldest = queue;
    }
    if (oldest !== undefined) this.put(settingNames.queueHalt(oldest), "");
    return oldest !== undefined;
  }

  get(name: string): string {
    return this.texts.get(name) ?? "";
  }

  /** An empty text takes it away. */
  put(name: string, text: string): void {
    if (text === "") this.texts.delete(name);
    else this.texts.set(name, text);
    this.takeEffect(name, text === "" ? undefined : JSON.parse(text));
  }

  /** Ends a halt of a queue or of the cluster, if there is one, and remembers when (H9). */
  resume(name: string, atMs: number): void {
    const text = this.get(name);
    if (text !== "" && resumedIn(JSON.parse(text)) === 0) this.put(name, resumedText(atMs));
  }

  /** When a queue last went on: what passed until then is as after any break; 0 when it was not paused. */
  resumedAtMsOf(queue: string): number {
    return this.resumed.get(queue) ?? 0;
  }

  /** The clock was set back: nothing went on later than now, and no start waits for a time that was wrong (H13). */
  setBack(toMs: number): void {
    if (this.resumedAtMs > toMs) this.put(settingNames.halt, resumedText(toMs));
    for (const [queue, atMs] of this.resumed) if (atMs > toMs) this.put(settingNames.queueHalt(queue), resumedText(toMs));
    this.groups.keepRates(toMs);
  }

  /** A node comes for the first time: what was set of it before counts from now on. */
  nodeAdded(node: string): void {
    for (const name of [settingNames.offer(node), settingNames.nodeHalt(node)]) {
      const text = this.get(name);
      if (text !== "") this.takeEffect(name, JSON.parse(text));
    }
  }

  private takeEffect(name: string, value: unknown): void {
    const [sort = "", ...rest] = name.split("/");
    const of = rest.join("/");
    if (sort === "namespace") this.groups.limit(of, (value as { readonly jobs?: number } | undefined)?.jobs ?? Number.POSITIVE_INFINITY);
    if (sort === "queue") this.groups.set(of, value as QueueSettings | undefined);
    const resumedAtMs = resumedIn(value);
    const halt = resumedAtMs === 0 ? (value as StoredHalt | undefined) : undefined;
    if (sort === "halt") {
      this.groups.halt(of, halt);
      if (resumedAtMs === 0) this.resumed.delete(of);
      else this.resumed.set(of, resumedAtMs);
    }
    if (name === settingNames.halt) Object.assign(this, { halt, resumedAtMs });
    const node = this.nodes.find(of);
    if (node !== undefined && sort === "drain") node.halt = value as StoredHalt | undefined;
    if (node !== undefined && sort === "offer") node.offer = value as NodeOffer | undefined;
  }

  encode(out: ByteWriter): void {
    const names = [...this.texts.keys()].sort();
    out.u32(names.length);
    for (const name of names) {
      out.string(name);
      out.string(this.get(name));
    }
    this.groups.encode(out);
  }

  restore(input: ByteReader): void {
    for (let left = input.u32(); left > 0; left--) this.put(input.string(), input.string());
    this.groups.restore(input);
  }
}

export function knownTypes(settings: Settings): readonly string[] {
  const text = settings.get(settingNames.types);
  return text === "" ? [] : (JSON.parse(text) as string[]);
}

function resumedText(atMs: number): string {
  return JSON.stringify({ resumedAtMs: atMs });
}

/** 0 for what is no end of a halt. */
function resumedIn(value: unknown): number {
  return ((value ?? {}) as { readonly resumedAtMs?: number }).resumedAtMs ?? 0;
}
