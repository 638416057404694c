// Unattended setup in containers: extra names, `cluster prepare`, `start --self-signed` and `token add --ensure`.

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { copyFileSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { sourceDockerfile } from "../../src/cli/install/plan.ts";
import { claimIdentity, noteAccepted } from "../../src/config/identity.ts";
import { readStandstill } from "../../src/config/standstill.ts";
import { pageAt } from "../docs/pages.ts";
import { NOW_MS, fakeServer, folder, ranWith, stillSystem, type Ran } from "./helpers.ts";

const env = { PAWL_CLUSTER_NAME: "pawl", PAWL_CLUSTER_MEMBERS: "a=a:7600/a:7500,b=b:7600/b:7500" };
const read = (...path: string[]): string => readFileSync(join(...path), "utf8");

function prepare(dir: string, flags: readonly string[] = [], day = 0): Promise<Ran> {
  const system = { ...stillSystem, wallMs: () => NOW_MS + day * DAY_MS };
  return ranWith(["cluster", "prepare", "--ca", join(dir, "ca"), "--out", dir, ...flags], { env, system });
}

test("the repository's Dockerfile is up to date", () => {
  assert.equal(pageAt("Dockerfile").text, sourceDockerfile, "run `npm run docs`");
});

test("--host adds names to new and renewed certificates", async (t) => {
  const [first, second] = [join(folder(t), "certs"), join(folder(t), "certs")];
  await ranWith(["cluster", "certs", "--out", first, "--host", "pawl.jobs.svc", "--host", "*.example.com"], { env });
  await ranWith(["cluster", "certs", "--ca", first, "--renew", "--out", second, "--host", "10.0.0.9"]);
  for (const id of ["a", "b"]) {
    const certificate = new X509Certificate(read(second, id, "node.pem"));
    for (const name of [id, "pawl.jobs.svc", "x.example.com"]) assert.ok(certificate.checkHost(name), name);
    assert.ok(certificate.checkIP("10.0.0.9"));
  }
});

test("prepare issues only what is missing, half-written or outdated, and keeps the CA and the token", async (t) => {
  const dir = folder(t);
  const issued = async (flags?: string[], day?: number): Promise<string> => {
    const { code, stdout, stderr } = await prepare(dir, flags, day);
    assert.deepEqual([code, stderr], [0, ""]);
    return stdout.match(/^\w(?= has a new)/gm)?.join() ?? "";
  };
  const shared = (id: string): string => read(dir, id, "tls/ca.pem") + read(dir, id, "admin.token");
  assert.equal(await issued(), "a,b");
  const before = shared("a");
  rmSync(join(dir, "a"), { recursive: true });
  assert.equal(await issued(), "a");
  copyFileSync(join(dir, "a/tls/node-key.pem"), join(dir, "b/tls/node-key.pem"));
  assert.equal(await issued(), "b");
  const hosts = ["--host", "*.example.com", "--host", "fd00::1"];
  assert.deepEqual([await issued(hosts), await issued(hosts, 412), await issued(hosts, 413)], ["a,b", "", "a,b"]);
  assert.deepEqual([shared("a"), shared("b")], [before, before]);
});

test("after the CA is lost, prepare lets the members start, but never gives them different CAs", async (t) => {
  const dir = folder(t);
  await prepare(dir);
  const before = read(dir, "b/tls/node.pem");
  for (const [lost, expected] of Object.entries({ ca: 0, a: 2 })) {
    rmSync(join(dir, lost), { recursive: true });
    const { code, stderr } = await prepare(dir);
    assert.equal(code, expected);
    assert.match(stderr, /node.pem isn't from the CA/);
  }
  assert.deepEqual([readdirSync(dir), read(dir, "b/tls/node.pem")], [["b"], before]);
});

test("prepare blocks an empty member once another has data", async (t) => {
  const dir = folder(t);
  const blocked = async (): Promise<string[]> => {
    rmSync(join(dir, "a"), { recursive: true, force: true });
    assert.equal((await prepare(dir)).code, 0);
    return ["a", "b"].filter((id) => readStandstill(join(dir, id)) !== undefined);
  };
  claimIdentity(join(dir, "b"), "pawl", "b");
  assert.deepEqual(await blocked(), []);
  noteAccepted(join(dir, "b"));
  assert.deepEqual(await blocked(), ["a"]);
  writeFileSync(join(dir, "b/identity.json"), "damaged");
  assert.deepEqual(await blocked(), ["a"]);
});

test("--self-signed creates nothing with --check, a bad name or several members", async (t) => {
  const dir = folder(t);
  const start = ["start", "--node-id", "a", "--cluster-name", "pawl", "--data-dir", dir, "--self-signed"];
  assert.equal((await ranWith([...start, "--api-listen", "0.0.0.0:7500", "--check"])).code, 0);
  assert.match((await ranWith([...start, "a:7500"])).stderr, /neither an IP address nor a host name/);
  assert.match((await ranWith(start, { env })).stderr, /for a single node/);
  assert.deepEqual(readdirSync(dir), []);
});

test("token add --ensure waits for the cluster, and replaces only a token that is lost or expired", async (t) => {
  const file = join(folder(t), "token");
  const token = { id: "one", name: "worker", grants: ["worker:run@*"], expires_at: "2040-01-01T00:00:00Z" };
  let refusals = 30;
  const server = await fakeServer(t, {
    "GET /api/v1/tokens": () => (refusals-- > 0 ? { status: 503, body: { code: "no_quorum" } } : { body: [token] }),
    "DELETE /api/v1/tokens/worker": { body: {} },
    "POST /api/v1/tokens": { status: 201, body: { ...token, token: "pawl_t_one_secret" } },
  });
  const ensure = async (grant = "worker:run@*"): Promise<string> => {
    const { code } = await ranWith(["token", "add", "worker", "--grant", grant, "--out", file, "--ensure"], server);
    return [code, ...new Set(server.asked.splice(0).map(({ method }) => method))].join(" ");
  };
  assert.deepEqual([await ensure(), await ensure(), await ensure("admin@*")], ["0 GET DELETE POST", "0 GET", "1 GET"]);
  writeFileSync(file, "pawl_t_other_secret");
  assert.equal(await ensure(), "0 GET DELETE POST");
  token.expires_at = "2020-01-01T00:00:00Z";
  assert.equal(await ensure(), "0 GET DELETE POST");
});
