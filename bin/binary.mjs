// Builds Pawl as a single executable for this platform, unless the executable is up to date. Usage: `node bin/binary.mjs [FILE]`, where
// FILE defaults to dist.binary/pawl.
// - The executable consists of the pinned version of Node.js and the assets that src/base/packed.ts needs.
// - There are two builds. The first executable is run briefly to produce a V8 code cache. The second executable embeds that cache, which
//   halves startup time.
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build, transform } from "esbuild";
import { nativeParts } from "./native-parts.mjs";

// Only Linux is supported. On macOS, the executable would need a separate segment for the embedded files, and a new signature.
if (process.platform !== "linux") {
  process.stderr.write("pawl: the single executable can only be built on Linux. To use Pawl here, run `npm install --global ./bin`.\n");
  process.exit(1);
}

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const at = (...parts) => join(root, ...parts);
const node = at("node_modules", "node", "bin", "node");
const target = resolve(process.argv[2] ?? at("dist.binary", "pawl"));
/** Holds a hash of the build inputs. If this file is missing, the executable is rebuilt. */
const stamp = `${target}.built`;
const wanted = createHash("sha256")
  .update(readFileSync(at("dist", ".built")))
  .update(readFileSync(fileURLToPath(import.meta.url)))
  .update(readFileSync(at("bin", "native-parts.mjs")))
  .digest("hex");
if (existsSync(target) && existsSync(stamp) && readFileSync(stamp, "utf8") === wanted) process.exit(0);
mkdirSync(dirname(target), { recursive: true });
const work = mkdtempSync(`${target}-`);

/** Must match the list in src/base/packed.ts. */
const parts = ["cli/main", "core", "api/access/passwordthread", "worker/remote/thread", "worker/remote/guardian"];
const common = { platform: "node", target: "node26", minify: true, charset: "ascii", legalComments: "none", logLevel: "warning" };

/** Native addons, each with the resolver that picks the package's prebuilt binary. */
const addons = { "classic-level.node": ["node-gyp-build", "classic-level"] };
/** Replaces the modules that would look for files on disk. */
const loaders = {
  name: "loaders",
  setup: ({ onLoad }) => {
    const contents = 'module.exports = globalThis.pawlPacked.addon("classic-level");';
    onLoad({ filter: /classic-level[\\/]binding\.js$/ }, () => ({ contents }));
    onLoad({ filter: /base[\\/]cron-parser\.ts$/ }, () => ({ contents: 'export const cronParser = () => require("cron-parser");' }));
  },
};

function addonOf([chooser, name]) {
  const code = `process.stdout.write(require(${JSON.stringify(chooser)}).path(${JSON.stringify(at("node_modules", name))}))`;
  return execFileSync(node, ["-e", code], { cwd: root, encoding: "utf8" });
}

/** Bundles the boot script. `noted` is the source of a callback that receives each loaded script. */
async function bootOf(noted) {
  const file = join(work, "boot.js");
  await build({
    ...common,
    bundle: true,
    format: "cjs",
    entryPoints: [at("src", "packed", "boot.ts")],
    outfile: file,
    banner: { js: `const noted = ${noted};` },
  });
  return { "boot.js": file };
}

/**
 * Returns code that saves the V8 code cache. It saves periodically, because a thread may be terminated without warning. The code also stops
 * src/threads/v8settings.ts from changing V8's flags, because V8 rejects a cache that was made with different flags.
 */
const noting = (folder) => `(name, script) => {
  require("node:v8").setFlagsFromString = () => undefined;
  const write = () => require("node:fs").writeFileSync(${JSON.stringify(`${folder}/`)} + name, script.createCachedData());
  setInterval(write, 500).unref();
  process.setMaxListeners(0).once("exit", write);
}`;

/** Bundles the code, splitting out shared and lazily loaded chunks. Each file is wrapped in a function that boot.ts calls. */
async function code() {
  const folder = join(work, "code");
  const entryPoints = parts.map((part) => ({ in: at("src", `${part}.ts`), out: part.replaceAll("/", "-") }));
  const { metafile } = await build({
    ...common,
    bundle: true,
    metafile: true,
    splitting: true,
    format: "esm",
    entryPoints,
    outdir: folder,
    chunkNames: "[hash]",
    plugins: [loaders],
  });
  const made = {};
  for (const name of readdirSync(folder)) {
    // Some packages still refer to `import.meta`, but work without it.
    const options = { ...common, format: "cjs", supported: { "dynamic-import": false }, logOverride: { "empty-import-meta": "silent" } };
    const { code: text } = await transform(readFileSync(join(folder, name), "utf8"), options);
    writeFileSync(join(folder, name), `(function(module,exports,require){${text}\n})`);
    made[name] = join(folder, name);
  }
  return { ...made, "licenses.txt": licencesOf(Object.keys(metafile.inputs)) };
}

