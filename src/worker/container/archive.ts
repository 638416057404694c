// Minimal tar support, for copying files into and out of a container. It can pack a folder of small files and read an archive's first file.
// (A1) A container's files are untrusted, so a file's size is checked against the limit before the file is read.

import { limits } from "../../limits.ts";
import type { WrittenText } from "../output/job-files.ts";

/** An entry without `text` is a directory. */
export type ArchiveEntry = { readonly name: string; readonly mode: number; readonly text?: string };

/** `changed` is a stamp (mtime and size) for detecting that the file was rewritten. */
export type ArchivedFile = { readonly written: WrittenText; readonly changed: string };

const BLOCK = 512;
// oxfmt-ignore
/** The offset and length of each header field. */
const fields = {
  name: [0, 100], mode: [100, 8], owner: [108, 8], group: [116, 8], size: [124, 12], time: [136, 12], sum: [148, 8], type: [156, 1],
  magic: [257, 8],
} as const;
const FILE = "0";
const FOLDER = "5";
/** Extended header types, which hold metadata for the next entry. */
const EXTENDED_TYPES: ReadonlySet<string> = new Set(["x", "g", "L", "K"]);

export function createTar(entries: readonly ArchiveEntry[]): Buffer {
  const blocks = entries.flatMap(({ name, mode, text }) => {
    const content = Buffer.from(text ?? "");
    return [headerOf(name, mode, text === undefined ? FOLDER : FILE, content.length), content, Buffer.alloc(padding(content.length))];
  });
  return Buffer.concat([...blocks, Buffer.alloc(2 * BLOCK)]);
}

function headerOf(name: string, mode: number, type: string, size: number): Buffer {
  const header = Buffer.alloc(BLOCK);
  const put = (field: keyof typeof fields, text: string): void => void header.write(text, fields[field][0], "latin1");
  const number = (field: keyof typeof fields, value: number): void => put(field, value.toString(8).padStart(fields[field][1] - 1, "0"));
  put("name", name);
  number("mode", mode);
  for (const field of ["owner", "group", "time"] as const) number(field, 0);
  number("size", size);
  put("type", type);
  put("magic", "ustar\u000000");
  // The tar format requires the checksum field to hold spaces while the checksum is computed.
  put("sum", " ".repeat(fields.sum[1]));
  put(
    "sum",
    `${header
      .reduce((sum, byte) => sum + byte, 0)
      .toString(8)
      .padStart(6, "0")}\0 `,
  );
  return header;
}

function padding(size: number): number {
  return (BLOCK - (size % BLOCK)) % BLOCK;
}

/** Returns the archive's first file, or undefined if there is none. The rest of the archive may be cut off. */
export function firstFileIn(archive: Buffer, maxBytes: number = limits.responseMaxBytes): ArchivedFile | undefined {
  let longSize: string | undefined;
  for (let at = 0; at + BLOCK <= archive.length;) {
    const field = (name: keyof typeof fields): string => {
      const [start, length] = fields[name];
      return archive.toString("latin1", at + start, at + start + length).replace(/[\0 ]+$/, "");
    };
    const number = (name: keyof typeof fields): number => Number.parseInt(field(name) || "0", 8);
    const type = field("type") || FILE;
    const size = number("size");
    const content = at + BLOCK;
    if (!EXTENDED_TYPES.has(type)) {
      if (field("name") === "") return undefined;
      return { written: textAt(archive, content, type, Number(longSize ?? size), maxBytes), changed: `${number("time")} ${size}` };
    }
    // A size of 8 GiB or more doesn't fit the size field, so it comes in an extended header.
    longSize = /\d+ size=(\d+)\n/.exec(archive.toString("latin1", content, content + size))?.[1] ?? longSize;
    at = content + size + padding(size);
  }
  return undefined;
}

/** Checks the entry's type and size before reading it (A1). */
function textAt(archive: Buffer, at: number, type: string, size: number, maxBytes: number): WrittenText {
  if (type !== FILE) return { problem: "is not a regular file" };
  if (!(size <= maxBytes)) return { problem: `is too large (${size} bytes)` };
  if (at + size > archive.length) return { problem: "is truncated" };
  return { text: archive.toString("utf8", at, at + size) };
}
