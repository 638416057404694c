// Owns: the file of a backup: a copy of the state, chunk after chunk, compressed. Making the copy is statecopy.ts's, putting it to use
// that of statestage.ts and install.ts. Little-endian:
//   magic 8 bytes | version u8 | frames: kind u8, length u32, payload, crc u32
//   header: cluster name text, cluster id text, version of Pawl text, taken f64 ms, 1 u8 if bodies are left out |
//   chunk: length u32, Zstandard of it | trailer: chunks, ops, bytes u48, SHA-256
// An incremental backup has version 2, and after its header a frame with its shared objects, as JSON (shared-object.ts).
// (V1) A frame's CRC covers its kind and length too; the trailer's hash covers every byte of the file before the trailer. Nothing
//      follows it.
// (V2) A backup is whole or it is refused: cut short, flipped, with frames lost, moved or added, the first place of damage is named.
// (V3) A file has its name only when it is whole and durable; before that it has another one.

import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { link, open, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { zstdCompress, zstdDecompress } from "node:zlib";
import type { SharedObject } from "../../base/backup-address.ts";
import { ByteReader, ByteWriter, utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { checksum } from "../../base/checksum.ts";
import { PawlError, assert, messageOf } from "../../base/errors.ts";
import { orElse } from "../../base/values.ts";
import { clockIn } from "../../jobs/scalars.ts";
import { limits } from "../../limits.ts";
import { decodeSummary } from "../state/checkpointformat.ts";
import { decodeChunk, encodeChunk, opBytes } from "../state/copychunk.ts";
import { unknownFormat } from "../quarantine.ts";
import type { FileHandle } from "node:fs/promises";
import type { Chunk, CopyEnd } from "../state/copychunk.ts";
import type { StateStage } from "./statestage.ts";
import { BackupRows, type RowVerdict } from "./backup-rows.ts";
import { isObjectName } from "./shared-object.ts";
import { isBodies } from "./bodycopy.ts";
import type { BodyStore } from "../bodies.ts";

export type BackupHeader = {
  /** The cluster's name, and its id. */
  readonly cluster: string;
  readonly clusterId: string;
  readonly version: string;
  /** The time of the data: the backup has every change up to then. */
  readonly takenAtMs: number;
  /** It was asked to leave out the bodies of finished jobs (bodycopy.ts). */
  readonly withoutBodies?: boolean | undefined;
  /** Of an incremental backup. */
  readonly objects?: readonly SharedObject[] | undefined;
};
export type BackupSummary = RowVerdict & {
  readonly header: BackupHeader;
  readonly end: CopyEnd;
  readonly chunks: number;
  readonly fileBytes: number;
};

/** The path of a backup, or a backup in a store. Each call of `read` starts at the first byte, of it or of the file `beside` it. */
export type BackupSource = string | { readonly location: string; read(beside?: string): AsyncIterable<Uint8Array> };

/** Where a backup is written to. */
export interface BackupSink {
  write(bytes: Uint8Array): Promise<void>;
}

/** What a backup is made of: StateCopy, or chunks that came over a link. */
export interface ChunkSource {
  next(): Promise<Chunk | { readonly bytes: Uint8Array; readonly end: CopyEnd | undefined } | undefined>;
}

const MAGIC = utf8Bytes("PAWLBACK");
const VERSION = 1;
const INCREMENTAL = 2;
const FRAME_HEAD_BYTES = 5;
const CRC_BYTES = 4;
const HASH_BYTES = 32;
const kinds = { header: 1, chunk: 2, trailer: 3, objects: 4 } as const;

const compress = promisify(zstdCompress);
const decompress = promisify(zstdDecompress);

/** Writes all chunks of a copy; the sink is not closed. */
export async function writeBackup(sink: BackupSink, header: BackupHeader, source: ChunkSource): Promise<BackupSummary> {
  const bytes = backupBytes(header, source);
  for (let step = await bytes.next(); ; step = await bytes.next()) {
    if (step.done === true) return step.value;
    await sink.write(step.value);
  }
}

/** The bytes of a backup, piece by piece as they are asked for. */
export async function* backupBytes(header: BackupHeader, source: ChunkSource): AsyncGenerator<Uint8Array, BackupSummary, undefined> {
  const hash = createHash("sha256");
  let fileBytes = 0;
  const hashed = (bytes: Uint8Array): Uint8Array => {
    hash.update(bytes);
    fileBytes += bytes.length;
    return bytes;
  };
  yield hashed(Uint8Array.of(...MAGIC, header.objects === undefined ? VERSION : INCREMENTAL));
  yield hashed(frame(kinds.header, encodeHeader(header)));
  if (header.objects !== undefined) yield hashed(frame(kinds.objects, utf8Bytes(JSON.stringify(header.objects))));
  let end: CopyEnd | undefined;
  let chunks = 0;
  for (let chunk = await source.next(); chunk !== undefined; chunk = await source.next()) {
    const plain = "bytes" in chunk ? chunk.bytes : encodeChunk(chunk);
    const out = new ByteWriter(plain.length);
    out.u32(plain.length);
    out.raw(await compress(plain));
    yield hashed(frame(kinds.chunk, out.take()));
    end = chunk.end;
    chunks++;
  }
  assert(end !== undefined, "the last chunk of a copy says what it is");
  const trailer = new ByteWriter();
  for (const count of [chunks, end.ops, end.bytes]) trailer.u48(count);
  trailer.raw(hash.digest());
  const last = frame(kinds.trailer, trailer.take());
  yield last;
  return { header, end, chunks, fileBytes: fileBytes + last.length };
}

/** A member checks only the bytes of its own backup, since it has summed the rows as it copied them. */
type Depth = "rows" | "bytes";

/** Reads all of a backup and checks it (V2). `progress` is told the bytes read so far. Throws PawlError("quarantined"). */
export async function verifyBackup(source: BackupSource, progress: (bytes: number) => void = () => undefined): Promise<BackupSummary> {
  return summaryOf(readBackup(source, progress), "rows");
}

/** The same for a backup that only passes by; `name` says which one. */
export function verifyPassing(name: string, pieces: AsyncIterable<Uint8Array>, progress: (bytes: number) => void): Promise<BackupSummary> {
  return summaryOf(readChunks(name, new PassingBytes(pieces), progress), "rows");
}

/** Hands each piece of a backup on and checks it as it passes: when this ends without an error, all of it went through whole. */
export function passBackup(
  source: AsyncIterable<Uint8Array>, write: (bytes: Uint8Array) => Promise<void>, depth: Depth = "rows",
): Promise<BackupSummary> {
  async function* passing(): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const piece of source) {
      await write(piece);
      yield piece;
    }
  }
  return summaryOf(readChunks("in transit", new PassingBytes(passing()), () => undefined), depth);
}

