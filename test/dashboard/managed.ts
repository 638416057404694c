// The dashboard shows when a job is managed by `pawl apply`.

import assert from "node:assert/strict";
import type { Client } from "../../src/client/index.ts";
import type { Page } from "./browsing.ts";

export async function seeManager(page: Page, { apply }: Client): Promise<void> {
  const definition = { job_type: "noop", schedule: { cron: "0 0 1 1 *" } };
  const id = await apply.begin("shop", { planned_on: 0 });
  assert.deepEqual(await apply.steps("shop", id, [{ kind: "job", name: "from-git", definition, fingerprint: "" }]), []);
  for (const address of ["/jobs/from-git/edit", "/jobs/from-git"]) {
    await page.open(address);
    await page.sees(/Managed by ?pawl apply --name shop/);
  }
  await page.press("Pause");
  await page.sees(/It is managed by pawl apply --name shop/);
}
