// The row of a finished job from state version 5 on (H34). It is what every finished job costs a snapshot, so times are stored as short
// distances. The row holds either the job's whole definition or an outline, which is all that apply needs of a job whose body is in a file.

import { ByteReader, ByteWriter, utf8Bytes } from "../../base/bytes.ts";
import { memoized } from "../../base/kept.ts";
import type { EventSpan, SpecSettings } from "../../definition/spec.ts";
import type { Removal } from "./bodies.ts";
import { endings } from "../history.ts";
import { GROUP_LABEL } from "../../base/derived-ids.ts";
import { supports } from "../../base/state-versions.ts";

export type EndedFacts = {
  readonly status: string;
  readonly revision: number;
  readonly lastScheduledAtMs: number;
  /** Time of the entry by which it ended, or its last execution did. */
  readonly endedAtMs: number;
  /** Its last history record; 0 for none. */
  readonly ordinal: number;
  /** How that record ended, where `status` doesn't say: a schedule is "completed" even if its last run failed. From version 3 on. */
  readonly lastEnding?: number | undefined;
  /** It was cancelled with `hold=true` (apply/holding.ts). */
  readonly isOnHold?: boolean;
  /** It was cancelled with `final`, or after it had begun, so its id stays taken. Since state version 6. */
  readonly keepsId?: boolean | undefined;
  /** Its place in a segment of its day. Rows of earlier state versions have none until they are moved. */
  readonly place?: number;
  /** Present if the row doesn't hold the job's definition. */
  readonly outline?: Outline | undefined;
  /** When the definition in the row is removed, because of the job's `keep`. With an outline, its body's segment has that time. */
  readonly keptUntilMs?: number | undefined;
  /** Without an outline: its last run, if that has details in the state. Since state version 6. */
  readonly lastRun?: number | undefined;
  /** Its last events, which a later set must not run again (H61). Since state version 8. */
  readonly events?: readonly EventSpan[] | undefined;
  /** Set if the job's own data was taken out of its row. */
  readonly removal?: Removal | undefined;
};

export type Outline = {
  readonly uid: number;
  readonly createdAtMs: number;
  readonly atMs: number;
  readonly jobType: string;
  readonly namespace: string;
  readonly queue: string | undefined;
  readonly keepsResult: boolean;
  readonly resultsAfter: number | undefined;
  /** The place of its body. */
  readonly body: number;
  /** The execution whose details are in the body, or 0. */
  readonly detailsOf: number;
  /** The one label that outlasts the body, so that a group stays recognizable (H44). Since state version 6. */
  readonly listHash: string | undefined;
  /** Of a job that isn't one-off. `digest` tells whether a `set` would change it. Since state version 6. */
  readonly other?: { readonly schedule: SpecSettings["schedule"]; readonly digest?: string | undefined } | undefined;
};

export const PLACED_FORMAT = 3;

const ON_HOLD = 1;
const HAS_ENDING = 2;
const HAS_OUTLINE = 4;
const KEEPS_RESULT = 8;
const HAS_DETAILS = 16;
const HAS_RESULTS_AFTER = 32;
const REMOVAL_SHIFT = 6;
/** In the byte of the status. */
const HAS_KEEP = 128;
const KEEPS_ID = 64;
const HAS_LIST_HASH = 32;
const HAS_OTHER = 16;
const HAS_EVENTS = 8;
const STATUS_MASK = 7;
const removals = [undefined, "expired", "erased", "lost"] as const;

const scratch = new ByteWriter(4_096);