/** Reads only as far as the header, or its objects. `whole` yields the backup from its first byte. The caller must end `pieces`. */
export async function readHeader(
  name: string, pieces: AsyncIterator<Uint8Array>, withObjects = false,
): Promise<{ readonly header: BackupHeader; readonly whole: AsyncIterable<Uint8Array> }> {
  const start: Uint8Array[] = [];
  async function* read(isPeeking: boolean): AsyncGenerator<Uint8Array, void, undefined> {
    yield* start;
    for (let step = await pieces.next(); step.done !== true; step = await pieces.next()) {
      if (isPeeking) start.push(step.value);
      yield step.value;
    }
  }
  const frames = new FrameReader(name, new PassingBytes(read(true)));
  return { header: await frames.begin(withObjects), whole: read(false) };
}

/** Verifies a backup, and also returns the scalars of its state. */
export async function verifiedScalars(
  source: BackupSource, progress: (bytes: number) => void,
): Promise<BackupSummary & { readonly scalars: Uint8Array }> {
  const summaries = new Summaries();
  const summary = await summaryOf(readBackup(source, progress), "rows", summaries);
  if (summaries.scalars === undefined) throw new PawlError("quarantined", "the backup contains no checkpoint; use another backup");
  return { ...summary, scalars: summaries.scalars };
}

/** Finds the summary of the checkpoint that a copy ends with. Keys of summaries sort by checkpoint number. */
class Summaries {
  scalars: Uint8Array | undefined;
  private key = "";

