// The single executable's entry point, for the process and for each thread. It runs the bundle for that thread, using the V8 code cache
// built by bin/binary.mjs. It also implements the interface in base/packed.ts.
// - Native addons must be loaded from a file, so each is written to a temporary folder, loaded and deleted.
// - User plugins are the only code that is loaded from outside the executable.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { registerHooks, type ResolveFnOutput, type ResolveHookContext } from "node:module";
import { getAssetKeys, getRawAsset } from "node:sea";
import { tmpdir, totalmem } from "node:os";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { Script, constants } from "node:vm";
import { isMainThread } from "node:worker_threads";
import type { Packed, partFlag } from "../base/packed.ts";

/** The build injects this function, and uses it in its first pass to collect V8's code cache. */
declare const noted: (name: string, script: Script) => void;

const SMALL_BYTES = 2 ** 30;
const PART_FLAG: typeof partFlag = "--pawl-part";

type NextResolve = (specifier: string, context?: Partial<ResolveHookContext>) => ResolveFnOutput;
type Module = { exports: unknown };
type Exports = { readonly default?: object | null };

const files = getAssetKeys();
const folders: string[] = isMainThread ? [tmpdir(), "/dev/shm", "/var/tmp"] : process.argv.slice(3);
const loaded = new Map<string, Module>();

function read(name: string): Buffer {
  return Buffer.from(getRawAsset(name) as ArrayBuffer);
}

/** The build emits only ASCII, so latin1 is safe. */
function readText(name: string): string {
  return read(name).toString("latin1");
}

function addon(name: string): unknown {
  const errors: string[] = [];
  for (const folder of folders.toReversed()) {
    let own: string | undefined;
    try {
      own = mkdtempSync(join(folder, ".pawl-"));
      const file = join(own, "addon.node");
      writeFileSync(file, read(`${name}.node`), { mode: 0o500 });
      const module: Module = { exports: {} };
      process.dlopen(module, file);
      return module.exports;
    } catch (error) {
      errors.push(error instanceof Error ? error.message : String(error));
    } finally {
      if (own !== undefined) rmSync(own, { recursive: true, force: true });
    }
  }
  throw new Error(`can't load a library from any folder; set TMPDIR to one that allows executables: ${errors.join("; ")}`);
}

/** The bundler exposes a CommonJS package to `import()` only as `default`. This adds its named exports, as Node does. */
function withNamedExports(exports: Exports): Exports {
  const { default: whole } = exports;
  if (Object.keys(exports).join() !== "default" || !(whole instanceof Object)) return exports;
  return Object.create(whole, { default: { value: whole }, __esModule: { value: true } }) as Exports;
}

function load(name: string): unknown {
  const known = loaded.get(name);
  if (known !== undefined) return known.exports;
  const cachedData = files.includes(`${name}.compiled`) ? read(`${name}.compiled`) : undefined;
  const script = new Script(readText(name), { filename: name, ...(cachedData && { cachedData }) });
  noted(name, script);
  const module: Module = { exports: {} };
  loaded.set(name, module);
  const run = script.runInThisContext() as (module: Module, exports: unknown, require: (name: string) => unknown) => void;
  run(module, module.exports, requireOwn);
  module.exports = withNamedExports(module.exports as Exports);
  return module.exports;
}

function requireOwn(name: string): unknown {
  if (name.startsWith("./")) return load(name.slice(2));
  const builtin: unknown = process.getBuiltinModule(name);
  if (builtin !== undefined) return builtin;
  throw Object.assign(new Error(`${name} not found in this executable`), { code: "MODULE_NOT_FOUND" });
}

function runText(text: string): void {
  Object.assign(globalThis, { require: requireOwn });
  new Script(text, { filename: "pawl", importModuleDynamically: constants.USE_MAIN_CONTEXT_DEFAULT_LOADER }).runInThisContext();
}

/** A stand-in for the "pawl" package, which plugins import but which may not be installed next to the executable. */
const PAWL = "data:text/javascript,export const definePlugin = (plugin) => plugin;";

function resolveHook(specifier: string, context: ResolveHookContext, next: NextResolve): ResolveFnOutput {
  try {
    return next(specifier, context);
  } catch (error) {
    if (specifier !== "pawl") throw error;
    return { url: PAWL, shortCircuit: true };
  }
}

const importing = new Script("(name) => import(name)", { importModuleDynamically: constants.USE_MAIN_CONTEXT_DEFAULT_LOADER });
const own: Packed = {
  files,
  read,
  folders,
  addon,
  boot: isMainThread ? readText("boot.js") : "",
  importModule: (name) => {
    registerHooks({ resolve: resolveHook });
    return (importing.runInThisContext() as (name: string) => Promise<unknown>)(name);
  },
};
Object.assign(globalThis, { pawlPacked: own });

/** Below 1 GiB of RAM, restarts the process with small heaps and one malloc arena. (glibc reads its settings only at startup.) */
function tuneForLowMemory(): void {
  if (process.argv[2] !== "start" || Math.min(totalmem(), process.constrainedMemory() || Infinity) >= SMALL_BYTES) return;
  setFlagsFromString("--max-semi-space-size=2");
  const { MALLOC_ARENA_MAX: arenas } = process.env;
  if (process.platform !== "linux" || arenas !== undefined) return;
  const env = { ...process.env, MALLOC_ARENA_MAX: "1", MALLOC_MMAP_THRESHOLD_: "32768" };
  process.execve!(process.execPath, [process.execPath, ...process.argv.slice(2)], env);
}

if (isMainThread) tuneForLowMemory();
// Same as in bin/pawl: LevelDB, file I/O and DNS lookups share this thread pool.
process.env["UV_THREADPOOL_SIZE"] ??= "10";
const entry = (part: string): unknown => load(`${part.replaceAll("/", "-")}.js`);
const [first = "", second = "", third = ""] = process.argv.slice(2);
if (!isMainThread) entry(first);
else if (first !== PART_FLAG) entry("cli/main");
else if (second === "-e") runText(third);
else {
  process.argv.splice(2, 2);
  entry(second);
}
