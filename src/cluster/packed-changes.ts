// Carries a turn's changes to the core, and their outcomes back, as bytes. Most are batches of a few new jobs, and cloning their objects
// would cost both threads more than storing the jobs does.

import { ByteReader, ByteWriter } from "../base/bytes.ts";
import { memoized } from "../base/kept.ts";
import { RecentTexts } from "../base/recent-texts.ts";
import type { Actor, KeyUse } from "../jobs/command.ts";
import type { Change, ChangeReply } from "../jobs/views.ts";

const CHANGE = 0;
const BATCH = 1;
const CALL = 2;
/** About what a change takes in the log beside its text: its definition's class and schedule a second time, and its key. */
const CHANGE_COST_BYTES = 512;

export type UnpackedChange = { readonly id: number; readonly change: Change; readonly key: KeyUse | undefined; readonly bytes: number };

export class ChangeWriter {
  private readonly out = new ByteWriter(16_384);
  private actor: Actor | undefined;
  private actorJson = new Uint8Array(0);

  get length(): number {
    return this.out.length;
  }

  change(id: number, change: Change, key: KeyUse | undefined): void {
    const text = JSON.stringify(change);
    this.begin(CHANGE, id, key);
    this.out.string(text);
  }

  /** Without a `batch`, it is the one that travels beside these bytes. */
  batch(id: number, by: Actor, key: KeyUse | undefined, batch: Uint8Array | undefined): void {
    const { out } = this;
    this.begin(BATCH, id, key);
    out.bytes(this.jsonOf(by));
    out.string(by.call?.id ?? "");
    out.u32(by.call?.copy ?? 0);
    if (batch === undefined) out.u32(0);
    else out.bytes(batch);
  }

  /** A CallMessage of a worker. */
  call(message: object): void {
    const text = JSON.stringify(message);
    this.out.u8(CALL);
    this.out.string(text);
  }

  /** In a buffer of their own, because a view would be cloned with all of its buffer. */
  take(): Uint8Array<ArrayBuffer> {
    return new Uint8Array(this.out.lend());
  }

  private begin(kind: number, id: number, key: KeyUse | undefined): void {
    this.out.u8(kind);
    this.out.f64(id);
    this.out.string(key === undefined ? "" : JSON.stringify(key));
  }

  private jsonOf(by: Actor): Uint8Array {
    const { actor } = this;
    const isSame = actor?.number === by.number && actor.index === by.index && actor.principal === by.principal && actor.via === by.via;
    if (!isSame || actor.from !== by.from || actor.node !== by.node)
      this.actorJson = Buffer.from(JSON.stringify({ ...by, call: undefined }));
    this.actor = by;
    return this.actorJson;
  }
}

const actorTexts = new RecentTexts();
const actorFrom = memoized(64, (text) => JSON.parse(text) as Actor);

export function unpackChanges(bytes: Uint8Array, large: Uint8Array | undefined): { changes: UnpackedChange[]; calls: string[] } {
  const [changes, calls]: [UnpackedChange[], string[]] = [[], []];
  for (const input = new ByteReader(bytes); input.left > 0;) {
    const kind = input.u8();
    if (kind === CALL) {
      calls.push(input.string());
      continue;
    }
    const id = input.f64();
    const keyText = input.string();
    const key = keyText === "" ? undefined : (JSON.parse(keyText) as KeyUse);
    if (kind === CHANGE) {
      const text = input.string();
      changes.push({ id, change: JSON.parse(text) as Change, key, bytes: text.length + CHANGE_COST_BYTES });
      continue;
    }
    const by = takeActor(bytes, input);
    const own = input.bytes();
    const batch = own.length === 0 ? (large as Uint8Array) : own;
    changes.push({ id, change: { kind: "create_many", by, batch }, key, bytes: batch.length });
  }
  return { changes, calls };
}

function takeActor(bytes: Uint8Array, input: ByteReader): Actor {
  const length = input.u32();
  input.skip(length);
  const actor = actorFrom(actorTexts.of(bytes, input.at - length, input.at));
  const call = { id: input.string(), copy: input.u32() };
  return call.id === "" ? actor : { ...actor, call };
}

const NONE: readonly never[] = Object.freeze([]);

/** Whether it says no more than that all jobs of a batch with `if_exists` are new. Only its index need travel then. */
export function isAllNew(reply: ChangeReply): boolean {
  const more = reply.jobId ?? reply.executionId ?? reply.news ?? reply.repeats ?? reply.warning ?? reply.managedBy;
  return reply.status === "submitted" && reply.existing?.length === 0 && reply.refused?.length === 0 && more === undefined;
}

export function allNewAt(index: number): ChangeReply {
  return { status: "submitted", jobId: undefined, executionId: undefined, index, refused: NONE, existing: NONE };
}