  note({ ops }: Chunk): void {
    for (const op of ops) {
      if (!("put" in op) || !op.put.startsWith("s/") || op.put < this.key) continue;
      this.key = op.put;
      this.scalars = decodeSummary(op.put, op.value).scalars;
    }
  }
}

async function summaryOf(
  reading: AsyncGenerator<Chunk, BackupSummary, undefined>, depth: Depth, summaries?: Summaries,
): Promise<BackupSummary> {
  const rows = depth === "rows" ? new BackupRows() : undefined;
  try {
    for (let step = await reading.next(); ; step = await reading.next()) {
      if (step.done === true) return { ...step.value, ...rows?.verdict() };
      rows?.note(step.value.ops);
      summaries?.note(step.value);
    }
  } finally {
    rows?.close();
    await reading.return(undefined as never);
  }
}

/** Lays a backup down, going on where an earlier try ended. What is laid down counts only if this ends without an error. */
export async function layBackup(
  source: BackupSource, stage: StateStage, progress: (bytes: number) => void, bodies?: Pick<BodyStore, "lay">,
): Promise<BackupSummary> {
  const reading = readBackup(source, progress);
  try {
    for (let step = await reading.next(); ; step = await reading.next()) {
      if (step.done === true) return step.value;
      const chunk = step.value;
      for (const op of chunk.ops) if (isBodies(op)) bodies?.lay(op.value);
      if (stage.copy === chunk.copy && chunk.number < stage.next) continue;
      await stage.lay({ ...chunk, ops: chunk.ops.filter((op) => !isBodies(op)) });
    }
  } finally {
    await reading.return(undefined as never);
  }
}

/** The chunks of a backup, each checked; what follows the last one is checked before the summary is given. */
export async function* readBackup(
  source: BackupSource, progress: (bytes: number) => void,
): AsyncGenerator<Chunk, BackupSummary, undefined> {
  const [path, file] = typeof source === "string" ? [source, await openFile(source)] : [source.location, new PassingBytes(source.read())];
  try {
    return yield* readChunks(path, file, progress);
  } finally {
    await file.close();
  }
}

async function* readChunks(
  path: string, source: ByteSource, progress: (bytes: number) => void,
): AsyncGenerator<Chunk, BackupSummary, undefined> {
  const frames = new FrameReader(path, source);
  const header = await frames.begin(true);
  const summaries = new Summaries();
  let before: Chunk | undefined;
  const counts = { chunks: 0, ops: 0, bytes: 0 };
  while (before?.end === undefined) {
    const chunk = await frames.chunk(before);
    counts.chunks++;
    counts.ops += chunk.ops.length;
    counts.bytes += chunk.ops.reduce((sum, op) => sum + opBytes(op), 0);
    summaries.note(chunk);
    before = chunk;
    progress(frames.at);
    yield chunk;
  }
  const { end } = before;
  if (end.ops !== counts.ops || end.bytes !== counts.bytes) throw frames.damaged("the chunks don't match the totals in the last chunk");
  await frames.trailer(counts);
  progress(frames.at);
  // Older nodes wrote the time of the download into the header, however old their data was.
  const { scalars } = summaries;
  const takenAtMs = Math.min(header.takenAtMs, scalars === undefined ? Infinity : orElse(() => clockIn(scalars), Infinity));
  return { header: { ...header, takenAtMs }, end, chunks: counts.chunks, fileBytes: frames.at };
}

/** A file, or what is read as one from its beginning to its end. */
interface ByteSource {
  /** 0 bytes at the end. */
  read(out: Uint8Array, at: number, length: number, position: number): Promise<{ readonly bytesRead: number }>;
}

class PassingBytes implements ByteSource {
  private readonly pieces: AsyncIterator<Uint8Array>;
  private piece: Uint8Array = new Uint8Array(0);

  constructor(pieces: AsyncIterable<Uint8Array>) {
    this.pieces = pieces[Symbol.asyncIterator]();
  }

