// Tests `pawl cluster deploy` with real ssh, sshd, sudo and systemd. The manual's pages cover members, certificates and restores.
// To upgrade from a release instead of a copy of this build, set PAWL_TEST_RELEASED_EXECUTABLE (see test/released/README.md).

import assert from "node:assert/strict";
import { appendFileSync, copyFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test, type TestContext } from "node:test";
import type { Node } from "../../src/client/index.ts";
import { root } from "../docs/pages.ts";
import { ADMIN, Lan, lanObstacle } from "../support/lan/lan.ts";
import { SUDO_PASSWORD, startSshd, succeed } from "../support/lan/sshd.ts";
import { until } from "../support/processes.ts";
import { installed, noObstacle, requires } from "../support/requires.ts";

const executable = process.env["PAWL_TEST_EXECUTABLE"] || join(root, "dist.binary", "pawl");
const released = process.env["PAWL_TEST_RELEASED_EXECUTABLE"] || undefined;
const MACHINES = { web1: "10.0.0.1", web2: "10.0.0.2", web3: "10.0.0.3" };
const NAMES = Object.keys(MACHINES);
const INIT = "cluster init web1=10.0.0.1 web2=10.0.0.2 web3=10.0.0.3 --shell";
const DEPLOYED = /^Deployed\. 3 of 3 members are up\./m;

async function startMachines(t: TestContext): Promise<Lan | undefined> {
  if (!requires(t, noObstacle(lanObstacle()), ...["/usr/sbin/sshd", "ssh", "sudo", "openssl"].map(installed))) return undefined;
  const lan = new Lan();
  t.after(() => lan.stop());
  await lan.start(MACHINES);
  await startSshd(lan, MACHINES);
  copyFileSync(executable, lan.path(ADMIN, "/usr/local/bin/pawl"));
  return lan;
}

const admin = (lan: Lan, line: string, code = 0): Promise<string> => succeed(lan, ADMIN, line, code);
const deploy = (lan: Lan, flags = "", code = 0): Promise<string> => admin(lan, `pawl cluster deploy ${flags}`, code);
const onAll = (lan: Lan, line: string): Promise<string[]> => Promise.all(NAMES.map((name) => succeed(lan, name, line)));
const pids = (lan: Lan): Promise<string[]> => onAll(lan, "systemctl show -P MainPID pawl");

function read(lan: Lan, machine: string, path: string): string {
  return existsSync(lan.path(machine, path)) ? readFileSync(lan.path(machine, path), "utf8") : "";
}

async function drained(lan: Lan): Promise<string[]> {
  return (JSON.parse(await admin(lan, "pawl node ls --json")) as Node[]).filter(({ draining }) => draining).map((node) => node.node_id);
}

/** Waits for each machine's lock, which a killed deploy holds until its last command ends. */
async function assertNothingLeft(lan: Lan): Promise<void> {
  const left = "flock /run/pawl-deploy.lock find /run /tmp /root /usr/local -name '*pawl-deploy' -o -name '*.pem'";
  assert.deepEqual(await onAll(lan, left), ["", "", ""]);
}

/** Starts a deploy in its own process group. Returns its pid once it has printed `text`. */
async function deployUntil(lan: Lan, text: string): Promise<number> {
  const pid = Number(await admin(lan, "rm -f log; setsid pawl cluster deploy > log 2>&1 & echo $!"));
  await until(`the deploy prints "${text}"`, 60_000, () => read(lan, ADMIN, "/root/log").includes(text));
  return pid;
}

async function installWithPassword(lan: Lan): Promise<void> {
  await admin(lan, `mount -t devpts pts /dev/pts && pawl ${INIT}`);
  assert.match(await deploy(lan, "--only web1"), /The cluster starts when a majority/);
  await onAll(lan, "sed -i s/NOPASSWD/PASSWD/ /etc/sudoers");
  assert.match(await deploy(lan, "", 2), /sudo on web2 needs a password.*Nothing was changed/);
  const typed = ["wrong", SUDO_PASSWORD].map(
    (word, at) => `until [ "$(grep -c 'sudo password' screen)" -gt ${at} ]; do sleep 0.1; done; echo '${word}';`,
  );
  const screen = await admin(lan, `touch screen; { ${typed.join(" ")} } | script -qefc 'pawl cluster deploy' screen`);
  assert.match(screen, DEPLOYED);
  assert.deepEqual([screen.match(/(?<=password on )web\d/g), screen.includes(SUDO_PASSWORD)], [["web2", "web2"], false]);
  await onAll(lan, "sed -i s/PASSWD/NOPASSWD/ /etc/sudoers");
  assert.equal(await deploy(lan), "Nothing to do. 3 of 3 members are up.\n");
  await assertNothingLeft(lan);
}

