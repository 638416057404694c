// Owns: whose data directory it is, in <data_dir>/identity.json, and how often that node has started. The directory's other
// contents belong to src/storage.
// (I1) A directory is claimed by one cluster and one node for good; anyone else is refused before anything is touched.
// (I2) `claimIdentity` returns an incarnation that is higher than any it returned before for this directory, and durable.
// (I3) A directory that was made to join stays one that joined: its membership comes from the cluster, never from settings. Its
//      incarnations begin with the seconds since 1970, above those of any directory that the node had before.
// (I4) A node that joins a restored cluster notes that cluster's id: the first state that it gets may still have the old one.
// (I5) A founder's directory is new until another node has accepted it, however often it starts.
// (I6) A resync notes the members that the settings lack. Without data, a node can only find the cluster through members it knows.
// The file also notes what the directory must still hold (H8). Earlier releases drop those fields whenever they write it, so a note never
// outlives a start, resync or restore by a release that doesn't keep it up.

import { mkdirSync, readFileSync, renameSync, statSync } from "node:fs";
import { open, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { checkedJson, soundJson } from "../base/one-bit.ts";
import { messageOf, PawlError } from "../base/errors.ts";
import { syncDir, writeDurably } from "./durable.ts";

/** A member, with its peer host and port. */
export type Contact = { readonly id: string; readonly host: string; readonly port: number; readonly api: string };

/** A durable write of the Raft log, and the number of its segment. */
type NotedLogEnd = { readonly segment: number; readonly write: number };

/** What the node left at a clean stop, of the files that it can start without. */
export type LeftAtStop = { readonly outputBytes: number; readonly hasTls: boolean };

/** A restore, resync or recovery leaves a log that isn't empty. */
const FIRST_WRITE: NotedLogEnd = { segment: 1, write: 1 };

type Identity = {
  readonly cluster: string;
  readonly node: string;
  readonly incarnation: number;
  readonly joined?: true;
  /** (I5) */
  readonly isNew?: true | undefined;
  /** (I4) */
  readonly joinedClusterId?: string | undefined;
  /** (I6) */
  readonly contacts?: readonly Contact[];
  readonly logEnd?: NotedLogEnd;
  readonly left?: LeftAtStop | undefined;
};

export type Claim = {
  /** Number of this start. */
  readonly incarnation: number;
  /** (I3) */
  readonly joined: boolean;
  /** (I5) */
  readonly isNew?: true;
  /** (I4) */
  readonly joinedClusterId?: string;
  /** (I6) */
  readonly contacts?: readonly Contact[];
  readonly left?: LeftAtStop;
};

/** Throws PawlError("config") when the directory belongs to another cluster or node, or is not one. Reads only. */
export function checkIdentity(dataDir: string, clusterName: string, nodeId: string): void {
  const stats = statSync(dataDir, { throwIfNoEntry: false });
  if (stats && !stats.isDirectory()) throw new PawlError("config", `${dataDir} is not a directory`);
  const identity = readIdentity(dataDir);
  if (!identity || (identity.cluster === clusterName && identity.node === nodeId)) return;
  throw new PawlError(
    "config",
    `${dataDir} belongs to node "${identity.node}" of cluster "${identity.cluster}", not node "${nodeId}" of cluster "${clusterName}"`,
  );
}

/** Whether a directory was made to join (I3). One that cannot be told is refused by checkIdentity. */
export function hasJoined(dataDir: string): boolean {
  try {
    return readIdentity(dataDir)?.joined === true;
  } catch (error) {
    if (error instanceof PawlError) return false;
    throw error;
  }
}

/** Whether a node lives here, or did. Throws PawlError("config") when that cannot be told. */
export function isClaimed(dataDir: string): boolean {
  return readIdentity(dataDir) !== undefined;
}

/** Whether the node here has been part of a cluster (I5). Throws like `isClaimed`. */
export function isEstablished(dataDir: string): boolean {
  const identity = readIdentity(dataDir);
  return identity !== undefined && identity.isNew !== true;
}

/** Makes the directory if there is none, durably. Throws as checkIdentity does. */
export function makeDataDir(dataDir: string, clusterName: string, nodeId: string): void {
  checkIdentity(dataDir, clusterName, nodeId);
  attempt(dataDir, () => makeDurableDir(dataDir));
}

/**
 * Makes the directory this node's if it is nobody's, and counts this start (I1, I2). `joinAtMs` is the time when a new directory is to
 * join a cluster (I3); one that holds a node which did not is refused then.
 */
export function claimIdentity(dataDir: string, clusterName: string, nodeId: string, joinAtMs?: number): Claim {
  makeDataDir(dataDir, clusterName, nodeId);
  const known = readIdentity(dataDir);
  if (known && !known.joined && joinAtMs !== undefined) {
    const next = "start it without --join, or with an empty data_dir";
    throw new PawlError("config", `can't join a cluster with the existing data in ${dataDir}; ${next}`);
  }
  return attempt(dataDir, () => raise(dataDir, known ?? unstarted(clusterName, nodeId, joinAtMs)));
}

function unstarted(cluster: string, node: string, joinAtMs: number | undefined): Identity {
  if (joinAtMs === undefined) return { cluster, node, incarnation: 0, isNew: true };
  return { cluster, node, incarnation: Math.max(0, Math.floor(joinAtMs / 1000)), joined: true };
}

function attempt<T>(dataDir: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (error instanceof PawlError) throw error;
    throw new PawlError("io", `can't claim ${dataDir}: ${messageOf(error)}; check the disk, then start again`, { cause: error });
  }
}

