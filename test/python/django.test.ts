// Tests the Django application on real PostgreSQL and SQLite.

import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { test, type TestContext } from "node:test";
import { blocksOf, pageAt } from "../docs/pages.ts";
import { TOKEN, layOut, temporaryFolder } from "../support/processes.ts";
import { requires } from "../support/requires.ts";
import { django, grantsIn, python, run, startPostgres, type Env } from "./django.ts";
import { packageFolder, pythonEnv } from "./python.ts";

const project = join(packageFolder, "tests", "django_project");
const page = pageAt("docs/django.md");

/** Returns the environment of an application whose token has the grants that the manual names. */
async function startPawl(t: TestContext): Promise<Env> {
  const { nodes, client } = await layOut(t, ["a"]);
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  const { token } = await client.tokens.add({ name: "shop", grants: grantsIn(page) });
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

const NOTIFY_TEST = `from django.core import mail
from django.test import TestCase
from pawl.django import jobs
from pawl.django.testing import test_pawl
from .tasks import notify

class NotifyTest(TestCase):
    def test_the_last_edit_wins(self):
        with test_pawl(now="2027-03-01T00:00:00Z") as pawl:
            jobs.set(notify, ["ann@example.com", "First"], key=1, in_="10m")
            jobs.set(notify, ["ann@example.com", "Second"], key=1, in_="10m")
            pawl.advance("10m")
        self.assertEqual([each.subject for each in mail.outbox], ["Second"])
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
  appendFileSync(join(folder, "shop", "tests.py"), NOTIFY_TEST);
  assert.match(await run([python, "manage.py", "test"], folder), /Ran 1 test in .*\n\nOK\n/);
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
