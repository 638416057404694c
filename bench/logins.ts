// Measures whether password guessing delays jobs. Compares job lateness under two loads of 200 requests a second: failed logins, and
// requests that are rejected for having no token.
// (O1) The two loads alternate within one run, because the speed of a shared machine varies.
// (O2) Logins come from many addresses, as in a real attack. From a single address, nearly all would just be throttled.
// (O3) The client shares the node's CPUs, so requests of any kind delay jobs. Sending both loads at the same rate isolates the cost of
//      checking passwords. Lateness without any requests is also reported.
// (O4) The first login is left out of the measurement, because the node treats it as a real user's and hashes its password right away.

import { request } from "node:http";
import { setTimeout as wait } from "node:timers/promises";
import type { BenchNode } from "./cluster.ts";
import { type BenchOptions, type Figure, known, say, type Scale } from "./figure.ts";
import { type Pair, percentiles, scrape } from "./scrape.ts";
import { Ticking } from "./ticking.ts";

const ADDRESSES = 250;
type Plan = {
  readonly perSecond: number;
  readonly logins: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly leadSeconds: number;
};

export function benchLogins(scale: Scale, { rate = 1_000 }: BenchOptions): Promise<Figure[]> {
  const plan: Plan =
    scale === "full"
      ? { perSecond: rate, logins: 200, rounds: 6, seconds: 10, leadSeconds: 1 }
      : { perSecond: 100, logins: 4, rounds: 1, seconds: 0.5, leadSeconds: 0.1 };
  return Ticking.with({ nodes: 1 }, plan.perSecond, plan.seconds * 1000, async ({ cluster, nodes }) => {
    const [node] = nodes as [BenchNode];
    const spans = { alone: [] as Pair[], refused: [] as Pair[], wrong: [] as Pair[] };
    const answers = new Map<number, number>();
    const span = async (into: Pair[], traffic?: Traffic): Promise<number> => {
      const sending = traffic && sendTraffic(node, plan, traffic);
      await wait(plan.leadSeconds * 1000);
      const before = await scrape(cluster, node);
      await wait(plan.seconds * 1000);
      into.push({ before, after: await scrape(cluster, node) });
      await sending;
      return p99Ms(into.slice(-1));
    };
    for (let round = 0; round < plan.rounds; round++) {
      const aloneMs = await span(spans.alone);
      const refusedMs = await span(spans.refused, { path: "/api/v1/jobs", prefix: `job-${round}`, answers: new Map() });
      const wrongMs = await span(spans.wrong, { path: "/api/v1/auth/login", prefix: `user-${round}`, answers });
      const texts = [aloneMs, refusedMs, wrongMs].map((ms) => ms.toFixed(1));
      say(`round ${round + 1}: p99 alone ${texts[0]} ms, beside requests ${texts[1]} ms, beside logins ${texts[2]} ms`);
    }
    const seconds = plan.rounds * (plan.seconds + plan.leadSeconds);
    const all = [...answers.values()].reduce((sum, each) => sum + each, 0);
    const [refusedMs, wrongMs] = [p99Ms(spans.refused), p99Ms(spans.wrong)];
    return known([
      { figure: "jobs", value: plan.perSecond, unit: "/s" },
      { figure: "lateness p99, with requests without a token", value: refusedMs, unit: "ms" },
      { figure: "lateness p99, with as many wrong logins", value: wrongMs, unit: "ms" },
      { figure: "lateness p99, wrong logins / no token", value: wrongMs / refusedMs, unit: "times", aim: "<= 1.2" },
      { figure: "lateness p99, alone", value: p99Ms(spans.alone), unit: "ms" },
      { figure: "wrong logins answered", value: all / seconds, unit: "/s" },
      { figure: "passwords actually checked", value: (answers.get(401) ?? 0) / seconds, unit: "/s" },
    ]);
  });
}

function p99Ms(spans: readonly Pair[]): number {
  return 1000 * percentiles(spans, "pawl_start_lateness_seconds").evenlyAt(0.99);
}

/** `answers` counts responses by status: 401 for a wrong password, 429 or 503 if the password wasn't checked. */
type Traffic = { readonly path: string; readonly prefix: string; readonly answers: Map<number, number> };

/** Sends requests at a steady rate without waiting for responses, as independent callers would. */
async function sendTraffic(node: BenchNode, { logins, seconds, leadSeconds }: Plan, traffic: Traffic): Promise<void> {
  const sinceMs = performance.now();
  const requests: Promise<void>[] = [];
  for (const all = logins * (leadSeconds + seconds); requests.length < all; await wait(1000 / logins)) {
    const due = Math.min(all, Math.ceil(((performance.now() - sinceMs) / 1000) * logins));
    while (requests.length < due) requests.push(sendOne(node, traffic, requests.length));
  }
  await Promise.all(requests);
}

function sendOne({ api }: BenchNode, { path, prefix, answers }: Traffic, at: number): Promise<void> {
  return new Promise((resolve, reject) => {
    // Only Linux treats all of 127.0.0.0/8 as loopback.
    const from = process.platform === "linux" ? { localAddress: `127.0.0.${1 + (at % ADDRESSES)}` } : {};
    const headers = { "content-type": "application/json" };
    const sent = request(`${api}${path}`, { method: "POST", headers, agent: false, ...from });
    sent.on("error", reject).on("response", (response) =>
      response.resume().on("end", () => {
        const status = response.statusCode ?? 0;
        answers.set(status, (answers.get(status) ?? 0) + 1);
        resolve();
      }),
    );
    sent.end(JSON.stringify({ name: `${prefix}-${at}`, password: "not the right one" }));
  });
}
