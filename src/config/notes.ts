// Reads the notes in ~/.pawl, with which commands and the job library find a cluster on this machine. cli/devfile.ts writes them.

import { readFileSync, readdirSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

export type Env = Readonly<Record<string, string | undefined>>;

export type Reachable = {
  /** "http://127.0.0.1:1234". */
  readonly servers: readonly string[];
  readonly tokenFile: string;
  readonly caFile?: string | undefined;
};

export type DevNote = Reachable & { readonly pid: number };
export type NoteKind = "dev" | "node" | "cluster";
export type StoredNote = Reachable & { readonly pid?: number; readonly birth?: string };

export function folderOf(env: Env): string {
  return join(env["HOME"] || homedir(), ".pawl");
}

/** Newest first. */
export function readDevNotes(env: Env): readonly DevNote[] {
  const notes = notesOf<DevNote>(env, "dev").map(({ file, note }) => ({ note, writtenAtMs: tried(() => statSync(file).mtimeMs) ?? 0 }));
  return notes
    .sort((a, b) => b.writtenAtMs - a.writtenAtMs)
    .map(({ note }) => note)
    .filter(isAlive);
}

export function notesOf<T extends StoredNote>(env: Env, kind: NoteKind): { readonly file: string; readonly note: T }[] {
  const folder = folderOf(env);
  const names = tried(() => readdirSync(folder))?.filter((name) => name.startsWith(kind) && name.endsWith(".json")) ?? [];
  return names.sort().flatMap((name) => {
    const file = join(folder, name);
    const note = tried((): unknown => JSON.parse(readFileSync(file, "utf8")));
    return isNote(note) ? [{ file, note: note as T }] : [];
  });
}

export function tried<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (error instanceof SyntaxError || isOfSystem(error)) return undefined;
    throw error;
  }
}

export function isOfSystem(error: unknown): boolean {
  return error instanceof Error && "code" in error;
}

function isNote(value: unknown): value is StoredNote {
  if (typeof value !== "object" || value === null) return false;
  const { servers, tokenFile }: Partial<Record<keyof StoredNote, unknown>> = value;
  const named = Array.isArray(servers) && servers.length > 0 && servers.every((server) => typeof server === "string");
  return named && typeof tokenFile === "string";
}

/** When the process started, on Linux. After a crash or a reboot another process may have its number. */
export function birthOf(pid: number): string | undefined {
  return tried(() => readFileSync(`/proc/${pid}/stat`, "utf8"))
    ?.split(") ")
    .at(-1)
    ?.split(" ")[19];
}

export function isAlive({ pid, birth }: StoredNote): boolean {
  if (pid === undefined || !Number.isSafeInteger(pid) || pid <= 0) return false;
  if (birth !== undefined) return birth === birthOf(pid);
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return error instanceof Error && "code" in error && error.code === "EPERM";
  }
}
