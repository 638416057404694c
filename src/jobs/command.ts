// Owns: the form of log entries: a header with the proposer's time, then commands. What each does is in the apply files.
// (K1) What apply does with a kind never changes; a changed meaning is a new kind (H14). Numbers here are never reused.
// (K2) Commands carry values: times, chosen sessions, delays. Nothing in them is evaluated by apply (no cron, zone, clock, chance).
// (K3) Every command computed from a row names what it was computed from (H1).

import { ByteReader, ByteWriter } from "../base/bytes.ts";
import { PawlError } from "../base/errors.ts";
import { encodeAttach, encodeNodeUp } from "./attach.ts";
import { encodeStep } from "./operations/items.ts";
import type { Actor, AuditTold, Command, DefinitionFields, JobRef, KeyUse, RestoredCommand } from "./commandtypes.ts";
import { encodeBodyCommand, isOfBodies, type BodyCommand } from "./finished/bodies.ts";
import { erasureText, isOfErasures, type ErasureCommand } from "./erasures/commands.ts";

export const commandKind = {
  bootstrap: 1,
  nodeUp: 2,
  nodeLost: 3,
  create: 4,
  update: 5,
  cancel: 6,
  pause: 7,
  resume: 8,
  trigger: 9,
  plan: 10,
  results: 11,
  cancelExecution: 12,
  clock: 13,
  restored: 14,
  raiseVersion: 15,
  mark: 16,
  dropHistory: 17,
  forget: 18,
  lowerClock: 19,
  redue: 20,
  createMany: 21,
  redrive: 24,
  put: 25,
  aside: 26,
  tell: 27,
  mute: 28,
  notice: 29,
  attach: 31,
  as: 41,
  principal: 42,
  record: 43,
  supersede: 47,
  secret: 44,
  calendar: 50,
  refresh: 51,
  begin: 60,
  step: 61,
  finish: 62,
  save: 70,
  grow: 80,
  archive: 81,
  manageBegin: 82,
  manageStep: 83,
  forgetKeys: 140,
  unshare: 141,
  copies: 86,
  triggerWith: 92,
  skip: 93,
  replace: 94,
  startNew: 95,
  storeSteps: 96,
  wake: 97,
  pod: 98,
  adopt: 99,
  wakeJob: 120,
  summarize: 121,
  restart: 165,
  signal: 166,
  tend: 167,
  release: 110,
  dropBodies: 130,
  freeSpace: 175,
  moveBodies: 131,
  recount: 195,
  carryBody: 132,
  giveUpBodies: 133,
  giveUpHistory: 170,
  erase: 135,
  scrubRows: 136,
  beginWipe: 137,
  endWipe: 138,
  dropLeftovers: 180,
  trace: 181,
  file: 185,
} as const;

export type * from "./commandtypes.ts";
export type { HeldAttempt } from "./attach.ts";

/** `clockMs`: the proposer's trusted time; `elapsedMs`: its monotonic time since its previous entry. */
export type EntryHeader = { readonly clockMs: number; readonly elapsedMs: number };

const VERSION = 1;
const HEADER_BYTES = 13;
const scratch = new ByteWriter(4096);

export function beginEntry(out: ByteWriter, header: EntryHeader): void {
  out.u8(VERSION);
  out.f64(header.clockMs);
  out.u32(Math.min(0xffffffff, Math.max(0, Math.round(header.elapsedMs))));
}

/** One command by itself. */
export function encodeCommand(command: Command): Uint8Array {
  writeCommand(scratch, command);
  return scratch.copy();
}

/** One command behind those of the entry. In place: batches of jobs are large, and each copy more of them is garbage to collect. */
export function writeCommand(out: ByteWriter, command: Command): void {
  out.u8(commandKind[command.kind]);
  const lengthAt = out.length;
  out.u32(0);
  encodeBody(out, command);
  out.patchU32(lengthAt, out.length - lengthAt - 4);
}

