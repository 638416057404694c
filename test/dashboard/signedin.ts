// Checks that a login session works on every node of the cluster, and that other websites can't use it.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import type { Browser } from "playwright-core";
import type { Client } from "../../src/client/index.ts";
import type { RealNode } from "../support/processes.ts";
import { BrowserPage } from "./browsing.ts";

/** Serves a page from a different origin on the same host. */
async function foreignPage(t: TestContext): Promise<string> {
  const server = createServer((_, response) =>
    response.setHeader("content-type", "text/html").end("<!doctype html><title>Elsewhere</title>"),
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

type Cluster = { readonly nodes: readonly RealNode[]; readonly client: Client };

/** `jobId` is the job that the cross-site request tries to trigger. */
export async function signInByLink(t: TestContext, browser: Browser, { nodes, client }: Cluster, jobId: string): Promise<void> {
  const [first, other] = nodes;
  assert.ok(first !== undefined && other !== undefined);
  const context = await browser.newContext();
  t.after(() => context.close());
  const { code } = await client.signInCode();
  const page = new BrowserPage(await context.newPage(), first.api);
  await page.open(`/#code=${code}`);
  await page.sees(/Needs you/);
  assert.equal(new URL(page.tab.url()).hash, "", "the code does not stay in the address");

  const there = new BrowserPage(page.tab, other.api);
  await there.open("/settings");
  await there.sees(/Logged in as ?admin/);

  const before = await client.jobs.get(jobId);
  await page.tab.goto(await foreignPage(t));
  const triggerUrl = `${other.api}/api/v1/jobs/${jobId}/trigger`;
  const refused = page.tab.waitForResponse(triggerUrl);
  await page.tab.evaluate(
    `fetch(${JSON.stringify(triggerUrl)}, { method: "POST", mode: "no-cors", credentials: "include" }).then(() => true)`,
  );
  assert.equal((await refused).status(), 403);
  assert.equal((await client.jobs.get(jobId)).execution_id, before.execution_id);
}
