// Runs the commands in docs/three-machines.md on fresh machines with real systemd, and checks that the output and the behavior match that
// page. The machines and the stubs for ssh, scp and sudo are in test/support/lan.

import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import type { Cluster } from "../../src/client/index.ts";
import { commandsOf, normalizeOutput, withoutWaits } from "../docs/console.ts";
import { blocksOf, pageAt, root } from "../docs/pages.ts";
import { ADMIN, Lan, lanObstacle } from "../support/lan/lan.ts";
import { until } from "../support/processes.ts";
import { noObstacle, requires } from "../support/requires.ts";
import { FakeEngine } from "../worker/engine.ts";

const page = pageAt("docs/three-machines.md");
const executable = process.env["PAWL_TEST_EXECUTABLE"] || join(root, "dist.binary", "pawl");
const MACHINES = { web1: "10.0.0.1", web2: "10.0.0.2", web3: "10.0.0.3" };
const AS_ANNA = "setpriv --reuid 1000 --regid 1000 --clear-groups env HOME=/tmp";
const PRIVATE = [
  "/etc/pawl/admin.token",
  "/etc/pawl/environment",
  "/var/lib/pawl/tls/node-key.pem",
  "/var/lib/pawl/cluster.key",
  "/run/credentials/pawl.service/admin.token",
  "/proc/$PPID/environ",
];

const commands = commandsOf(page);

async function startLan(t: TestContext, machines: Readonly<Record<string, string>>): Promise<Lan | undefined> {
  if (!requires(t, noObstacle(lanObstacle()))) return undefined;
  const lan = new Lan();
  t.after(() => lan.stop());
  await lan.start(machines);
  return lan;
}

async function runOn(lan: Lan, machine: string, line: string, code = 0): Promise<string> {
  const result = await lan.type(machine, line);
  assert.equal(result.code, code, `${machine}$ ${line}\n${result.text}`);
  return result.text;
}

async function statusOf(lan: Lan): Promise<Cluster> {
  return JSON.parse(await runOn(lan, ADMIN, "pawl cluster status --json")) as Cluster;
}

async function assertMail(lan: Lan, at: number): Promise<void> {
  const { login, to, raw } = await until("the mail has arrived", 60_000, () => lan.mails[at]);
  const [head = "", body = ""] = raw
    .replaceAll("=\r\n", "")
    .replaceAll("\r\n", "\n")
    .split(/\n\n(.*)/s);
  assert.deepEqual([login, to], ["pawl:secret", ["ops@example.com"]]);
  assert.equal(normalizeOutput(`${/^Subject: .*/m.exec(head)?.[0]}\n\n${body}`), normalizeOutput(blocksOf(page, "text")[0] ?? ""));
}

async function typeThePage(lan: Lan): Promise<void> {
  // Stub the build, because `npm run test:all` has just built the executable.
  mkdirSync(lan.path(ADMIN, "/var/built"));
  copyFileSync(executable, lan.path(ADMIN, "/var/built/pawl"));
  lan.addCommand(ADMIN, "npm", '[ "$*" = "run build:binary" ] && mv /var/built dist.binary && echo ...');
  assert.ok(commands.length >= 5 && commands.length <= 10, `the page has ${commands.length} commands`);
  for (const { line, printed } of commands) {
    assert.equal(normalizeOutput(withoutWaits(await runOn(lan, ADMIN, line))), normalizeOutput(printed), line);
  }
  await assertMail(lan, 0);
}

