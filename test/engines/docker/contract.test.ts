// Runs the engine contract against the real Docker and Podman, and checks what a container is allowed to do.

import assert from "node:assert/strict";
import { chownSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { createTar } from "../../../src/worker/container/files.ts";
import { read } from "../../../src/worker/container/engine.ts";
import { removeContainer } from "../../../src/worker/container/owner.ts";
import { temporaryFolder } from "../../support/processes.ts";
import { requires, rootUser } from "../../support/requires.ts";
import { connect, contract, executorOn, type TestEngine } from "../../worker/engine-contract.ts";
import { busyboxImage, engineControl, registry } from "../engines.ts";
import { controlsOf, daemons } from "./daemons.ts";

/** Shell scripts for the programs that the contract tests run. The mock engine only imitates these programs. */
const programs = {
  exit: 'exit "$1"',
  say: 'printf "$1"; printf "$2" >&2',
  // Sleep before exiting, because Docker can miss the kernel's out-of-memory event if the container exits at the same moment.
  hog: "tail /dev/zero; sleep 1; exit 137",
  resume: 'cp "$PAWL_CHECKPOINT" "$PAWL_RESULT"',
  stay: "exec sleep 600",
  listen: 'for name in INT TERM; do trap "printf $name >&2; exit 1" $name; done; sleep 600 & printf ready; wait',
};

/** Builds the test images from BusyBox on the given engine, and moves the private image to the registry. */
async function buildImages(t: TestContext, { socket, repository, privateRepository, login }: TestEngine): Promise<void> {
  const engine = await connect(socket);
  const [container, method] = ["contract-build", "POST"] as const;
  const remove = (image: string) => engine.ask(`/images/${image}`, { method: "DELETE", query: { force: "true" } });
  await engine.ask("/containers/create", { method, query: { name: container }, body: { Image: busyboxImage.value, Cmd: ["true"] } });
  const files = Object.entries(programs).map(([name, script]) => ({ name, mode: 0o755, text: `#!/bin/sh\n${script}\n` }));
  await engine.ask(`/containers/${container}/archive`, { method: "PUT", query: { path: "/bin" }, body: await createTar(files) });
  const commit = async (repo: string, tag: string, signal?: string): Promise<void> => {
    // Podman accepts the stop signal only in the `changes` query parameter, while Docker accepts it only in the request body.
    const changes = engine.isPodman && signal !== undefined && { changes: `STOPSIGNAL ${signal}` };
    await engine.ask("/commit", { method, query: { container, repo, tag, ...changes }, body: { StopSignal: signal } });
    t.after(() => remove(`${repo}:${tag}`).catch(() => undefined));
  };
  await commit(repository, "1");
  await commit(repository, "sigint", "SIGINT");
  await commit(privateRepository, "1");
  await removeContainer(engine, container);
  const [username, password] = login.split(":");
  const headers = { "x-registry-auth": btoa(JSON.stringify({ username, password })) };
  await read(await engine.stream(`/images/${privateRepository}/push`, { method, query: { tag: "1" }, headers }), () => undefined);
  await remove(`${privateRepository}:1`);
}

async function checkPrivileges(t: TestContext, target: TestEngine): Promise<void> {
  const folder = temporaryFolder(t);
  writeFileSync(join(folder, "private"), "text", { mode: 0o600 });
  for (const path of [folder, join(folder, "private")]) chownSync(path, 1_000, 1_000);
  const outputOf = async (script: string, payload: object = {}, capabilities: readonly string[] = []): Promise<string> => {
    const { start } = await executorOn(t, target, { mounts: [folder], capabilities });
    const mounts = [{ source: folder, target: "/data" }];
    const { outcome, text } = start({ image: busyboxImage.value, command: ["sh", "-ec", script], mounts, ...payload });
    const ended = await outcome;
    return ended.ok ? text("stdout") : `${ended.error}: ${text("stderr")}`;
  };
  assert.match(await outputOf("cat /proc/self/status"), /CapBnd:\s0+\n.*NoNewPrivs:\s1\n/s);
  assert.match(await outputOf("cat /data/private"), /Permission denied/);
  assert.equal(await outputOf("cp /data/private /data/copy; stat -c %u:%g /data/copy /", { user: "1000:1000" }), "1000:1000\n0:0\n");
  const dropsRoot = "echo job:x:7:7::/:/bin/sh >> /etc/passwd; chown job /tmp; su job -c 'id -u'";
  assert.equal(await outputOf(dropsRoot, {}, ["CHOWN", "SETUID", "CAP_SETGID"]), "7\n");
  assert.equal(await outputOf("echo x > out.txt; mkdir /w; pwd"), "/\n");
}

for (const daemon of daemons) {
  const { kind, socket } = daemon;
  test(`${kind} keeps the contract`, async (t) => {
    if (!requires(t, socket, busyboxImage, registry, engineControl, rootUser)) return;
    const [login = "", host] = registry.value.split("@");
    const images = { repository: "localhost/contract", privateRepository: `${host}/contract-${daemon.daemon}`, login };
    const target = { kind, socket: socket.value, ...images, ...controlsOf(t, daemon) };
    await buildImages(t, target);
    await t.test("users and capabilities", (inner) => checkPrivileges(inner, target));
    for (const [name, check] of Object.entries(contract)) await t.test(name, (inner) => check(inner, target));
  });
}
