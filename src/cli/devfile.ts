// Owns: the notes in ~/.pawl by which commands find a running `pawl dev` or `pawl start`, and the clusters of `pawl cluster init`. They are
// readable by their owner only, and hold no token. Which one a command uses is decided by connect/local-clusters.ts.
// (D1) A note whose process is gone counts as none.

import { existsSync, linkSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";

type Env = Readonly<Record<string, string | undefined>>;

type Reachable = {
  /** "http://127.0.0.1:1234". */
  readonly servers: readonly string[];
  readonly tokenFile: string;
  readonly caFile?: string | undefined;
};

export type DevNote = Reachable & { readonly pid: number };
/** `members`: the URLs of all members in the node's settings. */
export type NodeNote = DevNote & { readonly id: string; readonly members: readonly string[] };
export type ClusterNote = Reachable & { readonly name: string; readonly folder: string };

type Kind = "dev" | "node" | "cluster";
type Stored = Reachable & { readonly pid?: number; readonly birth?: string };

function folderOf(env: Env): string {
  return join(env["HOME"] || homedir(), ".pawl");
}

/** The first `pawl dev` gets dev.json, where older versions look. */
export function writeDevNote(env: Env, note: DevNote): void {
  const file = writeRunning(env, "dev", note);
  try {
    linkSync(file, join(folderOf(env), "dev.json"));
    rmSync(file);
  } catch (error) {
    if (!isOfSystem(error)) throw error;
  }
}

export function removeDevNote(env: Env, pid: number): void {
  remove(env, "dev", (note) => note.pid === pid);
}

/** The note of a `pawl dev` that is alive (D1). */
export function readDevNote(env: Env): DevNote | undefined {
  return readDevNotes(env)[0];
}

/** Newest first. */
export function readDevNotes(env: Env): readonly DevNote[] {
  const notes = notesOf<DevNote>(env, "dev").map(({ file, note }) => ({ note, writtenAtMs: tried(() => statSync(file).mtimeMs) ?? 0 }));
  return notes.sort((a, b) => b.writtenAtMs - a.writtenAtMs).map(({ note }) => note).filter(isAlive);
}

/** Returns what removes the note. A node runs without one if its user has no home to write to, or if that is its data directory. */
export function writeNodeNote(env: Env, note: NodeNote, dataDir: string): () => void {
  const folder = folderOf(env);
  if (!existsSync(dirname(folder)) || folder.startsWith(join(dataDir, "/"))) return () => undefined;
  try {
    writeRunning(env, "node", note);
  } catch (error) {
    if (!isOfSystem(error)) throw error;
  }
  return () => remove(env, "node", ({ pid }) => pid === note.pid);
}

export function readNodeNotes(env: Env): readonly NodeNote[] {
  return notesOf<NodeNote>(env, "node").map(({ note }) => note).filter((note) => isAlive(note) && Array.isArray(note.members));
}

export function clusterNoteFile(env: Env, name: string): string {
  return join(folderOf(env), `cluster-${name}.json`);
}

export function writeClusterNote(env: Env, note: ClusterNote): void {
  write(clusterNoteFile(env, note.name), note);
}

export function readClusterNotes(env: Env): readonly ClusterNote[] {
  const notes = notesOf<ClusterNote>(env, "cluster").map(({ note }) => note);
  return notes.filter(({ name, folder }) => typeof name === "string" && typeof folder === "string");
}

function writeRunning(env: Env, kind: Kind, note: DevNote): string {
  remove(env, kind, (other) => other.pid === note.pid || !isAlive(other));
  const file = join(folderOf(env), `${kind}-${note.pid}.json`);
  write(file, { ...note, birth: birthOf(note.pid) });
  return file;
}

function write(file: string, note: object): void {
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  const fresh = `${file}.${process.pid}`;
  writeFileSync(fresh, `${JSON.stringify(note)}\n`, { mode: 0o600 });
  renameSync(fresh, file);
}

function remove(env: Env, kind: Kind, isMeant: (note: Stored) => boolean): void {
  for (const { file, note } of notesOf(env, kind)) if (isMeant(note)) tried(() => rmSync(file));
}

function notesOf<T extends Stored>(env: Env, kind: Kind): { readonly file: string; readonly note: T }[] {
  const folder = folderOf(env);
  const names = tried(() => readdirSync(folder))?.filter((name) => name.startsWith(kind) && name.endsWith(".json")) ?? [];
  return names.sort().flatMap((name) => {
    const file = join(folder, name);
    const note = tried((): unknown => JSON.parse(readFileSync(file, "utf8")));
    return isNote(note) ? [{ file, note: note as T }] : [];
  });
}

function tried<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (error instanceof SyntaxError || isOfSystem(error)) return undefined;
    throw error;
  }
}

function isOfSystem(error: unknown): boolean {
  return error instanceof Error && "code" in error;
}

function isNote(value: unknown): value is Stored {
  if (typeof value !== "object" || value === null) return false;
  const { servers, tokenFile }: Partial<Record<keyof Stored, unknown>> = value;
  const named = Array.isArray(servers) && servers.length > 0 && servers.every((server) => typeof server === "string");
  return named && typeof tokenFile === "string";
}

/** When the process started, on Linux. After a crash or a reboot another process may have its number. */
function birthOf(pid: number): string | undefined {
  return tried(() => readFileSync(`/proc/${pid}/stat`, "utf8"))?.split(") ").at(-1)?.split(" ")[19];
}

function isAlive({ pid, birth }: Stored): boolean {
  if (pid === undefined || !Number.isSafeInteger(pid) || pid <= 0) return false;
  if (birth !== undefined) return birth === birthOf(pid);
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return error instanceof Error && "code" in error && error.code === "EPERM";
  }
}
