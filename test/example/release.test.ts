// Builds a release, installs each of its files outside the checkout, and runs a job with it. This needs the npm registry. The engines part
// installs the packaged chart.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { blocksOf, pageAt } from "../docs/pages.ts";
import { needsPython, python } from "../python/python.ts";
import { freePorts, root, temporaryFolder, until } from "../support/processes.ts";

type Env = Readonly<Record<string, string>>;
type Bill = { readonly components: readonly { readonly name: string; readonly cpe?: string }[] };

const TOKEN = "a-token-for-this-test-alone";
const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { version: string; dependencies: Env };
const { version } = manifest;
const files = {
  executable: `pawl-${version}-linux-${process.arch}`,
  pawl: `pawl-${version}.tgz`,
  jobs: `pawl-jobs-${version}.tgz`,
  wheel: `pawl_client-${version}-py3-none-any.whl`,
  chart: `pawl-chart-${version}.tgz`,
  bill: `pawl-${version}.cdx.json`,
};

const NODE_PROGRAM = `import { connect, defineJob } from "pawl-jobs";
const double = defineJob("double", { run: (number) => 2 * number });
const [pawl, stop] = [connect(), new AbortController()];
const working = pawl.work([double], { signal: stop.signal });
console.log(await pawl.result(await pawl.enqueue(double, 21)));
stop.abort();
await working;
`;

const PYTHON_PROGRAM = `import os, threading, pawl
@pawl.define_job("triple")
def triple(number: int) -> int:
    return 3 * number
jobs = pawl.connect()
threading.Thread(target=lambda: jobs.work([triple]), daemon=True).start()
print(jobs.result(jobs.enqueue(triple, 14)), flush=True)
os._exit(0)
`;

function start(line: string, cwd: string, own: Env = {}) {
  const inherited = Object.entries(process.env).filter(([name]) => !/^(?:PAWL_|NODE_TEST|npm_config_local_prefix|INIT_CWD)/.test(name));
  const PATH = [dirname(process.execPath), process.env["PATH"]].join(delimiter);
  const env = { ...Object.fromEntries(inherited), PATH, npm_config_audit: "false", npm_config_prefer_offline: "true", ...own };
  return promisify(execFile)("sh", ["-c", `exec ${line}`], { cwd, env });
}

async function run(line: string, cwd: string, env?: Env): Promise<string> {
  return (await start(line, cwd, env)).stdout;
}

function emptyProject(t: TestContext): string {
  const folder = temporaryFolder(t);
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  return folder;
}

/** Starts a node with this program, runs a shell job on it, and returns its clients' settings. */
async function serve(t: TestContext, program: string): Promise<Env> {
  const folder = temporaryFolder(t, async () => {
    node.child.kill("SIGTERM");
    await node;
  });
  const [api, peer] = await freePorts(2);
  mkdirSync(join(folder, "data"));
  writeFileSync(join(folder, "token"), TOKEN, { mode: 0o600 });
  const listen = `--api-listen 127.0.0.1:${api} --peer-listen 127.0.0.1:${peer}`;
  const settings = { HOME: folder, PAWL_SHELL_ENABLED: "true", PAWL_AUTH_ADMIN_TOKEN_FILE: join(folder, "token") };
  const node = start(`${program} start --node-id a --cluster-name one --data-dir data ${listen}`, folder, settings);
  await until("it is ready", 30_000, async () => (await fetch(`http://127.0.0.1:${api}/readyz`).catch(() => undefined))?.ok);
  const env = { PAWL_SERVER: `127.0.0.1:${api}`, PAWL_TOKEN: TOKEN };
  assert.equal(await run(`${program} --version`, folder), `${version}\n`);
  for (const command of ["job add --id hi -- echo hi", "job wait hi"]) await run(`${program} ${command}`, folder, env);
  assert.equal(await run(`${program} job logs hi`, folder, env), "hi\n");
  return env;
}

async function checkNotices(release: string): Promise<void> {
  assert.deepEqual(readdirSync(release).sort(), [...Object.values(files), "LICENSES.txt", "SHA256SUMS"].sort());
  assert.equal((await run("sha256sum --check SHA256SUMS", release)).match(/: OK$/gm)?.length, Object.keys(files).length + 1);
  const { components } = JSON.parse(readFileSync(join(release, files.bill), "utf8")) as Bill;
  const names = new Set(components.map(({ name }) => name));
  for (const name of [...Object.keys(manifest.dependencies), "Node.js", "openssl", "LevelDB", "Snappy", "preact"])
    assert.ok(names.has(name), `the SBOM lists ${name}`);
  for (const part of ["Node.js", "openssl", "v8", "zlib"])
    assert.match(components.find(({ name }) => name === part)?.cpe ?? "", /^cpe:2\.3:a:\w+:[\w.]+:[\d.]+(:\*){7}$/, part);
  assert.ok(!names.has("typescript"));
  const notices = readFileSync(join(release, "LICENSES.txt"), "utf8").split("\n");
  for (const name of ["Pawl", "Node.js", "LevelDB", "fastify", "preact"]) assert.ok(notices.includes(name), `${name} has its notice`);
  assert.ok(notices.join("\n").includes(readFileSync(join(root, "node_modules/@zxcvbn-ts/language-common/NOTICE.md"), "utf8")));
  assert.match(await run(`tar -xzOf ${files.chart} pawl/Chart.yaml`, release), new RegExp(`^version: ${version}$`, "m"));
}

await test("a release", needsPython("pip"), async (t) => {
  const release = temporaryFolder(t);
  await run(`npm run release -- ${release}`, root);
  await t.test("has its files, their checksums, notices and an SBOM", () => checkNotices(release));
  await t.test("isn't built over other files", () => assert.rejects(run(`npm run release -- ${release}`, root), /isn't empty/));

  const server = await serve(t, join(release, files.executable));
  await t.test("pawl-jobs runs a job on the executable", async (t) => {
    const project = emptyProject(t);
    await run(`npm install --offline ${join(release, files.jobs)}`, project);
    writeFileSync(join(project, "main.js"), NODE_PROGRAM);
    assert.equal(await run("node main.js", project, server), "42\n");
  });
  await t.test("so does the wheel", async (t) => {
    const project = emptyProject(t);
    await run(`${python} -m pip install --no-index --no-compile --target . ${join(release, files.wheel)}`, project);
    writeFileSync(join(project, "main.py"), PYTHON_PROGRAM);
    assert.equal(await run(`${python} main.py`, project, server), "42\n");
  });
  await t.test("the package pawl runs one as a server, and inside a program", async (t) => {
    const project = emptyProject(t);
    await run(`npm install ${join(release, files.pawl)}`, project);
    await serve(t, join(project, "node_modules", ".bin", "pawl"));
    writeFileSync(join(project, "embedded.ts"), blocksOf(pageAt("docs/embedding.md"), "ts")[0] ?? "");
    assert.equal(await run("node embedded.ts", project), "Hello, Ann\n");
  });
});
