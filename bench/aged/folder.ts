// The folder of `aged-growth` and `aged-copies`: the filled data, the figures of finished steps, and scratch space. No step changes the
// filled data, so one that was killed simply begins again.

import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { constants, copyFile, link, mkdir, open, readdir } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { holdDirectory } from "../../src/storage/disk/hold.ts";
import { progress, say, type Figure } from "../figure.ts";

const WATCH_MS = 500;

export function remove(path: string): void {
  rmSync(path, { recursive: true, force: true, maxRetries: 10 });
}

export class GrowthFolder {
  readonly filled: string;
  private readonly path: string;

  private constructor(path: string) {
    this.path = path;
    this.filled = join(path, "filled");
  }

  /** Meanwhile, all temporary files go into the folder, where the next run finds what a kill left. */
  static async with<T>(keptIn: string | undefined, freeMinBytes: number, use: (folder: GrowthFolder) => Promise<T>): Promise<T> {
    const usualTmp = tmpdir();
    const path = resolve(keptIn ?? mkdtempSync(join(usualTmp, "pawl-growth-")));
    const [scratch, hold] = [join(path, "step-scratch"), await holdDirectory(path)];
    const tidy = (): void => remove(keptIn === undefined ? path : scratch);
    remove(scratch);
    mkdirSync(scratch);
    process.env["TMPDIR"] = scratch;
    process.once("exit", tidy);
    const watch = setInterval(() => exitIfFull(path, freeMinBytes), WATCH_MS);
    try {
      return await use(new GrowthFolder(path));
    } finally {
      clearInterval(watch);
      process.env["TMPDIR"] = usualTmp;
      process.off("exit", tidy);
      await hold.release();
      tidy();
    }
  }

  /** Keeps the data as it is now, so that the other benchmark finds it after the fill has gone on. */
  async keepFilled(jobs: number): Promise<void> {
    const kept = join(this.path, `${jobs}-filled`);
    remove(kept);
    await copyData(this.filled, kept);
  }

  filledWith(jobs: number): string {
    const kept = join(this.path, `${jobs}-filled`);
    return existsSync(kept) ? kept : this.filled;
  }

  backupsAt(jobs: number): string {
    return join(this.path, `${jobs}-backups`);
  }

  read<T>(name: string): T | undefined {
    const file = join(this.path, `${name}.json`);
    return existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as T) : undefined;
  }

  write<T>(name: string, value: T): T {
    const file = join(this.path, `${name}.json`);
    writeFileSync(`${file}.new`, JSON.stringify(value, undefined, 2), { flush: true });
    renameSync(`${file}.new`, file);
    return value;
  }

  /** Runs a step, unless an earlier run has its figures. */
  async once(name: string, step: () => Promise<Figure[]>): Promise<Figure[]> {
    const kept = this.read<Figure[]>(name);
    say(`${name}: ${kept === undefined ? `begins at ${new Date().toISOString()}` : "from an earlier run"}`);
    const figures = kept ?? this.write(name, await step());
    progress(figures);
    return figures;
  }
}

function exitIfFull(path: string, freeMinBytes: number): void {
  const { bavail, bsize } = statfsSync(path);
  if (bavail * bsize >= freeMinBytes) return;
  say(`stopped, because less than ${freeMinBytes / 1e9} GB is free`);
  process.exit(1);
}

/** LevelDB never changes a table, so those are linked. The rest is synced, or the node's first checkpoint would wait for it. */
export async function copyData(from: string, to: string): Promise<void> {
  await mkdir(to, { mode: 0o700 });
  for (const entry of await readdir(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) await copyData(source, target);
    else if (entry.name.endsWith(".ldb")) await link(source, target);
    else if (entry.isFile()) {
      await copyFile(source, target, constants.COPYFILE_FICLONE);
      const file = await open(target);
      await file.sync().finally(() => file.close());
    }
  }
}
