// Replicated settings for queues, nodes and the cluster. They are stored with the state's scalar fields, sorted by name so that replicas
// write identical bytes. From state version 5, those that there can be many of are cold rows instead.
// (O2) When a queue is resumed, its pause setting is replaced by the resume time, even if the queue has no jobs. Users can't delete resume
//      times, so the oldest is evicted when the table is full.

import { utf8Bytes, type ByteReader, type ByteWriter } from "../../base/bytes.ts";
import { limits } from "../../limits.ts";
import { coldKeys, type ColdRows } from "./cold.ts";
import { OWN, type Groups, type NamespaceQuota, type QueueSettings, type StoredHalt } from "./groups.ts";
import type { NodeOffer, NodeRegistry } from "./nodes.ts";
import { ownerOf } from "../../definition/queues.ts";
import { refusal, type NamedRefusal } from "../refusals.ts";

export const settingNames = {
  queue: (name: string): string => `queue/${name}`,
  queueHalt: (name: string): string => `halt/${name}`,
  /** What the namespace that owns a queue has set for it. */
  ownQueue: (name: string): string => `queue/${OWN}${name}`,
  ownQueueHalt: (name: string): string => `halt/${OWN}${name}`,
  /** The resources that a node offers to jobs. */
  offer: (node: string): string => `offer/${node}`,
  nodeHalt: (node: string): string => `drain/${node}`,
  /** How many jobs a namespace may have. */
  namespace: (name: string): string => `namespace/${name}`,
  /** When a removed node's certificates were revoked. */
  revoked: (node: string): string => `revoked/${node}`,
  halt: "pause",
  /** The problems that the leader has detected on members. Alerts report the start and end of each problem. */
  trouble: "trouble",
  /** The fingerprint of the key that protects secrets. */
  key: "key",
  /** The admin's dashboard sessions that were logged out before they expired. */
  adminLogouts: "logouts",
  /** The job types that workers have offered to run. */
  types: "types",
  /** The job types offered by workers whose token is limited to some namespaces. */
  scopedTypes: "scoped-types",
  /** Where each restore or recovery cut off the log (lineage.ts). */
  branches: "branches",
  /** The clusters that this one was restored or recovered from (lineage.ts). */
  predecessors: "predecessors",
  /** The value of the fencing token counter right after the last restore or recovery. */
  inheritedTokens: "inherited-tokens",
  /** The last run that a restore or damage may have left without a record (lost-runs.ts). */
  lostRuns: "lost-runs",
  /** The history records that an operator has given up. */
  lostRecords: "lost-records",
  /** Set when a restored cluster is paused after being active, to tell this pause from the pause that follows a restore (lineage.ts). */
  activeBranch: "active-branch",
  /** When an upgrade from state version 4 began to store the keys of outbox rows for all callers (results/outcome.ts). */
  sharedKeysSince: "shared-keys-since",
  /** The newest generation of keys that records a copy of a call (call-copies.ts). */
  copiedCalls: "copied-calls",
  /** The finished jobs that an upgrade has yet to give traces (finished/apply-leftovers.ts). */
  untraced: "untraced",
  /** The day of that upgrade, if `keep` may have removed labels before it. */
  unlabeledDay: "unlabeled-day",
  /** How far the leader has moved data into the files (unfiled.ts). */
  filing: "filing",
  /** The outcome of scheduled backups (backups.ts). */
  backup: "backup",
} as const;

/** `own` is the text for the alerts in one namespace. */
export type Trouble = {
  readonly name: string;
  readonly text: string;
  readonly own?: { readonly namespace: string; readonly text: string };
};

export class Settings {
  halt: StoredHalt | undefined;
  resumedAtMs = 0;
  /** Set from state version 5 on. */
  cold: ColdRows | undefined;
  /** How many settings each room has. Resume times don't count. */
  private readonly rooms = new Map<string, number>();
  private readonly texts = new Map<string, string>();
  private readonly resumed = new Map<string, number>();
  private readonly groups: Groups;
  private readonly nodes: NodeRegistry;

