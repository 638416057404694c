// `pawl worker install` on fake machines, against a mock member. The steps in docs/workers.md are tested under real systemd.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync, chownSync, readFileSync, readdirSync, statSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { WebSocketServer } from "ws";
import { installWorker } from "../../src/cli/commands/install-worker.ts";
import { places, parseEnvFile } from "../../src/cli/install/service.ts";
import { output } from "../../src/cli/output.ts";
import type { WorkerOptions } from "../../src/workernode.ts";
import { folder, stillSystem } from "./helpers.ts";
import { FakeMachine } from "./fake-machine.ts";
import { requires, rootUser } from "../support/requires.ts";

const GOOD = "a-good-token-0123456789";
type Flags = Omit<WorkerOptions, "servers">;

class WorkerMachine extends FakeMachine {
  attaches = true;

  override hasUser(name = ""): boolean {
    return name === "root" || this.ran.some((line) => line.endsWith(` ${name}`) && /^(?:useradd|adduser)/.test(line));
  }

  override ask(argv: readonly string[] = []): string | undefined {
    if (argv[0] === "id") return argv[2] === "root" ? "0\n" : undefined;
    if (argv[0] === "journalctl") return "Starting pawl.service\npawl: web1 is the name of a member\n";
    return this.has(places.attached) ? "" : undefined;
  }

  override run(argv: readonly string[]): void {
    super.run(argv);
    if (argv.includes("start") && this.attaches) this.put(places.attached, "");
    if (argv.includes("stop")) this.remove(places.attached);
    if (argv[0] === "install") this.makeFolder(places.jobsHome, 0o750);
  }
}

async function setUp(t: TestContext, like: ConstructorParameters<typeof FakeMachine>[1] = {}) {
  const member = new WebSocketServer({
    host: "127.0.0.1",
    port: 0,
    verifyClient: ({ req }: { req: IncomingMessage }, done: (isGood: boolean, status: number, body: string) => void) => {
      done(req.headers.authorization?.startsWith(`Bearer ${GOOD}`) === true, 401, '{"type":"urn:pawl:problem:unauthorized"}');
    },
  });
  t.after(() => member.close());
  await once(member, "listening");
  const server = `http://127.0.0.1:${(member.address() as AddressInfo).port}`;
  const [source, tokenFile] = [join(folder(t), "pawl"), join(folder(t), "token")];
  writeFileSync(source, "the program");
  const machine = new WorkerMachine(t, { argv: [source], ...like });
  const install = async (flags: Flags = {}, token = GOOD, given = {}): Promise<string> => {
    writeFileSync(tokenFile, token);
    let stdout = "";
    const sink = { write: (text: string | Uint8Array) => (stdout += String(text)) };
    const env = { PAWL_SERVICE_ROOT: machine.path("/") };
    const io = { stdout: sink, stderr: sink, env, system: stillSystem, input: () => assert.fail("it asks nothing") };
    await installWorker({ server, tokenFile, ...given }, flags, { io, out: output(io) }, machine);
    return stdout;
  };
  return { machine, server, install, text: (path: string) => readFileSync(machine.path(path), "utf8") };
}

test("a worker service is installed, is unchanged by a second run, and restarts for new flags or a new token", async (t) => {
  const { machine, server, install, text } = await setUp(t);
  const flags = { shell: true, http: false, tags: ["a", "b"], graceMs: 600_000 };
  assert.match(await install(flags), /^Installed and started the worker .*\nShell jobs run as the user pawl-jobs\.\n.* has joined/);
  assert.deepEqual(parseEnvFile(text(places.workerOptions)), {
    PAWL_SERVER: server,
    PAWL_WORKER_NAME: machine.nodeId,
    PAWL_WORKER_TAGS: "a,b",
    PAWL_WORKER_SHELL_USER: "pawl-jobs",
    PAWL_WORKER_HTTP: "false",
    PAWL_WORKER_GRACE: "600s",
  });
  assert.deepEqual([text(places.program), statSync(machine.path(places.workerToken)).mode & 0o777], ["the program", 0o600]);
  assert.match(text(places.unit), /^TimeoutStopSec=635$[^]*^AmbientCapabilities=/m);
  const before = machine.ran.length;
  assert.match(await install(flags), /is already installed/);
  assert.equal(machine.ran.length, before);
  assert.match(await install(flags, `${GOOD}2`), /^Restarted/);
  assert.deepEqual(
    machine.ran.slice(before).map((line) => line.split(" ")[1]),
    ["stop", "daemon-reload", "enable", "start"],
  );
  assert.equal(text(places.workerToken), `${GOOD}2\n`);
  await install();
  assert.doesNotMatch(text(places.workerOptions), /TAGS|SHELL|HTTP/);
  assert.match(text(places.unit), /^TimeoutStopSec=55$[^]*^ProtectSystem=strict/m);
  machine.put(places.unit, `${text(places.unit)}# mine\n`);
  assert.match(await install({ slots: 2 }), /Kept your changes/);
  await assert.rejects(install(flags), /has changes that installing would overwrite/);
  await assert.rejects(machine.install({ yes: true }), /this machine runs a worker as a service/);
});

