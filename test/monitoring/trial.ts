// `npm run monitoring`: a real Prometheus scrapes three real nodes. Every dashboard panel must return data. Each alert rule must stay quiet
// while the cluster is healthy, and then fire on a real fault. The test takes three minutes, so it isn't part of `npm run test:all`. It
// needs Linux, prometheus, promtool and iproute2, and runs in network and mount namespaces of its own.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { test } from "node:test";
import { freePorts, until, type RealNode } from "../support/processes.ts";
import { queriesIn, rulesIn } from "./files.ts";
import { Rig } from "./rig.ts";

const INSIDE = "--in-namespaces";
const TICKERS = 5;
const FAILING = 4;
const seen = new Set<string>();
const everySecond = { schedule: { every: "PT1S" } };

/** Waits until each rule in `expected` has exactly one alert. Fails if any rule fires before the test has provoked it. */
async function fires(rig: Rig, expected: Readonly<Record<string, RegExp>>): Promise<void> {
  const names = Object.keys(expected);
  const firing = await until(`${names.join(", ")} fires`, 90_000, async () => {
    const now = await rig.firing();
    assert.deepEqual(
      now.filter(({ name }) => !seen.has(name) && !names.includes(name)),
      [],
      "it has no cause",
    );
    return names.every((name) => now.some((alert) => alert.name === name)) && now;
  });
  for (const [name, pattern] of Object.entries(expected)) {
    const [first, ...others] = firing.filter((alert) => alert.name === name);
    assert.deepEqual(others, [], `${name} fires once`);
    assert.match(first?.summary ?? "", pattern);
    console.log(`fires    ${name}: ${first?.summary}`);
    seen.add(name);
  }
}

async function resolves(rig: Rig, ...names: readonly string[]): Promise<void> {
  await until(`${names.join(", ")} resolves`, 60_000, async () => (await rig.firing()).every(({ name }) => !names.includes(name)));
  console.log(`resolves ${names.join(", ")}`);
}

async function healthy(rig: Rig): Promise<void> {
  for (let at = 0; at < TICKERS; at++) await rig.client.jobs.submit({ job_id: `tick-${at}`, job_type: "noop", ...everySecond });
  await rig.client.jobs.submit({
    job_id: "strict",
    job_type: "noop",
    schedule: { every: "PT5S" },
    misfire: { policy: "skip", within: "PT4S" },
  });
  await rig.pawl("install", "--for", "grafana");
  const { leader_id: leader } = await rig.client.cluster.status();
  await rig.pawl("cluster", "transfer", leader === "a" ? "b" : "a");
  await rig.scrapes(20);
  // PawlNotScraped legitimately fires until Prometheus has found its targets.
  assert.deepEqual(await rig.query('count_over_time(ALERTS{alertstate="firing",alertname!="PawlNotScraped"}[1h])'), []);
  assert.deepEqual(await rig.query("ALERTS"), [], "nothing is pending either");
  console.log("quiet    while healthy, and through a change of leader");
  const shown = new Map<string, number>();
  for (const { title, expr, legend } of queriesIn(readFileSync("pawl-dashboard.json", "utf8"), "15s")) {
    const samples = await rig.query(expr);
    assert.ok(samples.length > 0 && samples.every(({ value }) => Number.isFinite(Number(value[1]))), `${title}: ${expr}`);
    const named = samples.map(({ metric, value }) => {
      const name = legend.replaceAll(/\{\{(\w+)\}\}/g, (_, label: string) => metric[label] ?? assert.fail(`${title}: no ${label}`));
      shown.set(`${title}: ${name}`, Number(value[1]));
      return `${name}=${Number(Number(value[1]).toPrecision(3))}`;
    });
    console.log(`panel    ${title}: ${named.join(" ")}`);
  }
  assert.deepEqual([shown.get("Jobs: jobs"), shown.get("Members out of sync: members")], [TICKERS + 1, 0]);
  for (const name of ["Runs by outcome: completed", "Starts by queue: default"]) {
    assert.ok(Math.abs((shown.get(name) ?? 0) - TICKERS) < 1.5, `${name} counts each run once`);
  }
}

async function failingWork(rig: Rig, url: string): Promise<void> {
  const { jobs } = rig.client;
  const broken = Array.from({ length: FAILING }, (_, at) => `broken-${at}`);
  const request = { job_type: "http", payload: { url }, retry: { max_attempts: 1 }, ...everySecond };
  for (const id of broken) await jobs.submit({ job_id: id, ...request });
  await fires(rig, { PawlJobsFailing: new RegExp(`failed: ${FAILING}\\.`), PawlHighFailureRate: /% of the runs in pawl fail/ });
  await rig.pawl("alert", "add", "page", "--webhook", url);
  await fires(rig, { PawlAlertUndelivered: /deliver: 1\./ });
  for (const id of [...broken, "page"]) await jobs.cancel(id);
  await resolves(rig, "PawlJobsFailing", "PawlAlertUndelivered");

  await rig.pawl("job", "add", "--id", "train", "--type", "noop", "--in", "1s", "--tag", "gpu");
  await fires(rig, { PawlRunsWaiting: /waiting for: placement/ });
  await jobs.cancel("train");
  await resolves(rig, "PawlRunsWaiting");

  await rig.pawl("queue", "set", "narrow", "--rate", "20/1s");
  const due = { job_type: "noop", queue: "narrow", schedule_time: new Date().toISOString() };
  await Promise.all(Array.from({ length: 350 }, () => jobs.submit(due)));
  await fires(rig, { PawlLateStarts: /runs in pawl start/ });
}