  async read(out: Uint8Array, at: number, length: number): Promise<{ readonly bytesRead: number }> {
    while (this.piece.length === 0) {
      const next = await this.pieces.next();
      if (next.done === true) return { bytesRead: 0 };
      this.piece = next.value;
    }
    const taken = this.piece.subarray(0, length);
    out.set(taken, at);
    this.piece = this.piece.subarray(taken.length);
    return { bytesRead: taken.length };
  }

  async close(): Promise<void> {
    await this.pieces.return?.();
  }
}

class FrameReader {
  /** Bytes read so far. */
  at = 0;
  private readonly path: string;
  private readonly source: ByteSource;
  private readonly hash = createHash("sha256");

  constructor(path: string, source: ByteSource) {
    this.path = path;
    this.source = source;
  }

  damaged(what: string): PawlError {
    return new PawlError("quarantined", `backup ${this.path}, byte ${this.at}: ${what}; use another backup`);
  }

  async begin(withObjects: boolean): Promise<BackupHeader> {
    const start = await this.read(MAGIC.length + 1);
    if (Buffer.compare(start.subarray(0, MAGIC.length), MAGIC) !== 0) throw this.damaged("not a Pawl backup");
    const version = start[MAGIC.length];
    if (version !== VERSION && version !== INCREMENTAL) throw unknownFormat(`the backup ${this.path}`, version);
    this.hash.update(start);
    this.at += start.length;
    const header = decodeHeader(await this.next(kinds.header));
    if (version === VERSION || !withObjects) return header;
    const objects = JSON.parse(utf8Text(await this.next(kinds.objects))) as SharedObject[];
    if (!objects.every(({ name }) => isObjectName(name))) throw this.damaged("it names a file that isn't a shared object");
    return { ...header, objects };
  }

  /** The payload of the next frame, which must be of this kind. */
  async next(kind: number): Promise<Uint8Array> {
    const head = await this.read(FRAME_HEAD_BYTES);
    const reader = new ByteReader(head);
    const found = reader.u8();
    const length = reader.u32();
    if (found !== kind || length > limits.frameMaxBytes) throw this.damaged(`expected a frame of kind ${kind}`);
    const rest = await this.read(length + CRC_BYTES, FRAME_HEAD_BYTES);
    const payload = rest.subarray(0, length);
    if (new ByteReader(rest, length).u32() !== checksum(payload, checksum(head))) throw this.damaged("a frame fails its checksum");
    if (kind !== kinds.trailer) this.hash.update(head).update(rest);
    this.at += head.length + rest.length;
    return payload;
  }

  /** The chunk that follows `before`. */
  async chunk(before: Chunk | undefined): Promise<Chunk> {
    const payload = await this.next(kinds.chunk);
    const chunk = await this.unpacked(payload);
    const due = before === undefined ? 0 : before.number + 1;
    const copy = before?.copy ?? chunk.copy;
    if (chunk.number !== due || chunk.copy !== copy) throw this.damaged(`expected chunk ${due}, found chunk ${chunk.number}`);
    return chunk;
  }

  private async unpacked(payload: Uint8Array): Promise<Chunk> {
    try {
      const reader = new ByteReader(payload);
      const length = reader.u32();
      const plain = await decompress(reader.raw(reader.left), { maxOutputLength: Math.max(1, Math.min(length, limits.frameMaxBytes)) });
      return decodeChunk(new Uint8Array(plain.buffer, plain.byteOffset, plain.length));
    } catch (error) {
      if (error instanceof PawlError && error.code === "too_new") throw error;
      throw this.damaged(`a chunk cannot be read: ${messageOf(error)}`);
    }
  }

  async trailer(counts: { readonly chunks: number; readonly ops: number; readonly bytes: number }): Promise<void> {
    const reader = new ByteReader(await this.next(kinds.trailer));
    const named = [reader.u48(), reader.u48(), reader.u48()];
    if (named.join() !== [counts.chunks, counts.ops, counts.bytes].join()) throw this.damaged("the trailer's totals don't match");
    if (Buffer.compare(reader.raw(HASH_BYTES), this.hash.digest()) !== 0) throw this.damaged("the file's hash doesn't match");
    if ((await this.source.read(Buffer.alloc(1), 0, 1, this.at)).bytesRead !== 0) throw this.damaged("unexpected data after the trailer");
  }

