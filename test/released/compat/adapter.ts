// Lays out a folder in which a release's tests run against other builds. It looks like the release's checkout, but the launcher
// and the packages are those of the builds under test. Each module of src/ is a stand-in: public names lead to the packages, and internal
// names throw, so a test can't pass by exercising the release's own code.

import { cpSync, existsSync, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { addWaits } from "./races.ts";

/** Folders of built checkouts. `packages` means both libraries, the client, embedded nodes and a command line in the test's process. */
export type Builds = { readonly release: string; readonly server: string; readonly packages: string };

/** Starts the message that an internal name throws. */
export const INTERNAL = "not a public interface:";

/** The package's exports, and what bin/pawl runs. */
const entryPoints = ["index", "client/index", "library/index", "testing/index", "cli/main", "cli/program"];
/** Names that the package exports, but that tests import from the modules that define them. */
const publicNames = ["PawlError", "createNode", "createWorker", "definePlugin"];
/** Tests take expected values and tools from these modules, so they stay the release's. */
const fixtures = [
  /^(?:limits|system$|definition\/backup-job$|cli\/(?:worker-check\/|dev\/ports$)|net\/certificates$)/,
  /^base\/(?:errors|duration|freespace)$/,
];

const INTERNAL_MODULE = `export function internal(name) {
  const refuse = () => { throw new Error("${INTERNAL} " + name); };
  return new Proxy(function () {}, { apply: refuse, construct: refuse, get: refuse, ownKeys: refuse });
}`;

function write(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}

/** The names that a compiled module or a declaration file exports, apart from those behind `export *`. */
export function exportedNames(file: string): readonly string[] {
  const text = readFileSync(file, "utf8");
  const declared = text.matchAll(/^export (?:declare |async )?(?:function\*?|const|let|class|type|interface) (\w+)/gm);
  const listed = [...text.matchAll(/^export (?:type )?\{[^}]*\}/gm)].flatMap(([list]) => list.match(/\w+(?=\s*[,}])/g) ?? []);
  return [...new Set([...Array.from(declared, ([, name]) => name as string), ...listed])];
}

function standIn(module: string, release: string, stage: string): string {
  const from = (checkout: string, name: string): string => `from ${JSON.stringify(join(checkout, "dist", `${name}.js`))};\n`;
  if (entryPoints.includes(module)) return `export * ${from(stage, module)}`;
  const compiled = join(release, "dist", `${module}.js`);
  // This fixture recognizes errors by their class, so it must import the one that the packages throw.
  if (module === "base/fallbacks") return readFileSync(compiled, "utf8").replace('"./errors.js"', '"./errors.ts"');
  const names = exportedNames(compiled);
  const { open = [], hidden = [] } = Object.groupBy(names, (name) => (publicNames.includes(name) ? "open" : "hidden"));
  // The client's entry point loads much faster than the whole package.
  const redirected = open.map((name) => `export { ${name} } ${from(stage, name === "PawlError" ? "client/index" : "index")}`).join("");
  if (fixtures.some((pattern) => pattern.test(module))) return `${redirected}export * ${from(release, module)}`;
  const stubs = hidden.map((name) => `export const ${name} = internal("${name}");\n`).join("");
  return `import { internal } from ${JSON.stringify(join(stage, "internal.js"))};\n${redirected}${stubs}`;
}

export function layOutStage(stage: string, { release, server, packages }: Builds): void {
  const copy = (from: string, ...paths: readonly string[]): void => {
    for (const path of paths) if (existsSync(join(from, path))) cpSync(join(from, path), join(stage, path), { recursive: true });
  };
  const link = (from: string, path: string): void => symlinkSync(join(from, path), join(stage, path));
  copy(release, "test", "bench", "docs", "README.md", "cluster.example.toml", "clients/node", "clients/python/tests");
  addWaits(stage);
  copy(packages, "dist", "package.json", "LICENSE", "bin/package.json", "bin/process.json");
  copy(packages, ...["src", "backend", "pyproject.toml", "README.md", "LICENSE"].map((name) => `clients/python/${name}`));
  link(packages, "node_modules");
  link(packages, "bin/library.mjs");
  // `npm pack` leaves links out, and would rebuild dist/ from the stand-ins.
  if (server === packages) copy(server, "bin/pawl");
  else link(server, "bin/pawl");
  write(join(stage, "bin/prepare.mjs"), "");

  write(join(stage, "internal.js"), INTERNAL_MODULE);
  for (const file of globSync("**/*.js", { cwd: join(release, "dist"), exclude: ["dashboard/**"] })) {
    const module = file.slice(0, -".js".length);
    write(join(stage, "src", `${module}.ts`), standIn(module, release, stage));
  }
}
