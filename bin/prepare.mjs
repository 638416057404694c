// Makes a clone ready to run: installs the locked packages and compiles src, each only when it is out of date.
// npm runs it as its `prepare` too: after it has installed the packages of a clone, and before it makes a package of one.
import { createHash } from "node:crypto";
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, readdirSync, realpathSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join, dirname } from "node:path";
import { fileURLToPath } from "node:url";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const at = (...parts) => join(root, ...parts);
const compiler = at("node_modules", ".bin", "tsc");

function hashOf(paths) {
  const hash = createHash("sha256");
  for (const path of paths) hash.update(path.slice(root.length)).update("\0").update(readFileSync(path)).update("\0");
  return hash.digest("hex");
}

function filesUnder(dir) {
  return readdirSync(dir, { withFileTypes: true })
    .flatMap((entry) => (entry.isDirectory() ? filesUnder(join(dir, entry.name)) : [join(dir, entry.name)]))
    .sort();
}

function stampIs(file, value) {
  return existsSync(file) && readFileSync(file, "utf8") === value;
}

function run(command, args, what) {
  // Standard output belongs to whoever runs this: `npm pack --json` tells the package's name there.
  const env = { ...process.env, PAWL_PREPARING: "1" };
  const done = spawnSync(command, args, { cwd: root, stdio: ["ignore", process.stderr, process.stderr], env });
  if (done.error || done.status !== 0) {
    process.stderr.write(`pawl: ${what} failed${done.error ? `: ${done.error.message}` : ""}\n`);
    process.exit(done.status || 1);
  }
}

/** `npm ci` or `npm install` in this clone runs this, and has just installed its packages. `npm install --global .` hasn't. */
function isInstalled() {
  const { npm_lifecycle_event: event, npm_command: command, npm_config_local_prefix: folder } = process.env;
  if (process.env.npm_config_global === "true" || process.env.npm_config_location === "global") return false;
  return event === "prepare" && ["ci", "install"].includes(command) && existsSync(folder ?? "") && realpathSync(folder) === realpathSync(root);
}

function install() {
  const stamp = at("node_modules", ".pawl-installed");
  const wanted = hashOf([at("package-lock.json")]);
  if (stampIs(stamp, wanted)) return;
  if (!isInstalled()) {
    process.stderr.write("pawl: installing packages (once)\n");
    // What was said to the npm that runs this, as `npm pack --dry-run`, is not meant for this one.
    const here = ["--include=dev", "--dry-run=false", "--global=false", "--json=false"];
    run("npm", ["ci", ...here, "--no-audit", "--no-fund", "--loglevel=error"], "npm ci");
  }
  writeFileSync(stamp, wanted);
}

// Compiled beside the old output and swapped in, so that a running process never loads half a build.
function build() {
  const stamp = at("dist", ".built");
  const scripts = [at("bin", "dashboard.mjs"), at("bin", "commonjs.mjs")];
  const wanted = hashOf([...filesUnder(at("src")), at("tsconfig.json"), ...scripts, at("package-lock.json")]);
  if (stampIs(stamp, wanted)) return;
  process.stderr.write("pawl: compiling\n");
  const fresh = at(`dist.${process.pid}`);
  rmSync(fresh, { recursive: true, force: true });
  mkdirSync(fresh);
  // Checking types takes four times as long as compiling, so `npm run check` and CI do that.
  run(compiler, ["-p", at("tsconfig.json"), "--noCheck", "--outDir", fresh], "the compiler");
  const bom = [at("src", "base", "bom.ts"), "--bundle", "--format=esm", "--log-level=warning", `--outdir=${join(fresh, "base")}`];
  run(at("node_modules", ".bin", "esbuild"), bom, "the bundle of base/bom.ts");
  run(process.execPath, [at("bin", "dashboard.mjs"), join(fresh, "dashboard")], "the build of the dashboard");
  run(process.execPath, [at("bin", "commonjs.mjs"), fresh], "the CommonJS build");
  cpSync(at("src", "base", "native"), join(fresh, "base", "native"), { recursive: true });
  writeFileSync(join(fresh, ".built"), wanted);
  rmSync(at("dist"), { recursive: true, force: true });
  renameSync(fresh, at("dist"));
}

// Not for the npm that this runs itself, and not after `npm ci --omit=dev`: what compiles is not wanted then.
if (!process.env.PAWL_PREPARING && (existsSync(compiler) || !isInstalled())) {
  install();
  build();
}
