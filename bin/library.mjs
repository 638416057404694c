// Builds the package pawl-jobs into a folder, ready for `npm pack`: `node bin/library.mjs FOLDER`. The declarations come from dist, so run
// `npm run build` first. `npm run build:jobs` does both.
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build, transform } from "esbuild";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
if (process.argv.length !== 3) {
  process.stderr.write("usage: node bin/library.mjs FOLDER\n");
  process.exit(2);
}
const folder = resolve(process.argv[2]);
const files = new Set();

function write(name, text) {
  mkdirSync(dirname(join(folder, name)), { recursive: true });
  writeFileSync(join(folder, name), text);
  files.add(name);
}

/**
 * Bundles the client of ws. It is CommonJS, and an ES module has no `require`, so each of its Node.js modules is passed on by a static
 * import.
 */
const webSocketClient = {
  name: "ws",
  setup({ onResolve, onLoad }) {
    const lib = join(root, "node_modules", "ws", "lib");
    onResolve({ filter: /^ws$/ }, () => ({ path: join(lib, "websocket.js") }));
    onResolve({ filter: /^[a-z]+$/ }, ({ path, importer }) => (importer.startsWith(lib) ? { path, namespace: "required" } : undefined));
    onResolve({ filter: /^imported$/ }, ({ importer }) => ({ path: importer, namespace: "imported" }));
    onLoad({ filter: /./, namespace: "required" }, () => ({ contents: 'module.exports = require("imported").default;' }));
    onLoad({ filter: /./, namespace: "imported" }, ({ path }) => ({ contents: `export { default } from "node:${path}";` }));
  },
};
// These turn off its optional native addons.
const define = { "process.env.WS_NO_BUFFER_UTIL": "true", "process.env.WS_NO_UTF_8_VALIDATE": "true" };

/** ES modules share their common code in one more file, which must not need Node.js either. */
async function bundle(entries, format, extension) {
  // oxfmt-ignore
  const { outputFiles, metafile } = await build({
    absWorkingDir: join(root, "src", "library"), entryPoints: entries, platform: "node", format, target: "node26",
    splitting: format === "esm", outdir: ".", chunkNames: "shared", outExtension: { ".js": extension },
    bundle: true, packages: "external", minifyWhitespace: true, write: false, metafile: true, logLevel: "warning",
    plugins: [webSocketClient], define,
  });
  for (const [name, { imports }] of Object.entries(metafile.outputs)) {
    const foreign = imports.find(({ path, external }) => external && !(name.startsWith("index.") && path.startsWith("node:")));
    if (foreign !== undefined) throw new Error(`${name} must not depend on ${foreign.path}`);
  }
  // The bundle was minified, which dropped its comments. Reformat it, so that the code is readable in stack traces.
  for (const { path, text } of outputFiles) write(basename(path), await readable(text));
}

/** Tabs make the package smaller. Formatting it again shows that none has got into a string. */
async function readable(text) {
  const { code } = await transform(text);
  const withTabs = code.replaceAll(/^(?: {2})+/gm, (spaces) => "\t".repeat(spaces.length / 2));
  const [before, after] = await Promise.all([code, withTabs].map((each) => transform(each, { minifyWhitespace: true })));
  if (before.code !== after.code) throw new Error("a string of the library has a line that begins with spaces");
  return withTabs;
}

/** Copies a module's type declarations and, recursively, the declarations of the modules that it imports. */
function copyTypes(module) {
  if (files.has(`types/${module}.d.ts`)) return;
  const text = readFileSync(join(root, "dist", `${module}.d.ts`), "utf8").replaceAll(/(from "\.[^"]+)\.ts"/g, '$1.js"');
  const withTabs = text.replaceAll(/^(?: {4})+/gm, (spaces) => "\t".repeat(spaces.length / 4));
  write(`types/${module}.d.ts`, withTabs);
  for (const [, path] of text.matchAll(/^(?:import|export) .*from "(.+)";$/gm)) {
    if (!path.startsWith(".")) throw new Error(`the declarations of ${module} must not depend on ${path}`);
    copyTypes(join(dirname(module), path.replace(/\.js$/, "")));
  }
}

await bundle(["./index.ts", "./fetch.ts"], "esm", ".mjs");
await bundle(["./index.ts"], "cjs", ".js");
copyTypes("library/index");
const libs = ["es2022", "esnext.disposable"].map((lib) => `/// <reference lib="${lib}" />\n`).join("");
for (const name of ["index.d.ts", "index.d.mts"]) write(name, `${libs}export * from "./types/library/index.js";\n`);
copyFileSync(join(root, "LICENSE"), join(folder, "LICENSE"));
write("ws-license.txt", readFileSync(join(root, "node_modules", "ws", "LICENSE")));
copyFileSync(join(root, "clients", "node", "README.md"), join(folder, "README.md"));

const { version, license } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const manifest = {
  name: "pawl-jobs",
  version,
  description: "Typed background jobs, schedules and workers for Pawl, without dependencies.",
  license,
  type: "commonjs",
  engines: { node: ">=26" },
  main: "./index.js",
  types: "./index.d.ts",
  exports: {
    ".": {
      types: { import: "./index.d.mts", default: "./index.d.ts" },
      workerd: "./fetch.mjs",
      "edge-light": "./fetch.mjs",
      node: { import: "./index.mjs", default: "./index.js" },
      default: "./fetch.mjs",
    },
    "./package.json": "./package.json",
  },
  files: [...files],
};
write("package.json", `${JSON.stringify(manifest, null, 2)}\n`);