function encodeBody(out: ByteWriter, command: Command): void {
  switch (command.kind) {
    case "bootstrap":
      out.string(command.clusterId);
      out.string(command.idSpace);
      out.u32(command.jobsMax);
      out.u32(command.liveMax);
      return out.u8(command.shard);
    case "nodeUp":
    case "attach":
    case "startNew":
    case "nodeLost":
      return encodeNodes(out, command);
    case "create":
    case "replace":
      return encodeCreation(out, command);
    case "createMany":
      putKey(out, command.key);
      return out.bytes(command.batch);
    case "update":
      putKey(out, command.key);
      putRef(out, command.ref);
      out.f64(command.nextDueMs);
      out.u8(command.reschedule ? 1 : 0);
      return putDefinition(out, command);
    case "put":
      putKey(out, command.key);
      out.string(command.name);
      out.string(command.text);
      out.u8(command.from === undefined ? 0 : 1);
      return out.string(command.from ?? "");
    case "save":
    case "redrive":
    case "aside":
    case "mute":
      return encodeDecision(out, command);
    case "as":
    case "secret":
    case "principal":
    case "record":
    case "supersede":
      return encodeAccess(out, command);
    case "signal":
    case "tend":
      return encodeForWorkflow(out, command);
    case "tell":
      return;
    case "notice":
      return encodeNotice(out, command);
    case "clock":
    case "lowerClock":
      return out.f64(command.toMs);
    case "redue":
    case "refresh":
      return encodeRedue(out, command);
    case "plan":
    case "results":
      return out.raw(command.items);
    case "restored":
    case "raiseVersion":
    case "mark":
    case "dropHistory":
    case "forget":
    case "archive":
      return encodeUpkeep(out, command);
    default:
      if (isOfErasures(command)) return encodeErasure(out, command);
      return isManage(command) ? encodeManage(out, command) : isOfBodies(command) ? encodeBodies(out, command) : encodeSmall(out, command);
  }
}

function encodeForWorkflow(out: ByteWriter, command: Extract<Command, { kind: "signal" | "tend" }>): void {
  if (command.kind === "tend") return out.string(command.text);
  putKey(out, command.key);
  out.string(JSON.stringify(command.order));
  if (command.fields !== undefined) putDefinition(out, command.fields);
}

function encodeNotice(out: ByteWriter, command: Extract<Command, { kind: "notice" }>): void {
  out.u32(command.alert);
  out.f64(command.fromMs);
  out.f64(command.untilMs);
  out.u32(command.more);
  out.string(JSON.stringify(command.events));
}

function encodeCreation(out: ByteWriter, command: Extract<Command, { kind: "create" | "replace" }>): void {
  putKey(out, command.key);
  if (command.kind === "replace") putRef(out, command.ref);
  out.string(command.jobId);
  out.f64(command.nextDueMs);
  putDefinition(out, command);
}

function encodeNodes(out: ByteWriter, command: Extract<Command, { kind: "nodeUp" | "attach" | "startNew" | "nodeLost" }>): void {
  if (command.kind === "nodeUp") encodeNodeUp(out, command);
  else if (command.kind === "attach") encodeAttach(out, command);
  else if (command.kind === "startNew") encodeStartNew(out, command);
  else out.u32(command.session);
}

/** No session has the number 0, so that marks a light type. */
function encodeStartNew(out: ByteWriter, { most, sessions, light }: Extract<Command, { kind: "startNew" }>): void {
  for (const number of [most, ...sessions]) out.u32(number);
  for (const [type, bits] of light ?? []) {
    out.u32(0);
    out.string(type);
    out.u32(bits);
  }
}

function encodeOperation(out: ByteWriter, command: Long): void {
  if (command.kind !== "step") putKey(out, command.key);
  if (command.kind === "begin") {
    out.string(command.text);
    return out.bytes(command.times);
  }
  if (command.kind === "step") return encodeStep(out, command);
  out.f64(command.number);
  out.string(command.reason);
}

function encodeAccess(out: ByteWriter, command: Extract<Command, { kind: "as" | "principal" | "record" | "secret" | "supersede" }>): void {
  if (command.kind === "supersede") {
    out.string(command.id);
    return out.u32(command.copy);
  }
  if (command.kind === "as") {
    out.string(JSON.stringify(command.actor));
    out.string(JSON.stringify(command.event));
    return writeCommand(out, command.command);
  }
  putKey(out, command.key);
  if (command.kind === "record") return;
  if (command.kind === "secret") {
    const { namespace, name, by, sealed, from } = command;
    return [namespace, name, by, sealed, from].forEach((text) => out.string(text));
  }
  out.u32(command.number);
  out.f64(command.from);
  out.string(command.by);
  out.string(command.text);
}