async function failingMachines(rig: Rig): Promise<void> {
  const [a, b, c] = rig.nodes as [RealNode, RealNode, RealNode];
  rig.resizeDisk(c, "800m");
  await fires(rig, { PawlDiskLow: /^c of pawl/ });
  rig.resizeDisk(c, "200m");
  await fires(rig, { PawlDiskFull: /^c of pawl/ });
  await resolves(rig, "PawlDiskLow");
  rig.resizeDisk(c, "4g");
  await resolves(rig, "PawlDiskFull");

  await rig.renew(a, 20);
  await rig.renew(b, 3);
  await fires(rig, { PawlCertificateExpiring: /on a of pawl expires in 19d/, PawlCertificateAboutToExpire: /on b of pawl expires in 2d/ });
  await rig.renew(a, 400);
  await rig.renew(b, 401);
  await resolves(rig, "PawlCertificateExpiring", "PawlCertificateAboutToExpire");

  await c.kill("SIGKILL");
  await fires(rig, { PawlNodeDown: /scrape c of pawl/ });
  await rig.scrapes(5);
  assert.deepEqual(await rig.query('ALERTS{alertname=~"PawlMemberOutOfSync|PawlNoLeader",alertstate="firing"}'), []);
  await b.kill("SIGKILL");
  await fires(rig, { PawlNoLeader: /^pawl has no leader/ });
  await rig.scrapes(5);
  for (const node of [b, c]) node.start();
  await fires(rig, { PawlRunsMissed: /^pawl missed runs/ });
  await rig.whole();
  await resolves(rig, "PawlNodeDown", "PawlNoLeader");
}

async function mistakes(rig: Rig): Promise<void> {
  const [peer, api] = await freePorts(2);
  await rig.pawl("cluster", "add", "d", "--learner", "--no-wait", "--peer", `127.0.0.1:${peer}`, "--api", `https://127.0.0.1:${api}`);
  await fires(rig, { PawlMemberOutOfSync: /can't reach d,/ });
  await rig.pawl("cluster", "remove", "d");
  await rig.pawl("cluster", "pause", "--reason", "trial");
  await fires(rig, { PawlPaused: /^pawl is paused/ });
  await rig.pawl("cluster", "resume");
  await resolves(rig, "PawlPaused", "PawlMemberOutOfSync");
  await rig.pawl("token", "add", "gpu", "--grant", "worker:run@*", "--expires", "1h");
  await fires(rig, { PawlHealthWarning: /problem: token_expires/ });
  await rig.client.secrets.set("db", "correct horse");
  await Promise.all(rig.nodes.map((node) => node.kill("SIGTERM")));
  for (const node of rig.nodes) rmSync(`${node.dataDir}/cluster.key`);
  for (const node of rig.nodes) node.start();
  await fires(rig, { PawlHealthCritical: /problem: secrets_unreadable/ });
  rig.reconfigure((text) => text.replace(/static_configs:.*/s, "static_configs: []\n"));
  await fires(rig, { PawlNotScraped: /no Pawl targets/ });
}

if (process.argv.includes(INSIDE)) {
  execFileSync("ip", ["link", "set", "lo", "up"]);
  await test("every panel has data, and every rule fires for its cause only", async (t) => {
    const rig = await Rig.started(t);
    const [port] = await freePorts(1);
    const target = createServer((_, response) => response.writeHead(503).end()).listen(port, "127.0.0.1");
    t.after(() => target.close());
    await once(target, "listening");
    await healthy(rig);
    await failingWork(rig, `http://127.0.0.1:${port}/`);
    await failingMachines(rig);
    await mistakes(rig);
    assert.deepEqual(
      rulesIn(readFileSync("pawl-rules.yml", "utf8")).filter(({ alert }) => !seen.has(alert)),
      [],
    );
  });
} else {
  const flags = ["--map-root-user", "--net", "--mount"];
  const { status, error } = spawnSync("unshare", [...flags, process.execPath, import.meta.filename, INSIDE], { stdio: "inherit" });
  if (error !== undefined) console.error(`this needs Linux and its unshare command: ${error.message}`);
  process.exitCode = status ?? 1;
}
