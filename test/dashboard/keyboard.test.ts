// Does ordinary tasks in a real browser with keys alone, and checks after each that the focus is in view and where it belongs.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { connect, defineWorkflow } from "../../src/library/index.ts";
import { layOut, TOKEN, until, type RealNode } from "../support/processes.ts";
import { BrowserPage, WITHIN_MS } from "./browsing.ts";
import { launch, withChromium } from "./chromium.ts";

const TABS_MAX = 40;

/** The focused element's name, and whether it has a ring that differs from its ground and that nothing covers. */
const FOCUS = `(() => {
  const it = document.activeElement;
  const name = it.ariaLabel ?? (it.labels?.[0] ?? it).innerText.trim();
  const ring = getComputedStyle(it.closest(".filter-bar:has(input:focus)") ?? it);
  let ground = it.parentElement;
  while (ground?.parentElement && getComputedStyle(ground).backgroundColor === "rgba(0, 0, 0, 0)") ground = ground.parentElement;
  const { x, y, width, height } = it.getClientRects()[0];
  const isOnTop = it.contains(document.elementFromPoint(x + width / 2, y + height / 2));
  return [name, isOnTop && ring.outlineStyle !== "none" && ring.outlineColor !== getComputedStyle(ground).backgroundColor];
})()`;

class Keys extends BrowserPage {
  async hit(...keys: readonly string[]): Promise<void> {
    for (const key of keys) await this.tab.keyboard.press(key);
  }

  async isAt(wanted: RegExp): Promise<void> {
    let focus: readonly [string, boolean] = ["", false];
    await until(`the focus shows on ${wanted}`, WITHIN_MS, async () => {
      focus = await this.tab.evaluate(FOCUS);
      return wanted.test(focus[0]) && focus[1];
    }).catch((error: Error) => assert.fail(`${error.message}; name and visibility: ${JSON.stringify(focus).slice(0, 200)}`));
  }

  async tabTo(wanted: RegExp): Promise<void> {
    for (let tabs = 0; tabs < TABS_MAX; tabs++) {
      await this.hit("Tab");
      const [name] = await this.tab.evaluate<[string]>(FOCUS);
      if (wanted.test(name)) return this.isAt(wanted);
    }
    assert.fail(`Tab doesn't reach ${wanted}`);
  }

  override async press(words: string): Promise<void> {
    await this.tabTo(new RegExp(`^${words}$`));
    await this.hit("Enter");
  }

  /** Waits for the dialog, which opens a frame late. */
  async isAsked(question: RegExp): Promise<void> {
    await this.tab.locator("dialog[open]").filter({ hasText: question }).waitFor();
  }
}

async function logIn(page: Keys): Promise<void> {
  await page.open("/jobs");
  await page.isAt(/^Admin token/);
  await page.hit("Escape", "Escape", "Escape");
  await page.isAt(/^Admin token/);
  await page.tab.keyboard.type(`${TOKEN}\n`);
  await page.sees(/jobs\..*report-1/);
}

