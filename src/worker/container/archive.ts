// Packs and reads the tar archives in which files are copied into and out of a container.
// (A1) A container's files are untrusted, so a file's size is checked against the limit before the file is read.

import { buffer } from "node:stream/consumers";
import type { Header } from "tar-stream";
import { limits } from "../../limits.ts";
import type { WrittenText } from "../output/job-files.ts";

/** An entry without `text` is a directory. */
export type ArchiveEntry = { readonly name: string; readonly mode: number; readonly text?: string };

/** `changed` is a stamp (mtime and size) for detecting that the file was rewritten. */
export type ArchivedFile = { readonly written: WrittenText; readonly changed: string };

export async function createTar(entries: readonly ArchiveEntry[]): Promise<Buffer> {
  // Loaded on first use, because most nodes never run a container.
  const { default: tar } = await import("tar-stream");
  const archive = tar.pack();
  for (const { name, mode, text } of entries) {
    // With a fixed time, any write by the job changes the file's stamp.
    archive.entry({ name, mode, mtime: new Date(0), type: text === undefined ? "directory" : "file" }, text ?? "");
  }
  archive.finalize();
  return buffer(archive);
}

/** Returns the archive's first file, or undefined if there is none. The rest of the archive may be cut off. Throws for a bad header. */
export async function firstFileIn(archive: Buffer, maxBytes: number = limits.responseMaxBytes): Promise<ArchivedFile | undefined> {
  const { default: tar } = await import("tar-stream");
  const entries = tar.extract();
  entries.end(archive);
  for await (const entry of entries) {
    const { header } = entry;
    return { written: await textOf(header, entry, maxBytes), changed: `${header.mtime.getTime()} ${header.size}` };
  }
  return undefined;
}

/** Checks the entry's type and size before reading it (A1). */
async function textOf({ type, size }: Header, content: AsyncIterable<unknown>, maxBytes: number): Promise<WrittenText> {
  if (type !== "file") return { problem: "is not a regular file" };
  if (size > maxBytes) return { problem: `is too large (${size} bytes)` };
  const bytes = await buffer(content).catch(() => undefined);
  return bytes === undefined ? { problem: "is truncated" } : { text: bytes.toString() };
}
