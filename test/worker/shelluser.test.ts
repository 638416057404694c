// Tests commands that run as a different user than the node: their access, identity and results. Needs root to switch users.

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { accountOf } from "../../src/config/account.ts";
import type { RunContext, RunOutcome } from "../../src/worker/executor.ts";
import { shellExecutor } from "../../src/worker/shell.ts";
import { Cgroups } from "../../src/worker/shell/cgroups.ts";
import { Pipes } from "../../src/worker/shell/pipes.ts";
import { processTable } from "../../src/worker/shell/processes.ts";
import { linux, requires, rootUser } from "../support/requires.ts";
import { ProcessSystem } from "./fixtures.ts";
import { commandContext, journalIn } from "./shellparts.ts";

type CommandResult = { readonly outcome: RunOutcome; readonly stdout: string; readonly stderr: string };

/** Returns a function that runs commands as `nobody` with a fake data directory. Returns undefined unless run as root on Linux. */
function asNobody(t: TestContext): ((payload: object, more?: Partial<RunContext>) => Promise<CommandResult>) | undefined {
  if (!requires(t, linux, rootUser)) return undefined;
  const data = fs.mkdtempSync(path.join(os.tmpdir(), "pawl-shelluser-"));
  t.after(() => fs.rmSync(data, { recursive: true, force: true }));
  fs.writeFileSync(path.join(data, "admin.token"), "secret", { mode: 0o600 });
  fs.mkdirSync(path.join(data, "open"));
  fs.writeFileSync(path.join(data, "open", "rows"), "secret");
  const cgroups = Cgroups.tried();
  const account = { ...accountOf("nobody"), home: os.tmpdir() };
  const pipes = new Pipes(path.join(data, "pipes"), account);
  const shell = shellExecutor({ system: new ProcessSystem(), journal: journalIn(data), cgroups, account, table: processTable(), pipes });
  t.after(() => shell.close?.());
  return async (payload, more = {}) => {
    const made = commandContext({ env: { DATA: data, NODE: String(process.pid) }, ...payload }, more);
    return { outcome: await shell.run(made.context), stdout: made.text("stdout"), stderr: made.text("stderr") };
  };
}

test("a command of another user reads neither the node's files nor its environment, from whichever folder it starts", async (t) => {
  const run = asNobody(t);
  if (run === undefined) return;
  const refused = ['cat "$DATA/admin.token"', 'cat "$DATA/open/rows"', 'cat "/proc/$NODE/environ"', 'kill -0 "$NODE"'];
  for (const command of refused) {
    const { outcome, stdout, stderr } = await run({ command });
    assert.deepEqual([outcome.ok, stdout], [false, ""], command);
    assert.match(stderr, /denied|not permitted/i, command);
  }
  const { DATA } = JSON.parse((await run({ command: 'printf \'{"DATA":"%s"}\' "$DATA"' })).stdout) as { DATA: string };
  const inside = await run({ command: "cat rows", cwd: path.join(DATA, "open") });
  assert.deepEqual([inside.outcome.ok, inside.stdout], [false, ""], "the folder is entered as that user");
});

test("it has its own name, home and groups, and writes where it may", async (t) => {
  const run = asNobody(t);
  if (run === undefined) return;
  const { uid, gid } = accountOf("nobody");
  const who = await run({ command: 'echo "$(id -u) $(id -G) $USER $LOGNAME $HOME $PWD $PATH"; echo x > /dev/stderr', cwd: "~" });
  const paths = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
  assert.equal(who.stdout.trim(), `${uid} ${gid} nobody nobody ${os.tmpdir()} ${os.tmpdir()} ${paths}`);
  assert.deepEqual([who.outcome.ok, who.stderr], [true, "x\n"]);
  const kept = await run({ command: 'echo \'{"rows":3}\' > "$PAWL_RESULT"' }, { keepsResult: true });
  assert.deepEqual(kept.outcome, { ok: true, result: '{"rows":3}' });
  const nothing = await run({ command: "true" }, { keepsResult: true });
  assert.equal(nothing.outcome.ok, true);
  const taken = await run({ command: 'ln -s /etc/shadow "$PAWL_RESULT"' }, { keepsResult: true });
  assert.equal("result" in taken.outcome && taken.outcome.result !== undefined, false, "what it may not read is not read for it");
});

test("an unknown user and root are refused as the shell user", () => {
  assert.throws(() => accountOf("no-such-user-here"), { code: "config", message: "user no-such-user-here not found" });
  assert.throws(() => accountOf("root"), { code: "config", message: "user root has full access to this machine" });
});

test("results and checkpoints are closed to other users, and a link in a checkpoint's place is not followed", async (t) => {
  const run = asNobody(t);
  if (run === undefined) return;
  const folder = await run({ command: 'stat -c "%a %g" "$(dirname "$PAWL_CHECKPOINT")"' });
  assert.equal(folder.stdout, `1730 ${accountOf("nobody").gid}\n`);
  const plant = 'ln -s "$DATA/admin.token" "$(dirname "$PAWL_CHECKPOINT")/checkpoint-999" && printf %s "$DATA/admin.token"';
  const { stdout: target } = await run({ command: plant });
  const resumed = await run({ command: 'cat "$PAWL_CHECKPOINT"' }, { tokenCounter: 999, checkpoint: "17" });
  assert.deepEqual([resumed.stdout.trim(), fs.readFileSync(target, "utf8"), fs.statSync(target).uid], ["17", "secret", 0]);
});
