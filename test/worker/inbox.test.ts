// Tests the local inbox: how emails are stored, its limits, and concurrent writers in one folder.

import assert from "node:assert/strict";
import { readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { Inbox, inboxExecutor } from "../../src/worker/email/inbox.ts";
import type { RunOutcome } from "../../src/worker/executor.ts";
import { folder, stillSystem } from "../cli/helpers.ts";
import { contextOf } from "./fixtures.ts";

const from = { name: "Pawl", address: "pawl@localhost" };
const mail = { received_at: "", job_id: "a", execution_id: "c-1", from: "", to: [], subject: "", text: "", truncated: false };

async function deliver(dir: string, payload: unknown): Promise<RunOutcome> {
  return inboxExecutor({ folder: dir, from }, stillSystem).run(contextOf(payload).context);
}

test("a mail is kept as it would have been sent, readable by its owner only", async (t) => {
  const dir = join(folder(t), "inbox");
  assert.deepEqual(new Inbox(dir).ids(), []);
  assert.deepEqual(await deliver(dir, { to: "Ops <ops@example.com>, dba@example.com", subject: "<b>", text: "a\nb" }), { ok: true });
  assert.deepEqual(await new Inbox(dir).get(1), {
    mail_id: 1,
    received_at: "2026-11-21T09:30:00.000Z",
    job_id: "job-a",
    execution_id: "space-1z",
    from: "Pawl <pawl@localhost>",
    to: ["Ops <ops@example.com>", "dba@example.com"],
    subject: "<b>",
    text: "a\nb",
    truncated: false,
  });
  assert.deepEqual([readdirSync(dir), statSync(join(dir, "1.json")).mode & 0o777], [["1.json"], 0o600]);
});

test("long texts are cut, and the oldest mails are dropped (I2)", async (t) => {
  const dir = folder(t);
  const inbox = new Inbox(dir);
  await deliver(dir, { to: `${"n".repeat(1_000)} <a@example.com>`, text: "x".repeat(limits.inboxTextMaxChars + 1) });
  const long = await inbox.get(1);
  assert.deepEqual([long?.text.length, long?.truncated], [limits.inboxTextMaxChars, true]);
  assert.equal(long?.to[0]?.length, limits.inboxAddressMaxChars);
  for (let i = 0; i < limits.inboxMailsMax + 1; i++) inbox.add(mail);
  const ids = inbox.ids();
  assert.deepEqual([ids[0], ids.at(-1), readdirSync(dir).length], [limits.inboxMailsMax + 2, 3, limits.inboxMailsMax]);
});

test("a writer whose number was just taken takes the next one (I1)", async (t) => {
  const dir = folder(t);
  const [quick, slow] = [new Inbox(dir), new Inbox(dir)];
  t.mock.method(slow, "ids", () => []);
  assert.deepEqual([quick.add({ ...mail, subject: "quick" }), slow.add({ ...mail, subject: "slow" })], [1, 2]);
  assert.deepEqual([(await quick.get(1))?.subject, (await quick.get(2))?.subject], ["quick", "slow"]);
});

test("a damaged file is no mail, and a folder that can't be written fails the attempt", async (t) => {
  const dir = folder(t);
  writeFileSync(join(dir, "1.json"), "{");
  assert.equal(await new Inbox(dir).get(1), undefined);
  assert.match(JSON.stringify(await deliver(join(dir, "1.json"), { to: "a@example.com" })), /"ok":false.*can't write to the inbox/);
});
