// Builds a released commit from git. The result is kept in dist.released/, because a commit never changes.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { root } from "../../support/processes.ts";

type Manifest = { readonly dependencies: Readonly<Record<string, string>> };

const cache = join(root, "dist.released");

function run(cwd: string, command: string, ...args: readonly string[]): void {
  execFileSync(command, args, { cwd, env: { ...process.env, PAWL_PREPARING: "1" }, stdio: ["ignore", "inherit", "pipe"] });
}

function dependenciesOf(checkout: string): readonly string[] {
  const { dependencies } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8")) as Manifest;
  return Object.entries(dependencies).map((pair) => pair.join("@"));
}

/** Shares this checkout's node_modules, unless the other one needs a package that has since been removed or upgraded. */
function install(checkout: string): void {
  const own = dependenciesOf(root);
  const modules = join(checkout, "node_modules");
  if (dependenciesOf(checkout).every((each) => own.includes(each))) symlinkSync(join(root, "node_modules"), modules);
  else run(checkout, "npm", "ci", "--include=dev", "--no-audit", "--no-fund", "--loglevel=error");
}

/** Like `npm run build`, but without the type check, which takes most of its time. */
function compile(checkout: string): void {
  install(checkout);
  run(checkout, process.execPath, "node_modules/.bin/tsc", "--noCheck");
  for (const [script, folder] of Object.entries({ "bin/dashboard.mjs": "dist/dashboard", "bin/commonjs.mjs": "dist" })) {
    if (existsSync(join(checkout, script))) run(checkout, process.execPath, script, join(checkout, folder));
  }
  const native = join(checkout, "src/base/native");
  if (existsSync(native)) cpSync(native, join(checkout, "dist/base/native"), { recursive: true });
}

/** Returns the folder of a built checkout of this commit. */
export function builtRelease(commit: string): string {
  const hash = execFileSync("git", ["rev-parse", "--verify", `${commit}^{commit}`], { cwd: root, encoding: "utf8" });
  const inputs = createHash("sha256").update(dependenciesOf(root).join()).update(String(compile)).digest("hex");
  const checkout = join(cache, `${hash.slice(0, 8)}-${inputs.slice(0, 8)}`);
  if (existsSync(checkout)) return checkout;
  mkdirSync(cache, { recursive: true });
  const partial = mkdtempSync(`${checkout}-`);
  try {
    run(root, "git", "archive", "--output", join(partial, "source.tar"), commit);
    run(partial, "tar", "-xf", "source.tar");
    compile(partial);
    renameSync(partial, checkout);
  } catch (error) {
    // Another test file may have built it meanwhile.
    if (!existsSync(checkout)) throw error;
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
  return checkout;
}

/** Returns the single executable of this checkout or of a built release, and builds it if needed. */
export function builtExecutable(checkout: string): string {
  const given = process.env["PAWL_TEST_EXECUTABLE"];
  if (checkout === root && given) return resolve(given);
  // The script expects the stamp that `npm run build` leaves.
  if (checkout !== root) writeFileSync(join(checkout, "dist/.built"), "");
  run(checkout, process.execPath, "bin/binary.mjs");
  return join(checkout, "dist.binary/pawl");
}
