// Builds the dashboard's static files into a folder: `node bin/dashboard.mjs FOLDER`. Assets have a hash in their
// names, so browsers can cache everything except index.html forever.
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const source = join(root, "src", "dashboard");
const folder = process.argv[2];
if (folder === undefined) {
  process.stderr.write("usage: node bin/dashboard.mjs FOLDER\n");
  process.exit(2);
}
mkdirSync(folder, { recursive: true });

/** Bundles the dashboard, with these values in place of all of `src/limits.ts`. */
async function bundle(limits) {
  const contents = `export const limits = ${JSON.stringify(limits)};`;
  const plugin = { name: "limits", setup: ({ onLoad }) => onLoad({ filter: /src.limits\.ts$/ }, () => ({ contents })) };
  // oxfmt-ignore
  return await build({
    entryPoints: [join(source, "main.tsx"), join(source, "pawl.css")], plugins: [plugin],
    outdir: resolve(folder), entryNames: "[name]-[hash]", write: false, bundle: true, minify: true, format: "esm", target: ["es2022"],
    splitting: true, metafile: true, absWorkingDir: root,
    jsx: "automatic", jsxImportSource: "preact", tsconfig: join(source, "tsconfig.json"), legalComments: "none", logLevel: "warning",
  });
}

/** The dashboard names few of the server's limits, but a bundler can't drop an object's unused fields. */
async function usedLimits() {
  const { outputFiles } = await build({ entryPoints: [join(root, "src", "limits.ts")], bundle: true, write: false, format: "esm" });
  const { limits } = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);
  const words = new Set((await bundle({})).outputFiles.flatMap(({ text }) => text.match(/\w+/g)));
  return Object.fromEntries(Object.entries(limits).filter(([name]) => words.has(name)));
}

const { outputFiles, metafile } = await bundle(await usedLimits());
for (const { path, contents } of outputFiles) writeFileSync(path, contents);

const icon = readFileSync(join(source, "icon.svg"));
const iconName = `icon-${createHash("sha256").update(icon).digest("hex").slice(0, 8)}.svg`;
writeFileSync(join(folder, iconName), icon);

const outputOf = (entry) => Object.entries(metafile.outputs).find(([, { entryPoint }]) => entryPoint === `src/dashboard/${entry}`);
const [[script, { imports }], [styles]] = ["main.tsx", "pawl.css"].map(outputOf);
const names = { "main.js": basename(script), "pawl.css": basename(styles), "icon.svg": iconName };
// Without these links, the browser would learn of the shared code only once it has the first script.
const preloads = imports
  .filter(({ kind }) => kind === "import-statement")
  .map(({ path }) => `<link rel="modulepreload" href="/${basename(path)}">\n`);
const page = readFileSync(join(source, "index.html"), "utf8")
  .replace(/(?<="\/)(main\.js|pawl\.css|icon\.svg)(?=")/g, (name) => names[name])
  .replace("</head>", `${preloads.join("")}</head>`);
writeFileSync(join(folder, "index.html"), page);

// These packages' licenses must ship with every copy.
const licences = ["preact", "@preact/signals", "@preact/signals-core", "@tanstack/query-core", "anser"].map(
  (name) => `${name}\n\n${readFileSync(join(root, "node_modules", name, "LICENSE"), "utf8")}`,
);
writeFileSync(join(folder, "licenses.txt"), licences.join("\n"));
