// Makes one executable of the whole program, for the kind of machine that it runs on: `node bin/binary.mjs [FILE]`, dist.binary/pawl when
// absent. What is up to date is left as it is. It is the pinned Node with everything inside that src/base/packed.ts asks for. It is made twice: the first one runs a node for a
// moment, and what V8 has compiled for that goes into the second, which so starts in half the time.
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
import { createServer } from "node:net";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build, transform } from "esbuild";
import { inject } from "postject";

// macOS would need a segment of its own for the embedded files, and a new signature.
if (process.platform !== "linux") {
  process.stderr.write("pawl: the single executable can only be built on Linux. To use Pawl here, run `npm install --global .` instead.\n");
  process.exit(1);
}

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const at = (...parts) => join(root, ...parts);
const node = at("node_modules", "node", "bin", "node");
const target = resolve(process.argv[2] ?? at("dist.binary", "pawl"));
/** Of what it was made; without a stamp beside it, it is made anew. */
const stamp = `${target}.built`;
const wanted = createHash("sha256")
  .update(readFileSync(at("dist", ".built")))
  .update(readFileSync(fileURLToPath(import.meta.url)))
  .digest("hex");
if (existsSync(target) && existsSync(stamp) && readFileSync(stamp, "utf8") === wanted) process.exit(0);
mkdirSync(dirname(target), { recursive: true });
const work = mkdtempSync(`${target}-`);

/** As in src/base/packed.ts. */
const parts = ["cli/main", "core", "api/access/passwordthread", "worker/remote/thread", "worker/remote/guardian"];
const common = { platform: "node", target: "node24", minify: true, charset: "ascii", legalComments: "none", logLevel: "warning" };

/** Libraries for the system to load, as the package itself chooses among those that it brings. */
const addons = { "classic-level.node": ["node-gyp-build", "classic-level"] };
const insteadOfAddons = {
  name: "addons",
  setup: ({ onLoad }) => {
    const contents = 'module.exports = globalThis.pawlPacked.addon("classic-level");';
    onLoad({ filter: /classic-level[\\/]binding\.js$/ }, () => ({ contents }));
  },
};

function addonOf([chooser, name]) {
  const code = `process.stdout.write(require(${JSON.stringify(chooser)}).path(${JSON.stringify(at("node_modules", name))}))`;
  return execFileSync(node, ["-e", code], { cwd: root, encoding: "utf8" });
}

/** `noted`: what becomes of a script that was loaded. */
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
 * A thread may be ended without a last word, so it writes down all the time what V8 has compiled. V8 takes that only where it is set as it
 * was then: this executable leaves it as it began (src/threads/v8settings.ts).
 */
const noting = (folder) => `(name, script) => {
  require("node:v8").setFlagsFromString = () => undefined;
  const write = () => require("node:fs").writeFileSync(${JSON.stringify(`${folder}/`)} + name, script.createCachedData());
  setInterval(write, 500).unref();
  process.setMaxListeners(0).once("exit", write);
}`;

/** What several parts need, or one of them only at times, becomes a file of its own. Each is a function that boot.ts calls. */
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
    plugins: [insteadOfAddons],
  });
  const made = {};
  for (const name of readdirSync(folder)) {
    // `import.meta` is left in packages that do without it here.
    const options = { ...common, format: "cjs", supported: { "dynamic-import": false }, logOverride: { "empty-import-meta": "silent" } };
    const { code: text } = await transform(readFileSync(join(folder, name), "utf8"), options);
    writeFileSync(join(folder, name), `(function(module,exports,require){${text}\n})`);
    made[name] = join(folder, name);
  }
  return { ...made, "licenses.txt": licencesOf(Object.keys(metafile.inputs)) };
}

/** Their licences ask that the text goes with every copy. */
function licencesOf(inputs) {
  const folders = inputs
    .map((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(file)?.[0])
    .filter((folder) => folder !== undefined);
  const packages = [...new Set([...folders, "node_modules/classic-level"])]
    .sort()
    .map((folder) => [folder.replace(/^.*node_modules\//, ""), at(folder)]);
  const archive = `node_modules/node/node_modules/node-${process.platform}-${process.arch}`;
  const texts = [["Pawl", root], ["Node.js", at(archive)], ...packages].map(([name, folder]) => {
    const file = existsSync(folder) && readdirSync(folder).find((each) => /^licen[cs]e/i.test(each));
    const { license } = file ? {} : JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    return `${name}\n\n${file ? readFileSync(join(folder, file), "utf8") : `License: ${license}`}`;
  });
  const made = join(work, "licenses.txt");
  writeFileSync(made, texts.join(`\n${"-".repeat(80)}\n\n`));
  return made;
}

function filesIn(folder) {
  const names = readdirSync(at(folder), { recursive: true }).map((name) => `${folder}/${name}`);
  return Object.fromEntries(names.filter((name) => statSync(at(name)).isFile()).map((name) => [name, at(name)]));
}

async function makeExecutable(file, assets) {
  const config = join(work, "config.json");
  const output = join(work, "blob");
  const { flags: execArgv } = JSON.parse(readFileSync(at("bin", "process.json"), "utf8"));
  writeFileSync(config, JSON.stringify({ main: assets["boot.js"], output, disableExperimentalSEAWarning: true, execArgv, assets }));
  execFileSync(node, ["--experimental-sea-config", config], { stdio: ["ignore", "ignore", "inherit"] });
  copyFileSync(bare, file);
  await inject(file, "NODE_SEA_BLOB", readFileSync(output), { sentinelFuse: "NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2" });
}

/** A sixth of it are names for debuggers. */
function strip(file) {
  const { error } = spawnSync("strip", [file], { stdio: "inherit" });
  if (error !== undefined) process.stderr.write(`pawl: strip is missing (package binutils): the executable is 18 MB larger than need be\n`);
}

async function freePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  server.close();
  await once(server, "close");
  return port;
}

/** Until it leads and has answered, and what was compiled for that is noted. */
async function runNode(file) {
  const token = join(work, "token");
  writeFileSync(token, "of-this-build-alone-and-never-used", { mode: 0o600 });
  const [api, peer] = [await freePort(), await freePort()];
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
for (const [name, packages] of Object.entries(addons)) assets[name] = addonOf(packages);
const forkHandler = at("src", "base", "native", `children-${process.arch}.node`);
if (existsSync(forkHandler)) assets["children.node"] = forkHandler;
const noted = join(work, "compiled");
mkdirSync(noted);
const first = join(work, "pawl");
await makeExecutable(first, { ...assets, ...(await bootOf(noting(noted))) });
execFileSync(first, ["--help"], { stdio: "ignore" });
await runNode(first);
for (const name of readdirSync(noted)) assets[`${name}.compiled`] = join(noted, name);
if (!existsSync(join(noted, "core.js"))) throw new Error("V8 noted nothing of what it compiled");
const made = join(work, "made");
await makeExecutable(made, { ...assets, ...(await bootOf("() => undefined")) });
// As whoever installs it does: of a file that was written in one piece the system maps less at once, and an idle node takes half as much
// time again. One that runs is replaced, not written to.
const copied = join(work, "copied");
copyFileSync(made, copied);
renameSync(copied, target);
rmSync(work, { recursive: true, force: true });
writeFileSync(stamp, wanted);
process.stdout.write(`${target}: ${Math.round(statSync(target).size / 1e6)} MB\n`);
