// Owns: the replicated registry of nodes as workers: their numbers, sessions, slots and tags. A session is given by a logged nodeUp
// and ends by a later nodeUp of the same node or by nodeLost; an ended session is never revived (H6). Leases are the leader's memory
// (src/dispatch), not state.
// (N1) Workers that are no members come and go under ever new names: where there is no number left, the one that has been away for the
//      longest gives its own. Whose it was is kept for the history (formernodes.ts).

import type { ByteReader, ByteWriter } from "../../base/bytes.ts";
import type { WorkerOffer } from "../attach.ts";
import type { ResourcesSpec } from "../../definition/spec.ts";
import type { StoredHalt } from "./groups.ts";

/** What a node has for jobs that say what they need, and which types it runs: any, while it has not said. */
export type NodeOffer = ResourcesSpec & Pick<WorkerOffer, "bootId" | "withdrawn" | "shellUser"> & MemberSettings &
  { readonly types?: readonly string[] | undefined };

/** The settings of a member that the others go by, even while it is down. A member of 0.7.0 publishes none. */
export type MemberSettings = {
  /** Whether commands run as the member's own user, and so can read its admin token. */
  readonly sharesUser?: boolean | undefined;
  /** Undefined if it doesn't set `history.retention_days`. */
  readonly retentionDays?: number | undefined;
  readonly hidesAlertOutput?: boolean | undefined;
};

/** Of one that is no member. */
export type WorkerRow = {
  readonly birth: number;
  readonly turn: number;
  readonly lostAfterMs: number;
  readonly offer: WorkerOffer;
  /** Whether it may have jobs of the first version, whose classes do not tell their namespace. */
  readonly takesUnnamed: boolean;
  /** The namespace whose limit this name counts toward (access/scoped-workers.ts). */
  readonly quotaNamespace?: string;
  /** When it went, as the cluster counts time; 0 while it is there. */
  goneAtMs: number;
};

export type NodeRow = {
  /** Small number that history records hold; given once per node id. */
  readonly number: number;
  readonly id: string;
  incarnation: number;
  /** 0 while it has none. */
  session: number;
  slots: number;
  tags: readonly string[];
  /** Derived: attempts of the present session that are running or cancelling. */
  running: number;
  /** Derived: what these have taken of what the node offers. */
  cpuMilli: number;
  memoryMib: number;
  /** As the settings say. */
  halt: StoredHalt | undefined;
  offer: NodeOffer | undefined;
  worker: WorkerRow | undefined;
  readonly rules: NodeRules;
};

/** For all nodes. `tellTypes`: each says which types it runs; until it has, it is given those alone that each node knows. */
export type NodeRules = {
  tellTypes: boolean;
  /** Each has the tag node:NAME. */
  nameTags: boolean;
};

const unused = { running: 0, cpuMilli: 0, memoryMib: 0 };

function fresh(): Omit<NodeRow, "number" | "id" | "rules"> {
  return { incarnation: 0, session: 0, slots: 0, tags: [], ...unused, halt: undefined, offer: undefined, worker: undefined };
}

export class NodeRegistry {
  /** In order of their numbers, which start at 1. */
  readonly rows: NodeRow[] = [];
  /** The numbers of workers that are stored as cold rows (gone-workers.ts). Here they are encoded as an empty name. */
  readonly gone = new Set<number>();
  lastSession = 0;
  readonly rules: NodeRules = { tellTypes: false, nameTags: false };
  private readonly bySession = new Map<number, NodeRow>();
  private readonly byId = new Map<string, NodeRow>();

  find(id: string): NodeRow | undefined {
    return this.byId.get(id);
  }

  /** Of a member. A worker has a number of its connection there, which says nothing of a member that is to have its name. */
  incarnationOf(id: string): number | undefined {
    const row = this.byId.get(id);
    return row?.worker === undefined ? row?.incarnation : undefined;
  }

  withSession(session: number): NodeRow | undefined {
    return this.bySession.get(session);
  }

  number(number: number): NodeRow | undefined {
    return this.rows[number - 1];
  }

  /** `number`: one that is used again (N1). */
  add(id: string, number = this.rows.length + 1): NodeRow {
    const row: NodeRow = { number, id, ...fresh(), rules: this.rules };
    const before = this.rows[number - 1];
    if (before !== undefined) this.byId.delete(before.id);
    this.rows[number - 1] = row;
    this.byId.set(id, row);
    return row;
  }

  /** The worker that has been away for the longest; undefined when all are there. */
  longestGone(among: readonly NodeRow[] = this.rows): NodeRow | undefined {
    let found: NodeRow | undefined;
    for (const row of among) {
      if (row.session !== 0 || row.worker === undefined) continue;
      if (found === undefined || row.worker.goneAtMs < (found.worker as WorkerRow).goneAtMs) found = row;
    }
    return found;
  }

  open(row: NodeRow, incarnation: number, slots: number, tags: readonly string[]): number {
    this.lastSession++;
    row.incarnation = incarnation;
    row.session = this.lastSession;
    row.slots = slots;
    row.tags = tags;
    Object.assign(row, unused);
    this.bySession.set(row.session, row);
    return row.session;
  }

  close(row: NodeRow): void {
    this.bySession.delete(row.session);
    row.session = 0;
    Object.assign(row, unused);
  }

  encode(out: ByteWriter): void {
    out.u32(this.lastSession);
    out.u16(this.rows.length);
    for (const row of this.rows) {
      out.string(this.gone.has(row.number) ? "" : row.id);
      if (this.gone.has(row.number)) continue;
      out.u48(row.incarnation);
      out.u32(row.session);
      out.u32(row.slots);
      out.u16(row.tags.length);
      for (const tag of row.tags) out.string(tag);
    }
  }

  /** What the first version of the state has no place for. */
  encodeWorkers(out: ByteWriter): void {
    const workers = this.rows.filter(({ worker, number }) => worker !== undefined && !this.gone.has(number));
    out.u16(workers.length);
    for (const { number, worker } of workers) {
      out.u16(number);
      out.string(JSON.stringify(worker));
    }
  }

  restoreWorkers(input: ByteReader): void {
    for (let left = input.u16(); left > 0; left--) {
      const row = this.rows[input.u16() - 1] as NodeRow;
      row.worker = JSON.parse(input.string()) as WorkerRow;
      row.offer = row.worker.offer;
    }
  }

  restore(input: ByteReader): void {
    this.lastSession = input.u32();
    for (let left = input.u16(); left > 0; left--) {
      const row = this.add(input.string());
      if (row.id === "") {
        this.gone.add(row.number);
        continue;
      }
      row.incarnation = input.u48();
      row.session = input.u32();
      row.slots = input.u32();
      row.tags = Array.from({ length: input.u16() }, () => input.string());
      if (row.session !== 0) this.bySession.set(row.session, row);
    }
  }
}
