// Tests OIDC login with real nodes, a real provider, the real CLI and Chromium.

import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import type { Page } from "playwright-core";
import { withChromium, launch } from "../dashboard/chromium.ts";
import { Pawl, layOut, ran, until, type RealCluster, type RealNode } from "../support/processes.ts";
import { listed } from "../support/listed.ts";
import { CLIENT_SECRET, TestProvider, Visitor } from "../support/provider.ts";

type Fixture = RealCluster & { readonly provider: TestProvider; readonly first: RealNode; readonly env: Record<string, string> };

const BUTTON = { name: /^Log in with your company account/ };

async function setUp(t: TestContext): Promise<Fixture> {
  const cluster = await layOut(t, ["a", "b", "c"]);
  const first = cluster.nodes[0] as RealNode;
  const provider = await new TestProvider().start(t, first.api);
  const env = {
    PAWL_LOGIN_ISSUER: provider.issuer,
    PAWL_LOGIN_CLIENT_ID: "pawl",
    PAWL_LOGIN_CLIENT_SECRET: CLIENT_SECRET,
    PAWL_LOGIN_DASHBOARD_URL: first.api,
  };
  for (const node of cluster.nodes) node.start(env);
  await Promise.all(cluster.nodes.map((node) => node.ready()));
  await until("a group can be mapped", 20_000, () =>
    cluster.client.groups.map("ops", ["admin@*"]).then(
      () => true,
      () => false,
    ),
  );
  return { ...cluster, provider, first, env };
}

async function stdoutOf(pawl: Pawl): Promise<string> {
  assert.equal((await pawl.ended).code, 0, pawl.tail);
  return pawl.stdout;
}

/** Edits a group mapping and then removes it. The session expires in the middle of the edit. */
async function changeAndRemove(page: Page, group: string, expire: () => Promise<void>): Promise<void> {
  const [row, dialog] = [page.getByRole("row", { name: group }), page.getByRole("dialog")];
  await page.reload();
  await row.getByRole("button", { name: "Edit grants" }).click();
  await dialog.getByLabel("Grants").fill("operator@billing");
  await expire();
  await page.getByRole("button", { name: /in a new tab$/ }).click();
  await page.getByRole("button", BUTTON).waitFor({ state: "detached" });
  await page.context().pages()[1]?.close();
  await dialog.getByRole("button", { name: "Edit grants" }).click();
  await row.getByText("billing").waitFor();
  await row.getByRole("button", { name: "Remove" }).click();
  await dialog.getByRole("textbox").fill(group);
  await dialog.getByRole("button", { name: "Remove" }).click();
  await row.waitFor({ state: "detached" });
}

async function inDashboard({ nodes, provider, first, client }: Fixture, page: Page): Promise<void> {
  const signedIn = (): Promise<void> => page.getByRole("button", { name: "Map a group" }).waitFor();
  let rounds = 0;
  const expire = async (): Promise<void> => {
    await page.context().clearCookies({ name: /^pawl-/ });
    await page.evaluate(`localStorage.setItem("pawl.company", "2020-01-01T00:00:00Z")`);
    // Changing the grants closes the page's event stream. The page then notices that its session has expired, without waiting for the next
    // poll.
    await client.groups.map("ops", ["admin@*", `viewer@round-${++rounds}`]);
  };
  // Begin the login on a member whose address isn't registered with the provider.
  await page.goto(`${nodes[1]?.api}/people`);
  await page.getByRole("button", BUTTON).click();
  await signedIn();
  assert.equal(page.url(), `${first.api}/people`);

  const prompts = provider.prompts;
  await Promise.all([page.waitForResponse(/auth\/company\/finish/), expire()]);
  await signedIn();
  assert.deepEqual([page.url(), provider.prompts], [`${first.api}/people`, prompts]);

  // Form input survives the next session renewal, which happens in another tab.
  await page.getByRole("button", { name: "Map a group" }).click();
  await page.getByLabel("Group", { exact: true }).fill("Data Team/EU");
  await expire();
  await page.getByRole("button", { name: /in a new tab$/ }).click();
  await page.getByRole("button", BUTTON).waitFor({ state: "detached" });
  await page.context().pages()[1]?.close();
  await page.getByRole("button", { name: "Map the group" }).click();
  await page.getByRole("cell", { name: "Data Team/EU", exact: true }).waitFor();
  assert.deepEqual(
    (await client.groups.list()).map(({ group, made_by: by }) => `${group} ${by}`),
    ["Data Team/EU anna", "ops admin"],
  );
  await changeAndRemove(page, "Data Team/EU", expire);

  await page.reload();
  await signedIn();
  await client.users.logout("anna");
  await page.getByRole("heading", { name: "You are logged out" }).waitFor();
  provider.fault = "down";
  await page.getByRole("button", BUTTON).click();
  await page.getByRole("dialog").getByText("can't use your company's provider").waitFor();
  provider.fault = "none";
  await Promise.all([page.waitForResponse(/auth\/company\/finish/), page.getByRole("button", BUTTON).click()]);
  await signedIn();

  // If the user's session at the provider has ended, they stay logged out.
  await page.context().clearCookies({ domain: "localhost" });
  await expire();
  await page.getByRole("dialog").getByText("login_required").waitFor();
}

