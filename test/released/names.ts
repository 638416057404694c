// Lists a build's public names. Each is a line of words that ends in the name itself, like "pawl job ls --label".

import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { ranWith, type RunOptions } from "../cli/helpers.ts";
import { runPython } from "../python/python.ts";
import { temporaryFolder } from "../support/processes.ts";
import { DatedNode } from "./dated.ts";

type Fields = Readonly<Record<string, unknown>>;

const ENTRY_POINTS = { pawl: "index", "pawl/client": "client/index", "pawl/jobs": "library/index", "pawl/testing": "testing/index" };

const captured = (text: string, pattern: RegExp): string[] => Array.from(text.matchAll(pattern), ([, found = ""]) => found);
const under = (prefix: string, names: readonly string[]): string[] => names.map((name) => `${prefix} ${name}`);
const isObject = (value: unknown): value is Fields => typeof value === "object" && value !== null;

function exportsOf(declarations: string): string[] {
  const text = readFileSync(declarations, "utf8");
  return [
    ...captured(text, /^export (?:declare )?(?:function|const|class|type|interface) (\w+)/gm),
    ...captured(text, /^export (?:type )?(\{[^}]*\})/gm).flatMap((list) => captured(list, /(\w+)\s*[,}]/g)),
    ...captured(text, /^export (?:type )?\* from "(.+)\.ts"/gm).flatMap((path) => exportsOf(join(dirname(declarations), `${path}.d.ts`))),
  ];
}

function membersOf(value: unknown): string[] {
  return isObject(value) ? Object.entries(value).flatMap(([name, inner]) => [name, ...under(name, membersOf(inner))]) : [];
}

async function commandsOf(program: NonNullable<RunOptions["program"]>, path: readonly string[] = []): Promise<string[]> {
  const { stdout: help } = await ranWith([...path, "--help"], { program });
  const lists = help.match(/^(?:\w.* c|C)ommands:\n(?: .*\n)+/gm)?.join("") ?? "";
  const names = captured(help, /^ {2}(?:-\w, )?(--[a-z\d-]+)/gm);
  for (const name of captured(lists, /^ {2}(?!help )([a-z-]+)/gm))
    names.push(name, ...under(name, await commandsOf(program, [...path, name])));
  return names;
}

/** The parameters, fields and constant values anywhere in a part of the OpenAPI document. */
function fieldsOf(part: unknown, document: Fields, visited: readonly string[] = []): string[] {
  if (!isObject(part)) return [];
  const { $ref: ref, properties = {}, enum: values = [], ...others } = part;
  if (typeof ref === "string") {
    const target = captured(ref, /\/([^/]+)/g).reduce((at, name) => at[name] as Fields, document);
    return visited.includes(ref) ? [] : fieldsOf(target, document, [...visited, ref]);
  }
  return [
    ...[...(values as unknown[]), part["const"], part["in"] && part["name"]].filter((each) => typeof each === "string"),
    ...Object.entries(properties as Fields).flatMap(([name, inner]) => [name, ...under(name, fieldsOf(inner, document, visited))]),
    ...Object.values(others).flatMap((inner) => fieldsOf(inner, document, visited)),
  ];
}

function routesOf(document: Fields): string[] {
  return Object.entries(document["paths"] as Record<string, Record<string, Fields>>).flatMap(([path, methods]) =>
    Object.entries(methods).flatMap(([method, { responses, ...request }]) => {
      const route = `${method.toUpperCase()} ${path}`;
      return [route, ...under(`${route} takes`, fieldsOf(request, document)), ...under(`${route} returns`, fieldsOf(responses, document))];
    }),
  );
}

async function servedBy(t: TestContext, build: string): Promise<string[]> {
  const folder = temporaryFolder(t, () => node.end("SIGKILL"));
  const [node] = (await DatedNode.cluster(build, folder, ["a"])) as [DatedNode];
  await node.start(Date.now());
  const get = async (path: string): Promise<unknown> => (await node.ask({ method: "GET", path })).body;
  const metrics = captured(String(await get("/metrics")), /^# TYPE (\S+)/gm);
  return [...routesOf((await get("/api/v1/openapi.json")) as Fields), ...under("metric", metrics)];
}

export async function namesOf(t: TestContext, build: string): Promise<ReadonlySet<string>> {
  const load = (module: string) => import(join(build, "dist", `${module}.js`));
  const { createClient } = (await load("client/index")) as typeof import("../../src/client/index.ts");
  const { allKeys } = (await load("config/keys")) as typeof import("../../src/config/keys.ts");
  const { run } = (await load("cli/program")) as typeof import("../../src/cli/program.ts");
  const code = globSync([join(build, "dist/**/*.js"), join(build, "clients/python/src/**/*.py")]).map((file) => readFileSync(file, "utf8"));
  const python = await runPython([join(import.meta.dirname, "names.py")], { PYTHONPATH: join(build, "clients/python/src") });
  return new Set([
    ...Object.entries(ENTRY_POINTS).flatMap(([path, module]) => under(`import ${path}`, exportsOf(join(build, "dist", `${module}.d.ts`)))),
    ...under("client", membersOf(createClient({ server: "127.0.0.1:7500", token: "never used" }))),
    ...under("pawl", await commandsOf(run)),
    ...allKeys.map(({ path }) => `setting ${path}`),
    ...under("variable", captured(code.join(), /\b(PAWL_[A-Z_]+)/g)),
    ...python.trim().split("\n"),
    ...(await servedBy(t, build)),
  ]);
}
