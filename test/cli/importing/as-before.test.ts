// An imported job runs on the machine, as the user and in the time zone that it had, and only once. Otherwise it is refused.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { createApi } from "../../../src/api/server.ts";
import { FakeBackend } from "../../api/fakebackend.ts";
import { TOKEN, TestSystem } from "../../api/harness.ts";
import { ranWith } from "../helpers.ts";

/** `users` says as whom each node runs commands. */
async function cluster(t: TestContext, users: Readonly<Record<string, string | undefined>> = {}) {
  const backend = new FakeBackend();
  const node = { state: "up", session: 1, slots: 1, running: 0, tags: [] } as const;
  backend.nodes.push({ ...node, nodeId: "api", types: ["http"] });
  for (const [nodeId, shellUser] of Object.entries(users)) backend.nodes.push({ ...node, nodeId, types: ["shell"], shellUser });
  const api = await createApi({ backend, token: TOKEN, listen: { host: "127.0.0.1", port: 0 }, system: new TestSystem(), logger: false });
  t.after(() => api.close());
  const env = { PAWL_SERVER: await api.listen(), PAWL_TOKEN: TOKEN };
  const bring = async (input: string, ...flags: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await ranWith(["job", "import", "-", ...flags], { env, input });
    return `${stdout}${stderr}exit ${code}`;
  };
  return { backend, bring };
}

function timer(triggers: string, service = ""): string {
  const folder = "# /etc/systemd/system";
  return `${folder}/a.timer\n[Timer]\n${triggers}\n\n${folder}/a.service\n[Service]\nExecStart=/bin/a\n${service}\n`;
}

test("a machine's own file needs a place if several nodes run commands", async (t) => {
  const { backend, bring } = await cluster(t, { web1: "root", web2: "root" });
  const ofelia = '[job-local "a"]\nschedule = @daily\ncommand = /bin/a\n';
  for (const file of ["@daily /bin/a", "1 5 daily /bin/a", timer("OnCalendar=daily"), ofelia]) {
    assert.match(await bring(file), /several nodes could run it, so choose where: --node NAME.*--one-node.*\nexit 1$/);
    assert.equal(backend.jobs.size, 0);
    for (const flag of ["--one-node", "--every-node", "--node=web1", "--tag=node:web2"])
      assert.match(await bring(file, flag, "--dry-run"), /exit 0$/);
  }
  assert.match(await (await cluster(t, { web1: "root" })).bring("@daily /bin/a"), /^submitted 1\n/);
});

test("a job that names its user needs --run-as, unless commands run as that user", async (t) => {
  const { bring } = await cluster(t, { web1: "root", web2: "nobody", old: undefined });
  const line = "0 3 1 7 * nobody id -un";
  assert.match(await bring(line, "--node", "web1"), /it ran as nobody, but web1 runs commands as root; add --run-as root.*\nexit 1$/);
  assert.match(await bring(line, "--node", "old"), /can't tell who would run it/);
  assert.match(await bring(line, "--every-node"), /web1 runs commands as root/);
  assert.match(await bring(line, "--node", "web2", "--dry-run"), /exit 0$/);
  assert.match(await bring(line, "--node", "web1", "--run-as", "root", "--dry-run"), /exit 0$/);
  assert.match(await bring(timer("OnCalendar=daily"), "--node", "web2"), /it ran as root, but web2 runs commands as nobody/);
  const dkron = [{ name: "a", schedule: "@daily", executor: "shell", executor_config: { command: "id", su: "anna" } }];
  assert.match(await bring(JSON.stringify(dkron), "--node", "web1"), /it ran as anna/);
});

test("stored jobs keep their time zone, and a new line joins them", async (t) => {
  const dkron = [{ name: "a", schedule: "@daily", executor: "shell", executor_config: { command: "id" } }];
  const files = ["0-30/10 2 * * * /bin/a", "1 5 daily /bin/a", timer("OnCalendar=1:00 Asia/Tokyo\nOnCalendar=2:00"), JSON.stringify(dkron)];
  for (const file of files) {
    const { bring } = await cluster(t, { web1: "root" });
    await bring(file, "--tz", "America/Santiago");
    assert.match(await bring(file, "--update"), /^submitted 0, unchanged 1\n[^]*times stay in America\/Santiago/, file);
    assert.match(await bring(file, "--update", "--tz", "UTC"), /^submitted 0, updated 1\n/, file);
  }
  const { bring } = await cluster(t);
  await bring("@daily /bin/a", "--tz", "America/Santiago");
  assert.match(await bring("@daily /bin/a\n0 4 * * * /bin/b", "--dry-run"), /At 04:00, America\/Santiago/);
  assert.match(await bring("0 4 * * * /bin/a -x", "--dry-run", "--update", "--keep"), /At 04:00, America\/Santiago/);
  assert.match(await bring("CRON_TZ=Asia/Tokyo\n@daily /bin/a", "--update"), /^submitted 0, updated 1\n/);
});

test("an edited command doesn't run beside its old job", async (t) => {
  const { backend, bring } = await cluster(t);
  await bring("@daily /bin/a\n0 4 * * * /bin/b");
  const edited = "@daily /bin/a\n0 4 * * * /bin/b --all";
  for (const flags of [[], ["--update"], ["--update", "--dry-run"]]) {
    assert.match(await bring(edited, ...flags), /add b-\w{6}, and keep running b-\w{6}, .*`pawl job rm`.*--keep.*--prune`\nexit 1$/);
  }
  assert.equal(backend.jobs.size, 2);
  assert.match(await bring(edited, "--update", "--keep"), /^submitted 1, unchanged 1\n/);
});

test("another file's jobs aren't taken for lines that are gone", async (t) => {
  const { bring } = await cluster(t);
  await bring("@daily /bin/a", "--prefix", "anna-");
  await bring("@daily /bin/b", "--node", "web2");
  assert.match(await bring("@daily /bin/c", "--update"), /^submitted 1\n/);
  assert.match(await bring("@hourly /bin/d"), /^submitted 1\n/);
  assert.match(await bring("@daily /bin/e", "--update", "--label", "from=e"), /^submitted 1\n/);
});

test("a job from 0.7.0's import is unchanged, and keeps its background processes after an update", async (t) => {
  const { backend, bring } = await cluster(t);
  const crontab = "MAILTO=anna\n0 3 * * * $HOME/bin/backup.sh >> $HOME/backup.log 2>&1";
  const payload = { command: "$HOME/bin/backup.sh >> $HOME/backup.log 2>&1", cwd: "~" };
  const policies = { overlap: "allow", retry: { max_attempts: 1 }, timeout: "P30D" };
  await bring(JSON.stringify({ job_id: "backup-441713", job_type: "shell", schedule: { cron: "0 3 * * *" }, payload, ...policies }));
  assert.match(await bring(crontab), /^submitted 0, unchanged 1\n/);
  assert.match(await bring(crontab, "--update"), /^submitted 0, updated 1\n/);
  assert.deepEqual(backend.jobs.get("backup-441713")?.spec.payload, {
    ...payload,
    env: { MAILTO: "anna", KEEP_BACKGROUND_PROCESSES: "1" },
  });
  assert.match(await bring(crontab), /^submitted 0, unchanged 1\n/);
});
