// Measures how long the dashboard takes to load in a local browser, starting when a sign-in link is opened. Two times are reported: when
// the headline shows its statistics, and when the overview's last section is rendered.
// (P1) The page records the render times itself, using its own clock.
// (P2) Each page load simulates a new visitor, with an empty cache and no session.

import type { Browser } from "playwright-core";
import { launch, onThisMachine } from "../test/dashboard/chromium.ts";
import { ask } from "./asking.ts";
import type { BenchCluster, BenchNode } from "./cluster.ts";
import { type Figure, figuresOf, known, quantile, say } from "./figure.ts";

/** Records when the headline's statistics and the overview's last section are rendered (P1). */
const DRAWN = `globalThis.drawn = Promise.all([".facts b", ".two section"].map((wanted) => new Promise((resolve) => {
  const look = () => requestAnimationFrame(() => {
    if (document.querySelector(wanted) === null) look();
    else setTimeout(() => resolve(performance.now()));
  });
  look();
})));`;

type LoadTimes = readonly [figuresMs: number, sectionMs: number];

/** Returns no results if Chromium isn't installed. */
export async function timePageLoads(cluster: BenchCluster, node: BenchNode, times: number): Promise<Figure[]> {
  const path = onThisMachine();
  if (path === undefined) {
    say("no Chromium on this machine: how soon the dashboard opens is not measured");
    return [];
  }
  const browser = await launch(path);
  try {
    const first = await open(browser, cluster, node);
    const later: LoadTimes[] = [];
    while (later.length < times) later.push(await open(browser, cluster, node));
    return [
      ...summarize("dashboard in a browser, the first time", [first]),
      ...summarize(`dashboard in a browser, ${times} times more`, later),
    ];
  } finally {
    await browser.close();
  }
}

/** Loads the dashboard in a fresh browser context (P2). */
async function open(browser: Browser, cluster: BenchCluster, node: BenchNode): Promise<LoadTimes> {
  const { code } = await ask<{ code: string }>(cluster, node, "/auth/codes", "POST", {});
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 } });
  try {
    const tab = await context.newPage();
    await tab.addInitScript(DRAWN);
    await tab.goto(`${node.api}/#code=${code}`);
    return (await tab.evaluate("drawn")) as LoadTimes;
  } finally {
    await context.close();
  }
}

function summarize(name: string, all: readonly LoadTimes[]): Figure[] {
  const of = (which: 0 | 1, share: number): number =>
    quantile(
      all.map((each) => each[which]),
      share,
    );
  return figuresOf(
    name,
    known([
      { figure: "headline and figures, p50", value: of(0, 0.5), unit: "ms", aim: "<= 1000" },
      { figure: "headline and figures, longest", value: of(0, 1), unit: "ms", aim: "<= 1000" },
      { figure: "last section, p50", value: of(1, 0.5), unit: "ms", aim: "<= 1000" },
      { figure: "last section, longest", value: of(1, 1), unit: "ms", aim: "<= 1000" },
    ]),
  );
}
