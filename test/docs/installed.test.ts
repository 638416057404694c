// Checks that docs/install matches the output of `pawl install`, and uses only flags and variables that exist.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseAllDocuments } from "yaml";
import { rulesText } from "../../src/cli/monitoring/rules.ts";
import { allKeys } from "../../src/config/keys.ts";
import { flagOf, variableOf } from "../../src/config/place.ts";
import { ranWith } from "../cli/helpers.ts";
import { isManifestCurrent, rulesFile } from "./chart.ts";
import { installed } from "./installed.ts";
import { root } from "./pages.ts";

const cliVariables = ["PAWL_SERVER", "PAWL_TOKEN_FILE", "PAWL_CA_FILE", "PAWL_IN_CONTAINER"];

test("the manual shows the generated files, and their settings exist", () => {
  const variables = new Set([...allKeys.map(({ path }) => variableOf(path)), ...cliVariables]);
  const flags = new Set(["--config", ...allKeys.map(({ path }) => flagOf(path))]);
  for (const { path, text } of installed) {
    assert.ok(readFileSync(join(root, path), "utf8") === text, `${path} is behind the code: run \`npm run docs\``);
    for (const [name] of text.matchAll(/\bPAWL_[A-Z_]+/g)) assert.ok(variables.has(name), `${path}: there is no ${name}`);
    const started = [...text.matchAll(/ start (--.*)/g)].flatMap(([, line]) => (line as string).match(/--[a-z-]+/g) ?? []);
    for (const flag of started) assert.ok(flags.has(flag), `${path}: there is no ${flag}`);
  }
});

test("the manifest and the chart's alert rules are up to date", () => {
  assert.ok(isManifestCurrent(), "the chart has changed: run `npm run docs`, which needs Helm for this");
  assert.ok(readFileSync(rulesFile, "utf8") === rulesText(), "the rules have changed: run `npm run docs`");
});

test("the manifest takes a namespace, an image and a number of members", async () => {
  const print = ["install", "--for", "kubernetes", "--print"];
  const { stdout } = await ranWith([...print, "--namespace", "123", "--members", "5", "--image", "example/pawl:2"]);
  const documents = parseAllDocuments(stdout);
  assert.deepEqual(new Set(documents.map((each) => each.getIn(["metadata", "namespace"]))), new Set(["123"]));
  assert.equal(documents.find((each) => each.get("kind") === "StatefulSet")?.getIn(["spec", "replicas"]), 5);
  assert.deepEqual(new Set(stdout.match(/image: .*/g)), new Set(["image: example/pawl:2"]));
  assert.match((await ranWith([...print, "--members", "4"])).stderr, /--members: expected 1, 3 or 5/);
  assert.match((await ranWith(["install", "--for", "docker", "--print", "--image", "a"])).stderr, /--image needs --for kubernetes/);
});
