// A member's service lets it use its whole grace period.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { formFor, readFolder } from "../../src/cli/install/from-folder.ts";
import { planInstall } from "../../src/cli/install/plan.ts";
import { places } from "../../src/cli/install/service.ts";
import { FakeMachine } from "./fake-machine.ts";
import { NOW_MS, folder, ranWith } from "./helpers.ts";

const program = { argv: ["/usr/bin/node", "/usr/lib/pawl"], isPacked: false };

test("the stop timeout follows the grace period in a cluster's folder", async (t) => {
  const home = folder(t);
  const machine = new FakeMachine(t, program);
  const words = ["cluster", "init", "here=127.0.0.1", "--out", join(home, "cluster"), "--set", "node.grace_seconds=120"];
  assert.equal((await ranWith(words, { env: { HOME: home } })).code, 0);
  const settings = readFolder(join(home, "cluster", "here"), NOW_MS);
  assert.match(formFor("systemd", settings, machine).text, /^TimeoutStopSec=155$/m);
  assert.match(formFor("openrc", settings, machine).text, /retry:=TERM\/155\//);
});

test("without a folder, it follows the machine's settings, unless they are invalid", (t) => {
  for (const [file, text, seconds] of [
    [places.settings, "[node]\ngrace_seconds = 60\n", 95],
    [places.environment, "PAWL_NODE_GRACE_SECONDS=90\n", 125],
    [places.settings, "[node\n", 45],
  ] as const) {
    const machine = new FakeMachine(t, program);
    machine.write(file, text, 0o644);
    assert.match(planInstall("systemd", machine).form.text, new RegExp(`^TimeoutStopSec=${seconds}$`, "m"));
  }
});