async function checkJobs(lan: Lan): Promise<void> {
  const script = `exec > /tmp/probe.new 2>&1; id -un; umask; grep -E "CapEff|CapAmb|NoNewPrivs" /proc/self/status; touch ~/own && echo wrote
    echo 1 > $PAWL_RESULT && find /tmp > /dev/null && echo searched
    for file in ${PRIVATE.join(" ")}; do cat $file 2>&1 | grep -c "Permission denied"; done; mv /tmp/probe.new /tmp/probe`;
  await runOn(lan, ADMIN, `pawl job add --id probe --keep-result --in 1s -- sh -c '${script}'`);
  const read = await until("the job has run", 30_000, async () => {
    const all = await Promise.all(Object.keys(MACHINES).map((name) => lan.type(name, "cat /tmp/probe")));
    return all.find(({ code }) => code === 0)?.text;
  });
  const rights = "CapEff:\t0000000000000000\nCapAmb:\t0000000000000000\nNoNewPrivs:\t0";
  assert.equal(read, `pawl-jobs\n0022\n${rights}\nwrote\nsearched\n${"1\n".repeat(PRIVATE.length)}`);
  assert.match(await runOn(lan, "web2", "sudo pawl job ls"), /nightly/);
  assert.match(await runOn(lan, "web2", `${AS_ANNA} pawl job ls`, 2), /run this with sudo, or log in/);
  assert.equal(await runOn(lan, "web2", "systemctl is-enabled pawl"), "enabled\n");
}

async function checkRenewal(lan: Lan): Promise<void> {
  const ends = async (): Promise<unknown[]> => (await statusOf(lan)).members.map(({ certificate }) => certificate?.expires_at);
  const [before, pid] = [await ends(), await runOn(lan, "web1", "systemctl show -p MainPID pawl")];
  await runOn(lan, ADMIN, "cd /tmp && pawl cluster init --renew --days 900 && scp -qr ~/pawl-cluster/web1 web1:");
  assert.match(await runOn(lan, "web1", "sudo web1/pawl install --from web1"), /^Installed new certificates\..*\n.* all 3 machines\.\n$/);
  await until("web1 uses its new certificate", 30_000, async () => (await ends())[0] !== before[0]);
  assert.match(await runOn(lan, "web1", "sudo web1/pawl install --from web1"), /^web1 is already installed\./);
  assert.equal(await runOn(lan, "web1", "systemctl show -p MainPID pawl"), pid);
}

async function checkLostDisk(lan: Lan): Promise<void> {
  await runOn(lan, "web3", "sudo pawl uninstall --purge --yes");
  assert.match(await runOn(lan, ADMIN, "pawl cluster deploy"), /^web3 {2}installed, resynced and started/m);
  assert.ok((await statusOf(lan)).members.every(({ role }) => role !== "learner"));
}

async function checkFailover(lan: Lan): Promise<void> {
  const leader = (await statusOf(lan)).leader_id ?? assert.fail("no leader");
  // The alert from the manual would delay its second message by five minutes, so replace it with a new alert.
  await runOn(lan, ADMIN, "pawl alert rm alert-email && pawl alert add again --on failed --email ops@example.com");
  lan.pullPlug(leader);
  await until("another machine leads", 60_000, async () => {
    const { text } = await lan.type(ADMIN, "pawl cluster status --json");
    return ![undefined, leader].includes(/"leader_id": "(\w+)"/.exec(text)?.[1]);
  });
  await runOn(lan, ADMIN, commands.at(-1)?.line ?? "");
  await assertMail(lan, 1);
}

test("the page leads from empty machines to a mail about a failed job, even after the leader is killed", async (t) => {
  const lan = await startLan(t, MACHINES);
  if (lan === undefined) return;
  await typeThePage(lan);
  await checkJobs(lan);
  await checkRenewal(lan);
  await checkLostDisk(lan);
  await checkFailover(lan);
});

