// Installs the example gateway outside the checkout, with the commands of its README. This needs the npm registry.

import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { commandsOf } from "../docs/console.ts";
import { pageAt } from "../docs/pages.ts";
import { freePorts } from "../support/processes.ts";
import type { Urls } from "./device/site.ts";
import { Workspace } from "./workspace.ts";

const EXAMPLE = "docs/examples/gateway";

export type Gateway = { readonly workspace: Workspace; readonly urls: Urls; readonly env: Readonly<Record<string, string>> };

export async function runSection(workspace: Workspace, heading: string): Promise<void> {
  const page = pageAt(`${EXAMPLE}/README.md`);
  const text = page.text.split("\n## ").find((section) => section.startsWith(heading)) ?? assert.fail(heading);
  for (const command of commandsOf({ ...page, text })) await workspace.run(command, { NEXT_TELEMETRY_DISABLED: "1" });
}

export async function installGateway(t: TestContext, serverUrl: string): Promise<Gateway> {
  const workspace = new Workspace(t, EXAMPLE);
  await runSection(workspace, "Run it");
  const [port, api, peer] = await freePorts(3);
  const file = join(workspace.project, "pawl.toml");
  appendFileSync(file, `[api]\nlisten = "127.0.0.1:${api}"\n[peer]\nlisten = "127.0.0.1:${peer}"\n`);
  const env = { PORT: String(port), SERVER_URL: serverUrl, CONFIG_FILE: file, DATA_DIR: join(workspace.project, "data") };
  return { workspace, env, urls: { gateway: `http://127.0.0.1:${port}`, api: `http://127.0.0.1:${api}` } };
}