async function withBrowser({ nodes, folder }: Fixture, page: Page): Promise<void> {
  const login = new Pawl(["login", "--server", nodes[2]?.api ?? ""], { HOME: folder, BROWSER: "true" });
  const address = await until("an address is shown", 20_000, () => /^ {2}(http\S+)\n/m.exec(login.stderr)?.[1]);
  await page.goto(address, { waitUntil: "commit" });
  // The login link could have come from an attacker, so the CLI gets no credentials unless the user confirms.
  await page.getByRole("button", { name: "Cancel" }).click();
  await page.waitForURL("**/");
  assert.equal(login.stdout, "");
  await page.goto(address, { waitUntil: "commit" });
  await page.getByRole("button", { name: "Yes, I ran pawl login" }).click();
  await page.getByText("You are logged in to Pawl as anna").waitFor();
  assert.match(await stdoutOf(login), /^logged in as anna/);
}

async function withCode({ nodes, folder, first, provider, client }: Fixture): Promise<void> {
  const pawl = (...args: string[]): Pawl => new Pawl(args, { HOME: folder });
  await client.groups.map("ops", ["admin@*"]);
  const login = pawl("login", "--no-browser", "--server", nodes.map(({ api }) => api).join());
  const [, url = "", code = ""] = await until("a code is shown", 20_000, () => /open (\S+) .*\n +(\S+)\n/.exec(login.stderr) ?? false);
  await first.kill("SIGKILL");
  await new Visitor().enterCode(url, code);
  assert.match(await stdoutOf(login), /^logged in as anna/);
  assert.match(await stdoutOf(pawl("whoami")), /^anna at process, via company login, until .*\ngrants: admin@\*\n$/);
  await stdoutOf(pawl("access", "map", "ops", "--grant", "admin@reports"));
  assert.match(await stdoutOf(pawl("access", "ls")), /^ops +admin@reports +1 /m);
  await stdoutOf(pawl("access", "unmap", "ops"));
  const refused = pawl("job", "add", "--id", "late", "--every", "1d", "--type", "noop", "--namespace", "reports");
  await refused.ended;
  assert.match(refused.stderr, /anna lacks jobs:write/);
  await client.groups.map("ops", ["viewer@*"]);

  const records = await listed(client.audit, {}, 100);
  const actions = new Set(records.map(({ principal, action, target }) => `${principal} ${action} ${target}`));
  for (const action of ["admin group.create ops", "anna user.create anna", "anna group.update ops", "anna group.delete ops"]) {
    assert.ok(actions.has(action), action);
  }
  const logs = nodes.map(({ process }) => `${process?.stdout}${process?.stderr}`).join();
  const kept = JSON.stringify(records) + logs + login.stderr + readFileSync(join(folder, ".pawl", "login.json"), "utf8");
  for (const secret of [CLIENT_SECRET, ...provider.issued]) assert.ok(!kept.includes(secret));
}

async function afterRestore({ nodes, folder, first, env, client }: Fixture): Promise<void> {
  const backup = join(folder, "backup.pawl");
  assert.equal((await ran(["backup", backup, "--server", nodes[1]?.api ?? "", "--token-file", join(folder, "admin.token")])).code, 0);
  await Promise.all(nodes.map((node) => node.kill("SIGKILL")));
  rmSync(first.dataDir, { recursive: true });
  assert.equal((await ran(["restore", "--running", backup, "--config", first.configFile], 60_000)).code, 0);
  first.start(env);
  await first.ready();
  assert.deepEqual((await client.users.get("anna")).grants, ["viewer@*"]);
  await client.groups.unmap("ops");
  assert.deepEqual((await client.users.get("anna")).grants, []);
}

test("company login in a cluster of three", async (t) => {
  const fixture = await setUp(t);
  await t.test(
    "in Chromium",
    withChromium(async (inner, path) => {
      const browser = await launch(path);
      inner.after(() => browser.close());
      const page = await (await browser.newContext()).newPage();
      const addresses: string[] = [];
      page.context().on("request", (request) => addresses.push(request.url()));
      await inner.test("the dashboard", () => inDashboard(fixture, page));
      await inner.test("pawl login", () => withBrowser(fixture, page));
      for (const token of fixture.provider.issued) assert.ok(!addresses.join().includes(token));
    }),
  );
  await t.test("pawl login by a code, while the member that began it is killed", () => withCode(fixture));
  await t.test("a restored cluster has the mappings", () => afterRestore(fixture));
});
