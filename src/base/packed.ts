// Locates Pawl's own entry points and files, whether they are on disk or embedded in the single executable.

import { existsSync, readFileSync, readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";
// Test environments replace the global URL with that of a DOM.
import { URL, fileURLToPath } from "node:url";
import { Worker, type WorkerOptions } from "node:worker_threads";
import { PawlError } from "./errors.ts";

/** Entry points that run in their own thread or process, named by source path. */
export type Part = "core" | "cli/main" | "api/access/passwordthread" | "worker/remote/thread" | "worker/remote/guardian";

export type Packed = {
  /** Paths relative to the package root, such as `package.json` or `dist/dashboard/index.html`. */
  readonly files: readonly string[];
  readonly read: (name: string) => Uint8Array;
  /** Source of a script that runs the part named by its first argument. */
  readonly boot: string;
  /** The folders that an addon can be extracted to before it is loaded. They are tried in reverse order until one is writable. */
  readonly folders: string[];
  readonly addon: (name: string) => unknown;
  /** Imports a module from outside the executable. */
  readonly importModule: (name: string) => Promise<unknown>;
};

/** When passed as the first argument, this flag makes the executable run another `Part` instead of the CLI. */
export const partFlag = "--pawl-part";

export const packed = (globalThis as { pawlPacked?: Packed }).pawlPacked;

const BUNDLED =
  'The package "pawl" needs its own files, so it can\'t be bundled. Install it next to your bundle, and mark it as external: ' +
  'use --external:pawl for esbuild, or serverExternalPackages: ["pawl"] for Next.js';

/** Never called. Tools that copy only the files that a program uses, like Next.js, find them by these literal paths. */
export function tracedFiles(): readonly unknown[] {
  const require = createRequire(import.meta.url);
  return [
    require.resolve("../../package.json"),
    require.resolve("../core.js"),
    require.resolve("../api/access/passwordthread.js"),
    require.resolve("../worker/remote/thread.js"),
    require.resolve("../worker/remote/guardian.js"),
    readdirSync(join(dirname(fileURLToPath(import.meta.url)), "../dashboard")),
  ];
}

/** Resolves a path from this file. Bundlers would take `new URL` with a computed path for a request to bundle every file that matches. */
function locate(path: string): URL {
  // A CommonJS bundle has no URL.
  const url = URL.parse(path, import.meta.url);
  if (url === null || !existsSync(url)) throw new PawlError("config", `can't find ${basename(path)}. ${BUNDLED}`);
  return url;
}

function urlOf(part: Part): URL {
  return locate(`../${part}${import.meta.url.endsWith(".ts") ? ".ts" : ".js"}`);
}

const threads: Readonly<Partial<Record<Part, WorkerOptions>>> = {
  // Many objects survive during a burst, so a larger young generation would only make GC pauses longer.
  core: { name: "pawl-core", resourceLimits: { maxYoungGenerationSizeMb: 12 } },
  "api/access/passwordthread": { name: "pawl-passwords" },
  "worker/remote/thread": { name: "pawl-gate" },
};

export function startThread(part: Part, workerData?: unknown): Worker {
  const options = { ...threads[part], workerData };
  if (packed !== undefined) return new Worker(packed.boot, { ...options, eval: true, argv: [part, ...packed.folders] });
  // Use a data: URL as the entry point. If Node was started with --input-type, the thread inherits that flag and refuses to start from a
  // file.
  const entry = `import ${JSON.stringify(urlOf(part))};`;
  return new Worker(new URL(`data:text/javascript,${encodeURIComponent(entry)}`), options);
}

/** Adds the data directory as a last resort for loading addons. Call this before starting any thread. */
export function loadAlsoFrom(dataDir: string): void {
  packed?.folders.unshift(dataDir);
}

/** Returns the arguments that make `process.execPath` run this part. */
export function processArguments(part: Part): readonly string[] {
  if (packed === undefined) return [fileURLToPath(urlOf(part))];
  return part === "cli/main" ? [] : [partFlag, part];
}

/** Returns the arguments that make `process.execPath` evaluate this script. */
export function scriptArguments(text: string): readonly string[] {
  return packed === undefined ? ["-e", text] : [partFlag, "-e", text];
}

export function ownArguments(): readonly string[] {
  return packed === undefined ? [...process.execArgv, ...process.argv.slice(1)] : process.argv.slice(2);
}

export function readOwn(name: string): Uint8Array {
  return packed === undefined ? readFileSync(locate(`../../${name}`)) : packed.read(name);
}

/** Lists all files under a folder of the package, as paths that `readOwn` accepts. A missing folder gives an empty list. */
export function ownFilesIn(folder: string): readonly string[] {
  if (packed !== undefined) return packed.files.filter((name) => name.startsWith(`${folder}/`));
  const path = join(fileURLToPath(locate("../..")), folder);
  if (!existsSync(path)) return [];
  const found = readdirSync(path, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return found.map((entry) => folder + join(entry.parentPath, entry.name).slice(path.length).replaceAll("\\", "/"));
}