test("one machine: pawl start, a sandboxed service, shell jobs turned on later, removal, and a plain install after it", async (t) => {
  const lan = await startLan(t, { one: "10.0.0.1" });
  if (lan === undefined) return;
  copyFileSync(executable, lan.path("one", "/root/pawl"));
  const flags = /use (.*), or pass/.exec(await runOn(lan, "one", "./pawl start", 2))?.[1];
  const pid = await runOn(lan, "one", `./pawl start ${flags} > /dev/null 2>&1 & echo $!`);
  await until("a command finds the node", 30_000, async () => (await lan.type("one", "./pawl job ls")).code === 0);
  await runOn(lan, "one", `kill ${pid}`);
  await until("the node is gone", 40_000, async () => /no server/.test((await lan.type("one", "./pawl job ls")).text));
  const install = /sudo .*/.exec(await runOn(lan, "one", "./pawl cluster init here=127.0.0.1"))?.[0] ?? "";
  assert.match(await runOn(lan, "one", install), /\nThe cluster is up\.\n$/);
  assert.match(readFileSync(lan.path("one", "/etc/systemd/system/pawl.service"), "utf8"), /^ProtectSystem=strict$/m);
  await runOn(lan, "one", "pawl cluster init --shell");
  assert.match(await runOn(lan, "one", install), /restarted here/);
  await runOn(lan, "one", "pawl job add --in 1s -- touch /tmp/ran");
  await until("the job has run", 30_000, async () => (await lan.type("one", "test -e /tmp/ran")).code === 0);
  await runOn(lan, "one", "sudo pawl uninstall --purge --yes && rm -r pawl-cluster");
  const remains = "ls -A /etc/systemd/system/*.wants /usr/local/bin /var/lib; grep -c ^pawl: /etc/passwd; test ! -e /etc/pawl";
  assert.doesNotMatch(await runOn(lan, "one", remains), /^(pawl|pawl\.service|1)$/m);
  const next = (await runOn(lan, "one", "sudo ./pawl install --yes")).split("Next:\n")[1] ?? "";
  await until("the commands that it names show a leader", 30_000, async () => /leader one/.test((await lan.type("one", next)).text));
});