/** `definition` is stored only if the row has no outline. */
export function encodePlaced(facts: EndedFacts, definition: Uint8Array): Uint8Array {
  const { endedAtMs, ordinal, lastEnding, outline, keptUntilMs, events, place = 0 } = facts;
  const out = scratch;
  out.u8(PLACED_FORMAT);
  out.u8(flagsOf(facts));
  const marks =
    (facts.keepsId === true ? KEEPS_ID : 0) | (outline?.listHash === undefined ? 0 : HAS_LIST_HASH) | (outline?.other ? HAS_OTHER : 0);
  const extras = (keptUntilMs === undefined ? 0 : HAS_KEEP) | (events === undefined ? 0 : HAS_EVENTS);
  out.u8((endings as readonly string[]).indexOf(facts.status) | extras | marks);
  if (events !== undefined) out.string(JSON.stringify(events));
  if (keptUntilMs !== undefined) out.f64(keptUntilMs);
  if (lastEnding !== undefined) out.u8(lastEnding);
  for (const value of [facts.revision, place, ordinal, endedAtMs]) writeNumber(out, value, 0);
  writeNumber(out, facts.lastScheduledAtMs, endedAtMs);
  if (outline === undefined && facts.lastRun) writeNumber(out, facts.lastRun, ordinal);
  if (outline === undefined) out.raw(definition);
  else {
    if (outline.listHash !== undefined) out.string(outline.listHash);
    if (outline.other !== undefined) out.string(JSON.stringify(outline.other));
    writeNumber(out, outline.uid, 0);
    writeNumber(out, outline.atMs, facts.lastScheduledAtMs);
    writeNumber(out, outline.createdAtMs, outline.atMs);
    writeNumber(out, outline.body, place);
    if (outline.detailsOf !== 0) writeNumber(out, outline.detailsOf, ordinal);
    if (outline.resultsAfter !== undefined) writeNumber(out, outline.resultsAfter, 0);
    out.text(`${outline.namespace} ${outline.queue ?? ""} ${outline.jobType}`);
  }
  return out.copy();
}

function flagsOf({ isOnHold, lastEnding, outline, removal, lastRun }: EndedFacts): number {
  const own =
    (isOnHold === true ? ON_HOLD : 0) | (lastEnding === undefined ? 0 : HAS_ENDING) | (removals.indexOf(removal) << REMOVAL_SHIFT);
  if (outline === undefined) return own | (lastRun ? HAS_DETAILS : 0);
  const results = (outline.keepsResult ? KEEPS_RESULT : 0) | (outline.resultsAfter === undefined ? 0 : HAS_RESULTS_AFTER);
  return own | HAS_OUTLINE | results | (outline.detailsOf === 0 ? 0 : HAS_DETAILS);
}

/** A digest of it counts too. */
export function mayHoldDefinition(row: Uint8Array): boolean {
  return row[0] !== PLACED_FORMAT || ((row[1] as number) & HAS_OUTLINE) === 0 || ((row[2] as number) & HAS_OTHER) !== 0;
}

/** `definition` is empty if the row has an outline. */
export function decodePlaced(value: Uint8Array): EndedFacts & { readonly definition: Uint8Array } {
  const input = new ByteReader(value, 1);
  const flags = input.u8();
  const code = input.u8();
  const status = endings[code & STATUS_MASK] as string;
  const events = (code & HAS_EVENTS) === 0 ? undefined : (JSON.parse(input.string()) as EventSpan[]);
  const keptUntilMs = (code & HAS_KEEP) === 0 ? undefined : input.f64();
  const lastEnding = (flags & HAS_ENDING) === 0 ? undefined : input.u8();
  const [revision, place, ordinal, endedAtMs] = [readNumber(input, 0), readNumber(input, 0), readNumber(input, 0), readNumber(input, 0)];
  const lastScheduledAtMs = readNumber(input, endedAtMs);
  const listHash = (code & HAS_LIST_HASH) === 0 ? undefined : input.string();
  const other = (code & HAS_OTHER) === 0 ? undefined : (JSON.parse(input.string()) as Outline["other"]);
  const outline = (flags & HAS_OUTLINE) === 0 ? undefined : readOutline(input, flags, lastScheduledAtMs, place, ordinal, listHash);
  const [isOnHold, removal] = [(flags & ON_HOLD) !== 0, removals[flags >> REMOVAL_SHIFT]];
  const lastRun = outline === undefined && (flags & HAS_DETAILS) !== 0 ? readNumber(input, ordinal) : undefined;
  const definition = input.raw(input.left);
  return {
    status,
    revision,
    lastScheduledAtMs,
    endedAtMs,
    ordinal,
    lastEnding,
    isOnHold,
    keepsId: (code & KEEPS_ID) !== 0,
    place,
    outline: outline && other ? { ...outline, other } : outline,
    keptUntilMs,
    lastRun,
    ...(events && { events }),
    removal,
    definition,
  };
}

