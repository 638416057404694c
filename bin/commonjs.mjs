// Adds CommonJS bundles of pawl/testing and pawl/jobs to a build: `node bin/commonjs.mjs FOLDER`. They are for loaders that can't require
// an ES module, such as Jest's. Node.js itself never picks them.
import { copyFileSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

if (process.argv.length !== 3) {
  process.stderr.write("usage: node bin/commonjs.mjs FOLDER\n");
  process.exit(2);
}
const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const { dependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const outdir = resolve(process.argv[2]);
// Jest's fake timers replace the global queueMicrotask, which would stop the simulated cluster.
const prelude = `"use strict";
const queueMicrotask = (run) => void Promise.resolve().then(run);
const bundleUrl = require("node:url").pathToFileURL(__filename).href;`;

await build({
  absWorkingDir: root,
  entryPoints: ["src/testing/index.ts", "src/library/index.ts"],
  outdir,
  outExtension: { ".js": ".cjs" },
  bundle: true,
  platform: "node",
  format: "cjs",
  target: "node26",
  // TypeBox has no CommonJS build of its own.
  external: Object.keys(dependencies).filter((name) => name !== "typebox"),
  supported: { "dynamic-import": false },
  // base/packed.ts finds the package's files from its own URL. The bundles are equally deep in the package.
  define: { "import.meta.url": "bundleUrl" },
  banner: { js: prelude },
  logLevel: "warning",
});
copyFileSync(join(root, "node_modules", "typebox", "license"), join(outdir, "testing", "typebox-license.txt"));
