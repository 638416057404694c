// Checks that the generated Python client matches the API. Runs without Python.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../docs/pages.ts";
import { openApiDocument, pythonFiles } from "./generator.ts";

await test("the Python client has the routes and types of the OpenAPI document", async () => {
  for (const { path, text } of pythonFiles(await openApiDocument())) {
    assert.ok(readFileSync(join(root, path), "utf8") === text, `the API has changed and ${path} hasn't; run \`npm run docs\``);
  }
});

await test("the Python package has Pawl's version", () => {
  const version = /"version": "(.+)"/.exec(readFileSync(join(root, "package.json"), "utf8"))?.[1];
  assert.equal(/__version__ = "(.+)"/.exec(readFileSync(join(root, "clients/python/src/pawl/_version.py"), "utf8"))?.[1], version);
});

test("a route's type covers all of its successful responses", () => {
  const types = readFileSync(join(root, "clients/python/src/pawl/types.py"), "utf8");
  const submitted = /class _JobsSubmitResponseRequired[^]*?class JobsSubmitResponse/.exec(types)?.[0] ?? "";
  for (const part of ['"submitted"', '"kept"', "managed_by", "receipt"]) assert.ok(submitted.includes(part), part);
});
