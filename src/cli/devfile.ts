// Owns: the notes in ~/.pawl by which commands find a running `pawl dev` or `pawl start`, and the clusters of `pawl cluster init`. They are
// readable by their owner only, and hold no token. Which one a command uses is decided by connect/local-clusters.ts.
// (D1) A note whose process is gone counts as none.

import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { birthOf, folderOf, isAlive, isOfSystem, notesOf, readDevNotes, tried } from "../config/notes.ts";
import type { DevNote, Env, NoteKind, Reachable, StoredNote } from "../config/notes.ts";

export { readDevNotes };

/** `members`: the URLs of all members in the node's settings. */
export type NodeNote = DevNote & { readonly id: string; readonly members: readonly string[] };
export type ClusterNote = Reachable & { readonly name: string; readonly folder: string };

export function writeDevNote(env: Env, note: DevNote): void {
  writeRunning(env, "dev", note);
}

export function removeDevNote(env: Env, pid: number): void {
  remove(env, "dev", (note) => note.pid === pid);
}

/** The note of a `pawl dev` that is alive (D1). */
export function readDevNote(env: Env): DevNote | undefined {
  return readDevNotes(env)[0];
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

function writeRunning(env: Env, kind: NoteKind, note: DevNote): void {
  remove(env, kind, (other) => other.pid === note.pid || !isAlive(other));
  write(join(folderOf(env), `${kind}-${note.pid}.json`), { ...note, birth: birthOf(note.pid) });
}

function write(file: string, note: object): void {
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  const fresh = `${file}.${process.pid}`;
  writeFileSync(fresh, `${JSON.stringify(note)}\n`, { mode: 0o600 });
  renameSync(fresh, file);
}

function remove(env: Env, kind: NoteKind, isMeant: (note: StoredNote) => boolean): void {
  for (const { file, note } of notesOf(env, kind)) if (isMeant(note)) tried(() => rmSync(file));
}
