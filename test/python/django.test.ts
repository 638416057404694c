// Tests the Django application on real PostgreSQL and SQLite. PAWL_TEST_DJANGO is the folder with PostgreSQL's programs and a `python`
// that has Django 6 and psycopg.

import assert from "node:assert/strict";
import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, existsSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { blocksOf, pageAt } from "../docs/pages.ts";
import { underLoad } from "../support/load.ts";
import { TOKEN, layOut, root, temporaryFolder, until } from "../support/processes.ts";
import { requires, rootUser } from "../support/requires.ts";
import { packageFolder, pythonEnv } from "./python.ts";

type Env = Readonly<Record<string, string>>;

const programs = process.env["PAWL_TEST_DJANGO"] ?? join(root, "dist.tools", "django", "bin");
const python = join(programs, "python");
const django = { name: `Django and PostgreSQL in ${programs}`, isMet: existsSync(python) };
const project = join(packageFolder, "tests", "django_project");
const page = pageAt("docs/django.md");

async function run([program = "", ...args]: readonly string[], cwd: string, env: Env = {}): Promise<string> {
  const options = { cwd, env: { ...pythonEnv, ...env }, timeout: underLoad(180_000) };
  const { stdout, stderr } = await promisify(execFile)(program, args, options);
  return stdout + stderr;
}

/** Returns the settings for Django. The server listens only on a socket in its folder. */
async function startPostgres(t: TestContext): Promise<object> {
  // PostgreSQL refuses to run as root. Unlike a real user, this one can still reach a checkout that only root may read.
  const asUser = rootUser.isMet ? ["unshare", "--map-user=65534", "--map-group=65534"] : [];
  let stop = async (): Promise<unknown> => undefined;
  const folder = temporaryFolder(t, () => stop());
  await run([...asUser, join(programs, "initdb"), "--username=postgres", "--auth=trust", "--encoding=UTF8", "--no-sync", "data"], folder);
  const [program, ...args] = [...asUser, join(programs, "postgres"), "-D", "data", "-F", "-k", folder, "-h", ""];
  const server = spawn(program, args, { cwd: folder, stdio: "ignore" });
  const exited = once(server, "exit");
  stop = () => {
    server.kill("SIGQUIT");
    return exited;
  };
  await until("PostgreSQL is up", 20_000, () => spawnSync(join(programs, "pg_isready"), ["-h", folder, "-U", "postgres"]).status === 0);
  return { ENGINE: "django.db.backends.postgresql", HOST: folder, USER: "postgres", NAME: "postgres" };
}

/** Returns the environment of an application whose token has the grants that the manual names. */
async function startPawl(t: TestContext): Promise<Env> {
  const { nodes, client } = await layOut(t, ["a"]);
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  const grants = [...page.text.matchAll(/--grant ([^\s`]+)/g)].map(([, grant = ""]) => grant);
  const { token } = await client.tokens.add({ name: "shop", grants });
  return { PAWL_SERVER: nodes.map(({ api }) => api).join(), PAWL_TOKEN: token ?? "", ADMIN_TOKEN: TOKEN };
}

async function passes(labels: readonly string[], database: object, env: Env = {}): Promise<void> {
  const path = [pythonEnv["PYTHONPATH"], dirname(project)].join(delimiter);
  const own = { ...env, PYTHONPATH: path, DJANGO_SETTINGS_MODULE: "settings", DATABASE: JSON.stringify(database) };
  assert.match(await run([python, "-m", "django", "test", "--noinput", ...labels], project, own), /Ran [1-9]\d* tests? in .*\n\nOK\n/);
}

await test("a Django project works on PostgreSQL", async (t) => {
  if (!requires(t, django)) return;
  const [database, env] = await Promise.all([startPostgres(t), startPawl(t)]);
  await t.test("in its own tests", () => passes(["test_simulated"], database));
  await t.test("with a real node and workers", () => passes(["test_real"], database, env));
});

const SERVICES_TEST = `from types import SimpleNamespace
from . import services

class ServicesTest(TestCase):
    def test_reminders_and_a_campaign(self):
        ann, bob = (SimpleNamespace(id=name, email=name, timezone=zone) for name, zone in (("ann", "Asia/Tokyo"), ("bob", "UTC")))
        rule = ["DTSTART:20270301T120000", "RRULE:FREQ=DAILY"]
        events = [SimpleNamespace(id=each.id, owner=each, title="Lunch", rrule=rule, timezone=each.timezone) for each in (ann, bob)]
        with test_pawl(now="2027-02-28T23:00:00Z") as pawl:
            for event in events:
                services.event_saved(event)
            services.start_campaign("Spring", [ann, bob])
            pawl.advance_to("2027-03-01T02:50:00Z")
            services.stop_campaign("Spring")
            services.account_deleted(ann)
            pawl.advance_to("2027-03-02T11:49:00Z")
            services.event_deleted(events[1])
            pawl.advance("7d")
        sent = [(each.subject, *each.to) for each in mail.outbox]
        self.assertEqual(sent, [("Spring", "ann"), ("Lunch at 03:00 UTC", "ann"), ("Lunch at 12:00 UTC", "bob")])
`;

await test("the examples of the Django page work in a new project", async (t) => {
  if (!requires(t, django)) return;
  const folder = temporaryFolder(t);
  await run([python, "-m", "django", "startproject", "mysite", "."], folder);
  await run([python, "manage.py", "startapp", "shop"], folder);
  appendFileSync(join(folder, "mysite", "settings.py"), 'INSTALLED_APPS += ["shop"]\n');
  for (const text of blocksOf(page, "python")) {
    const path = text.slice(2, text.indexOf("\n"));
    appendFileSync(join(folder, path === "settings.py" ? "mysite" : "", path), text);
  }
  appendFileSync(join(folder, "shop", "tests.py"), SERVICES_TEST);
  assert.match(await run([python, "manage.py", "test"], folder), /Ran 2 tests in .*\n\nOK\n/);
});

await test("a Django project works on SQLite", async (t) => {
  if (!requires(t, django)) return;
  const file = join(temporaryFolder(t), "db.sqlite3");
  await passes(
    ["test_real", "--tag=sqlite"],
    { ENGINE: "django.db.backends.sqlite3", NAME: file, TEST: { NAME: file } },
    await startPawl(t),
  );
});
