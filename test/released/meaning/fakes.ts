// A fake that was written for one of the release's types still fits today's. This walks both builds' declarations side by side, from every
// export through members, parameters and return types, so it also reaches the types that programs only get by inference.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { API, SignatureKind, SymbolFlags, type Checker, type Project, type Symbol as Member, type Type } from "typescript/unstable/sync";
import { root } from "../../support/processes.ts";
import { assertNone, builds } from "./support.ts";
import "./uses.ts";

type Pair = readonly [path: string, released: Type | undefined, current: Type | undefined];

const entryPoints = { pawl: "index", "pawl/client": "client/index", "pawl/jobs": "library/index", "pawl/testing": "testing/index" };
/** Generic types can unfold without end. */
const DEPTH_MAX = 16;

const isRequired = (member: Member | undefined): boolean => member !== undefined && (member.flags & SymbolFlags.Optional) === 0;
/** Not from JavaScript's or Node's own declarations. */
const isOwn = ({ declarations }: Member): boolean => !declarations.some(({ path }) => /\/node_modules\/|^bundled:/.test(path));
const objectsIn = (type: Type): readonly Type[] =>
  (type.isUnionType() ? type.getTypes() : [type]).filter((each) => each.isObjectType() || each.isIntersectionType());

class Comparison {
  readonly breaks: string[] = [];
  readonly compared = new Set<string>();
  private readonly checker: Checker;

  constructor(checker: Checker) {
    this.checker = checker;
  }

  /** Notes what breaks in this pair, and yields the pairs inside it. */
  *compare([path, released, current]: Pair): Generator<Pair> {
    if (released === undefined || current === undefined || released.id === current.id) return;
    for (const before of objectsIn(released)) {
      const now = this.closest(before, objectsIn(current));
      if (now === undefined || before.id === now.id || this.compared.has(`${before.id} ${now.id}`)) continue;
      this.compared.add(`${before.id} ${now.id}`);
      yield* this.compareMembers(path, before, now);
      for (const kind of [SignatureKind.Call, SignatureKind.Construct]) yield* this.compareSignatures(path, before, now, kind);
      const contents = this.contentsOf(now);
      yield* this.contentsOf(before).map((type, at): Pair => [`${path}<${at}>`, type, contents[at]]);
    }
  }

  private *compareMembers(path: string, released: Type, current: Type): Generator<Pair> {
    const [before, now] = [this.membersOf(released), this.membersOf(current)];
    for (const name of before.keys()) if (!now.has(name)) this.breaks.push(`${path}.${name} is gone`);
    for (const [name, member] of now) {
      const old = before.get(name);
      if (isRequired(member) && !isRequired(old)) this.breaks.push(`${path}.${name} is newly required`);
      if (old === undefined) continue;
      const [oldType, type] = this.checker.getTypeOfSymbol([old, member]);
      yield [`${path}.${name}`, oldType, type];
    }
  }

  private *compareSignatures(path: string, released: Type, current: Type, kind: SignatureKind): Generator<Pair> {
    const { checker } = this;
    const [before, now] = [checker.getSignaturesOfType(released, kind), checker.getSignaturesOfType(current, kind)];
    if (before.length !== now.length) this.breaks.push(`${path} has ${now.length} overloads instead of ${before.length}`);
    for (const [place, old] of before.entries()) {
      const signature = now[place];
      if (signature === undefined) return;
      yield [`${path}()`, checker.getReturnTypeOfSignature(old), checker.getReturnTypeOfSignature(signature)];
      for (const [at, { name }] of old.getParameters().entries())
        yield [`${path}(${name})`, checker.getParameterType(old, at), checker.getParameterType(signature, at)];
    }
  }

  private membersOf(type: Type): ReadonlyMap<string, Member> {
    const members = this.checker.getPropertiesOfType(type).filter(isOwn);
    // A symbol's name ends in a number that differs between the builds.
    return new Map(members.map((member) => [member.name.replace(/@\d+$/, ""), member]));
  }

  /** What an array, a promise or a record holds. */
  private contentsOf(type: Type): readonly Type[] {
    if (type.isTypeReference()) return this.checker.getTypeArguments(type);
    return this.checker.getIndexInfosOfType(type).map(({ valueType }) => valueType);
  }

  /** The alternative of today's union that a released one has become: the one whose members and their literal values differ least. */
  private closest(released: Type, alternatives: readonly Type[]): Type | undefined {
    if (alternatives.length < 2) return alternatives[0];
    const traits = this.traitsOf(released);
    const distances = alternatives.map((type) => {
      const own = this.traitsOf(type);
      return traits.length + own.length - 2 * own.filter((trait) => traits.includes(trait)).length;
    });
    return alternatives[distances.indexOf(Math.min(...distances))];
  }

  private traitsOf(type: Type): readonly string[] {
    const members = [...this.membersOf(type)].flatMap(([name, member]) => {
      const value = this.checker.getTypeOfSymbol(member);
      return [name, `${name} ${isRequired(member)} ${value?.isLiteralType() ? value.value : ""}`];
    });
    return [this.checker.typeToString(type), `named ${type.getSymbol()?.name}`, ...members];
  }
}

function exportsOf({ program, checker }: Project, file: string): ReadonlyMap<string, Type | undefined> {
  const module = checker.getSymbolAtLocation(program.getSourceFile(file) ?? assert.fail(file)) ?? assert.fail(file);
  return new Map(
    checker.getExportsOfModule(module).map((exported) => {
      const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      return [exported.name, symbol.flags & SymbolFlags.Value ? checker.getTypeOfSymbol(symbol) : checker.getDeclaredTypeOfSymbol(symbol)];
    }),
  );
}

const fileOf = (build: string, module: string): string => join(build, "dist", `${module}.d.ts`);

test("no type that an export leads to has gained a required member or an overload, or lost a member", (t) => {
  const config = join(root, "tsconfig.fakes.json");
  const files = Object.values(entryPoints).flatMap((module) => [fileOf(builds.release, module), fileOf(root, module)]);
  const compilerOptions = { strict: true, target: "esnext", lib: ["esnext"], module: "nodenext", types: ["node"] };
  writeFileSync(config, JSON.stringify({ compilerOptions, files }));
  const api = new API({ cwd: root });
  t.after(() => api.close());
  const project = api.updateSnapshot({ openProjects: [config] }).getProject(config) ?? assert.fail(config);
  const comparison = new Comparison(project.checker);
  let pairs: Pair[] = [];
  for (const [path, module] of Object.entries(entryPoints)) {
    const current = exportsOf(project, fileOf(root, module));
    for (const [name, type] of exportsOf(project, fileOf(builds.release, module))) {
      if (current.has(name)) pairs.push([`${path}: ${name}`, type, current.get(name)]);
      else comparison.breaks.push(`${path}: ${name} is gone`);
    }
  }
  // Breadth first, so that each break is reported under its shortest path.
  for (let depth = 0; depth < DEPTH_MAX; depth++) pairs = pairs.flatMap((pair) => [...comparison.compare(pair)]);
  assert.ok(comparison.compared.size > 500, `only ${comparison.compared.size} types were compared`);
  assertNone(comparison.breaks);
});