  private async read(length: number, ahead = 0): Promise<Uint8Array> {
    const out = new Uint8Array(length);
    for (let at = 0; at < length; ) {
      const { bytesRead } = await this.source.read(out, at, length - at, this.at + ahead + at);
      if (bytesRead === 0) throw this.damaged("unexpected end of file");
      at += bytesRead;
    }
    return out;
  }
}

/** A backup on its way into a file (V3). */
export class BackupFile implements BackupSink {
  private readonly path: string;
  private readonly writer: string | undefined;
  private readonly file: FileHandle;

  private constructor(path: string, writer: string | undefined, file: FileHandle) {
    this.writer = writer;
    this.path = path;
    this.file = file;
  }

  /** Throws PawlError("io") when it cannot be made. Several `writer`s can make the same file at once, and the last one wins. */
  static async create(path: string, writer?: string): Promise<BackupFile> {
    // A file that is there already would keep its owner and mode.
    await named(path, () => rm(partOf(path, writer), { force: true }));
    return new BackupFile(path, writer, await named(path, () => open(partOf(path, writer), "wx", 0o600)));
  }

  async write(bytes: Uint8Array): Promise<void> {
    await named(this.path, () => this.file.writeFile(bytes));
  }

  /** Reads all that was written and checks it (V2). */
  verify(): Promise<BackupSummary> {
    return verifyBackup(partOf(this.path, this.writer));
  }

  /** Makes it durable and gives it its name. Throws PawlError("exists") when a file has that name already. */
  async finish(): Promise<void> {
    await named(this.path, async () => {
      await this.file.sync();
      await this.file.close();
      const name = this.writer === undefined ? link : rename;
      await name(partOf(this.path, this.writer), this.path).catch((error: NodeJS.ErrnoException) => {
        // Only a link can't overwrite a file, but many network file systems have none.
        if (!["EPERM", "ENOTSUP", "ENOSYS"].includes(error.code ?? "") || existsSync(this.path)) throw error;
        return rename(partOf(this.path, this.writer), this.path);
      });
      await rm(partOf(this.path, this.writer), { force: true });
      const folder = await open(dirname(this.path), "r");
      await folder.sync().finally(() => folder.close());
    });
  }

  /** Removes what was written. */
  async abandon(): Promise<void> {
    await this.file.close();
    await rm(partOf(this.path, this.writer), { force: true });
  }
}

function partOf(path: string, writer: string | undefined): string {
  return writer === undefined ? `${path}.part` : `${path}.${writer}.part`;
}

async function named<T>(path: string, task: () => Promise<T>): Promise<T> {
  try {
    return await task();
  } catch (error) {
    if ((error as { code?: unknown }).code === "EEXIST") throw new PawlError("exists", `${path} already exists; choose another file name`);
    throw new PawlError("io", `backup ${path} cannot be written: ${messageOf(error)}`, { cause: error });
  }
}

async function openFile(path: string): Promise<FileHandle> {
  try {
    return await open(path, "r");
  } catch (error) {
    const why = messageOf(error).split(":", 1)[0];
    throw new PawlError("io", `the backup ${path} cannot be opened (${why}); check the path and its permissions`, { cause: error });
  }
}

function frame(kind: number, payload: Uint8Array): Uint8Array {
  const out = new ByteWriter(payload.length + FRAME_HEAD_BYTES + CRC_BYTES);
  out.u8(kind);
  out.bytes(payload);
  const content = out.take();
  out.raw(content);
  out.u32(checksum(content));
  return out.take();
}

function encodeHeader({ cluster, clusterId, version, takenAtMs, withoutBodies }: BackupHeader): Uint8Array {
  const out = new ByteWriter();
  out.string(cluster);
  out.string(clusterId);
  out.string(version);
  out.f64(takenAtMs);
  if (withoutBodies) out.u8(1);
  return out.take();
}

function decodeHeader(payload: Uint8Array): BackupHeader {
  const reader = new ByteReader(payload);
  const header = { cluster: reader.string(), clusterId: reader.string(), version: reader.string(), takenAtMs: reader.f64() };
  return reader.left > 0 && reader.u8() === 1 ? { ...header, withoutBodies: true } : header;
}