function encodeErasure(out: ByteWriter, command: ErasureCommand): void {
  if ("key" in command) putKey(out, command.key);
  out.string(erasureText(command));
}

function encodeBodies(out: ByteWriter, command: BodyCommand): void {
  if ("key" in command) putKey(out, command.key);
  encodeBodyCommand(out, command);
}

type Manage = Extract<Command, { kind: "manageBegin" | "manageStep" }>;

function isManage(command: Command): command is Manage {
  return command.kind === "manageBegin" || command.kind === "manageStep";
}

function encodeManage(out: ByteWriter, { key, text, command }: Manage): void {
  putKey(out, key);
  out.string(text);
  if (command !== undefined) writeCommand(out, command);
}

function encodeDecision(out: ByteWriter, command: Extract<Command, { kind: "redrive" | "aside" | "mute" | "save" }>): void {
  putKey(out, command.key);
  if (command.kind === "save") {
    out.u48(command.sequence);
    out.f64(command.token);
    out.string(command.text);
    return command.serial === undefined ? undefined : out.u32(command.serial);
  }
  if (command.kind === "mute") {
    putRef(out, command.ref);
    return out.f64(command.untilMs);
  }
  out.string(command.jobId);
  out.u48(command.sequence);
  if (command.kind === "redrive") {
    const { steps = "", retry, force, isBulk, hasLargeValues } = command;
    const hasMore = (retry ?? force ?? isBulk ?? hasLargeValues) !== undefined;
    if (steps !== "" || hasMore) out.string(steps);
    return hasMore ? out.string(JSON.stringify({ retry, force, isBulk, hasLargeValues })) : undefined;
  }
  out.string(command.by);
  out.string(command.reason);
}

/** Bits of a cancel command. */
export const UNFINISHED_CANCEL = 4;
export const HOLD_CANCEL = 8;
export const FINAL_CANCEL = 16;

function encodeRedue(out: ByteWriter, command: Extract<Command, { kind: "redue" | "refresh" }>): void {
  const { from, next, rows } = command;
  if (command.kind === "refresh") out.string(command.name);
  if (command.kind === "refresh") out.u48(command.index);
  out.u32(from);
  out.u32(next);
  for (const row of rows) {
    putRef(out, row);
    out.f64(row.seenMs);
    out.f64(row.dueMs);
  }
}

type Upkeep = Extract<Command, { kind: "restored" | "raiseVersion" | "mark" | "dropHistory" | "forget" | "archive" }>;

function encodeUpkeep(out: ByteWriter, command: Upkeep): void {
  if (command.kind === "raiseVersion") return out.u32(command.to);
  if (command.kind === "archive") return out.u32(command.most);
  if (command.kind === "mark") return out.u48(command.number);
  if (command.kind === "dropHistory") return out.u32(command.beforeDay);
  if (command.kind === "forget") {
    out.u32(command.keys.length);
    for (const key of command.keys) out.string(key);
    return;
  }
  out.u8(command.reason === "forced" ? 1 : 0);
  out.string(command.clusterId);
  out.f64(command.atMs);
  out.u8(command.catchUp ? 1 : 0);
  out.f64(command.tokenFloor);
  if (command.isWhole === true) out.u8(1);
}

type Long = Extract<Command, { kind: "begin" | "step" | "finish" }>;
type Small =
  | Long | Extract<Command, { kind: "triggerWith" | "skip" | "storeSteps" | "wake" | "pod" | "adopt" | "wakeJob" | "summarize" }>
  | Extract<Command, { kind: "calendar" | "cancel" | "release" | "pause" | "resume" | "trigger" | "cancelExecution" | "grow" }>
  | Extract<Command, { kind: "restart" }>;