  constructor(groups: Groups, nodes: NodeRegistry) {
    this.groups = groups;
    this.nodes = nodes;
  }

  /** Returns why the setting doesn't fit. Before state version 5, all settings share one table, in which resume times make way (O2). */
  makeRoom(name: string): NamedRefusal | undefined {
    if (this.cold === undefined) {
      const fits = this.texts.has(name) || this.texts.size < limits.settingsMax || this.forgetOldest([...this.resumed]);
      return fits ? undefined : refusal("too_many_settings");
    }
    const room = roomOf(name);
    return room === undefined || this.takesRoom(name) || (this.rooms.get(room.name) ?? 0) < room.max ? undefined : room.refusal;
  }

  private takesRoom(name: string): boolean {
    return this.texts.has(name) && !(name.startsWith("halt/") && this.resumed.has(name.slice("halt/".length)));
  }

  /** Forgets the oldest of these resume times. Returns false if there is none. */
  private forgetOldest(resumed: readonly (readonly [queue: string, atMs: number])[]): boolean {
    let oldest: string | undefined;
    for (const [queue, atMs] of resumed) {
      const leastMs = oldest === undefined ? Number.POSITIVE_INFINITY : this.resumedAtMsOf(oldest);
      if (atMs < leastMs || (atMs === leastMs && queue < (oldest as string))) oldest = queue;
    }
    if (oldest !== undefined) this.put(settingNames.queueHalt(oldest), "");
    return oldest !== undefined;
  }

  /** How many settings count toward the limit. Resume times don't, since they make way (O2). */
  get used(): number {
    return this.cold === undefined ? this.texts.size - this.resumed.size : (this.rooms.get(SHARED_ROOM) ?? 0);
  }

  get(name: string): string {
    return this.texts.get(name) ?? "";
  }

  /** Empty text deletes the setting. */
  put(name: string, text: string): void {
    this.load(name, text);
    if (this.cold === undefined || !isStoredApart(name)) return;
    if (text === "") this.cold.del(coldKeys.setting(name));
    else this.cold.put(coldKeys.setting(name), utf8Bytes(text));
  }

  /** Like `put`, for a setting that is stored already. */
  load(name: string, text: string): void {
    const before = Number(this.takesRoom(name));
    if (text === "") this.texts.delete(name);
    else this.texts.set(name, text);
    this.takeEffect(name, text === "" ? undefined : JSON.parse(text));
    const room = roomOf(name)?.name;
    if (room === undefined) return;
    const count = (this.rooms.get(room) ?? 0) + Number(this.takesRoom(name)) - before;
    if (count === 0) this.rooms.delete(room);
    else this.rooms.set(room, count);
  }

  /** Called by the entry that raises the state version to 5. */
  storeApart(): void {
    for (const [name, text] of this.texts) if (isStoredApart(name)) this.cold?.put(coldKeys.setting(name), utf8Bytes(text));
  }

  /** Resumes a paused queue or cluster, and records when (H9). */
  resume(name: string, atMs: number): void {
    const text = this.get(name);
    if (text !== "" && resumedIn(JSON.parse(text)) === 0) this.put(name, resumedText(atMs));
    if (this.cold === undefined || this.resumed.size <= limits.settingsMax) return;
    const room = resumeRoomOf(name.slice("halt/".length));
    const same = [...this.resumed].filter(([queue]) => resumeRoomOf(queue) === room);
    if (same.length > limits.settingsMax) this.forgetOldest(same);
  }

  /** When a queue was last resumed, or 0 if it wasn't paused. The misfire policy handles runs that fell due during the pause. */
  resumedAtMsOf(queue: string): number {
    return this.resumed.get(queue) ?? 0;
  }

  /** After the clock is set back, this sets resume times and rate limiters back too. Otherwise runs would wait too long (H13). */
  setBack(toMs: number): void {
    if (this.resumedAtMs > toMs) this.put(settingNames.halt, resumedText(toMs));
    for (const [queue, atMs] of this.resumed) if (atMs > toMs) this.put(settingNames.queueHalt(queue), resumedText(toMs));
    this.groups.keepRates(toMs);
  }

