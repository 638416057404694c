// Tests Pawl's image and Compose file on real Docker, with the commands of docs/docker.md. The engine has no network, so the image is built
// from the executable. That leaves out the first stage of the repository's Dockerfile.

import assert from "node:assert/strict";
import { chmodSync, copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { dockerForm } from "../../../src/cli/install/plan.ts";
import { blocksOf, root } from "../../docs/pages.ts";
import { until } from "../../support/processes.ts";
import { requires } from "../../support/requires.ts";
import { busyboxImage, dockerSocket, pawlImage } from "../engines.ts";
import { follow, localized, openShell, page, untilHealthy, type Shell } from "./docker-page.ts";

/** Logs in with a link printed by `pawl dashboard`, as a browser on the host would. */
async function logIn(sh: Shell, link: string): Promise<void> {
  const [origin, code] = link.split("/#code=");
  const curl = (rest: string): Promise<string> => sh(`curl -sS --cacert ca.pem -b jar -c jar -H 'origin: ${origin}' ${origin}${rest}`);
  assert.match(await curl("/"), /<script/);
  assert.match(await curl("/api/v1/auth/me"), /unauthorized/);
  await curl(`/api/v1/auth/login --json '${JSON.stringify({ code })}'`);
  assert.match(await curl("/api/v1/auth/me"), /admin@\*/);
}

test("the image builds with and without BuildKit, and has a /tmp for everyone", async (t) => {
  if (!requires(t, dockerSocket, pawlImage)) return;
  const { cwd, sh } = await openShell(t, "docker rm -fv pawl-test");
  await sh("docker create --name pawl-test pawl; docker cp pawl-test:/usr/local/bin/pawl .; docker rm -v pawl-test");
  chmodSync(join(cwd, "pawl"), 0o600);
  writeFileSync(join(cwd, "Dockerfile"), dockerForm().text);
  for (const buildKit of [0, 1]) {
    await follow("Build the image", (line) => sh(`DOCKER_BUILDKIT=${buildKit} ${line} --quiet`));
    assert.match(await sh("docker run --name pawl-test pawl --version"), /^\d+\.\d+/);
    assert.match(await sh("docker cp pawl-test:/tmp - | tar tv; docker rm -v pawl-test"), /^drwxrwxrwt/);
  }
});

test("one docker run gives a node whose dashboard the host can log in to", async (t) => {
  if (!requires(t, dockerSocket, pawlImage)) return;
  const { sh } = await openShell(t, "docker rm -f pawl-test; docker volume rm -f pawl-test");
  let link = "";
  await follow("A single node", sh, async (line, output) => {
    if (line.endsWith("dashboard")) link = output;
    if (line.startsWith("curl")) await logIn(sh, link);
  });
});

test("without flags, the image listens only inside its container", async (t) => {
  if (!requires(t, dockerSocket, pawlImage)) return;
  const { sh } = await openShell(t, "docker rm -fv pawl-test");
  await sh("docker run -d --name pawl-test --read-only -p 127.0.0.1:7500:7500 pawl");
  assert.equal(await sh("docker exec pawl-test pawl health --wait 2m"), "http://127.0.0.1:7500 is ready");
  assert.match(await sh("docker exec pawl-test pawl cluster status"), /node-a/);
  await assert.rejects(sh("curl -sS http://127.0.0.1:7500/livez"), /curl: \(/);
});

test("on the host's network, commands and workers find a node that can't read its tls folder", async (t) => {
  if (!requires(t, dockerSocket, pawlImage)) return;
  const { cwd, sh } = await openShell(t, "docker rm -fv pawl-test-worker pawl-test");
  mkdirSync(join(cwd, "private"), { mode: 0o700 });
  await sh("docker run -d --name pawl-test --network host --read-only -v $PWD/private:/var/lib/pawl/tls pawl");
  assert.equal(await sh("docker exec pawl-test pawl health --local --wait 2m"), "http://127.0.0.1:7500 is ready");
  assert.match(await sh("docker logs pawl-test"), /TLS is off, because user 65532 can't read/);
  const beside = "--network host --volumes-from pawl-test pawl";
  assert.match(await sh(`docker run --rm ${beside} cluster status`), /node-a/);
  await sh(`docker run -d --name pawl-test-worker ${beside} worker`);
  assert.equal(await sh("docker exec pawl-test-worker pawl health --worker --wait 2m"), "worker is ready");
});

test("mounts that the image's user can't use get plain messages", async (t) => {
  if (!requires(t, dockerSocket, pawlImage)) return;
  const { cwd, sh } = await openShell(t, "true");
  mkdirSync(join(cwd, "private"), { mode: 0o700 });
  mkdirSync(join(cwd, "public"));
  chmodSync(join(cwd, "public"), 0o755);
  writeFileSync(join(cwd, "key"), "", { mode: 0o600 });
  const cases = [
    ["-v $PWD/private:/var/lib/pawl/tls pawl start --api-listen 0.0.0.0:7500", /user 65532 can't read \/var\/lib\/pawl\/tls,/],
    ["-v $PWD/key:/var/lib/pawl/tls/node-key.pem pawl", /user 65532 can't read \S+node-key.pem,/],
    ["-v $PWD/private:/secrets pawl start --auth-admin-token-file /secrets/token", /user 65532 can't read \/secrets,/],
    ["-v $PWD/public:/var/lib/pawl pawl", /pawl: user 65532 can't use \/var\/lib\/pawl/],
  ] as const;
  for (const [args, message] of cases) await assert.rejects(sh(`docker run --rm --network none ${args}`), message);
});

test("Compose gives a cluster and a worker that survive a killed member, down and up, and lost volumes", async (t) => {
  if (!requires(t, dockerSocket, pawlImage, busyboxImage)) return;
  const { cwd, sh } = await openShell(t, "docker compose down --volumes --timeout 0");
  copyFileSync(join(root, "compose.yaml"), join(cwd, "compose.yaml"));
  const workerFiles = "docker compose cp worker:/var/lib/pawl - | tar";
  let credentials = "";
  // Run the `certificates` service first, to check that it works on volumes that no other container has used yet.
  await sh("docker compose run --rm certificates");
  await follow("Three members", sh, async (line) => {
    if (line.includes("compose cp")) credentials = await sh(`${workerFiles} xO`);
    // After a member is killed, wait until there is a leader. A person typing the commands would be too slow to notice the election.
    if (line.includes("kill")) await until("a leader", 60_000, () => sh("docker compose exec pawl-2 pawl job ls").catch(() => false));
  });
  writeFileSync(join(cwd, "compose.override.yaml"), localized(blocksOf(page, "yaml").join("")));
  await follow("Run container jobs", sh);
  assert.match(await sh("docker compose exec pawl-1 pawl job ls"), /tick/);
  await logIn(sh, await sh("docker compose exec pawl-3 pawl dashboard"));
  assert.equal(await sh(`${workerFiles} xO`), credentials);
  assert.equal(await sh(`${workerFiles} t`), "pawl/\npawl/ca.pem\npawl/worker.token");
  assert.equal(await sh("docker compose exec worker pawl health --live --local --wait 1m"), "worker is alive");
  await sh("docker compose down --timeout 0; docker volume rm pawl-test_pawl-1 pawl-test_pawl-2");
  await assert.rejects(sh("docker compose run --rm pawl-1"), /another member has data/);
  await follow("Replace lost volumes", sh);
  await follow("Bring the other members back", sh);
  await untilHealthy(sh);
  assert.match(await sh("docker compose exec pawl-1 pawl job ls"), /tick/);
});