function encodeSmall(out: ByteWriter, command: Small | Extract<Command, { kind: "copies" | "forgetKeys" | "unshare" }>): void {
  if (command.kind === "forgetKeys" || command.kind === "unshare") return out.string(command.text);
  if (command.kind === "copies" || command.kind === "adopt") return out.string(command.text);
  if (command.kind === "begin" || command.kind === "step" || command.kind === "finish") return encodeOperation(out, command);
  putKey(out, command.key);
  if (command.kind === "pod") return out.string(command.text);
  if (command.kind === "storeSteps") {
    out.u32(command.session);
    return out.string(JSON.stringify(command.writes));
  }
  if (command.kind === "cancelExecution" || command.kind === "wake") {
    out.u48(command.sequence);
    return command.kind === "wake" && command.wait !== undefined ? out.string(command.wait) : undefined;
  }
  if (command.kind === "grow") return out.u32(command.jobs);
  if (command.kind === "calendar") return [command.name, command.by, command.text].forEach((text) => out.string(text));
  putRef(out, command.ref);
  if (command.kind === "cancel") {
    const more = (command.hold ? HOLD_CANCEL : 0) | (command.final ? FINAL_CANCEL : 0);
    out.u8((command.cancelRunning ? 1 : 0) | (command.cancelDependants ? 2 : 0) | (command.leavesFinished ? 4 : 0) | more);
    out.string(command.jobId);
  }
  if (command.kind === "triggerWith" || command.kind === "skip") out.string(command.text);
  if (command.kind === "release" || command.kind === "wakeJob" || command.kind === "summarize") out.string(command.jobId);
  if (command.kind === "wakeJob") out.string(command.only);
  if (command.kind === "restart" && command.keepsSignals) out.u8(1);
  if (command.kind === "resume") out.f64(command.nextDueMs);
  if (command.kind === "pause" || command.kind === "resume") out.bytes(command.specJson);
}

function putKey(out: ByteWriter, key: KeyUse | undefined): void {
  out.u8(key ? 1 : 0);
  if (!key) return;
  out.string(key.scope);
  out.string(key.bodyHash);
}

function putRef(out: ByteWriter, ref: JobRef): void {
  out.u32(ref.job);
  out.u16(ref.generation);
  out.u32(ref.revision);
}

function putDefinition(out: ByteWriter, fields: DefinitionFields): void {
  out.bytes(fields.specJson);
  out.string(fields.scheduleText);
  out.string(fields.classText);
  out.u8((fields.oneShot ? 1 : 0) | (fields.paused ? 2 : 0));
}

export function readHeader(data: Uint8Array): EntryHeader {
  const input = new ByteReader(data);
  const version = input.u8();
  if (version !== VERSION) throw new PawlError("too_new", `log entry has format ${version}, which a newer Pawl wrote; upgrade this node`);
  return { clockMs: input.f64(), elapsedMs: input.u32() };
}

/** Walks over the commands of an entry: kind and body, bodies being views into `data`. */
export function* commandsOf(data: Uint8Array): Generator<{ kind: number; body: ByteReader; length: number }> {
  let at = HEADER_BYTES;
  while (at < data.length) {
    const head = new ByteReader(data, at);
    const kind = head.u8();
    const length = head.u32();
    const body = new ByteReader(data.subarray(at + 5, at + 5 + length));
    if (body.left !== length) throw new PawlError("quarantined", `log entry ends inside a command of kind ${kind}`);
    yield { kind, body, length };
    at += 5 + length;
  }
}

export function takeRestored(input: ByteReader): RestoredCommand {
  const reason = input.u8() === 1 ? "forced" : "restore";
  const clusterId = input.string();
  const atMs = input.f64();
  const [catchUp, tokenFloor] = [input.u8() === 1, input.f64()];
  return { kind: "restored", reason, clusterId, atMs, catchUp, tokenFloor, ...(input.left > 0 && { isWhole: input.u8() === 1 }) };
}

export function takeActor(input: ByteReader): { readonly actor: Actor; readonly event: AuditTold } {
  return { actor: JSON.parse(input.string()) as Actor, event: JSON.parse(input.string()) as AuditTold };
}

export function takeKey(input: ByteReader): KeyUse | undefined {
  return input.u8() === 1 ? { scope: input.string(), bodyHash: input.string() } : undefined;
}

export function takeRef(input: ByteReader): JobRef {
  return { job: input.u32(), generation: input.u16(), revision: input.u32() };
}

export function takeDefinition(input: ByteReader): DefinitionFields {
  const specJson = input.bytes();
  const scheduleText = input.string();
  const classText = input.string();
  const bits = input.u8();
  return { specJson, scheduleText, classText, oneShot: (bits & 1) !== 0, paused: (bits & 2) !== 0 };
}
