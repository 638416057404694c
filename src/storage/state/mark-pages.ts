// Keeps the list of the files of bodies out of each checkpoint's summary, from state version 6. It is stored in pages, and a checkpoint
// writes only those that changed, in its own batch. Pages describe this node's files, so no snapshot or backup has them.
// The summary names each page and its seal, in the form of a mark of segment 0. So an earlier release can still read far enough to say
// that the state is too new.

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { versionIn } from "../../jobs/scalars.ts";
import type { Kv, KvOp } from "../disk.ts";
import { noHistory, withBodyMarks, writeBodyMarks, type BodyMark, type HistoryMarks } from "../history/historymarks.ts";
import { quarantined, sealed, sealIn, unsealed } from "../quarantine.ts";
import { STORE } from "./checkpointformat.ts";

const PAGE_SEGMENTS = 128;
/** So few stay in the summary. */
const INLINE_FILES = 4;

type Page = { readonly marks: readonly BodyMark[]; readonly seal: number };

export class MarkPages {
  private readonly pages = new Map<number, Page>();

  /** Replaces the pages that a summary names with their marks. Throws PawlError("quarantined") if one doesn't match. */
  read(kv: Kv, summary: HistoryMarks): HistoryMarks {
    if (summary.bodies?.[0]?.segment !== 0) return summary;
    for (const { generation: number, length: seal } of summary.bodies) {
      const key = keyOf(number);
      const value = kv.get(key);
      if (value === undefined || sealIn(value) !== seal) throw quarantined(STORE, `${key} is missing or doesn't match its checkpoint`);
      this.pages.set(number, { marks: withBodyMarks(noHistory, new ByteReader(unsealed(STORE, key, value))).bodies ?? [], seal });
    }
    return { ...summary, bodies: [...this.pages.values()].flatMap(({ marks }) => marks) };
  }

  /** Adds the changes to `ops`, and returns the marks for the summary. */
  write(all: HistoryMarks, scalars: Uint8Array, ops: KvOp[]): HistoryMarks {
    const { bodies = [] } = all;
    const isPaged = bodies.length > INLINE_FILES && supports(versionIn(scalars), "markPages");
    const wanted = Map.groupBy(isPaged ? bodies : [], ({ segment }) => Math.floor(segment / PAGE_SEGMENTS));
    for (const number of this.pages.keys()) if (!wanted.has(number) && this.pages.delete(number)) ops.push({ del: keyOf(number) });
    for (const [number, marks] of wanted) {
      const stored = this.pages.get(number)?.marks;
      if (stored?.length === marks.length && marks.every((mark, at) => isSame(mark, stored[at] as BodyMark))) continue;
      const out = new ByteWriter(32 * marks.length);
      writeBodyMarks(out, { ...noHistory, bodies: marks });
      const value = sealed(keyOf(number), out.take());
      ops.push({ put: keyOf(number), value });
      this.pages.set(number, { marks, seal: sealIn(value) });
    }
    const named = Array.from(this.pages, ([number, { seal }]) => ({ segment: 0, generation: number, length: seal, indexAt: 0, held: [] }));
    return isPaged ? { ...all, bodies: named } : all;
  }
}

/** It begins with `BESIDE`. */
function keyOf(page: number): string {
  return `marks/${page.toString(16).padStart(8, "0")}`;
}

/** A file only grows, so its length tells whether it has changed. */
function isSame(a: BodyMark, b: BodyMark): boolean {
  return a.segment === b.segment && a.generation === b.generation && a.length === b.length;
}
