// Runs the example of reminders and campaigns on real processes, through edits, kills, outages and a DST change. The trial itself is in
// agenda/, and in Python, because its expectations come from dateutil and zoneinfo. PAWL_TEST_AGENDA=large plays a larger one.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { fakeTimeLibrary, noFakeClock } from "../chaos/fakeclock.ts";
import { pageAt } from "../docs/pages.ts";
import { django, grantsIn, programs, python, run, startPostgres } from "../python/django.ts";
import { TOKEN, freePorts, layOut, program, root } from "../support/processes.ts";
import { installed, linux, noObstacle, requires } from "../support/requires.ts";
import { SEED } from "../support/seeds.ts";

const EXAMPLE = "docs/examples/agenda";
const example = join(root, EXAMPLE);
/** `seconds` is the length of a window, `pause` the seconds between an editor's edits, and `rate` the messages a second. */
const size =
  process.env["PAWL_TEST_AGENDA"] === "large"
    ? { accounts: 4_000, events: 2_000, windows: 6, seconds: 60, pause: 0.02, rate: 100 }
    : { accounts: 150, events: 80, windows: 2, seconds: 20, pause: 0.15, rate: 30 };

test("the agenda", async (t) => {
  if (!requires(t, django, linux, installed("setpriv"), noObstacle(noFakeClock()))) return;
  const { HOST, USER } = await startPostgres(t, "--track_commit_timestamp=on");
  const env = { PGHOST: HOST, PGUSER: USER };
  await run([join(programs, "createdb"), "agenda"], example, env);

  await t.test("passes its own tests, and its migration is up to date", async () => {
    assert.match(await run([python, "manage.py", "test"], example, env), /Ran [1-9]\d* tests in .*\n\nOK\n/);
    await run([python, "manage.py", "makemigrations", "--check"], example, env);
  });

  await t.test(`sends each message under one key, or has a record of why not (PAWL_SEED=${SEED})`, async () => {
    const { nodes, folder } = await layOut(t, ["a"]);
    const [{ api, configFile } = assert.fail()] = nodes;
    const [webPort] = await freePorts(1);
    const setup = {
      seed: SEED,
      size,
      example,
      folder,
      node: [...program, "start", "--config", configFile],
      server: api,
      admin_token: TOKEN,
      grants: grantsIn(pageAt(`${EXAMPLE}/README.md`)),
      web_port: webPort,
      faketime: fakeTimeLibrary(),
    };
    const trial = [python, join(import.meta.dirname, "agenda", "trial.py"), JSON.stringify(setup)];
    const report = await run(["setpriv", "--pdeathsig", "KILL", ...trial], folder, env, size.windows * size.seconds * 15_000);
    t.diagnostic(report);
    assert.match(report, /^0 problems$/m);
  });
});
