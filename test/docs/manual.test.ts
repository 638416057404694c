// The manual is held to the code: its example of a client is the program that the tests run, and every command, flag, route, field,
// metric, file and page that it names exists, and the other way round. What this cannot see is whether its sentences are true. Its tables
// that are made of the code are held to it by test/tidy.test.ts, its commands are run by typed.test.ts.

import assert from "node:assert/strict";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { newJob } from "../../src/api/schemas.ts";
import { allKeys } from "../../src/config/keys.ts";
import { variableOf } from "../../src/config/place.ts";
import { permissions } from "../../src/jobs/access.ts";
import { limits } from "../../src/limits.ts";
import { ask, face } from "../api/harness.ts";
import { ranWith } from "../cli/helpers.ts";
import { families } from "../support/exposition.ts";
import { toldMetrics } from "../support/told.ts";
import { bounds } from "./limits.ts";
import { blocksOf, codePieces, firstCells, linksOf, manualPages, pageAt, root, tablePages } from "./pages.ts";

const pages = manualPages();

const sources = readdirSync(join(root, "src"), { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".ts"));
const ofPython = ["_client", "_attempt", "_worker", "_library", "testing", "django/_tasks", "django/_jobs", "django/_backend"]
  .map((name) => `clients/python/src/pawl/${name}.py`);
const ofTests = ["test/dashboard/chromium.ts", "test/support/processes.ts", "bin/run.mjs", "test/python/python.ts", ...ofPython]
  .map((name) => readFileSync(join(root, name), "utf8")).join("");
const code = sources.map((name) => readFileSync(join(root, "src", name), "utf8")).join("") + ofTests;

