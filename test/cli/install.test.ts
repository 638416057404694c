// `pawl install` on fake machines, where a folder acts as "/" and commands are recorded instead of run.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseEnvFile } from "../../src/cli/install/service.ts";
import { loadConfig } from "../../src/config/config.ts";
import { folder, ranWith } from "./helpers.ts";
import { FakeMachine } from "./fake-machine.ts";

const UNIT = "/etc/systemd/system/pawl.service";

test("install creates a complete service with a valid config, and a second run changes nothing", async (t) => {
  const machine = new FakeMachine(t, { has: ["/run/systemd/system", "/usr/sbin/useradd"] });
  const stdout = await machine.install({ yes: true });
  assert.match(stdout, /systemctl daemon-reload && systemctl enable --now pawl\n.*\n.*pawl cluster status\n/);
  assert.deepEqual(machine.ran, ["useradd --system --user-group --home-dir /var/lib/pawl --shell /usr/sbin/nologin pawl"]);
  const made = ["/etc/pawl", "/etc/pawl/pawl.toml", "/etc/pawl/admin.token", UNIT];
  const modes = made.map((path) => statSync(machine.path(path)).mode & 0o777);
  assert.deepEqual(modes, [0o755, 0o644, 0o600, 0o644]);
  const flags = { "data-dir": machine.path("/data"), "auth-admin-token-file": machine.path("/etc/pawl/admin.token") };
  assert.equal(loadConfig({ file: machine.path("/etc/pawl/pawl.toml"), flags, env: {} }).cluster.name, "pawl");
  assert.ok(stdout.includes(readFileSync(machine.path(UNIT), "utf8").split("\n")[3] as string), "it shows what it writes");
  const again = await machine.install({});
  assert.deepEqual([/Already installed\. Next:/.test(again), again.includes("was kept")], [true, false]);
  assert.equal(machine.ran.length, 1);
});

test("an edited file is kept, and reported with a command to see the difference", async (t) => {
  const machine = new FakeMachine(t);
  const own = { "/etc/pawl/pawl.toml": "# mine", "/etc/pawl/admin.token": "mine", [UNIT]: "[Service]\n" };
  for (const [path, text] of Object.entries(own)) machine.put(path, text);
  const stdout = await machine.install({ yes: true });
  const difference = `pawl install --for systemd --print | diff ${UNIT} -`;
  assert.ok(stdout.includes(`${UNIT} was kept, but differs from the text above. To compare: ${difference}`));
  for (const [path, text] of Object.entries(own)) assert.equal(readFileSync(machine.path(path), "utf8"), text);
});

test("nothing is changed without a yes, nor without root (S1)", async (t) => {
  const machine = new FakeMachine(t);
  await assert.rejects(machine.install({}), /run it again with --yes/);
  await assert.rejects(machine.install({}, "n"), /nothing was changed/);
  const other = new FakeMachine(t, { isRoot: false });
  await assert.rejects(other.install({ yes: true }), /needs root; run it again with sudo/);
  for (const each of [machine, other]) assert.deepEqual([readdirSync(each.path("/")), each.ran], [["run"], []]);
  await machine.install({}, "y");
  assert.ok(existsSync(machine.path(UNIT)));
});

test("the unit starts a program that its user can reach", async (t) => {
  const source = join(folder(t), "pawl");
  writeFileSync(source, "the program");
  const copied = new FakeMachine(t, { argv: [source], has: ["/sbin/openrc-run", "/usr/local/bin"] });
  await copied.install({ yes: true });
  assert.equal(readFileSync(copied.path("/usr/local/bin/pawl"), "utf8"), "the program");
  assert.equal(statSync(copied.path("/usr/local/bin/pawl")).mode & 0o777, 0o755);
  assert.match(readFileSync(copied.path("/etc/init.d/pawl"), "utf8"), /"\$\{command:=\/usr\/local\/bin\/pawl\}"/);
  assert.deepEqual(
    copied.ran.map((line) => line.split(" ")[0]),
    ["addgroup", "adduser"],
  );
  const packages = new FakeMachine(t, { argv: ["/usr/bin/node", "/usr/lib/node_modules/pawl/bin/pawl"], isPacked: false });
  await packages.install({ yes: true });
  const unit = readFileSync(packages.path(UNIT), "utf8");
  assert.match(unit, /^ExecStart=\/usr\/bin\/node \/usr\/lib\/node_modules\/pawl\/bin\/pawl start /m);
  assert.doesNotMatch(unit, /MALLOC_ARENA_MAX/, "bin/pawl takes it for a sign that all else is set too");
  const lost = new FakeMachine(t, { argv: ["/home/anna/.nvm/node", "/home/anna/pawl/bin/pawl"], isPacked: false });
  await assert.rejects(lost.install({ yes: true }), /a service can't use \/home\/anna\/\.nvm\/node; install Pawl for all users/);
  await assert.rejects(new FakeMachine(t, { has: [] }).install({}), /this machine runs neither systemd nor OpenRC; choose one of --for/);
});

test("--print only prints the file, and an unknown kind is refused", async () => {
  const printed = await ranWith(["install", "--for", "openrc", "--print"]);
  assert.deepEqual([printed.code, printed.stderr, printed.stdout.startsWith("#!/sbin/openrc-run\n")], [0, "", true]);
  const wrong = await ranWith(["install", "--for", "launchd"]);
  const expected = "systemd, openrc, docker, kubernetes, grafana, prometheus";
  assert.deepEqual([wrong.code, wrong.stderr], [2, `pawl: --for: expected ${expected}, got "launchd"\n`]);
});

test("the OpenRC script takes the environment file literally, as commands do", async (t) => {
  const file = join(folder(t), "environment");
  const values = { A: "smtp://u:pa$word`id`;&@h", B: "Pawl <p@example.com>", C: "a$b", D: "last=one" };
  const text = `# NO=1\nA=${values.A}\n\n  B="${values.B}"\nexport C='${values.C}'\nD=${values.D}`;
  writeFileSync(file, text);
  const script = (await ranWith(["install", "--for", "openrc", "--print"])).stdout.replaceAll("/etc/pawl/environment", file);
  const printed = execFileSync("/bin/sh", ["-c", `${script}\nfor name in A B C D; do printenv $name; done`], { encoding: "utf8" });
  assert.equal(printed, `${Object.values(values).join("\n")}\n`);
  assert.deepEqual(parseEnvFile(text), values);
});
