// Owns: a state that is being laid down beside the one in use, from the chunks of a copy: in which order, how far, and when it may be
// used. The copy is statecopy.ts's, the step that puts it to use is the log's (install.ts has the order of both).
// (Z1) One chunk is one synced batch, with its record and with how far the copy is: after a crash the next chunk is the one that is due.
// (Z2) Chunks come in order and of one copy. Chunk 0 of another copy begins from nothing; any other chunk that is not due is refused.
// (Z3) Before the state is used it is loaded as at a start, its rows' seals and sum are checked, and every chunk's record must be there.
// (Z4) It is no state before complete(): opening it is refused (installmark.ts), and the log does not name it.

import { PawlError, assert } from "../../base/errors.ts";
import { STORE } from "../state/checkpointformat.ts";
import { checkChunks, decodeStage, encodeChunkRecord, encodeInstall, encodeStage, markKeys } from "../state/installmark.ts";
import { quarantined } from "../quarantine.ts";
import { ROWS_DIFFER, ledgerOf } from "./row-ledger.ts";
import { load } from "../state/restore.ts";
import { openState, stateName } from "../state.ts";
import type { Chunk, CopyEnd } from "../state/copychunk.ts";
import type { Disk, Kv, KvOp } from "../disk.ts";
import type { HistoryMarks } from "../history/historymarks.ts";
import type { StageRecord } from "../state/installmark.ts";
import type { TableShape } from "../state/checkpointformat.ts";
import type { LogPosition } from "../log.ts";
import type { LoadedTable, Restored } from "../state/restore.ts";

/** Is told that the rows differ from their checkpoint, and returns whether to accept them. Otherwise the first scrub stops the node. */
type OnMismatch = () => boolean;

export class StateStage {
  readonly number: number;
  private readonly disk: Disk;
  private kv: Kv | undefined;
  private record: StageRecord | undefined;
  private busy = false;

  private constructor(disk: Disk, number: number) {
    this.disk = disk;
    this.number = number;
  }

  /** Finds what was laid down of a copy before; what cannot be gone on with is removed. */
  static async open(disk: Disk, number: number): Promise<StateStage> {
    const stage = new StateStage(disk, number);
    if (!disk.databases().includes(stateName(number))) return stage;
    stage.kv = await openState(disk, number);
    stage.record = recordIn(stage.kv);
    if (stage.record === undefined) await stage.discard();
    return stage;
  }

  /** The copy that is laid down here, undefined when there is none. */
  get copy(): string | undefined {
    return this.record?.copy;
  }

  /** Number of the chunk that is due. */
  get next(): number {
    return this.record?.next ?? 0;
  }

  /** What the last chunk said; undefined until it is laid down. */
  get end(): CopyEnd | undefined {
    return this.record?.end;
  }

  /** Resolves when the chunk is durable. Throws PawlError("conflict") when it is not the one that is due (Z2). */
  lay(chunk: Chunk): Promise<void> {
    return this.alone(async () => {
      const begins = chunk.number === 0 && chunk.copy !== this.copy;
      const isDue = begins || (chunk.copy === this.copy && chunk.number === this.next && this.end === undefined);
      if (!isDue) throw new PawlError("conflict", this.refusal(chunk));
      if (begins) await this.wipe();
      const kv = (this.kv ??= await openState(this.disk, this.number));
      const record = { copy: chunk.copy, next: chunk.number + 1, end: chunk.end };
      const chunkRecord = { put: markKeys.chunk(chunk.number), value: encodeChunkRecord(chunk.number) };
      await written(kv, [...chunk.ops, chunkRecord, { put: markKeys.stage, value: encodeStage(record) }]);
      this.record = record;
    });
  }

  /** Checks all that is laid down, and says what it is (Z3). Throws PawlError("invalid") naming what is wrong. */
  verify(shapes: readonly TableShape[]): Promise<Restored> {
    const blind = { restoreRows: () => undefined, restorePage: () => undefined };
    return this.load(shapes.map(({ name, rowBytes, pageRows }) => ({ name, rowBytes, pageRows, ...blind })));
  }

