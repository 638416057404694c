// Owns: where the parts of this program are: its threads, the processes that it starts of itself, and its files. They lie in folders around
// this file, or all in one executable, which src/packed/boot.ts opens.

import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Worker, type WorkerOptions } from "node:worker_threads";

/** Parts that run in threads or processes of their own, by the names of their files. */
export type Part = "core" | "cli/main" | "api/access/passwordthread" | "worker/remote/thread" | "worker/remote/guardian";

export type Packed = {
  /** Names as below the folder of the package: `package.json`, `dist/dashboard/index.html`. */
  readonly files: readonly string[];
  readonly read: (name: string) => Uint8Array;
  /** The text of a script that runs the part which its first argument names. */
  readonly boot: string;
  /** An addon can be loaded only from a folder that may be written to: one of these, the last first. */
  readonly folders: string[];
  readonly addon: (name: string) => unknown;
  /** `import()` from outside. */
  readonly importModule: (name: string) => Promise<unknown>;
};

/** The first argument by which the executable knows that it is to run another part than its command line. */
export const partFlag = "--pawl-part";

export const packed = (globalThis as { pawlPacked?: Packed }).pawlPacked;

function urlOf(part: Part): URL {
  return new URL(`../${part}${import.meta.url.endsWith(".ts") ? ".ts" : ".js"}`, import.meta.url);
}

const threads: Readonly<Partial<Record<Part, WorkerOptions>>> = {
  // Of what a burst makes much survives: more room for what is new would only make each pause to copy it longer.
  core: { name: "pawl-core", resourceLimits: { maxYoungGenerationSizeMb: 12 } },
  "api/access/passwordthread": { name: "pawl-passwords" },
  "worker/remote/thread": { name: "pawl-gate" },
};

export function startThread(part: Part, workerData?: unknown): Worker {
  const options = { ...threads[part], workerData };
  if (packed !== undefined) return new Worker(packed.boot, { ...options, eval: true, argv: [part, ...packed.folders] });
  // A thread inherits --input-type, with which Node refuses a file as the entry point.
  const entry = `import ${JSON.stringify(urlOf(part))};`;
  return new Worker(new URL(`data:text/javascript,${encodeURIComponent(entry)}`), options);
}

/** The data directory, for addons where nothing else may be written to; to be said before a thread is started. */
export function loadAlsoFrom(dataDir: string): void {
  packed?.folders.unshift(dataDir);
}

/** What to give `process.execPath` so that it runs this part. */
export function processArguments(part: Part): readonly string[] {
  if (packed === undefined) return [fileURLToPath(urlOf(part))];
  return part === "cli/main" ? [] : [partFlag, part];
}

/** What to give `process.execPath` so that it runs this text. */
export function scriptArguments(text: string): readonly string[] {
  return packed === undefined ? ["-e", text] : [partFlag, "-e", text];
}

/** What follows `process.execPath` in the command line of this process. */
export function ownArguments(): readonly string[] {
  return packed === undefined ? [...process.execArgv, ...process.argv.slice(1)] : process.argv.slice(2);
}

export function readOwn(name: string): Uint8Array {
  return packed === undefined ? readFileSync(new URL(`../../${name}`, import.meta.url)) : packed.read(name);
}

/** The names of all files in that folder, as `readOwn` takes them; none when there is no such folder. */
export function ownFilesIn(folder: string): readonly string[] {
  if (packed !== undefined) return packed.files.filter((name) => name.startsWith(`${folder}/`));
  const path = fileURLToPath(new URL(`../../${folder}`, import.meta.url));
  if (!existsSync(path)) return [];
  const found = readdirSync(path, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return found.map((entry) => folder + join(entry.parentPath, entry.name).slice(path.length).replaceAll("\\", "/"));
}
