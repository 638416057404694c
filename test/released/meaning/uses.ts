// Optional additions can break programs too: a returned type stops being plain JSON, or a method stops fitting `map`. This writes such uses
// for every type and method that the release exports. Each that compiles against the release must compile against today's build.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { API, SignatureKind, SymbolFlags, type Checker, type Project, type Type } from "typescript/unstable/sync";
import { root } from "../../support/processes.ts";
import { assertNone, builds } from "./support.ts";

const modules = { jobs: "library/index", client: "client/index" };
/** Reaches `Client["jobs"]["get"]`. */
const DEPTH_MAX = 2;
const compilerOptions = { strict: true, target: "esnext", module: "nodenext", types: ["node"], skipLibCheck: true, noEmit: true };
const HELPERS = [
  "declare function any<T>(): T;",
  "type Item<T> = T extends AsyncIterable<infer Each> ? Each : T;",
  "type Returned<Call extends (...given: never[]) => unknown> = Item<Awaited<ReturnType<Call>>>;",
];

const asData = (type: string): string[] => [
  `{ const payload: jobs.JsonSafe<${type}> = any<${type}>(); }`,
  `{ const stepResult: ${type} = any<jobs.AfterJson<${type}>>(); }`,
];

function* usesOfMembers(checker: Checker, path: string, type: Type | undefined, depth: number): Generator<string> {
  if (type === undefined || depth === DEPTH_MAX) return;
  for (const member of checker.getPropertiesOfType(type)) {
    if (member.name.includes("@") || member.declarations.some((each) => /\/node_modules\/|^bundled:/.test(each.path))) continue;
    const [own, value] = [`${path}["${member.name}"]`, checker.getTypeOfSymbol(member)];
    if (value === undefined || checker.getSignaturesOfType(value, SignatureKind.Call).length === 0) {
      yield* usesOfMembers(checker, own, value, depth + 1);
      continue;
    }
    yield* asData(`Returned<${own}>`);
    for (const item of ["string", `Parameters<${own}>[0]`]) yield `any<${item}[]>().map(any<${own}>());`;
  }
}

function* usesOf({ program, checker }: Project, name: string, file: string): Generator<string> {
  const module = checker.getSymbolAtLocation(program.getSourceFile(file) ?? assert.fail(file)) ?? assert.fail(file);
  for (const exported of checker.getExportsOfModule(module)) {
    const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    if (symbol.flags & SymbolFlags.Value) continue;
    // An unknown result isn't plain JSON, so generic types are also tried with a number.
    yield* ["", "<number>"].flatMap((given) => asData(`${name}.${exported.name}${given}`));
    yield* usesOfMembers(checker, `${name}.${exported.name}`, checker.getDeclaredTypeOfSymbol(symbol), 0);
  }
}

/** Returns the uses that don't compile against this build. */
function refusedBy(build: string, uses: readonly string[]): ReadonlySet<string | undefined> {
  const imports = Object.entries(modules).map(([name, module]) => `import type * as ${name} from "${join(build, "dist", module)}.js";`);
  const lines = [...imports, ...HELPERS, ...uses];
  const config = join(root, "tsconfig.uses.json");
  writeFileSync(join(root, "uses.ts"), lines.join("\n"));
  writeFileSync(config, JSON.stringify({ compilerOptions, files: ["uses.ts"] }));
  const options = { cwd: root, encoding: "utf8", maxBuffer: 2 ** 28 } as const;
  const { stdout } = spawnSync(process.execPath, ["node_modules/.bin/tsc", "--singleThreaded", "-p", config], options);
  const refused = new Set(Array.from(stdout.matchAll(/^uses\.ts\((\d+),/gm), ([, line]) => lines[Number(line) - 1]));
  assert.ok(refused.size > 0 && imports.every((line) => !refused.has(line)), stdout.slice(0, 2_000));
  return refused;
}

test("what the release accepts as a payload, a step's result or a callback of map is still accepted", (t) => {
  const config = join(root, "tsconfig.exports.json");
  const files = Object.entries(modules).map(([name, module]) => [name, join(builds.release, "dist", `${module}.d.ts`)] as const);
  writeFileSync(config, JSON.stringify({ compilerOptions, files: files.map(([, file]) => file) }));
  const api = new API({ cwd: root });
  t.after(() => api.close());
  const project = api.updateSnapshot({ openProjects: [config] }).getProject(config) ?? assert.fail(config);
  const uses = files.flatMap(([name, file]) => [...usesOf(project, name, file)]);
  const [before, now] = [refusedBy(builds.release, uses), refusedBy(root, uses)];
  const accepted = uses.filter((use) => !before.has(use));
  assert.ok(accepted.length > 500, `only ${accepted.length} uses were tried`);
  assertNone(accepted.filter((use) => now.has(use)));
});