async function oneJob(page: Keys, client: Client): Promise<void> {
  await page.tab.keyboard.type("/payroll\n");
  await page.isAt(/^payroll$/);
  await page.hit("Enter");
  await page.sees(/payroll hasn't run yet/);
  await page.press("Pause");
  await page.isAt(/^Resume$/);
  await page.press("Edit");
  await page.sees(/Edit payroll.*Schedule/);
  await page.tabTo(/^Schedule/);
  await page.tab.keyboard.type("0 7 1 1 *\n");
  await page.sees(/^(?=.*payroll was updated).*Run now/);
  await page.press("Run now");
  await page.isAsked(/Run payroll now/);
  await page.hit("Escape");
  await page.isAt(/^Run now$/);
  await page.hit("Enter");
  await page.isAsked(/Run payroll now/);
  await page.press("Run now");
  await page.sees(/a run of payroll/);
  await page.isAt(/^Run now$/);
  await page.press("More actions");
  await page.press("Delete");
  await page.isAt(/^Type payroll/);
  await page.press("Cancel");
  await page.isAt(/^More actions$/);
  assert.partialDeepStrictEqual(await client.jobs.get("payroll"), { paused: true, schedule: { cron: "0 7 1 1 *" } });
}

async function selection(page: Keys, client: Client): Promise<void> {
  await page.open("/jobs?q=report");
  await page.sees(/report-39/);
  await page.hit("j", "x", "j", "x");
  await page.sees(/2 selected/);
  await page.hit("a");
  await page.isAt(/^Select all that match$/);
  await page.press("Pause");
  await page.isAsked(/Pause 2 jobs/);
  await page.hit("Escape");
  await page.isAt(/^Pause$/);
  await page.hit("Enter");
  await page.isAsked(/Pause 2 jobs/);
  await page.hit("Enter");
  await page.sees(/done for 2 jobs/);
  await page.isAt(/^report-11$/);
  assert.deepEqual(await Promise.all(["report-10", "report-11", "report-12"].map(async (id) => (await client.jobs.get(id)).status)), [
    "paused",
    "paused",
    "scheduled",
  ]);
  await page.hit("x", ...Array.from({ length: 25 }, () => "j"));
  await page.isAt(/^report-36$/);
}

async function failure(page: Keys): Promise<void> {
  let isDown = true;
  const order = defineWorkflow("order", {
    retry: { attempts: 1 },
    run: (_: void, { step }) => step("ship", () => isDown && assert.fail("closed")),
  });
  await using pawl = connect({ servers: page.api, token: TOKEN });
  void pawl.work([order]);
  const jobs = await Promise.all([1, 2].map((key) => pawl.enqueue(order, undefined, { key })));
  await Promise.allSettled(jobs.map((job) => job.result()));
  isDown = false;
  await page.hit("g", "d");
  await page.sees(/2 jobs need you.*order 2/);
  await page.hit("j");
  await page.press("Resume");
  await page.sees(/order 1 is running again|Queued a run of order 1/);
  await page.isAt(/^Resume$/);
  await page.hit("k", "Enter");
  await page.sees(/order 1 completed/);
  await page.press("Erase data…");
  await page.sees(/Erase 1 job/);
  await page.hit("Enter", "Escape");
  await page.isAt(/^Erase data…$/);
  await page.hit("Control+k");
  await page.hit("Escape");
  await page.isAt(/^Erase data…$/);
  assert.doesNotMatch(await page.text(), /Erased/, "one Enter too many erases nothing");
}

async function oneTimeLink(page: Keys): Promise<void> {
  await page.hit("g", "p");
  await page.sees(/Add a user/);
  await page.press("Add a user");
  await page.isAt(/^Name/);
  await page.tab.keyboard.type("anna\n");
  await page.isAsked(/won't be shown again/);
  await page.hit("Escape", "Escape", "Escape");
  await page.isAsked(/won't be shown again/);
  await page.press("Done");
  await page.isAt(/^Add a user$/);
  await page.press("Delete");
  await page.isAt(/^Type anna/);
  await page.tab.keyboard.type("anna\n");
  await page.sees(/Add a user for each person/);
  await page.isAt(/^Users\s+Add a user for each/);
}

async function noMajority(page: Keys, client: Client, other: RealNode): Promise<void> {
  await client.cluster.pause("maintenance");
  await page.tab.setViewportSize({ width: 390, height: 844 });
  await page.open("/jobs/report-12");
  await page.sees(/No runs are starting.*report-12 hasn't run yet/);
  await page.press("More actions");
  await page.press("Delete");
  await page.isAt(/^Type report-12/);
  await other.kill("SIGKILL");
  await page.sees(/The cluster has no majority/);
  await page.hit("Escape");
  await page.isAt(/^More actions$/);
  await page.hit("Alt+p");
  await page.sees(/Pause: The cluster has no majority/);
  await page.press("Close this message");
  await page.sees(/^(?!.*Pause: The cluster)/);
  await page.tab.evaluate("scrollTo(0, 0)");
  const [banner, head] = await Promise.all([".trouble", ".head"].map((part) => page.tab.locator(part).boundingBox()));
  assert.ok(banner && head && banner.y + banner.height <= head.y, "the banner leaves the headline free");
}

async function inBrowser(t: TestContext, path: string): Promise<void> {
  const { nodes, client } = await layOut(t, ["a", "b"]);
  const [node, other] = nodes as [RealNode, RealNode];
  for (const each of nodes) each.start();
  const browser = await launch(path);
  t.after(() => browser.close());
  await Promise.all(nodes.map((each) => each.ready()));
  const ids = ["payroll", ...Array.from({ length: 30 }, (_, at) => `report-${10 + at}`)];
  await Promise.all(ids.map((id) => client.jobs.submit({ job_id: id, job_type: "noop", schedule: { cron: "0 0 1 1 *" } })));
  const page = new Keys(await browser.newPage({ viewport: { width: 1280, height: 600 } }), node.api);
  await t.test("Escape doesn't close the login", () => logIn(page));
  await t.test("finds, pauses, edits and runs a job", () => oneJob(page, client));
  await t.test("selects rows and acts on them", () => selection(page, client));
  await t.test("resumes a failure", () => failure(page));
  await t.test("keeps a link that is shown once, and the place of a deleted row", () => oneTimeLink(page));
  await t.test("explains a shortcut's refusal without a majority, on a phone", () => noMajority(page, client, other));
}

test("the dashboard with the keyboard alone", withChromium(inBrowser));