function readOutline(
  input: ByteReader,
  flags: number,
  lastScheduledAtMs: number,
  place: number,
  ordinal: number,
  listHash?: string,
): Outline {
  const uid = readNumber(input, 0);
  const atMs = readNumber(input, lastScheduledAtMs);
  const createdAtMs = readNumber(input, atMs);
  const body = readNumber(input, place);
  const detailsOf = (flags & HAS_DETAILS) === 0 ? 0 : readNumber(input, ordinal);
  const resultsAfter = (flags & HAS_RESULTS_AFTER) === 0 ? undefined : readNumber(input, 0);
  const { namespace, queue, jobType } = namesIn(input.text(input.left));
  const keepsResult = (flags & KEEPS_RESULT) !== 0;
  return { uid, createdAtMs, atMs, jobType, namespace, queue, keepsResult, resultsAfter, body, detailsOf, listHash };
}

const namesIn = memoized(256, (text): Pick<Outline, "namespace" | "queue" | "jobType"> => {
  const [namespace = "", queue, ...type] = text.split(" ");
  return { namespace, queue: queue || undefined, jobType: type.join(" ") };
});

/** The stored spec that stands in for a job's own. Every field that the outline lacks has its default. */
export function outlineSpec({ atMs, jobType, namespace, queue, keepsResult, listHash }: Outline): Uint8Array {
  const named = namespace === "default" ? undefined : namespace;
  const shared = (queue ?? named) === undefined ? undefined : { queue, namespace: named };
  const labels = listHash === undefined ? undefined : { [GROUP_LABEL]: listHash };
  return utf8Bytes(
    JSON.stringify({ at: atMs, type: jobType, class: shared, namespace: named, keepsResult: keepsResult || undefined, labels }),
  );
}

type Origin = Pick<Outline, "uid" | "createdAtMs"> & Partial<Pick<Outline, "resultsAfter">>;

export function outlineOf(
  { uid, createdAtMs, resultsAfter }: Origin,
  spec: SpecSettings,
  body: number,
  detailsOf: number,
  version: number,
): Outline {
  const { schedule, namespace, keepsResult = false } = spec;
  const { jobType, queue } = spec.class;
  const atMs = schedule.kind === "at" ? schedule.atMs : 0;
  const listHash = supports(version, "families") ? spec.labels[GROUP_LABEL] : undefined;
  return { uid, createdAtMs, atMs, jobType, namespace, queue, keepsResult, resultsAfter, body, detailsOf, listHash };
}

const DIGIT = 128;
/** Stands for a distance that isn't a small enough whole number. The value itself follows. */
const ESCAPE = 1;

/** Writes the distance from `base` in digits of seven bits, with the sign in the lowest bit. */
function writeNumber(out: ByteWriter, value: number, base: number): void {
  const distance = value - base;
  if (!Number.isSafeInteger(2 * Math.abs(distance) + 1) || !Number.isInteger(distance) || base + distance !== value) {
    out.u8(ESCAPE);
    return out.f64(value);
  }
  let rest = distance < 0 ? 1 - 2 * distance : 2 * distance;
  for (; rest >= DIGIT; rest = Math.floor(rest / DIGIT)) out.u8(DIGIT | (rest & (DIGIT - 1)));
  out.u8(rest);
}

function readNumber(input: ByteReader, base: number): number {
  let coded = 0;
  for (let unit = 1, digit = DIGIT; digit >= DIGIT; unit *= DIGIT) {
    digit = input.u8();
    coded += (digit % DIGIT) * unit;
  }
  if (coded === ESCAPE) return input.f64();
  return coded % 2 === 0 ? base + coded / 2 : base - (coded - 1) / 2;
}
