// `pawl install --for grafana` and `--for prometheus`: what they write, for which cluster, and what they leave alone.

import assert from "node:assert/strict";
import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { test, type TestContext } from "node:test";
import { parse } from "yaml";
import { scrapeText } from "../../src/cli/monitoring/rules.ts";
import { fakeServer, folder, ranWith } from "./helpers.ts";

const PROMETHEUS = ["install", "--for", "prometheus"];

function inEmptyFolder(t: TestContext): void {
  const before = process.cwd();
  t.after(() => process.chdir(before));
  process.chdir(folder(t));
}

const jobIn = (text: string) => (parse(text, { version: "1.1" }) as { scrape_configs: [Record<string, unknown>] }).scrape_configs[0];
const writtenJob = () => jobIn(readFileSync("pawl-prometheus.yml", "utf8"));

test("the dashboard is written once, and a changed one is left alone", async (t) => {
  inEmptyFolder(t);
  const { stdout: printed } = await ranWith(["install", "--for", "grafana", "--print"]);
  assert.deepEqual(readdirSync("."), []);
  assert.match((await ranWith(["install", "--for", "grafana"])).stdout, /^Wrote pawl-dashboard.json\n/);
  assert.equal(readFileSync("pawl-dashboard.json", "utf8"), printed);
  assert.match((await ranWith(["install", "--for", "grafana"])).stdout, /^The files are up to date/);
  writeFileSync("pawl-dashboard.json", "mine");
  assert.match((await ranWith(["install", "--for", "grafana"])).stdout, /^pawl-dashboard.json differs and was left as it is/);
  assert.equal(readFileSync("pawl-dashboard.json", "utf8"), "mine");
});

test("Prometheus gets every member as a target, and never the caller's token", async (t) => {
  inEmptyFolder(t);
  const members = [
    { id: "a", api: "127.0.0.1:7501" },
    { id: "b", api: "http://[::1]:7502/" },
  ];
  const { env } = await fakeServer(t, { "GET /api/v1/cluster": { body: { members } } });
  const { stdout } = await ranWith([...PROMETHEUS, "--json"], { env });
  assert.deepEqual((JSON.parse(stdout) as { done: string[] }).done, ["write pawl-rules.yml", "write pawl-prometheus.yml"]);
  assert.deepEqual(writtenJob(), {
    job_name: "pawl",
    scrape_interval: "15s",
    scheme: "http",
    authorization: { credentials_file: "pawl-metrics.token" },
    static_configs: [
      { targets: ["127.0.0.1:7501"], labels: { instance: "a" } },
      { targets: ["[::1]:7502"], labels: { instance: "b" } },
    ],
  });
});

test("a single node is scraped where it was reached", async (t) => {
  inEmptyFolder(t);
  const { env, url } = await fakeServer(t, { "GET /api/v1/cluster": { body: { members: [{ id: "a", api: "0.0.0.0:7500" }] } } });
  await ranWith(PROMETHEUS, { env });
  assert.deepEqual(writtenJob()["static_configs"], [{ targets: [new URL(url).host], labels: { instance: "a" } }]);
});

test("a node's name stays text", () => {
  const text = scrapeText({ members: [{ id: "no", address: "a:1" }], hasTls: true, ca: undefined });
  assert.deepEqual(jobIn(text)["static_configs"], [{ targets: ["a:1"], labels: { instance: "no" } }]);
});

test("a rejected request is an error, and with no cluster the addresses are examples", async (t) => {
  inEmptyFolder(t);
  const { env } = await fakeServer(t, { "GET /api/v1/cluster": { status: 403, body: { code: "forbidden" } } });
  assert.notEqual((await ranWith(PROMETHEUS, { env })).code, 0);
  assert.equal((await ranWith([...PROMETHEUS, "--from", "web1"])).code, 2);
  assert.deepEqual(readdirSync("."), []);
  assert.match((await ranWith(PROMETHEUS)).stdout, /no cluster was found: put your nodes' addresses into pawl-prometheus.yml/);
  assert.deepEqual(writtenJob()["tls_config"], { ca_file: "pawl-ca.pem" });
  assert.equal((await ranWith([...PROMETHEUS, "--print"], { env })).stdout, readFileSync("pawl-rules.yml", "utf8"));
});