/** Claims a directory with restored data. `joined`: the node's settings say to join, and it must still start with them. */
export function claimRestored(dataDir: string, cluster: string, node: string, joined: boolean): void {
  const incarnation = readIdentity(dataDir)?.incarnation ?? 0;
  attempt(dataDir, () => write(dataDir, { cluster, node, incarnation, ...(joined && { joined }), logEnd: FIRST_WRITE }));
}

/** Claims a directory whose log was rebuilt, and may be shorter. If its identity is lost, incarnations go on above all earlier ones. */
export function claimRebuilt(dataDir: string, cluster: string, node: string, joined: boolean, atMs: number): void {
  const known = readIdentity(dataDir) ?? { cluster, node, incarnation: Math.floor(atMs / 1000), ...(joined && { joined }) };
  attempt(dataDir, () => write(dataDir, { ...known, logEnd: FIRST_WRITE }));
}

/** Makes the directory that of a node which joins anew, above all incarnations that it had (I3). */
export function claimRejoining(dataDir: string, cluster: string, node: string, atMs: number, contacts: readonly Contact[]): void {
  const before = readIdentity(dataDir)?.incarnation ?? 0;
  const incarnation = Math.max(before, Math.floor(atMs / 1000)) + 1;
  const noted = { ...(contacts.length > 0 && { contacts }), logEnd: FIRST_WRITE };
  attempt(dataDir, () => write(dataDir, { cluster, node, incarnation, joined: true, ...noted }));
}

/** (I4) Undefined takes the note away. */
export function noteJoinedCluster(dataDir: string, joinedClusterId: string | undefined): void {
  const known = readIdentity(dataDir);
  if (known && known.joinedClusterId !== joinedClusterId) attempt(dataDir, () => write(dataDir, { ...known, joinedClusterId }));
}

/** (I5) */
export function noteAccepted(dataDir: string): void {
  const known = readIdentity(dataDir);
  if (known?.isNew) attempt(dataDir, () => write(dataDir, { ...known, isNew: undefined }));
}

export function noteStop(dataDir: string, left: LeftAtStop): void {
  const known = readIdentity(dataDir);
  if (known && (left.hasTls || left.outputBytes > 0)) attempt(dataDir, () => write(dataDir, { ...known, left }));
}