function commandLines(): string[][] {
  return pages
    .flatMap(codePieces)
    .map((piece) => /^(?:bin\/)?pawl ([a-z].*)$/.exec(piece)?.[1])
    .filter((line) => line !== undefined)
    .map((line) => line.split(/ #| -- /)[0] as string)
    .map((line) => line.split(" "));
}

const helps = new Map<string, string>();

async function helpOf(path: readonly string[]): Promise<string> {
  const name = path.join(" ");
  const known = helps.get(name);
  if (known !== undefined) return known;
  const { code, stdout } = await ranWith([...path, "--help"]);
  assert.equal(code, 0, `pawl ${name} --help`);
  helps.set(name, stdout);
  return stdout;
}

/** The commands that a help text lists. */
function commandsIn(help: string): string[] {
  const list = help.match(/^(?:\w.* c|C)ommands:\n(?: .*\n)+/gm)?.join("") ?? "";
  return [...list.matchAll(/^ {2}([a-z-]+)/gm)].map(([, name]) => name as string).filter((name) => name !== "help");
}

test("the README leads to the index, which lists every page", () => {
  const [readme, index, ...others] = pages as [(typeof pages)[0], (typeof pages)[0], ...typeof pages];
  assert.ok(linksOf(readme).includes(index.path), "the README should link to the index");
  const linked = new Set(linksOf(index).map((target) => `docs/${target}`));
  assert.deepEqual(others.map(({ path }) => path).filter((path) => !linked.has(path)), []);
});

test("the client's example is the program that the tests run", () => {
  assert.deepEqual(blocksOf(pageAt("docs/embedding.md"), "ts").slice(1), [pageAt("test/docs/client-example.ts").text]);
});

test("the messages that troubleshooting explains are still said", () => {
  const cells = ["docs/troubleshooting.md", "docs/why.md"].flatMap((path) => pageAt(path).text.match(/^\| `[^|]+/gm) ?? []);
  const said = cells.flatMap((cell) => cell.split("`").filter((_, at) => at % 2 === 1));
  assert.ok(said.length > 45);
  for (const message of said) assert.ok(code.includes(message), `nothing says "${message}" any more`);
});

test("the examples of what to add are in the code as they are shown", () => {
  for (const block of blocksOf(pageAt("src/adding.md"), "ts")) assert.ok(code.includes(block.trimEnd()), `no longer there:\n${block}`);
});

test("every command that the manual names exists, with its flags", async () => {
  const lines = commandLines();
  assert.ok(lines.length > 40, `only ${lines.length} commands were found`);
  const general = await helpOf([]);
  for (const words of lines) {
    const [name = "", second = ""] = words;
    const own = await helpOf([name]);
    // `pawl backup FILE` is a command beside its own `verify`, and `pawl worker` beside its `check`.
    const isItself = (name === "worker" || /^Usage: .* \[file\]$/m.test(own)) && !commandsIn(own).includes(second);
    const isGroup = commandsIn(own).length > 0 && !isItself;
    const help = isGroup ? await helpOf([name, second]) : own;
    const path = isGroup ? `${name} ${second}` : name;
    assert.ok(help.startsWith(`Usage: pawl ${path}`), `there is no pawl ${path}`);
    for (const [flag] of words.join(" ").matchAll(/--[a-z][a-z\d-]*/g)) {
      assert.ok([help, general].some((text) => new RegExp(`^ +${flag}[ ,]`, "m").test(text)), `pawl ${path} has no ${flag}`);
    }
  }
});

test("every command that exists is in the table of commands", async () => {
  const named = new Set(firstCells(pageAt("docs/cli.md")).flatMap((cell) => cell.split(", ")));
  const groups = commandsIn(await helpOf([]));
  assert.ok(groups.length > 5, "the commands were not found");
  for (const group of groups) {
    const inner = commandsIn(await helpOf([group]));
    const paths = inner.length === 0 ? [group] : inner.map((name) => `${group} ${name}`);
    for (const path of paths) assert.ok(named.has(`pawl ${path}`), `pawl ${path}`);
  }
});

test("the routes are those of the API, the five fixed ones first", async (t) => {
  const { api } = await face({ ids: () => [], get: async () => undefined });
  t.after(() => api.close());
  const listed = firstCells(pageAt("docs/api.md"), "Routes").filter((cell) => cell.includes("/"));
  const served = api.routes.map(({ method, path }) => `${method} ${path}`);
  assert.deepEqual(listed.slice(0, 5), served.slice(0, 5));
  assert.deepEqual([...listed].sort(), [...served].sort());
  const pieces = pages.flatMap(codePieces).map((piece) => /^((?:GET|PUT|POST|DELETE) \/[^ ?]*)/.exec(piece)?.[1]);
  for (const piece of pieces) if (piece !== undefined) assert.ok(served.includes(piece), `there is no ${piece}`);
});

test("the table of permissions lists every permission once", () => {
  const [, ...listed] = firstCells(pageAt("docs/api.md"), "Permissions");
  assert.deepEqual(listed.toSorted(), permissions.toSorted());
});

test("every metric that the manual names is told by a node", async () => {
  const told = families(await toldMetrics());
  const pattern = /\bpawl_(?!outbox|client-|worker\b)[a-z0-9_]+(?![a-z0-9_<])/g;
  const named = pages.flatMap(codePieces).flatMap((piece) => piece.match(pattern) ?? []);
  assert.ok(named.length > 50, `only ${named.length} were found`);
  for (const name of named) assert.ok(told.has(name) || told.has(name.replace(/_bucket$/, "")), `there is no metric ${name}`);
});

test("the limits that one request can break are refused as the manual says", async (t) => {
  const { api } = await face();
  t.after(() => api.close());
  const job = { job_type: "noop", schedule: { every: "PT1M" } };
  const deep = (levels: number): unknown => (levels === 0 ? 1 : [deep(levels - 1)]);
  const many = Array.from({ length: limits.labelsMax + 1 }, (_, at) => [`l${at}`, "x"]);
  const broken: Partial<Record<keyof typeof limits, unknown>> = {
    payloadMaxBytes: { ...job, payload: "x".repeat(limits.payloadMaxBytes) },
    bodyMaxBytes: { ...job, payload: "x".repeat(limits.bodyMaxBytes) },
    jsonMaxDepth: { ...job, payload: deep(limits.jsonMaxDepth + 1) },
    cronMaxChars: { ...job, schedule: { cron: `0 ${"1,".repeat(limits.cronMaxChars)}1 * * *` } },
    labelsMax: { ...job, labels: Object.fromEntries(many) },
    everyMinMs: { ...job, schedule: { every: "PT0.5S" } },
    timeoutMaxMs: { ...job, timeout: "P31D" },
    attemptsMax: { ...job, retry: { max_attempts: limits.attemptsMax + 1 } },
  };
  for (const [limit, body] of Object.entries(broken)) {
    const { code } = (await ask(api, "POST", "/api/v1/jobs", body)).json<{ code: string }>();
    assert.equal(code, bounds.find((each) => each.limit === limit)?.beyond, limit);
  }
  assert.equal((await ask(api, "GET", `/api/v1/jobs?limit=${limits.pageMax + 1}`)).json<{ code: string }>().code, "invalid");
});

test("the fields of a job are those that the API takes", () => {
  const named = firstCells(pageAt("docs/job-fields.md")).flatMap((cell) => cell.replace(/\.\w+/, "").split(/, | or /))
    .filter((cell, at, all) => cell !== "Field" && all.indexOf(cell) === at);
  const listed = Object.entries(newJob.properties).flatMap(([name, schema]) => ("deprecated" in schema ? [] : name));
  assert.deepEqual(named.filter((name) => !/^-+$/.test(name)).sort(), listed.sort());
});

test("every setting, variable and code that the manual names exists", () => {
  const tables = new Set(allKeys.map(({ path }) => path.split(".")[0]));
  const known = new Set(allKeys.flatMap(({ path }) => [path, variableOf(path)]));
  const pieces = pages.flatMap((page) => codePieces(page).map((piece) => ({ piece, path: page.path })));
  let checked = 0;
  for (const { piece, path } of pieces) {
    const isFile = /\.(ts|toml|json|md|token|pem|key)$/.test(piece);
    const isSetting = /^[a-z]+\.[a-z_]+$/.test(piece) && tables.has(piece.split(".")[0]) && !isFile;
    // Variables of attempts and of the command line, error codes, statuses and fields are words of the sources.
    if (piece.startsWith("pawl_")) continue;
    // Its table of Celery's names isn't about Pawl's code.
    if (path === "docs/django.md" && pageAt(path).text.split("## Coming from Celery")[1]?.includes(piece)) continue;
    if (!isSetting && !/^PAWL_[A-Z_]+$|^[a-z]+(_[a-z]+)+$/.test(piece)) continue;
    checked++;
    assert.ok(known.has(piece) || (!isSetting && code.includes(piece)), `${path}: there is no ${piece}`);
  }
  assert.ok(checked > 100, `only ${checked} were found`);
});

test("every file that the manual names exists", () => {
  const made = /^(cluster\.toml|node-\w\.toml|admin\.token|certs\/|new\/|pawl-cluster\/|tls\/|dist(\.release)?\/|damaged-)/;
  const stored = /^(bodies|history|output)\/$/;
  const isFile = (piece: string): boolean => /^[\w.-][\w./-]*(\.(ts|md|toml)|\/)$/.test(piece) && !made.test(piece) && !stored.test(piece);
  const files = tablePages().flatMap(codePieces).filter(isFile);
  assert.ok(files.length > 15, `only ${files.length} files were found`);
  for (const file of files) assert.ok(existsSync(join(root, file)), file);
});

test("the map of the code names every folder, and files that exist", () => {
  const map = pageAt("src/README.md");
  const entries = readdirSync(join(root, "src"), { recursive: true, withFileTypes: true });
  const files = new Set(entries.filter((entry) => entry.isFile()).map(({ name }) => name));
  for (const piece of codePieces(map).filter((each) => /^[\w./-]+\.ts$/.test(each))) {
    const exists = piece.includes("/") ? ["src", "."].some((folder) => existsSync(join(root, folder, piece))) : files.has(piece);
    assert.ok(exists, `src/README.md names ${piece}, which does not exist`);
  }
  for (const { name } of entries.filter((entry) => entry.isDirectory())) {
    const forms = [`| ${name}/ |`, `**${name}/**`, `\`${name}/\``];
    assert.ok(forms.some((form) => map.text.includes(form)), `src/README.md does not say what ${name}/ is for`);
  }
});

test("every command block is one that is typed", () => {
  for (const page of [...pages, pageAt("docs/benchmarks.md")]) {
    const untyped = ["sh", "shell", "bash"].flatMap((language) => blocksOf(page, language)).filter((block) => !block.startsWith("#!"));
    assert.deepEqual(untyped, [], `${page.path}: make it a console block`);
  }
});
