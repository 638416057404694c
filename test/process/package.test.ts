// Installs the output of `npm pack` in an empty project, and uses it from the CLI, ES modules, CommonJS and TypeScript. The package's
// dependencies are symlinked from this repository.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { root, temporaryFolder, until } from "../support/processes.ts";

const run = promisify(execFile);
const { dependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { dependencies: Record<string, string> };

/** Runs `npm pack` in a clone and returns the tarball's path. */
async function pack(clone: string, folder: string): Promise<string> {
  const { stdout } = await run("npm", ["pack", "--json", "--offline", "--pack-destination", folder], { cwd: clone });
  const made = JSON.parse(stdout) as readonly { readonly filename: string }[];
  return join(folder, made[0]?.filename ?? "");
}

/** Creates a project with only the package and its declared dependencies. */
async function projectWith(archive: string, folder: string): Promise<string> {
  const project = join(folder, "project");
  const pawl = join(project, "node_modules", "pawl");
  mkdirSync(pawl, { recursive: true });
  await run("tar", ["-xzf", archive, "-C", pawl, "--strip-components", "1"]);
  for (const name of Object.keys(dependencies)) {
    const link = join(project, "node_modules", name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(join(root, "node_modules", name), link);
  }
  return project;
}

const commonJsFiles = ["dist/library/index.cjs", "dist/testing/index.cjs", "dist/testing/typebox-license.txt"];

/** Returns the files that shouldn't be in the package, such as files in dist without a source file. */
function unexpectedFiles(pawl: string): string[] {
  const files = readdirSync(pawl, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map((entry) => join(entry.parentPath, entry.name).slice(pawl.length + 1));
  const page = /^(docs\/.+|(src|bench\/measured)\/\w+\.md)$/;
  const others = /^(bin\/(pawl|(package|process)\.json)|package\.json|cluster\.example\.toml|LICENSE|[A-Z]+\.md)$/;
  const dashboardFile = /^dist\/dashboard\/[\w-]+\.\w+$/;
  const sourceOf = (path: string): string => join(root, path.replace(/^dist/, "src").replace(/(\.d\.ts|\.js)$/, ".ts"));
  return paths.filter(
    (path) =>
      !page.test(path) &&
      !others.test(path) &&
      !dashboardFile.test(path) &&
      !commonJsFiles.includes(path) &&
      !(path.startsWith("dist/") && existsSync(sourceOf(path))),
  );
}

/** Runs a program and sends `signal` once its output matches `wanted`. The program must exit with 0 and leave stderr empty. */
async function assertRuns(t: TestContext, project: string, args: readonly string[], wanted: RegExp, signal: NodeJS.Signals): Promise<void> {
  const env = { ...process.env, HOME: project, TMPDIR: project };
  const child = spawn(process.execPath, args, { cwd: project, env, stdio: ["ignore", "pipe", "pipe"] });
  t.after(() => child.kill("SIGKILL"));
  const ended = new Promise((resolve) => child.once("close", resolve));
  let out = "";
  let stderr = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => (out += text));
  child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
  await until(`${args.join(" ")} says ${wanted}`, 60_000, () => {
    assert.equal(child.exitCode, null, `${out}${stderr}`);
    return wanted.test(out);
  });
  child.kill(signal);
  assert.deepEqual([await ended, stderr], [0, ""], args.join(" "));
}

async function assertCompiles(project: string, module: readonly string[], files: readonly string[]): Promise<void> {
  const strict = ["--strict", "--skipLibCheck", "false", "--noEmit", "--target", "es2022", "--lib", "es2022"];
  const types = ["--types", "node", "--typeRoots", join(root, "node_modules", "@types")];
  const command = [join(root, "node_modules", ".bin", "tsc"), ...strict, ...types, ...module, ...files];
  await run(process.execPath, command, { cwd: project }).catch(({ stdout }: { stdout: string }) => assert.fail(stdout));
}

test("a clone that was never built builds itself before it is packed", async (t) => {
  const clone = temporaryFolder(t);
  const needed = ["bin", "package.json", "package-lock.json", "tsconfig.json"];
  for (const name of needed) cpSync(join(root, name), join(clone, name), { recursive: true });
  symlinkSync(join(root, "node_modules"), join(clone, "node_modules"));
  for (const folder of ["src", "src/library", "src/testing"]) {
    mkdirSync(join(clone, folder));
    writeFileSync(join(clone, folder, "index.ts"), "export const one: number = 1;\n");
  }
  writeFileSync(join(clone, "src", "limits.ts"), "export const limits: object = {};\n");
  for (const name of ["dashboard", "base/native", "base/bom.ts"])
    cpSync(join(root, "src", name), join(clone, "src", name), { recursive: true });
  writeFileSync(join(clone, "src", "dashboard", "main.tsx"), 'document.title = "Pawl";');
  const { stdout } = await run("tar", ["-tzf", await pack(clone, clone)]);
  const compiled = ["index", "limits", "base/bom", "library/index", "testing/index"].flatMap((name) => [
    `dist/${name}.d.ts`,
    `dist/${name}.js`,
  ]);
  const native = readdirSync(join(root, "src/base/native")).map((name) => `dist/base/native/${name}`);
  const files = ["bin/package.json", "bin/pawl", "bin/process.json", ...compiled, ...commonJsFiles, ...native, "package.json"].sort();
  const [pages, others] = [true, false].map((isPage) => {
    return stdout
      .trim()
      .split("\n")
      .filter((file) => file.startsWith("package/dist/dashboard/") === isPage)
      .sort();
  }) as [string[], string[]];
  assert.deepEqual(
    others,
    files.map((file) => `package/${file}`),
  );
  assert.ok(pages.includes("package/dist/dashboard/index.html"));
});

test("`npm install --global .` in a fresh clone installs the clone's packages", async (t) => {
  const [clone, tools] = [temporaryFolder(t), temporaryFolder(t)];
  for (const name of ["bin", "package.json", "package-lock.json"]) cpSync(join(root, name), join(clone, name), { recursive: true });
  // The install uses the real npm, but any nested call to npm gets this stub, so that no packages are downloaded.
  writeFileSync(join(tools, "npm"), '#!/bin/sh\necho "asked for npm $*" >&2; exit 1\n', { mode: 0o755 });
  const script = 'real=$(command -v npm); PATH="$0:$PATH" "$real" install --global --offline .';
  const env = { PATH: process.env["PATH"], HOME: tools, npm_config_prefix: tools };
  await assert.rejects(run("sh", ["-c", script, tools], { cwd: clone, env }), /asked for npm ci .*--global=false/);
});

test("the README's install command prints no warning, and links a working `pawl`", async (t) => {
  const prefix = temporaryFolder(t);
  const command = /npm install .*/.exec(readFileSync(join(root, "README.md"), "utf8"))?.[0];
  // npm puts the pinned Node.js on the PATH of its scripts, but users install with their own.
  const path = process.env["PATH"]?.split(":").filter((folder) => !folder.includes("node_modules"));
  const env = { PATH: path?.join(":"), HOME: prefix, npm_config_prefix: prefix, npm_config_update_notifier: "false" };
  assert.equal((await run("sh", ["-c", `${command} --offline`], { cwd: root, env })).stderr, "");
  assert.match((await run(join(prefix, "bin", "pawl"), ["--version"], { env })).stdout, /^\d+\.\d+\.\d+\n$/);
});

test("the package holds what it needs and runs in an empty project", async (t) => {
  const folder = temporaryFolder(t);
  const project = await projectWith(await pack(root, folder), folder);
  assert.deepEqual(unexpectedFiles(join(project, "node_modules", "pawl")), []);

  const example = readFileSync(join(root, "test", "process", "embed-example.ts"), "utf8");
  const body = example.replace('import { createNode } from "pawl";', "");
  assert.notEqual(body, example);
  const programs = {
    "modules.mts": example,
    "common.cts": `const { createNode } = require("pawl");\nvoid (async () => {${body}})();\n`,
    "types.cts": 'import pawl = require("pawl");\nexport const make: typeof pawl.createNode = pawl.createNode;\n',
    "client.mts": 'import { createClient } from "pawl/client";\nexport const { jobs } = createClient({ servers: [], token: "" });\n',
    "testing.mts": readFileSync(join(root, "test", "testing", "example.test.ts"), "utf8"),
  };
  for (const [name, program] of Object.entries(programs)) writeFileSync(join(project, name), program);
  await Promise.all([
    assertRuns(t, project, [join("node_modules", "pawl", "bin", "pawl"), "dev", "--nodes", "1"], /^token: /m, "SIGINT"),
    assertRuns(t, project, ["modules.mts", "modules"], /greeted/, "SIGTERM"),
    assertRuns(t, project, ["common.cts", "common"], /greeted/, "SIGTERM"),
    assertCompiles(project, ["--module", "nodenext"], ["modules.mts", "client.mts", "testing.mts", "types.cts"]),
    assertCompiles(project, ["--module", "esnext", "--moduleResolution", "bundler"], ["modules.mts", "client.mts", "testing.mts"]),
  ]);
});