/** Collects the licenses of the bundled packages, which must ship with every copy. */
function licencesOf(inputs) {
  const folders = inputs
    .map((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(file)?.[0])
    .filter((folder) => folder !== undefined);
  const packages = [...new Set([...folders, "node_modules/classic-level"])]
    .sort()
    .map((folder) => [folder.replace(/^.*node_modules\//, ""), at(folder)]);
  const compiledIn = nativeParts().flatMap(({ name, folder }) => (folder === undefined ? [] : [[name, folder]]));
  const texts = [["Pawl", root], ...compiledIn, ...packages].map(([name, folder]) => {
    const textsOf = (pattern) =>
      readdirSync(folder).flatMap((file) => (pattern.test(file) ? readFileSync(join(folder, file), "utf8") : []));
    const [license = `License: ${JSON.parse(textsOf(/^package\.json$/)[0]).license}`] = textsOf(/^(licen[cs]e|copying)/i);
    // The MPL, which ical.js uses, requires us to say where the source code is.
    const source = license.startsWith("Mozilla Public License") ? [`Source code: https://www.npmjs.com/package/${name}`] : [];
    return [name, ...source, license, ...textsOf(/^(notice|third.party)/i)].join("\n\n");
  });
  const made = join(work, "licenses.txt");
  const dashboard = readFileSync(at("dist", "dashboard", "licenses.txt"), "utf8");
  writeFileSync(made, [...texts, dashboard].join(`\n${"-".repeat(80)}\n\n`));
  return made;
}

function filesIn(folder) {
  const names = readdirSync(at(folder), { recursive: true }).map((name) => `${folder}/${name}`);
  return Object.fromEntries(names.filter((name) => statSync(at(name)).isFile()).map((name) => [name, at(name)]));
}

function makeExecutable(file, assets) {
  const config = join(work, "config.json");
  const { flags: execArgv } = JSON.parse(readFileSync(at("bin", "process.json"), "utf8"));
  const settings = { main: assets["boot.js"], executable: bare, output: file, disableExperimentalSEAWarning: true, execArgv, assets };
  writeFileSync(config, JSON.stringify(settings));
  execFileSync(node, ["--build-sea", config], { stdio: ["ignore", "ignore", "inherit"] });
}

/** Removes debug symbols, which make up a sixth of the Node binary. */
function strip(file) {
  const { error } = spawnSync("strip", [file], { stdio: "inherit" });
  if (error !== undefined) process.stderr.write(`pawl: strip is missing (package binutils): the executable is 18 MB larger than need be\n`);
}

/** Runs a node until it is ready and has saved its code cache. */
async function runNode(file) {
  const token = join(work, "token");
  writeFileSync(token, "of-this-build-alone-and-never-used", { mode: 0o600 });
  const { choosePorts } = await import("../dist/cli/dev/ports.js");
  const [{ api, peer }] = (await choosePorts({ nodes: 1, port: 0 })).ports;
  const settings = {
    NODE_ID: "a",
    CLUSTER_NAME: "build",
    NODE_DATA_DIR: join(work, "data"),
    AUTH_ADMIN_TOKEN_FILE: token,
    API_LISTEN: `127.0.0.1:${api}`,
    PEER_LISTEN: `127.0.0.1:${peer}`,
  };
  const env = Object.fromEntries(Object.entries(settings).map(([name, value]) => [`PAWL_${name}`, value]));
  const child = spawn(file, ["start"], { env: { ...env, HOME: work }, stdio: ["ignore", "ignore", "inherit"] });
  const ended = once(child, "exit");
  const pause = (ms) => new Promise((done) => setTimeout(done, ms));
  for (let tries = 1; !(await fetch(`http://127.0.0.1:${api}/readyz`).catch(() => undefined))?.ok; tries++) {
    if (child.exitCode !== null || tries > 300) throw new Error(`${file} does not start`);
    await pause(100);
  }
  await pause(1_500);
  child.kill("SIGTERM");
  await ended;
}

const bare = join(work, "node");
copyFileSync(node, bare);
strip(bare);
const assets = { ...(await code()), ...filesIn("dist/dashboard"), "package.json": at("package.json") };
assets["docs/install/kubernetes.yaml"] = at("docs/install/kubernetes.yaml");
for (const [name, packages] of Object.entries(addons)) assets[name] = addonOf(packages);
const forkHandler = at("src", "base", "native", `children-${process.arch}.node`);
if (existsSync(forkHandler)) assets["children.node"] = forkHandler;
const noted = join(work, "compiled");
mkdirSync(noted);
const first = join(work, "pawl");
makeExecutable(first, { ...assets, ...(await bootOf(noting(noted))) });
execFileSync(first, ["--help"], { stdio: "ignore" });
await runNode(first);
for (const name of readdirSync(noted)) assets[`${name}.compiled`] = join(noted, name);
if (!existsSync(join(noted, "core.js"))) throw new Error("V8 noted nothing of what it compiled");
const made = join(work, "made");
makeExecutable(made, { ...assets, ...(await bootOf("() => undefined")) });
// Copy the file, as an installer would. The original was written in one piece, which makes the kernel map it into memory in smaller chunks.
// An idle node would then use 50% more CPU time. Afterwards, rename the copy into place, so that an executable that is still running isn't
// overwritten.
const copied = join(work, "copied");
copyFileSync(made, copied);
renameSync(copied, target);
rmSync(work, { recursive: true, force: true });
writeFileSync(stamp, wanted);
process.stdout.write(`${target}: ${Math.round(statSync(target).size / 1e6)} MB\n`);