test("the first machine of a cluster that grew later rejoins after losing its disk, and doesn't form a second cluster", async (t) => {
  const lan = await startLan(t, MACHINES);
  if (lan === undefined) return;
  copyFileSync(executable, lan.path(ADMIN, "/usr/local/bin/pawl"));
  const install = (name: string): string => `scp -qr pawl-cluster/${name} ${name}: && ssh ${name} ${name}/pawl install --from ${name}`;
  const allVote = async (): Promise<boolean> => (await statusOf(lan)).members.every(({ role, healthy }) => role !== "learner" && healthy);
  await runOn(lan, ADMIN, `pawl cluster init web1=10.0.0.1 && ${install("web1")}`);
  for (const [name, host] of Object.entries(MACHINES).slice(1)) {
    await runOn(lan, ADMIN, `pawl cluster init --add ${name}=${host}`);
    await runOn(lan, ADMIN, `pawl cluster add ${name} --peer ${host}:7600 --api https://${host}:7500 --no-wait && ${install(name)}`);
    await until(`${name} votes`, 60_000, allVote);
  }
  await runOn(lan, "web1", "sudo pawl uninstall --purge --yes");
  const others = (verb: string): Promise<string> => runOn(lan, ADMIN, `for m in web2 web3; do ssh $m systemctl ${verb} pawl; done`);
  await others("stop");
  assert.match(await runOn(lan, ADMIN, install("web1"), 1), /web1 wasn't started/);
  await runOn(lan, "web1", "! systemctl is-active pawl && ! systemctl is-enabled pawl");
  await others("start");
  await until("the others have a leader", 60_000, async () => (await lan.type(ADMIN, "pawl job ls")).code === 0);
  const resync = /run `(sudo pawl resync .*?)`/.exec(await runOn(lan, ADMIN, install("web1"), 1))?.[1] ?? assert.fail("no advice");
  await runOn(lan, "web1", resync);
  assert.match(await runOn(lan, ADMIN, install("web1")), /The cluster is up with (all|2 of) 3 machines/);
  await until("web1 votes again", 60_000, allVote);
});

test("the first machine can still start the cluster if a second one was added before it was installed", async (t) => {
  const lan = await startLan(t, { web1: MACHINES.web1 });
  if (lan === undefined) return;
  copyFileSync(executable, lan.path("web1", "/root/pawl"));
  await runOn(lan, "web1", "./pawl cluster init web1=10.0.0.1 && ./pawl cluster init --add web2=10.0.0.2");
  const install = "./pawl install --from pawl-cluster/web1";
  await runOn(lan, "web1", /run `(sudo .*?)`/.exec(await runOn(lan, "web1", install, 1))?.[1] ?? assert.fail("no advice"));
  assert.match(await runOn(lan, "web1", `${install} && systemctl is-enabled pawl`), /^Installed and started web1.*is up\.\nenabled\n$/s);
});

test("a deploy installs and upgrades the machine that it runs on, without ssh", async (t) => {
  const lan = await startLan(t, { web1: MACHINES.web1 });
  if (lan === undefined) return;
  copyFileSync(executable, lan.path("web1", "/root/pawl"));
  assert.match(await runOn(lan, "web1", "./pawl cluster init web1=10.0.0.1 && ./pawl cluster deploy"), /Deployed\. 1 of 1 members/);
  await runOn(lan, "web1", "printf build >> pawl && ./pawl cluster init");
  assert.match(await runOn(lan, "web1", "./pawl cluster deploy"), /saved .*upgraded and restarted.*resumed/s);
});

test("a deploy starts a cluster that grew before it was installed", async (t) => {
  const lan = await startLan(t, { web1: MACHINES.web1, web2: MACHINES.web2 });
  if (lan === undefined) return;
  copyFileSync(executable, lan.path(ADMIN, "/usr/local/bin/pawl"));
  await runOn(lan, ADMIN, "pawl cluster init web1=10.0.0.1 && pawl cluster init --add web2=10.0.0.2");
  assert.match(await runOn(lan, ADMIN, "pawl cluster deploy"), /web1 {2}updated the member list.*Deployed\. 2 of 2 members/s);
});

test("systemd removes the containers of a killed worker or member that can't start again", async (t) => {
  const lan = await startLan(t, { web1: MACHINES.web1, web2: MACHINES.web2 });
  if (lan === undefined) return;
  const killDuringRun = async (machine: string, install: string): Promise<void> => {
    const engine = await new FakeEngine("Docker", lan.path(machine, "/run/engine.sock")).open();
    t.after(() => engine.close());
    await runOn(lan, machine, `chgrp anna /run/engine.sock && chmod 666 /run/engine.sock && ${install}`);
    await runOn(lan, "web1", `pawl job add --id ${machine} --at-most-once --image tool:1 -- wait`);
    await until("the container has started", 60_000, () => engine.asked.some((request) => request.includes("/start")));
    assert.equal(engine.containers.size, 1);
    // Disable automatic restarts. A restarted Pawl would also remove the container, and hide a failure of the cleanup under test.
    await runOn(lan, machine, "sed -i /^Restart=/d /etc/systemd/system/pawl.service && systemctl daemon-reload");
    await runOn(lan, machine, "echo invalid > /etc/pawl/pawl.toml && kill -9 $(systemctl show --value -p MainPID pawl)");
    await until(`the container on ${machine} is gone`, 30_000, () => engine.containers.size === 0);
  };
  for (const machine of ["web1", "web2"]) copyFileSync(executable, lan.path(machine, "/usr/local/bin/pawl"));
  const member = "pawl install --from pawl-cluster/web1";
  await runOn(lan, "web1", `pawl cluster init web1=10.0.0.1 && ${member} && pawl token add worker --grant 'worker:run@*' --out token`);
  copyFileSync(lan.path("web1", "/root/token"), lan.path("web2", "/root/token"));
  copyFileSync(lan.path("web1", "/var/lib/pawl/tls/ca.pem"), lan.path("web2", "/root/ca.pem"));
  const worker = "pawl worker install --join https://10.0.0.1:7500 --token-file token --ca-file ca.pem";
  await killDuringRun("web2", `${worker} --container --container-socket /run/engine.sock`);
  await killDuringRun("web1", `pawl cluster init --set container.enabled=true --set container.socket=/run/engine.sock && ${member}`);
});
