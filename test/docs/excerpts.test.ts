// The code on some pages is quoted from the example applications, which test/example/ compiles and runs.

import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { test } from "node:test";
import { blocksOf, pageAt, root } from "./pages.ts";

const withoutLayout = (code: string): string => code.replaceAll(/^ +|^\/\/.*\n/gm, "").trim();

const SHOP = "docs/examples/shop/{src,test}/*.ts";

function assertQuoted(path: string, language: string, files: string, least: number): void {
  const sources = globSync(files, { cwd: root }).map((file) => withoutLayout(pageAt(file).text));
  const excerpts = blocksOf(pageAt(path), language).flatMap((block) => block.split("\n\n"));
  assert.ok(excerpts.length >= least, `only ${excerpts.length} excerpts were found`);
  assert.deepEqual(
    excerpts.filter((excerpt) => !sources.some((source) => source.includes(withoutLayout(excerpt)))),
    [],
  );
}

test("every excerpt on the Node.js page is in the example application", () => assertQuoted("docs/node.md", "ts", SHOP, 18));

test("every recipe for reminders and campaigns is in an example application", () => {
  assertQuoted("docs/reminders.md", "python", "docs/examples/agenda/agenda/*.py", 10);
  assertQuoted("docs/reminders.md", "ts", SHOP, 1);
});

test("the excerpt on the page about small machines is in the example gateway", () => {
  const [excerpt = assert.fail()] = blocksOf(pageAt("docs/edge.md"), "js");
  assert.ok(withoutLayout(pageAt("docs/examples/gateway/gateway.js").text).includes(withoutLayout(excerpt)));
});