test("invalid options are rejected before the first change", async (t) => {
  const { machine, install } = await setUp(t);
  const refusals: readonly (readonly [Flags, RegExp])[] = [
    [{ exitWhenIdleMs: 1 }, /--exit-when-idle/],
    [{ name: "a b" }, /name: expected/],
    [{ graceMs: 7_200_000 }, /grace: expected/],
    [{ tags: ["x".repeat(65)] }, /tags: expected/],
    [{ tags: ["a'\nb"] }, /quotes/],
    [{ httpAllowAddresses: ["x"] }, /"x"/],
    [{ shell: true, shellUser: "root" }, /can read the worker's token/],
    [{ shell: true, shellUser: "pawl" }, /can read/],
    [{ shell: true, shellUser: "bob" }, /--shell-user: this machine has no user bob/],
    [{ container: true }, /there is no socket/],
    [{ plugins: [{ type: "a", module: "/opt/a.js" }] }, /not found/],
  ];
  for (const [flags, message] of refusals) await assert.rejects(install(flags), message);
  await assert.rejects(install({}, "another-token-0123456789"), { code: "unauthorized" });
  await assert.rejects(install({}, GOOD, { tokenFile: undefined }), /--token-file is required/);
  assert.deepEqual([readdirSync(machine.path("/")), machine.ran], [["run"], []]);
  await assert.rejects((await setUp(t, { isRoot: false })).install(), /needs root/);
  await machine.install({ yes: true });
  await assert.rejects(install(), /a node is installed on this machine/);
});

test("install fails if the worker can't attach", async (t) => {
  const { machine, install } = await setUp(t);
  machine.attaches = false;
  await assert.rejects(install({ name: "web1" }), /web1 is installed, but hasn't joined the cluster: web1 is the name of a member/);
});

test("with --container, the service gets the socket's group", async (t) => {
  if (!requires(t, rootUser)) return;
  const { machine, install, text } = await setUp(t);
  const socket = machine.path("/run/d.sock");
  const engine = createServer().listen(socket);
  t.after(() => engine.close());
  await once(engine, "listening");
  chmodSync(machine.path("/"), 0o755);
  chmodSync(socket, 0o660);
  const flags = { container: { socket: "/run/d.sock", capabilities: ["CHOWN", "SETUID"] } };
  await assert.rejects(install(flags), /give a group other than root access/);
  chownSync(socket, 0, 987);
  await install(flags);
  assert.match(text(places.unit), /^SupplementaryGroups=987$/m);
  assert.match(text(places.workerOptions), /^PAWL_WORKER_CONTAINER_CAPABILITIES=.?CHOWN,SETUID/m);
  await assert.rejects(install({ container: { ...flags.container, capabilities: ["CHOWM"] } }), /container-capabilities: .* "CHOWM"/);
});

test("the OpenRC script passes the options and honors the grace period", async (t) => {
  const { machine, install, text } = await setUp(t, { has: ["/sbin/openrc-run"] });
  await install({ tags: ["a $b"], graceMs: 60_000 });
  const script = text(places.initScript).replaceAll("/etc/pawl", machine.path("/etc/pawl"));
  const printed = execFileSync("/bin/sh", ["-c", `${script}\nprintenv PAWL_WORKER_TAGS; echo $retry $command_user`], { encoding: "utf8" });
  assert.equal(printed, "a $b\nTERM/95/KILL/5 pawl:pawl\n");
  await assert.rejects(machine.install({ yes: true }), /this machine runs a worker as a service/);
});
