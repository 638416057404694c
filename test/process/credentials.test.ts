// Checks the credentials table in docs/access.md against three real nodes. For each kind of credential, it checks:
// - which user appears in the audit log
// - what revokes the credential
// - whether a restored cluster accepts the credential
// Expiry is tested in test/api/, with a fake clock.

import assert from "node:assert/strict";
import { copyFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { listed } from "../support/listed.ts";
import { Pawl, TOKEN, layOut, ran, until, type RealCluster, type RealNode } from "../support/processes.ts";

type Credential = Readonly<Record<string, string>>;
type ApiResult = { readonly status: number; readonly body: Record<string, string>; readonly cookie: Credential };

const PASSWORD = "correct horse battery";
const bearer = (token = ""): Credential => ({ authorization: `Bearer ${token}` });
const admin = bearer(TOKEN);

class AuthFixture {
  readonly cluster: RealCluster;
  readonly first: RealNode;

  constructor(cluster: RealCluster) {
    this.cluster = cluster;
    this.first = cluster.nodes[0] as RealNode;
  }

  /**
   * Sends a request. On a busy machine, the cluster may briefly have no majority and reject the request. In that case the request is
   * retried, as the real client would do.
   */
  ask(by: Credential, request: string, body?: object, node = this.first): Promise<ApiResult> {
    return until(`a majority answers ${request}`, 30_000, async () => {
      const result = await this.askOnce(by, request, body, node);
      return (result.body["code"] !== "no_quorum" || result.body["outcome"] === "unknown") && result;
    });
  }

  private async askOnce(by: Credential, request: string, body: object | undefined, node: RealNode): Promise<ApiResult> {
    const [method = "", path = ""] = request.split(" ");
    const sent = body && { headers: { ...by, "content-type": "application/json" }, body: JSON.stringify(body) };
    const response = await fetch(`${node.api}/api/v1${path}`, { method, headers: by, ...sent }).catch((cause: unknown) => {
      throw new Error(`${request} at ${node.id}:\n${node.process?.tail}`, { cause });
    });
    const cookie = response.headers.get("set-cookie")?.split(";", 1)[0] ?? "";
    return { status: response.status, body: (await response.json()) as ApiResult["body"], cookie: { cookie } };
  }

  async done(by: Credential, request: string, body?: object): Promise<ApiResult> {
    const result = await this.ask(by, request, body);
    assert.ok(result.status < 300, `${request}: ${JSON.stringify(result.body)}`);
    return result;
  }

  async newUser(name: string): Promise<Credential> {
    const { code } = (await this.done(admin, "POST /users", { name, grants: ["cluster:admin@*"] })).body;
    const { token } = (await this.done({}, "POST /auth/login", { code, password: PASSWORD })).body;
    await this.refuse({ code, password: PASSWORD });
    return bearer(token);
  }

  async logIn(name: string, cookie = false): Promise<Credential> {
    const result = await this.done({}, "POST /auth/login", { name, password: PASSWORD, cookie });
    return cookie ? result.cookie : bearer(result.body["token"]);
  }

  async newToken(name: string, owner?: Credential): Promise<Credential> {
    const body = owner === undefined ? { name, grants: ["cluster:admin@*"] } : { name, own: true };
    return bearer((await this.done(owner ?? admin, "POST /tokens", body)).body["token"]);
  }

  async link(by: Credential): Promise<object> {
    return { code: (await this.done(by, "POST /auth/codes", {})).body["code"] };
  }

  async session(by: Credential): Promise<Credential> {
    return (await this.done({}, "POST /auth/login", await this.link(by))).cookie;
  }

  /** Waits for each node to catch up, then asserts that the credentials yield `wanted`: either a caller's name or status 401. */
  async expect(wanted: string | 401, ...credentials: readonly Credential[]): Promise<void> {
    for (const node of this.cluster.nodes) {
      await until(`${node.id} has caught up`, 30_000, async () => (await this.ask(admin, "GET /users", undefined, node)).status === 200);
      const results = await Promise.all(credentials.map((by) => this.ask(by, "GET /auth/me", undefined, node)));
      assert.deepEqual(
        results.map(({ status, body }) => body["name"] ?? status),
        credentials.map(() => wanted),
        node.id,
      );
    }
  }

  async refuse(login: object): Promise<void> {
    for (const node of this.cluster.nodes) assert.equal((await this.ask({}, "POST /auth/login", login, node)).status, 401, node.id);
  }

  /** Asserts that `end` revokes these credentials, along with the sessions and links created from them. */
  async endWith(name: string, credentials: readonly Credential[], end: () => Promise<unknown>): Promise<void> {
    const all = [...credentials, ...(await Promise.all(credentials.map((by) => this.session(by))))];
    const link = await this.link(credentials[0] as Credential);
    await this.expect(name, ...all);
    await end();
    await this.expect(401, ...all);
    await this.refuse(link);
  }

  async newestRecord(): Promise<string> {
    const [record] = await listed(this.cluster.client.audit, { book: "access" }, 1);
    return [record?.action, record?.principal, record?.via].join(" ").trim();
  }

  async keyIsEverywhere(): Promise<void> {
    for (const node of this.cluster.nodes) {
      const set = (): Promise<ApiResult> => this.ask(admin, "PUT /secrets/probe", { value: "a value of some length" }, node);
      await until(`${node.id} has the cluster key`, 30_000, async () => (await set()).status < 300);
    }
  }
}

async function checkRevocation(fixture: AuthFixture): Promise<void> {
  const login = await fixture.newUser("anna");
  const [own, ci] = [await fixture.newToken("laptop", login), await fixture.newToken("ci")];
  const makers = [
    [login, "anna", " login"],
    [own, "anna", " token anna:laptop"],
    [ci, "ci", " token ci"],
    [admin, "admin", ""],
  ] as const;
  for (const [by, name, via] of makers) {
    const session = await fixture.session(by);
    assert.equal(await fixture.newestRecord(), `dashboard.code ${name}${via}`);
    await fixture.done(session, "POST /cluster/clock/confirm");
    assert.equal(await fixture.newestRecord(), `cluster.clock ${name}${via}`);
    await fixture.endWith(name, [session], () => fixture.done(session, "POST /auth/logout"));
    await fixture.expect(name, by);
  }
  await fixture.endWith("ci", [ci], () => fixture.done(admin, "DELETE /tokens/ci"));
  await fixture.endWith("anna", [login], () => fixture.done(login, "POST /auth/logout"));
  await fixture.endWith("anna", [await fixture.logIn("anna", true)], () => fixture.done(admin, "POST /users/anna/logout"));
  await fixture.endWith("anna", [await fixture.logIn("anna")], () => fixture.done(admin, "POST /cluster/key"));
  const passwords = { password: PASSWORD, new_password: `${PASSWORD} stapled` };
  await fixture.endWith("anna", [await fixture.logIn("anna")], () => fixture.done(own, "POST /auth/password", passwords));
  const last = bearer((await fixture.done({}, "POST /auth/login", { name: "anna", password: passwords.new_password })).body["token"]);
  const { code } = (await fixture.done(admin, "POST /users/anna/code")).body;
  await fixture.endWith("anna", [last, own], () => fixture.done(admin, "DELETE /users/anna"));
  await fixture.refuse({ code, password: PASSWORD });
}

async function checkAdminToken(fixture: AuthFixture): Promise<void> {
  const second = "a-second-admin-token-0123456789";
  const write = async (text: string, status: number): Promise<void> => {
    writeFileSync(join(fixture.cluster.folder, "admin.token"), text);
    for (const node of fixture.cluster.nodes) {
      const isRead = async (): Promise<boolean> => (await fixture.ask(bearer(second), "GET /auth/me", undefined, node)).status === status;
      await until(`${node.id} has read the file`, 30_000, isRead);
    }
  };
  await write(`${TOKEN}\n${second}\n`, 200);
  await fixture.endWith("admin", [bearer(second)], () => write(TOKEN, 401));
}

/** Replaces the cluster with one that is restored from the backup and uses the same keys. Returns the restore's output. */
async function restore({ cluster: { nodes, folder, client }, first }: AuthFixture, backup: string): Promise<string> {
  const key = join(folder, "cluster.key");
  copyFileSync(join(first.dataDir, "cluster.key"), key);
  await Promise.all(nodes.map((node) => node.kill("SIGKILL")));
  for (const { dataDir } of nodes) rmSync(dataDir, { recursive: true });
  const { code, stdout, stderr } = await ran(["restore", "--running", backup, "--config", first.configFile, "--cluster-key", key], 60_000);
  assert.equal(code, 0, stderr);
  first.start();
  await first.ready();
  for (const node of nodes.slice(1)) {
    node.process = new Pawl(["start", "--config", node.configFile, "--join"]);
    const peer = new RegExp(`id = "${node.id}"\npeer = "(.*)"`).exec(readFileSync(node.configFile, "utf8"))?.[1] ?? "";
    await client.cluster.add({ id: node.id, peer, api: node.api, role: "learner" });
  }
  await Promise.all(nodes.map((node) => node.ready()));
  return stdout;
}

test("each credential is revoked with its owner on all nodes, and a restored cluster accepts no old login", async (t) => {
  const fixture = new AuthFixture(await layOut(t, ["a", "b", "c"]));
  const { nodes, folder } = fixture.cluster;
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  await fixture.keyIsEverywhere();
  await t.test("in a new cluster", () => checkRevocation(fixture));
  await t.test("the admin token", () => checkAdminToken(fixture));

  await t.test("what a backup holds", async () => {
    const stolen = await fixture.newUser("ben");
    const [own, deploy] = [await fixture.newToken("laptop", stolen), await fixture.newToken("deploy")];
    const sessions = await Promise.all([stolen, own, deploy, admin].map((by) => fixture.session(by)));
    const { code } = (await fixture.done(admin, "POST /users/ben/code")).body;
    const backup = join(folder, "backup.pawl");
    assert.equal((await ran(["backup", backup, "--server", fixture.first.api, "--token-file", join(folder, "admin.token")])).code, 0);
    await fixture.done(admin, "POST /users/ben/logout");
    const later = [await fixture.newUser("carla"), await fixture.newToken("later")];
    const printed = await restore(fixture, backup);
    await fixture.keyIsEverywhere();
    // After the restore, Dora reuses Carla's user number. Carla's credentials must still be rejected.
    await fixture.expect("dora", await fixture.newUser("dora"));
    await fixture.expect(401, stolen, ...sessions, ...later);
    await fixture.refuse({ code, password: PASSWORD });
    await fixture.expect("ben", own, await fixture.logIn("ben"));
    await fixture.expect("deploy", deploy);
    assert.match(printed, /All users must log in again/);
  });
  await t.test("in the restored cluster", () => checkRevocation(fixture));
});