  /** As verify(), and fills the tables, which must be empty. `before` sees the state before any row is laid, and may throw. */
  load(tables: readonly LoadedTable[], before?: (found: Restored) => void, onMismatch?: OnMismatch): Promise<Restored> {
    return this.alone(async () => {
      try {
        return await this.checked(tables, before, onMismatch);
      } catch (error) {
        if (!(error instanceof PawlError) || error.code !== "quarantined") throw error;
        throw new PawlError("invalid", `copy ${this.copy} is unusable; start a new one: ${error.message}`, { cause: error });
      }
    });
  }

  private async checked(tables: readonly LoadedTable[], before?: (found: Restored) => void, onMismatch?: OnMismatch): Promise<Restored> {
    const { kv, record } = this.whole();
    await checkChunks(kv, record.next);
    const loaded = await load(kv, tables, before);
    const { checkpoint, index } = record.end;
    if (loaded === undefined || !isWhatWasSent(loaded, record.end)) {
      throw quarantined(STORE, `the copied data is not checkpoint ${checkpoint} at index ${index}, as the last chunk claims`);
    }
    const ledger = await ledgerOf(kv);
    if (ledger.matches()) return loaded;
    if (onMismatch === undefined) throw new PawlError("quarantined", ROWS_DIFFER);
    if (onMismatch()) await written(kv, ledger.acceptance());
    return loaded;
  }

  /**
   * Makes a state of it, for a log that ends at `position` once it names this state, and for files of history as in `marks`.
   * Only after verify().
   */
  complete(position: LogPosition, marks: HistoryMarks): Promise<void> {
    return this.alone(async () => {
      const { kv, record } = this.whole();
      assert(position.index >= record.end.index, "the log goes on where the copied state ends");
      const mark = { checkpoint: record.end.checkpoint, chunks: record.next, position, marks };
      await written(kv, [{ put: markKeys.install, value: encodeInstall(mark) }, { del: markKeys.stage }]);
      await this.close();
    });
  }

  /** Removes all of it, if there is anything. */
  discard(): Promise<void> {
    return this.alone(() => this.wipe());
  }

  async close(): Promise<void> {
    await this.kv?.close();
    this.kv = undefined;
    this.record = undefined;
  }

  private async wipe(): Promise<void> {
    await this.close();
    await this.disk.remove(stateName(this.number));
  }

  private whole(): { kv: Kv; record: StageRecord & { end: CopyEnd } } {
    const { kv, record } = this;
    assert(kv !== undefined && record?.end !== undefined, "the copy is laid down whole");
    return { kv, record: { ...record, end: record.end } };
  }

  private refusal({ copy, number }: Chunk): string {
    const due = this.end !== undefined ? "already complete" : this.copy === undefined ? "none was started" : `expected chunk ${this.next}`;
    const own = this.copy === undefined || this.copy === copy ? "" : ` (copy ${this.copy} is in progress)`;
    return `unexpected chunk ${number} of copy ${copy}: ${due}${own}; continue that copy or start a new one`;
  }

  /** One task at a time; a second one is refused, not queued: chunks have an order. */
  private async alone<T>(task: () => Promise<T>): Promise<T> {
    if (this.busy) throw new PawlError("conflict", "a chunk is still being written; send the next one after it is acknowledged");
    this.busy = true;
    try {
      return await task();
    } finally {
      this.busy = false;
    }
  }
}

function isWhatWasSent(loaded: Restored, end: CopyEnd): boolean {
  const { number, appliedIndex, appliedTerm, membership } = loaded;
  const isSamePlace = number === end.checkpoint && appliedIndex === end.index && appliedTerm === end.term;
  return isSamePlace && membership.index === end.membership.index && Buffer.compare(membership.bytes, end.membership.bytes) === 0;
}

/** How far the copy is; undefined when nobody can say. */
function recordIn(kv: Kv): StageRecord | undefined {
  const value = kv.get(markKeys.stage);
  try {
    return value === undefined ? undefined : decodeStage(value);
  } catch (error) {
    if (error instanceof PawlError && (error.code === "quarantined" || error.code === "too_new")) return undefined;
    throw error;
  }
}

export function written(kv: Kv, ops: readonly KvOp[]): Promise<void> {
  return new Promise((resolve, reject) => kv.write(ops, (error) => (error === undefined ? resolve() : reject(error))));
}
