// Writes the data that is new in version 3. Objects named `early-*` end up in a checkpoint, and those named `late-*` only in the log.
// Unfinished work waits in a paused queue until seen3.ts resumes it.

import assert from "node:assert/strict";
import { add, returning, type Age } from "./fill2.ts";
import { later, now, type Filler } from "./filler.ts";

const YEARLY = { schedule: { cron: "0 12 1 1 *" } };

/** Returns the items of a set that `pawl apply` manages. `age` ("early" or "late") is the set's name. */
export function appliedItems(age: Age): readonly object[] {
  const job = (name: string, rest: object): object => ({
    kind: "job",
    name: `${age}-${name}`,
    definition: { job_id: `${age}-${name}`, job_type: "noop", ...rest },
  });
  return [
    { kind: "queue", name: `${age}-applied`, definition: { weight: 4 } },
    { kind: "calendar", name: `${age}-applied`, definition: { weekend: ["SUN"] } },
    { kind: "namespace", name: `${age}-applied`, definition: { jobs_max: 50 } },
    job("applied", { ...YEARLY, owner: "data team" }),
    job("applied-everywhere", { ...YEARLY, every_node: true }),
    job("drifted", YEARLY),
  ];
}

async function fillApply(filler: Filler, age: Age): Promise<void> {
  type Plan = { readonly results: readonly { readonly at: number; readonly plan: { readonly fingerprint: string } }[] };
  const items = appliedItems(age);
  const { results } = await filler.send<Plan>("POST", `/apply/${age}/plan`, { items });
  const commit = { id: "0123456789abcdef0123456789abcdef01234567", committed_at: "2026-10-24T12:00:00Z" };
  const begun = await filler.send<{ apply_id: number }>("POST", `/apply/${age}/begin`, { planned_on: 0, commit });
  const steps = results.map(({ at, plan }) => ({ ...items[at], fingerprint: plan.fingerprint }));
  assert.deepEqual(await filler.send("POST", `/apply/${age}/steps`, { apply_id: begun.apply_id, items: steps }), { failed: [] });
  await filler.send("PUT", `/jobs/${age}-drifted`, { description: "changed by hand" });
  await filler.send("POST", `/jobs/${age}-applied/skip`, { reason: "stocktaking" });
}

async function fillFields(filler: Filler, age: Age): Promise<void> {
  const warning = { ...now, job_type: "shell", payload: { command: "exit 1" }, exit_codes: "1=warn 3=give-up" };
  await add(filler, age, {
    "warned-alert": { alert: { on: ["warned"], match: { job_id: `${age}-warned` } }, ...returning("echo 0") },
    warned: { ...warning, owner: "ops@example.com", output_encoding: "latin1", keep_output: "P3650D" },
    statuses: { ...later, job_type: "http", payload: { url: "http://127.0.0.1:1/" }, status_codes: "404=ok 4xx=give-up", paused: true },
    "after-end": { schedule: { every: "P14000D", after_end: true } },
    worded: { schedule: { when: "weekdays at 9:30", timezone: "Asia/Tokyo" }, paused: true },
    inputs: { ...YEARLY, ...returning('echo "\\"$REGION\\""'), inputs: { REGION: "eu" }, queue: `${age}-third` },
    revised: { ...YEARLY, description: "first" },
  });
  await filler.send("POST", `/jobs/${age}-inputs/trigger`, { inputs: { REGION: "us" } });
  await filler.send("PUT", `/jobs/${age}-revised`, { description: "second", owner: "anna" });
  await filler.send("POST", `/jobs/${age}-revised/rollback`, { to: 1 });
  await filler.see({ [`${age}-warned`]: "completed", [`${age}-warned-alert`]: "completed" });
}

/** Adds every-node jobs in four states: recurring with a skipped run, waiting, completed, and failed. */
async function fillCopies(filler: Filler, age: Age): Promise<void> {
  const everywhere = { every_node: true };
  await add(filler, age, {
    everywhere: { ...YEARLY, ...everywhere, placement: { tags: ["eu"] } },
    "everywhere-held": { ...now, ...everywhere, ...returning("echo 5"), queue: `${age}-third` },
    "everywhere-done": { ...now, ...everywhere },
    "everywhere-dead": { ...now, ...everywhere, payload: { fail: true }, retry: { max_attempts: 1 } },
    "at-boot": { schedule: { at_boot: true }, every_node: true, placement: { tags: ["absent"] } },
    pinned: { ...now, placement: { tags: ["node:alone"] } },
  });
  const copy = (name: string): string => `${age}-${name}@${filler.node.id}`;
  await filler.see({ [copy("everywhere-done")]: "completed", [copy("everywhere-dead")]: "failed" });
  await filler.see({ [`${age}-pinned`]: "completed" });
  await filler.send("POST", `/jobs/${age}-everywhere/skip`, {});
}

export async function fillV3(filler: Filler, age: Age): Promise<void> {
  await filler.send("PUT", `/queues/${age}-third`, { weight: 1 });
  await filler.send("POST", `/queues/${age}-third/pause`, { reason: "until the data are opened" });
  await fillApply(filler, age);
  await fillFields(filler, age);
  await fillCopies(filler, age);
  await filler.send("PUT", `/groups/${age}%20staff`, { grants: ["operator@reports"] });
  await filler.send("POST", "/operations", { action: "pause", select: { search: `${age}-revised`, prefix: age } });
}
