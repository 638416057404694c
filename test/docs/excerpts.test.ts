// The TypeScript in docs/node.md is quoted from the example application, which test/example/ compiles and runs.

import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { test } from "node:test";
import { blocksOf, pageAt, root } from "./pages.ts";

const withoutLayout = (code: string): string => code.replaceAll(/^ +|^\/\/.*\n/gm, "").trim();

test("every excerpt on the Node.js page is in the example application", () => {
  const sources = globSync("docs/examples/shop/{src,test}/*.ts", { cwd: root }).map((path) => withoutLayout(pageAt(path).text));
  const excerpts = blocksOf(pageAt("docs/node.md"), "ts").flatMap((block) => block.split("\n\n"));
  assert.ok(excerpts.length > 20);
  for (const excerpt of excerpts)
    assert.ok(
      sources.some((source) => source.includes(withoutLayout(excerpt))),
      excerpt,
    );
});

test("the excerpt on the page about small machines is in the example gateway", () => {
  const [excerpt = assert.fail()] = blocksOf(pageAt("docs/edge.md"), "js");
  assert.ok(withoutLayout(pageAt("docs/examples/gateway/gateway.js").text).includes(withoutLayout(excerpt)));
});
