// Checks for broken links in the repository's pages, the npm package and the program's output.

import assert from "node:assert/strict";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { dirname, join, matchesGlob } from "node:path";
import { test } from "node:test";
import { anchorsOf, linksOf, manualPages, pageAt, root } from "./pages.ts";

function filesIn(folder: string, pattern: RegExp): string[] {
  const names = readdirSync(join(root, folder), { recursive: true, encoding: "utf8" });
  return names.filter((name) => pattern.test(name)).map((name) => join(folder, name));
}

const pages = [
  "README.md",
  "CHANGELOG.md",
  "CONTRIBUTING.md",
  ...["docs", "bench/measured", "src", "clients", "test"].flatMap((folder) => filesIn(folder, /\.md$/)),
];
const { files } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { readonly files: readonly string[] };
const isPacked = (path: string): boolean => files.some((pattern) => matchesGlob(path, pattern) || path.startsWith(`${pattern}/`));

function targetExists(path: string, anchor: string | undefined): boolean {
  return existsSync(join(root, path)) && (anchor === undefined || anchorsOf(pageAt(path)).has(anchor));
}

test("every link leads to a file and a heading that exist, and stays inside the package if its page is in it", () => {
  assert.ok(isPacked("docs/pictures/overview.png") && !isPacked("src/index.ts"));
  const dead = pages.flatMap((from) =>
    linksOf(pageAt(from))
      .filter((target) => !/^https?:/.test(target))
      .flatMap((target) => {
        const [file = "", anchor] = target.split("#");
        const path = file === "" ? from : join(dirname(from), file);
        return targetExists(path, anchor) && (isPacked(path) || !isPacked(from)) ? [] : `${from}: ${target}`;
      }),
  );
  assert.deepEqual(dead, []);
});

test("every page that the program or the example settings name exists", () => {
  const sources = ["cluster.example.toml", ...["src", "clients"].flatMap((folder) => filesIn(folder, /\.(?:tsx?|py)$/))];
  const named = sources.flatMap((from) => [...pageAt(from).text.matchAll(/\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)]);
  assert.ok(named.length > 10);
  assert.deepEqual(
    named.filter(([, path = "", anchor]) => !targetExists(path, anchor)).map(([text]) => text),
    [],
  );
});

test("no page for users sends them to the decisions or the correctness rules", () => {
  const forUsers = manualPages().filter(({ path }) => !/^docs\/(?:README|correctness|design)\.md$/.test(path));
  const links = forUsers.flatMap((page) => linksOf(page).map((target) => `${page.path}: ${target}`));
  assert.deepEqual(
    links.filter((link) => /decisions\/|correctness\.md/.test(link)),
    [],
  );
});