  /** Applies any settings that were made for a node before it first joined. */
  nodeAdded(node: string): void {
    for (const name of [settingNames.offer(node), settingNames.nodeHalt(node)]) {
      const text = this.get(name);
      if (text !== "") this.takeEffect(name, JSON.parse(text));
    }
  }

  private takeEffect(name: string, value: unknown): void {
    const [kind = "", ...rest] = name.split("/");
    const target = rest.join("/");
    if (kind === "namespace") this.groups.limit(target, value as NamespaceQuota | undefined);
    if (kind === "queue") this.groups.set(target, value as QueueSettings | undefined);
    const resumedAtMs = resumedIn(value);
    const halt = resumedAtMs === 0 ? (value as StoredHalt | undefined) : undefined;
    if (kind === "halt") {
      this.groups.halt(target, halt);
      if (resumedAtMs === 0) this.resumed.delete(target);
      else this.resumed.set(target, resumedAtMs);
    }
    if (name === settingNames.halt) Object.assign(this, { halt, resumedAtMs });
    const node = this.nodes.find(target);
    if (node !== undefined && kind === "drain") node.halt = value as StoredHalt | undefined;
    if (node !== undefined && kind === "offer") node.offer = value as NodeOffer | undefined;
  }

  encode(out: ByteWriter): void {
    const names = [...this.texts.keys()].filter((name) => this.cold === undefined || !isStoredApart(name)).sort();
    out.u32(names.length);
    for (const name of names) {
      out.string(name);
      out.string(this.get(name));
    }
    this.groups.encode(out);
  }

  restore(input: ByteReader): void {
    for (let left = input.u32(); left > 0; left--) this.load(input.string(), input.string());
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

/** Returns 0 if the value isn't a resume record. */
function resumedIn(value: unknown): number {
  return ((value ?? {}) as { readonly resumedAtMs?: number }).resumedAtMs ?? 0;
}

// Divides the room for settings, from state version 5 on. What keeps the cluster safe always fits, and a namespace has room of its own.

/** Settings with the same `name` share `max` places. */
type SettingRoom = { readonly name: string; readonly max: number; readonly refusal: NamedRefusal };

export const SHARED_ROOM = "shared";

/** Returns undefined for a setting that always fits: an operator's pause or drain, or what the cluster keeps for itself. */
export function roomOf(name: string): SettingRoom | undefined {
  const [kind, target = ""] = name.split("/");
  if ((kind === "queue" || kind === "halt") && target.startsWith(OWN)) {
    const owner = String(ownerOf(target.slice(OWN.length)));
    const max = limits.ownQueuesMax;
    const why = kind === "queue" ? refusal("too_many_queue_limits", { owner, max }) : refusal("too_many_paused_queues", { owner, max });
    return { name: `${kind} ${owner}`, max, refusal: why };
  }
  if (kind !== "queue" && kind !== "namespace") return undefined;
  const why = refusal("too_many_shared_settings", { max: limits.settingsMax });
  return { name: SHARED_ROOM, max: limits.settingsMax, refusal: why };
}

export function isOperatorsHalt(name: string): boolean {
  return /^(?:pause$|drain\/|halt\/)/.test(name) && roomOf(name) === undefined;
}

/** Resume times compete only with those of the same owner. `queue` is the name of a `QueueRow`. */
function resumeRoomOf(queue: string): string {
  return queue.startsWith(OWN) ? (ownerOf(queue.slice(OWN.length)) as string) : "";
}

/** Whether the setting is a cold row. There can be many of these, or they can be large, and the rest is rewritten in every checkpoint. */
function isStoredApart(name: string): boolean {
  return /^(?:(?:queue|halt|drain|namespace)\/|(?:scoped-)?types$|lost-records$)/.test(name);
}