/** Keeps the end of the log in this file. A write doesn't hold up the thread, and puts the file back if somebody has deleted it. */
export function logEndNote(dataDir: string): { read(): NotedLogEnd | undefined; write(logEnd: NotedLogEnd): Promise<void> } {
  const file = join(dataDir, "identity.json");
  let known: Identity | undefined;
  const current = (): Identity | undefined => (known = readIdentity(dataDir) ?? known);
  const note = async (logEnd: NotedLogEnd): Promise<void> => {
    const before = current();
    if (before === undefined) return;
    await writeFile(`${file}.next`, checkedJson({ ...before, logEnd }), { mode: 0o600, flush: true });
    // The other writers of the file don't wait for this one.
    if (!isDeepStrictEqual(current(), before)) return note(logEnd);
    renameSync(`${file}.next`, file);
    const folder = await open(dataDir, "r");
    await folder.sync().finally(() => folder.close());
  };
  return { read: () => current()?.logEnd, write: note };
}

function raise(dataDir: string, before: Identity): Claim {
  const { joinedClusterId, isNew, contacts, left } = before;
  const incarnation = before.incarnation + 1;
  write(dataDir, { ...before, incarnation, left: undefined });
  const joined = before.joined === true;
  const noted = { ...(joinedClusterId !== undefined && { joinedClusterId }), ...(contacts && { contacts }), ...(left && { left }) };
  return { incarnation, joined, ...(isNew && { isNew }), ...noted };
}

function write(dataDir: string, identity: Identity): void {
  writeDurably(join(dataDir, "identity.json"), checkedJson(identity));
}

function readIdentity(dataDir: string): Identity | undefined {
  const file = join(dataDir, "identity.json");
  let text: string;
  try {
    text = soundJson(readFileSync(file)) ?? "";
  } catch (error) {
    if (error instanceof Error && "code" in error && (error.code === "ENOENT" || error.code === "ENOTDIR")) return undefined;
    throw new PawlError("config", `${file} cannot be read, so it is unknown which node owns this data`, { cause: error });
  }
  return parseIdentity(text) ?? damaged(file);
}

function damaged(file: string): never {
  const next = "put back a copy, or remove the file and start the node, which then names the way on";
  throw new PawlError("config", `${file} is damaged, so it is unknown which node owns this data; ${next}`);
}

function parseIdentity(text: string): Identity | undefined {
  try {
    const value: Partial<Record<keyof Identity, unknown>> | null = JSON.parse(text);
    const { cluster, node, incarnation, joined, joinedClusterId, isNew, contacts, logEnd, left } = value ?? {};
    const named = typeof cluster === "string" && typeof node === "string";
    if (!named || !Number.isSafeInteger(incarnation) || (joined !== undefined && joined !== true)) return undefined;
    const noted = { ...(typeof joinedClusterId === "string" && { joinedClusterId }), ...(isNew === true && { isNew: true as const }) };
    const others = Array.isArray(contacts) && contacts.every(isContact) && { contacts };
    const held = { ...(isLogEnd(logEnd) && { logEnd }), ...(isLeftAtStop(left) && { left }) };
    return { cluster, node, incarnation: incarnation as number, ...(joined ? { joined } : {}), ...noted, ...others, ...held };
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

function isContact(value: unknown): value is Contact {
  const { id, host, port, api } = (value ?? {}) as Partial<Record<keyof Contact, unknown>>;
  return [id, host, api].every((text) => typeof text === "string") && Number.isInteger(port);
}

function isLogEnd(value: unknown): value is NotedLogEnd {
  const end = (value ?? {}) as Partial<NotedLogEnd>;
  return Number.isSafeInteger(end.segment) && Number.isSafeInteger(end.write);
}

function isLeftAtStop(value: unknown): value is LeftAtStop {
  const { outputBytes, hasTls } = (value ?? {}) as Partial<LeftAtStop>;
  return Number.isSafeInteger(outputBytes) && typeof hasTls === "boolean";
}

/** Every folder that had to be made is synced into its parent, so that a crash cannot take the whole directory back. */
function makeDurableDir(dataDir: string): void {
  const first = mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  if (first === undefined) return;
  for (let path = dataDir; path.length >= first.length; path = dirname(path)) syncDir(dirname(path));
}
