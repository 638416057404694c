// What the black-box tests share. They run inside a stage (../compat/adapter.ts), so test/support/ is the release's.

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { Client } from "../../../src/client/index.ts";
import { Pawl, TOKEN, layOut, until, type RealNode } from "../../support/processes.ts";
import type { Builds } from "../compat/adapter.ts";
import { isTolerated } from "../compat/tolerated.ts";

export const builds = JSON.parse(process.env["PAWL_TEST_BUILDS"] ?? assert.fail("run this file with `npm run compat`")) as Builds;
export const WAIT_MS = 30_000;

export type Reply<T> = { readonly status: number; readonly headers: Headers; readonly body: T };
export type Server = {
  readonly client: Client;
  readonly folder: string;
  readonly env: { readonly PAWL_SERVER: string; readonly PAWL_TOKEN: string };
  /** `route` is like "POST /jobs". A text is sent as it is. */
  send<T = Record<string, unknown>>(route: string, body?: unknown, headers?: Record<string, string>): Promise<Reply<T>>;
};

/** Starts one node, by default with the stage's launcher, and waits until it has every feature. */
export async function startServer(t: TestContext, settings = "", build?: string): Promise<Server> {
  const { nodes, folder, client } = await layOut(t, ["a"], settings);
  const [node] = nodes as [RealNode];
  node.process = new Pawl(["start", "--config", node.configFile], {}, build);
  await node.ready();
  await until("the cluster has its key", WAIT_MS, () => client.secrets.set("probe", "a long enough value").catch(() => false));
  async function send<T>(route: string, body?: unknown, headers: Record<string, string> = {}): Promise<Reply<T>> {
    const [method, path] = route.split(" ") as [string, string];
    const response = await fetch(`${node.api}/api/v1${path}`, {
      method,
      headers: { authorization: `Bearer ${TOKEN}`, ...(body !== undefined && { "content-type": "application/json" }), ...headers },
      body: typeof body === "string" ? body : JSON.stringify(body),
    });
    return { status: response.status, headers: response.headers, body: (await response.json()) as T };
  }
  return { client, folder, env: { PAWL_SERVER: node.api, PAWL_TOKEN: TOKEN }, send };
}

/** Fails with all differences that aren't tolerated. */
export function assertNone(differences: readonly string[]): void {
  const { stack } = new Error();
  const left = differences.filter((text) => !isTolerated(`${text}\n${stack}`));
  if (left.length > 0) assert.fail(`${left.length} differences from the release:\n${left.join("\n")}`);
}