/** The machine finishes the step by itself, and stays locked until then. */
async function killDuringRestart(lan: Lan): Promise<void> {
  lan.addCommand("web2", "hold", "echo yes > /tmp/held; until [ -e /tmp/release ]; do sleep 0.2; done");
  const overrides = "/etc/systemd/system/pawl.service.d";
  await succeed(lan, "web2", `mkdir ${overrides} && printf '[Service]\\nExecStartPre=/usr/local/bin/hold' > ${overrides}/hold.conf`);
  const pid = await deployUntil(lan, "web2  draining");
  await until("web2 is restarting", 60_000, () => read(lan, "web2", "/tmp/held") !== "");
  process.kill(-pid, "SIGKILL");
  await succeed(lan, "web1", "flock /run/pawl-deploy.lock true");
  assert.match(await deploy(lan, "", 1), /another deploy is working on web2/);
  await succeed(lan, "web2", `rm -r ${overrides} && touch /tmp/release`);
  await assertNothingLeft(lan);
}

async function interrupt(lan: Lan): Promise<void> {
  await admin(lan, "pawl job add --id long --node web2 -- sh -c 'echo run >> /tmp/long; until [ -e /tmp/finish ]; do sleep 0.2; done'");
  await until("the run has started", 30_000, () => read(lan, "web2", "/tmp/long") !== "");
  await admin(lan, "pawl node drain web3 --reason repair && pawl cluster init --set worker.slots=7 --only web2");
  const before = await pids(lan);
  assert.match(await deploy(lan, "--dry-run"), /^pawl node drain web2 .*\nweb2# pawl install --from \S+\npawl node resume web2\nThis was/);
  const first = await deployUntil(lan, "web2  draining");
  assert.match(await deploy(lan, "--only web3", 1), /another deploy is working on web1/);
  process.kill(-first, "SIGINT");
  await until("the deploy has stopped", 60_000, () => read(lan, ADMIN, "/root/log").includes("was interrupted"));
  assert.match(read(lan, ADMIN, "/root/log"), /^web1 +up +nothing\nweb2 +up +settings\nweb3 +up, drained +nothing$/m);
  assert.deepEqual(await pids(lan), before);
  await succeed(lan, "web2", "touch /tmp/finish");
  await killDuringRestart(lan);
  assert.deepEqual(await drained(lan), ["web2", "web3"]);
  await admin(lan, "pawl cluster init --set worker.slots=7 --only web3");
  assert.match(await deploy(lan), /web2 {2}caught up and resumed.*web3 {2}reconfigured.*web3 stays drained/s);
  assert.deepEqual([await drained(lan), (await pids(lan))[0], read(lan, "web2", "/tmp/long")], [["web3"], before[0], "run\n"]);
  await admin(lan, "pawl node resume web3");
}

async function failAndRepair(lan: Lan): Promise<void> {
  const before = await pids(lan);
  // Root can read this file, so the settings pass the check, but the node can't start with them.
  await onAll(lan, "install -m 600 /etc/pawl/ca.pem /etc/private-ca");
  await admin(lan, "pawl cluster init --no-shell --set http.ca_file=/etc/private-ca");
  const failed = await deploy(lan, "", 1);
  const broken = /^(web\d) +stopped, drained +settings$/m.exec(failed)?.[1] ?? assert.fail(failed);
  const others = NAMES.filter((name) => name !== broken);
  assert.match(await deploy(lan, `--only ${others.join()}`, 1), new RegExp(`isn't safe to restart web\\d while ${broken} is down`));
  await admin(lan, "pawl cluster init --shell --unset http.ca_file");
  assert.match(await deploy(lan), DEPLOYED);
  const after = await pids(lan);
  assert.deepEqual([NAMES.filter((_, at) => after[at] === before[at]), await drained(lan)], [others, []]);
  await succeed(lan, "web3", "systemctl stop sshd");
  assert.match(await deploy(lan, "", 5), /can't log in to web3 .*Connection refused\. Nothing was changed.* --only web1,web2/);
}

/** web3 is reached by its name, through a proxy. web2 has a sudo that records everything. */
async function companySettings(lan: Lan): Promise<void> {
  lan.addCommand(ADMIN, "connect", "exec bash -c 'exec 3<> /dev/tcp/10.0.0.3/22; cat <&3 & exec cat >&3'");
  await admin(lan, "printf 'Host web3\\nHostKeyAlias 10.0.0.3\\nProxyCommand connect\\n' >> .ssh/config");
  await succeed(lan, "web2", "echo 'Defaults requiretty' >> /etc/sudoers");
  assert.match(await deploy(lan, "--dry-run", 5), /must have a tty.*requiretty.*"By hand"/);
  await succeed(lan, "web2", "sed -i 's,requiretty,log_input\\,log_output\\,!compress_io\\,iolog_dir=/var/sudo-io,' /etc/sudoers");
  assert.match(await deploy(lan, "--ssh 'ssh -o PermitLocalCommand=yes -o LocalCommand=\"echo %n >> names\"'"), /^Nothing to do/);
  assert.equal(read(lan, ADMIN, "/root/names"), "web1\n10.0.0.2\nweb3\n");
  const log = await succeed(lan, "web2", "find /var/sudo-io -name 'std*' -exec cat {} +");
  const decoded = [...log.matchAll(/(?:^[A-Za-z\d+/=]{20,}\n)+|\S{40,}/gm)].map(([text]) => Buffer.from(text, "base64").toString());
  const token = read(lan, ADMIN, "/root/pawl-cluster/admin.token").trim();
  assert.match(log, /install --from/);
  for (const secret of [token, "PRIVATE KEY"]) assert.ok(![log, ...decoded].some((text) => text.includes(secret)), secret);
  await assertNothingLeft(lan);
  await admin(lan, "sed -i '/^Host web3/,$d' .ssh/config");
}

async function cutFollowers(lan: Lan): Promise<void> {
  const { leader_id: leader } = JSON.parse(await admin(lan, "pawl cluster status --json")) as { leader_id: string };
  const [[one = ""] = [], [other, address] = []] = Object.entries(MACHINES).filter(([name]) => name !== leader);
  await succeed(lan, one, `ip route add blackhole ${address}/32`);
  await admin(lan, `pawl cluster init --set worker.slots=9 --only ${leader}`);
  const warning = `${one} and ${other} can't reach each other, so the cluster wouldn't survive losing its leader`;
  await until("health warns", 60_000, async () => (await lan.type(ADMIN, "pawl cluster status --check")).text.includes(warning), 1_000);
  assert.match(await admin(lan, "pawl cluster status"), /losing its leader; run `journalctl -u pawl` on web/);
  const before = await pids(lan);
  await deployUntil(lan, `Waiting for ${one} to reach ${other}`);
  assert.deepEqual([await pids(lan), await drained(lan)], [before, []]);
  await succeed(lan, one, `ip route del blackhole ${address}/32`);
  await until("the deploy goes on", 60_000, () => DEPLOYED.test(read(lan, ADMIN, "/root/log")));
}

async function loseAllMachines(lan: Lan): Promise<void> {
  await onAll(lan, "systemctl stop pawl && rm -r /var/lib/pawl/*");
  const warning = /no machine has the data of the cluster \w+, so this starts an empty one[^]*pawl restore [^]*--resync web2,web3/;
  assert.match(await deploy(lan, "--dry-run"), warning);
  const answer = "until grep -q 'y/N' screen; do sleep 0.1; done; echo;";
  assert.match(
    await admin(lan, `: > screen; { ${answer} } | script -qefc 'pawl cluster deploy' screen`, 1),
    /no empty cluster was started/,
  );
  for (const flags of ["", "--json"])
    assert.match(await admin(lan, `pawl cluster deploy ${flags}`, 1), /delete \S*cluster-id to start over/);
  assert.deepEqual(await pids(lan), ["0\n", "0\n", "0\n"]);
  await admin(lan, "rm pawl-cluster/cluster-id");
  assert.match(await deploy(lan), DEPLOYED);
}

/** Each run appends to a ledger on its machine when it starts, and again when it ends. */
async function startLoad(lan: Lan): Promise<void> {
  const run = (name: string): string => `-- sh -c 'echo ${name} >> /tmp/started; sleep 0.4; echo ${name} >> /tmp/ended'`;
  for (const id of ["a", "b", "c"])
    await admin(lan, `./old job add --id ${id} --every 1s --overlap allow ${run(`${id}@$PAWL_SCHEDULED_AT`)}`);
  const submit = `./old job add --id once-$n ${run("$PAWL_JOB_ID")} && echo once-$n >> accepted`;
  lan.addCommand(ADMIN, "submit", `n=0; until [ -e enough ]; do n=$((n + 1)); ${submit}; sleep 0.5; done; echo yes > stopped`);
  await admin(lan, "setsid -f submit > /dev/null 2>&1");
}

async function checkLedger(lan: Lan): Promise<string> {
  const endMs = Date.now();
  await admin(lan, "touch enough");
  await until("the submissions have stopped", 60_000, () => read(lan, ADMIN, "/root/stopped") !== "");
  const ledger = (name: string): string[] => NAMES.flatMap((each) => read(lan, each, `/tmp/${name}`).match(/.+/g) ?? []).toSorted();
  const timesOf = (id: string): number[] => ledger("ended").flatMap((line) => (line.startsWith(`${id}@`) ? Date.parse(line.slice(2)) : []));
  const accepted = read(lan, ADMIN, "/root/accepted").match(/.+/g) ?? assert.fail("no job was accepted");
  await until("every accepted job has run", 30_000, () => accepted.every((id) => ledger("ended").includes(id)));
  await until("the schedules have continued", 30_000, () => ["a", "b", "c"].every((id) => timesOf(id).some((ms) => ms > endMs)));
  await admin(lan, "pawl cluster pause --wait 1m");
  assert.deepEqual(ledger("started"), [...new Set(ledger("ended"))], "every run started once, and finished");
  for (const id of ["a", "b", "c"]) {
    const gaps = timesOf(id).filter((ms, at, all) => at > 0 && ms - (all[at - 1] ?? 0) !== 1_000);
    assert.deepEqual(gaps, [], `${id} ran every second`);
  }
  return `${ledger("ended").length} runs, ${accepted.length} of them one-off jobs`;
}

describe("pawl cluster deploy", { concurrency: true }, () => {
  test("installs, continues after interruptions, stops at a failure, and repairs it", async (t) => {
    const lan = await startMachines(t);
    if (lan === undefined) return;
    await installWithPassword(lan);
    await interrupt(lan);
    await companySettings(lan);
    await cutFollowers(lan);
    await loseAllMachines(lan);
    await failAndRepair(lan);
  });

  test("upgrades under load without losing or repeating a run, and downgrades only when asked", async (t) => {
    const lan = await startMachines(t);
    if (lan === undefined) return;
    copyFileSync(released ?? executable, lan.path(ADMIN, "/root/old"));
    if (released === undefined) appendFileSync(lan.path(ADMIN, "/root/old"), "another build");
    await admin(lan, `./old ${INIT}`);
    assert.match(await deploy(lan), /^note: the folders have a different build/);
    await startLoad(lan);
    await admin(lan, "pawl cluster init");
    assert.match(await deploy(lan, "--only web2"), /web2 {2}upgraded and restarted.*web3 +up +executable/s);
    await admin(lan, "./old cluster init");
    assert.match(await deploy(lan, "", 1), /the folders have an older Pawl than web2\./);
    assert.match(await deploy(lan, "--downgrade"), /web2 {2}downgraded and restarted/);
    const held = (await admin(lan, "./old install --describe")).trim().split(" ")[1];
    await admin(lan, `pawl cluster init --set cluster.max_state_version=${held}`);
    assert.equal((await deploy(lan)).match(/upgraded and restarted/g)?.length, 3);
    assert.match(await admin(lan, "pawl cluster status"), /on web1, web2 and web3 holds the data at state version/);
    await admin(lan, "./old cluster init");
    assert.equal((await deploy(lan, "--downgrade")).match(/downgraded and restarted/g)?.length, 3);
    await admin(lan, "pawl cluster init --unset cluster.max_state_version");
    // On web3, someone has replaced the executable without restarting the node.
    copyFileSync(executable, lan.path("web3", "/usr/local/bin/next"));
    await succeed(lan, "web3", "mv /usr/local/bin/next /usr/local/bin/pawl");
    const text = await deploy(lan);
    const [, , last, ...rest] = text.match(/^web\d {2}(?:upgraded|saved)/gm) ?? [];
    assert.deepEqual([last?.endsWith("saved"), rest], [true, [last?.replace("saved", "upgraded")]], text);
    t.diagnostic(`${text}${await checkLedger(lan)}`);
    const hash = await admin(lan, "sha256sum < /usr/local/bin/pawl");
    assert.deepEqual(await onAll(lan, "sha256sum < /proc/$(systemctl show -P MainPID pawl)/exe"), [hash, hash, hash]);
    await admin(lan, "./old restore pawl-cluster/before-upgrade.pawl --paused --node-id copy --cluster-name copy --data-dir copy");
    await assertNothingLeft(lan);
    if (released === undefined) return;
    await admin(lan, "./old cluster init");
    assert.match(await deploy(lan, "--downgrade", 1), /every member has been upgraded/);
  });
});
