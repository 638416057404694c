// Manages an attempt's $PAWL_RESULT and $PAWL_CHECKPOINT files inside its container.
// - The files are copied through the engine's API, so the engine needn't share our file system. They are deleted with the container.
// (P2) The job's program can write or replace the files, no matter which user it runs as.

import type { RunContext, RunOutcome } from "../executor.ts";
import { limits } from "../../limits.ts";
import { RESULT_SOURCE_MAX_BYTES, resultOmitted } from "../../handler/values.ts";
import type { RunFiles } from "../shell/environment.ts";
import { upstreamJson } from "../upstream.ts";
import { keepingWarning } from "../exit-codes.ts";
import { checkpointFileText, ProgressSaver, resultIn, type WrittenText } from "../output/job-files.ts";
import { EngineError, type Engine } from "./engine.ts";
import { reasonOf } from "./failures.ts";
import { buffer } from "node:stream/consumers";
import type { Header } from "tar-stream";

const FOLDER = ".pawl";
const RESULT = `/${FOLDER}/result`;
const UPSTREAM = `/${FOLDER}/upstream`;
const CHECKPOINT = `/${FOLDER}/checkpoint`;

export function fileNamesFor({ keepsResult, upstream }: RunContext): RunFiles {
  return { result: keepsResult === true ? RESULT : undefined, checkpoint: CHECKPOINT, upstream: upstream && UPSTREAM };
}

export class ContainerFiles {
  private readonly engine: Engine;
  private readonly container: string;
  private readonly context: RunContext;
  private readonly progress: ProgressSaver;
  private seen: string | undefined;
  private looking: Promise<void> = Promise.resolve();

  constructor(engine: Engine, container: string, context: RunContext) {
    this.engine = engine;
    this.container = container;
    this.context = context;
    this.progress = new ProgressSaver(context);
  }

  /** Copies the initial files in before the container starts. */
  async begin(): Promise<void> {
    const { checkpoint, upstream } = this.context;
    const text = checkpoint === undefined ? undefined : checkpointFileText(checkpoint);
    const file = text === undefined ? [] : [{ name: CHECKPOINT.slice(1), mode: 0o666, text }];
    const upstreamFile = upstream === undefined ? [] : [{ name: UPSTREAM.slice(1), mode: 0o444, text: upstreamJson(upstream) }];
    // Podman creates / with mode 555, so even root can't write there without a capability. Change the mode to 755, as on Docker.
    const root = this.engine.isPodman ? [{ name: ".", mode: 0o755 }] : [];
    const body = await createTar([...root, { name: FOLDER, mode: 0o777 }, ...file, ...upstreamFile]); // writable by any user (P2)
    await this.engine.ask(`/containers/${this.container}/archive`, { method: "PUT", query: { path: "/", copyUIDGID: "false" }, body });
    if (text !== undefined) this.seen = stampOf(await firstFileIn(await createTar(file)));
  }

  /** Saves the checkpoint if it has changed. Read errors are ignored, since `end` tries again. */
  look(): Promise<void> {
    this.looking = this.take().catch(() => undefined);
    return this.looking;
  }

  /** Called after the container exits. On success, adds the job's result to the outcome. On failure, saves the last checkpoint. */
  async end(outcome: RunOutcome): Promise<RunOutcome> {
    await this.looking;
    if (outcome.ok) return this.context.keepsResult === true ? keepingWarning(outcome, await this.withResult(outcome)) : outcome;
    await this.take().catch((error: unknown) => this.progress.take(() => ({ problem: `cannot be read: ${reasonOf(error)}` })));
    return outcome;
  }

  private async take(): Promise<void> {
    const found = await this.read(CHECKPOINT);
    if (found === undefined || stampOf(found) === this.seen) return;
    this.seen = stampOf(found);
    this.progress.take(() => found.written);
  }

  private async withResult(outcome: RunOutcome): Promise<RunOutcome> {
    try {
      const found = await this.read(RESULT, RESULT_SOURCE_MAX_BYTES);
      return found === undefined ? outcome : resultIn(found.written, this.context);
    } catch (error) {
      return resultOmitted(`$PAWL_RESULT cannot be read: ${reasonOf(error)}`, this.context);
    }
  }

  private async read(path: string, fileMaxBytes: number = limits.responseMaxBytes): Promise<ArchivedFile | undefined> {
    try {
      const maxBytes = 2 * fileMaxBytes; // allows for tar overhead
      return await firstFileIn(
        await this.engine.beginningOf(`/containers/${this.container}/archive`, { query: { path } }, maxBytes),
        fileMaxBytes,
      );
    } catch (error) {
      if (error instanceof EngineError && error.status === 404) return undefined;
      throw error;
    }
  }
}

function stampOf(found: ArchivedFile | undefined): string {
  return JSON.stringify(found);
}

// Packs and reads the tar archives in which files are copied into and out of a container.
// (A1) A container's files are untrusted, so a file's size is checked against the limit before the file is read.

/** An entry without `text` is a directory. */
type ArchiveEntry = { readonly name: string; readonly mode: number; readonly text?: string };

/** `changed` is a stamp (mtime and size) for detecting that the file was rewritten. */
type ArchivedFile = { readonly written: WrittenText; readonly changed: string };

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
