// Bundles the web server and the worker into one file each.

import { build } from "esbuild";

await build({
  entryPoints: ["src/web.ts", "src/worker.ts"],
  outdir: "dist",
  outExtension: { ".js": ".mjs" },
  bundle: true,
  platform: "node",
  target: "node26",
  format: "esm",
  // Fastify and OpenTelemetry are CommonJS, so they need `require`. pawl-jobs doesn't.
  banner: { js: 'const require = (await import("node:module")).createRequire(import.meta.url);' },
});
