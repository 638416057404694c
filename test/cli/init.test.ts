// Tests `pawl cluster init`, and then tests `pawl install --from` on the folders that `init` creates. For tests with real nodes, see
// test/process/threemachines.test.ts.

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import {
  appendFileSync,
  chownSync,
  cpSync,
  existsSync,
  readFileSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { findConnection } from "../../src/cli/connection.ts";
import { planCertificates, planFrom, readFolder, type FolderPlan } from "../../src/cli/install/from-folder.ts";
import { planUninstall } from "../../src/cli/commands/install.ts";
import type { Config } from "../../src/config/config.ts";
import { NOW_MS, folder, ranWith, stillSystem, type Ran } from "./helpers.ts";
import { FakeMachine } from "./fake-machine.ts";

const THREE = ["web1=10.0.0.1", "web2=10.0.0.2", "web3=10.0.0.3"];
const MAIL = ["--email-url", "smtp://pawl:it's$ecret@mail.example.com", "--email-from", "Pawl <pawl@example.com>"];
const LATER_MS = NOW_MS + 60_000;

type Admin = { readonly home: string; readonly out: string; init(...words: string[]): Promise<Ran>; read(path: string): string };

async function adminOf(t: TestContext, ...first: string[]): Promise<Admin> {
  const home = folder(t);
  const out = join(home, "cluster");
  const made = await ranWith(["cluster", "init", "--out", out, ...first], { env: { HOME: home } });
  assert.equal(made.code, 0, made.stderr);
  const system = { ...stillSystem, wallMs: () => LATER_MS };
  const init = (...words: string[]): Promise<Ran> => ranWith(["cluster", "init", ...words], { env: { HOME: home }, system });
  return { home, out, init, read: (path) => readFileSync(join(out, path), "utf8") };
}

function machineOf(t: TestContext): FakeMachine {
  return new FakeMachine(t, { argv: ["/usr/bin/node", "/usr/lib/pawl"], isPacked: false });
}

async function installFrom(machine: FakeMachine, from: string, isSettled = false): Promise<FolderPlan> {
  const plan = await planFrom("systemd", readFolder(from, LATER_MS), machine, async () => isSettled);
  for (const step of plan.steps) step.run();
  plan.finish();
  return plan;
}

test("each machine gets a private folder without the CA's key, and commands find the cluster", async (t) => {
  const { home, out, read } = await adminOf(t, ...THREE, ...MAIL, "--shell");
  assert.deepEqual(readdirSync(join(out, "web2")), ["admin.token", "ca.pem", "environment", "node-key.pem", "node.pem", "pawl.toml"]);
  assert.deepEqual(
    [out, join(out, "web2")].map((path) => statSync(path).mode & 0o777),
    [0o700, 0o700],
  );
  const { config, server, jobsUser } = readFolder(join(out, "web2"), NOW_MS);
  assert.deepEqual([server, jobsUser, config.email?.server.login?.password], ["https://10.0.0.2:7500", "pawl-jobs", "it's$ecret"]);
  assert.doesNotMatch(read("web2/pawl.toml"), /ecret/);
  const { servers, token, ca } = findConnection({}, { HOME: home, PAWL_SERVICE_ROOT: home });
  assert.deepEqual([servers.length, `${token}\n`, ca], [3, read("web2/admin.token"), read("web2/ca.pem")]);
});

test("host names and IPv6 addresses work", async (t) => {
  const { out } = await adminOf(t, "a=A.example.com", "b=[fd00::2]", "c=fd00:0::3", "--api-port", "8500");
  const named = readFolder(join(out, "a"), NOW_MS);
  assert.deepEqual([named.server, named.config.peer.host], ["https://a.example.com:8500", "0.0.0.0"]);
  assert.equal(readFolder(join(out, "c"), NOW_MS).server, "https://[fd00::3]:8500");
});

test("init never makes a second cluster by accident (I1)", async (t) => {
  const admin = await adminOf(t, ...THREE);
  const { home, out } = admin;
  const identity = (): string[] => ["ca-key.pem", "admin.token", "web1/node.pem"].map((path) => admin.read(path));
  const before = identity();
  rmSync(join(out, "web3"), { recursive: true });
  assert.match((await admin.init(...THREE.toReversed())).stdout, /^Updated the folders of web3 /);
  assert.equal(readFolder(join(out, "web3"), LATER_MS).tls.ca, admin.read("ca.pem"));
  const other = ["--out", join(home, "other")];
  for (const words of [[...THREE, ...other], [...THREE, ...other, "--name", "b"], ["web1=10.0.0.9"], [...THREE, "--api-port", "8500"]]) {
    assert.equal((await admin.init(...words)).code, 1, words.join(" "));
  }
  assert.deepEqual([identity(), readdirSync(home)], [before, [".pawl", "cluster"]]);
  renameSync(out, join(home, "moved"));
  assert.match((await admin.init(...THREE)).stderr, /which is gone; if you moved it, name it with --out/);
  assert.equal((await admin.init("--out", join(home, "moved"))).code, 0);
  assert.equal((await admin.init("s=10.1.0.1", "--name", "staging", ...other)).code, 0);
  assert.throws(() => findConnection({}, { HOME: home, PAWL_SERVICE_ROOT: home }), /found 2 clusters.* pawl in .* staging in /);
});

test("wrong arguments are refused, and nothing is written", async (t) => {
  const home = folder(t);
  const cases: readonly (readonly [readonly string[], RegExp])[] = [
    [[], /name the machines/],
    [["web1"], /expected NAME=ADDRESS/],
    [["../a=10.0.0.1"], /name must have/],
    [["a="], /IP address or host name/],
    [["a=10.0.0.1:7500"], /leave out the port/],
    [["a=10.0.0.300"], /IP address/],
    [["a=0.0.0.0"], /IP address/],
    [["a=10.0.0.1", "A=10.0.0.2"], /two machines have the name a/],
    [["a=10.0.0.1", "b=10.0.0.1"], /the address 10/],
    [["a=127.0.0.1", "b=10.0.0.2"], /can't reach a/],
    [["ca.pem=10.0.0.1"], /can't end in/],
    [["--renew"], /no cluster to renew/],
    [[...THREE, "--email-url", "smtp://h"], /both/],
    [[...THREE, "--email-url", "smtp://u@h", "--email-from", "a@b.c"], /no password/],
    [[...THREE, "--api-port", "80"], /1024/],
    [[...THREE, "--name", "a b"], /--name/],
  ];
  for (const [words, message] of cases) {
    const { code, stderr } = await ranWith(["cluster", "init", "--out", join(home, "c"), ...words], { env: { HOME: home } });
    assert.deepEqual([code, message.test(stderr)], [2, true], `${words.join(" ")}: ${stderr}`);
  }
  assert.deepEqual(readdirSync(home), []);
});

test("a renewal needs no restart, keeps edits, and is not undone by an old folder", async (t) => {
  const admin = await adminOf(t, ...THREE, ...MAIL);
  const [machine, web1, old] = [machineOf(t), join(admin.out, "web1"), join(admin.home, "old")];
  assert.equal((await installFrom(machine, web1)).start, "start");
  const secret = ["/etc/pawl/environment", "/etc/pawl/admin.token", "/var/lib/pawl/tls/node-key.pem"];
  assert.deepEqual(
    secret.map((path) => statSync(machine.path(path)).mode & 0o777),
    [0o600, 0o600, 0o600],
  );
  assert.deepEqual((await installFrom(machine, web1)).steps, []);
  cpSync(web1, old, { recursive: true });
  appendFileSync(machine.path("/etc/pawl/pawl.toml"), "# mine\n");
  assert.equal((await admin.init("--renew")).code, 0);
  const { start, hasNewCertificates, left } = await installFrom(machine, web1);
  assert.deepEqual([start, hasNewCertificates, left], [undefined, true, ["Kept your changes to /etc/pawl/pawl.toml."]]);
  assert.deepEqual((await installFrom(machine, old)).steps, []);
  assert.equal(machine.read("/var/lib/pawl/tls/node.pem"), admin.read("web1/node.pem"));
});

test("changed settings restart the service, and never overwrite an edit (R2)", async (t) => {
  const admin = await adminOf(t, ...THREE);
  const [machine, web1] = [machineOf(t), join(admin.out, "web1")];
  await installFrom(machine, web1);
  assert.match((await admin.init("--shell")).stdout, /^Changed the settings/);
  assert.equal((await installFrom(machine, web1)).start, "restart");
  assert.match(machine.read("/etc/systemd/system/pawl.service") ?? "", /^AmbientCapabilities=/m);
  appendFileSync(machine.path("/etc/pawl/pawl.toml"), "# mine\n");
  await admin.init(...MAIL);
  await assert.rejects(installFrom(machine, web1), /pawl\.toml has changes that installing would overwrite/);
  appendFileSync(join(admin.out, "web3", "pawl.toml"), "# mine\n");
  assert.match((await admin.init("--no-shell")).stderr, /web3\/pawl\.toml has been edited/);
  assert.match(admin.read("web1/pawl.toml"), /\[shell\]/);
});

test("a longer grace period updates the service, unless that was edited", async (t) => {
  const admin = await adminOf(t, ...THREE);
  const [plain, edited, web1, unit] = [machineOf(t), machineOf(t), join(admin.out, "web1"), "/etc/systemd/system/pawl.service"];
  for (const machine of [plain, edited]) await installFrom(machine, web1);
  appendFileSync(edited.path(unit), "# mine\n");
  appendFileSync(join(web1, "environment"), "PAWL_NODE_GRACE_SECONDS=90\n");
  await installFrom(plain, web1);
  assert.match(plain.read(unit) ?? "", /^TimeoutStopSec=125$/m);
  assert.ok((await installFrom(edited, web1)).left.includes(`Kept your changes to ${unit}.`));
});

test("an install whose service didn't start is completed by the next one, with other settings too (R3)", async (t) => {
  const admin = await adminOf(t, ...THREE);
  const [machine, web1] = [machineOf(t), join(admin.out, "web1")];
  for (const step of (await planFrom("systemd", readFolder(web1, LATER_MS), machine)).steps) step.run();
  assert.equal((await planFrom("systemd", readFolder(web1, LATER_MS), machine)).start, "restart");
  await admin.init("--shell");
  assert.equal((await installFrom(machine, web1)).isFirst, true);
  assert.equal(machine.read("/etc/pawl/pawl.toml"), admin.read("web1/pawl.toml"));
});

test("a folder of another machine or cluster is refused before anything is changed (R1)", async (t) => {
  const [{ out }, other] = [await adminOf(t, ...THREE), await adminOf(t, ...THREE)];
  const machine = machineOf(t);
  await assert.rejects(installFrom(machine, join(out, "web2")), /is for web2 at 10\.0\.0\.2, but this machine is web1/);
  await assert.rejects(installFrom(machine, out), /the whole cluster's folder/);
  assert.deepEqual([readdirSync(machine.path("/")), machine.ran], [["run"], []]);
  await installFrom(machine, join(out, "web1"));
  await assert.rejects(installFrom(machine, join(other.out, "web1")), /belongs to a different cluster/);
  const single = machineOf(t);
  single.put("/var/lib/pawl/identity.json", '{"cluster":"pawl","node":"web1","incarnation":1}');
  await assert.rejects(installFrom(single, join(out, "web1")), /belongs to a different cluster/);
});

test("uninstall keeps the data unless asked to purge it", async (t) => {
  const machine = machineOf(t);
  await installFrom(machine, join((await adminOf(t, ...THREE)).out, "web1"));
  const paths = ["/etc/systemd/system/pawl.service", "/etc/pawl", "/var/lib/pawl"];
  for (const [purge, expected] of [
    [false, [false, true, true]],
    [true, [false, false, false]],
  ] as const) {
    for (const step of planUninstall(machine, purge).steps) step.run();
    assert.deepEqual(
      paths.map((path) => existsSync(machine.path(path))),
      expected,
    );
  }
  assert.ok(machine.ran.includes("systemctl disable --now pawl"));
});

test("a purge reports symlinked data, and leaves it in place", (t) => {
  const machine = machineOf(t);
  machine.put("/mnt/disk/identity.json", "");
  machine.put("/var/lib/other", "");
  symlinkSync(machine.path("/mnt/disk"), machine.path("/var/lib/pawl"));
  const { steps, kept } = planUninstall(machine, true);
  for (const step of steps) step.run();
  const left = ["/var/lib/pawl", "/mnt/disk/identity.json"].map((path) => machine.has(path));
  assert.deepEqual([kept, left], [[realpathSync(machine.path("/mnt/disk"))], [false, true]]);
});

test("the installed program belongs to whoever installs it, and only certificates become readable by all", async (t) => {
  const source = join(folder(t), "pawl");
  writeFileSync(source, "program");
  if (process.getuid?.() === 0) chownSync(source, 1234, 1234);
  const machine = new FakeMachine(t, { argv: [source] });
  const from = join((await adminOf(t, ...THREE)).out, "web1");
  const ca = readFileSync(join(from, "ca.pem"), "utf8");
  machine.put("/var/lib/pawl/tls/ca.pem", `${ca}root:secret\n`);
  await installFrom(machine, from);
  assert.deepEqual([statSync(machine.path("/usr/local/bin/pawl")).uid, machine.read("/etc/pawl/ca.pem")], [process.getuid?.(), ca]);
});

test("job permissions are kept when init runs again", async (t) => {
  const admin = await adminOf(t, ...THREE, "--shell-user", "anna", "--http-allow-addresses", "127.0.0.1/32");
  assert.equal((await admin.init("--renew")).code, 0);
  assert.match(admin.read("web1/pawl.toml"), /allow_addresses = \["127.0.0.1\/32"\].*enabled = true\nuser = "anna"/s);
  await assert.rejects(installFrom(machineOf(t), join(admin.out, "web1")), /no user anna/);
  assert.equal((await admin.init("--shell-user", 'a"b')).code, 2);
});

test("adding, moving and removing a machine updates every member list, even in an edited file", async (t) => {
  const admin = await adminOf(t, ...THREE, "--shell");
  const untouched = (): string[] => ["web2/node.pem", "admin.token"].map((path) => admin.read(path));
  const clusterOf = (id: string): readonly unknown[] => {
    const {
      config: { cluster },
      server,
    } = readFolder(join(admin.out, id), LATER_MS);
    return [server, cluster.join, cluster.members.map((member) => member.id).join()];
  };
  const before = untouched();
  appendFileSync(join(admin.out, "web2", "pawl.toml"), "# mine\n");
  assert.match((await admin.init("--add", "web4=10.0.0.4")).stdout, /^ {2}pawl cluster deploy/m);
  assert.match((await admin.init("--add", "web4=10.0.0.4")).stdout, /already exists .* nothing changed/);
  assert.equal((await admin.init("--move", "web3=10.0.0.13")).code, 0);
  assert.match(new X509Certificate(admin.read("web3/node.pem")).subjectAltName ?? "", /10\.0\.0\.13/);
  assert.match((await admin.init("--remove", "web1")).stdout, /^Deleted the folder of web1.*pawl cluster remove web1/);
  assert.deepEqual(clusterOf("web4"), ["https://10.0.0.4:7500", true, "web2,web3,web4"]);
  assert.deepEqual(clusterOf("web3"), ["https://10.0.0.13:7500", false, "web2,web3,web4"]);
  assert.deepEqual(untouched(), before);
  assert.match(admin.read("web2/pawl.toml"), /^(?!.*web1).*10\.0\.0\.13.*web4.*# mine\n$/s);
  rmSync(join(admin.out, "web2", "pawl.toml"));
  const { servers } = findConnection({}, { HOME: admin.home, PAWL_SERVICE_ROOT: admin.home });
  assert.deepEqual(
    servers,
    [2, 13, 4].map((last) => `https://10.0.0.${last}:7500`),
  );
  assert.equal((await admin.init("--no-shell", "--renew")).code, 0);
  assert.deepEqual([existsSync(join(admin.out, "web1")), admin.read("web4/pawl.toml").includes("[shell]")], [false, false]);
});

test("--set reaches all machines or the named ones, and keeps passwords out of pawl.toml", async (t) => {
  const login = ["issuer=https://login.example.com", "client_id=pawl", "dashboard_url=https://a.example.com", 'client_secret=$e"c= #'];
  const admin = await adminOf(t, ...THREE, ...MAIL, ...login.flatMap((each) => ["--set", `login.${each}`]));
  const configs = (): Config[] => ["web1", "web2"].map((id) => readFolder(join(admin.out, id), LATER_MS).config);
  const workers = (): string[] => configs().map(({ worker }) => `${worker.slots} ${worker.tags.join()}`);
  assert.equal((await admin.init("--set", "worker.slots=7", "--set", "email.inbox=/tmp/a\\b")).code, 0);
  assert.doesNotMatch((await admin.init("--only", "web2", "--set", "worker.slots=8", "--set", "worker.tags=gpu,eu")).stdout, /web1/);
  assert.match((await admin.init(...THREE, "--set", "worker.tags=gpu,eu", "--only", "web2")).stdout, /already exists/);
  assert.match((await admin.init("--unset", "worker.slots", "--only", "web1")).stderr, /worker\.slots is set for all machines/);
  assert.deepEqual(workers(), ["7 ", "8 gpu,eu"]);
  assert.equal((await admin.init("--unset", "worker.slots")).code, 0);
  assert.deepEqual(workers(), ["100 ", "100 gpu,eu"]);
  assert.deepEqual(
    configs().map((config) => config.login?.clientSecret),
    ['$e"c= #', '$e"c= #'],
  );
  assert.doesNotMatch(admin.read("web1/pawl.toml"), /secret/);
});

test("init lists the machines whose files changed", async (t) => {
  const admin = await adminOf(t, ...THREE);
  const listed = ({ stdout }: Ran): string => stdout.match(/(?<= web)\d/g)?.join("") ?? "";
  const env = { HOME: admin.home, PAWL_EMAIL_URL: "smtp://mail.example.com", PAWL_EMAIL_FROM: "pawl@example.com" };
  assert.equal(listed(await ranWith(["cluster", "init"], { env })), "123");
  assert.equal(listed(await admin.init("--only", "web2", "--set", "worker.slots=8")), "2");
  assert.equal(listed(await admin.init("--unset", "worker.slots")), "2");
  writeFileSync(join(admin.out, "admin.token"), "0123456789abcdefg\n");
  assert.equal(listed(await admin.init()), "123");
  assert.equal(listed(await admin.init()), "");
});

test("wrong changes are refused without repeating a password, and nothing is written", async (t) => {
  const admin = await adminOf(t, ...THREE);
  const before = admin.read("cluster.json");
  const cases: readonly (readonly [string, RegExp])[] = [
    ["--add web1=10.0.0.1", /already has a folder/],
    ["--add WEB1=10.0.0.4", /use --move/],
    ["--add web4=10.0.0.2", /address of web2/],
    ["--add web4=127.0.0.1", /can't reach web4/],
    ["--move web9=10.0.0.9", /no machine web9/],
    ["--remove ..", /no machine \.\./],
    ["--remove web1 --add web1=10.0.0.1", /separate commands/],
    ["--remove web1 --remove web2 --remove web3", /only machine/],
    ["--set worker.slots=0", /--set worker\.slots: expected an integer.*use worker\.slots=100/],
    ["--set worker.slots", /needs a value/],
    ["--set shell.user=x", /use --shell-user/],
    ["--set node.id=x", /can't change node\.id/],
    ["--unset slots", /got "slots"/],
    ["--set http.ca_file=ca.pem", /absolute path/],
    ["--set login.client_secret=hunter'2", /single quote/],
    ["--set login.client_secret:hunter2", /expected a setting/],
    ["--set login.client_secret=hunter\n2", /control character/],
    ["--set worker.slots=1 --unset worker.slots", /both --set and --unset/],
    ["--set login.issuer=https://login.example.com", /login\.client_id/],
    ["--set login.client_id=pawl --only web1", /login\.issuer/],
    ["--only web1", /needs --set/],
    ["--only web9 --set worker.slots=1", /no machine web9/],
    ["--name other --add a=10.0.0.9", /no cluster/],
  ];
  for (const [words, message] of cases) {
    const { code, stderr } = await admin.init(...words.split(" "));
    assert.deepEqual([code > 0, message.test(stderr), stderr.includes("hunter")], [true, true, false], `${words}: ${stderr}`);
  }
  assert.equal(admin.read("cluster.json"), before);
});

test("a new admin token also reaches a folder that was put together by hand", async (t) => {
  const admin = await adminOf(t, ...THREE);
  cpSync(join(admin.out, "web1"), join(admin.out, "web4"), { recursive: true });
  writeFileSync(join(admin.out, "admin.token"), "0123456789abcdefg\n");
  assert.equal((await admin.init()).code, 0);
  assert.deepEqual([admin.read("web1/admin.token"), admin.read("web4/admin.token")], ["0123456789abcdefg\n", "0123456789abcdefg\n"]);
});

test("--certificates leaves everything else for a later install", async (t) => {
  const admin = await adminOf(t, "web1=127.0.0.1");
  const [machine, web1] = [machineOf(t), join(admin.out, "web1")];
  const planned = (): Promise<FolderPlan> => planCertificates("systemd", readFolder(web1, LATER_MS), machine);
  await assert.rejects(planned(), /no node is installed/);
  await installFrom(machine, web1);
  assert.doesNotMatch((await admin.init("--shell", "--renew")).stdout, /--certificates/);
  assert.match((await admin.init("--renew")).stdout, /install --from \S*web1 --certificates/);
  const plan = await planned();
  for (const step of plan.steps) step.run();
  plan.finish();
  assert.deepEqual([plan.start, machine.read("/var/lib/pawl/tls/node.pem")], [undefined, admin.read("web1/node.pem")]);
  assert.doesNotMatch(machine.read("/etc/pawl/pawl.toml") ?? "", /shell/);
  assert.equal((await installFrom(machine, web1)).start, "restart");
});

test("a new member list needs no restart, keeps edits, and never changes who votes (R4)", async (t) => {
  const admin = await adminOf(t, ...THREE);
  const [machine, web1] = [machineOf(t), join(admin.out, "web1")];
  const installed = (): string | undefined =>
    machine
      .read("/etc/pawl/pawl.toml")
      ?.match(/\d+(?=:7600)|mine/g)
      ?.join();
  await admin.init("--add", "web4=10.0.0.4");
  await installFrom(machine, web1);
  assert.equal(installed(), "1,2,3");
  machine.put("/var/lib/pawl/identity.json", '{"cluster":"pawl","node":"web1","incarnation":1}');
  appendFileSync(machine.path("/etc/pawl/pawl.toml"), "# mine\n");
  await admin.init("--remove", "web2", "--move", "web3=10.0.0.13");
  assert.deepEqual([(await installFrom(machine, web1)).start, installed()], [undefined, "1,2,13,mine"]);
  assert.deepEqual([(await installFrom(machine, web1, true)).start, installed()], [undefined, "1,13,4,mine"]);
});

test("init updates the member lists that an earlier version left out of date", async (t) => {
  const admin = await adminOf(t, ...THREE);
  const plan = JSON.parse(admin.read("cluster.json")) as { machines: object[] };
  const machines = plan.machines.slice(1).map((each) => ({ ...each, members: plan.machines }));
  writeFileSync(join(admin.out, "cluster.json"), JSON.stringify({ ...plan, machines }));
  assert.equal((await admin.init()).code, 0);
  assert.doesNotMatch(admin.read("web2/pawl.toml") + admin.read("cluster.json"), /web1/);
});

test("--replace-ca certifies the current machines, even if the old key is lost", async (t) => {
  const admin = await adminOf(t, ...THREE);
  const old = admin.read("ca.pem");
  await admin.init("--remove", "web1", "--move", "web3=10.0.0.13");
  rmSync(join(admin.out, "ca-key.pem"));
  assert.equal((await admin.init("--replace-ca")).code, 0);
  const certificate = new X509Certificate(admin.read("web3/node.pem"));
  assert.ok(certificate.verify(new X509Certificate(admin.read("new-ca.pem")).publicKey) && certificate.checkIP("10.0.0.13"));
  assert.deepEqual([admin.read("web3/ca.pem"), existsSync(join(admin.out, "web1"))], [admin.read("new-ca.pem") + old, false]);
});
