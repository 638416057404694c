// The rows of the TypeScript library. library.py has the same ones under the same names.

import { DatabaseSync } from "node:sqlite";
import { defineJob, defineWorkflow, type JobDefinition } from "../../src/library/index.ts";
import { expectCount, failingJob, finishAll, numbers, plainJob, withWorker, workOff, type Round, type Story } from "./story.ts";

/** Shares of a round's size. At ten times the size, they stay within the limits of a group, a run and a set of schedules. */
const [CALLS, GROUP, STEPS, CHILDREN, SCHEDULES] = [0.1, 0.1, 0.099, 0.04, 0.05];
const OUTBOX = `CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY, job_id VARCHAR(128) NOT NULL, job TEXT, error TEXT);
  CREATE INDEX pawl_outbox_job ON pawl_outbox (job_id)`;

type ListFilter = Parameters<ReturnType<Round["pawl"]["jobs"]>["list"]>[0];

async function inTurn(items: readonly number[], call: (at: number) => Promise<unknown>): Promise<void> {
  for (const at of items) await call(at);
}

async function listAll(round: Round, job: JobDefinition, filter: ListFilter): Promise<void> {
  const ids = new Set<string>();
  for await (const { id } of round.pawl.jobs(job).list(filter)) ids.add(id);
  expectCount(ids.size, round.size);
}

function runOnce(round: Round, workflow: JobDefinition<number>): Promise<void> {
  return withWorker(round, [workflow, plainJob(round)], async () => (await round.pawl.enqueue(workflow, 0)).result());
}

function steps(round: Round, isParallel: boolean): Promise<void> {
  const workflow = defineWorkflow(`steps-${round.tag}`, {
    run: async (_: number, { step }) => {
      const one = (at: number): Promise<unknown> => step(`step ${at}`, () => at);
      await (isParallel ? Promise.all(numbers(round, STEPS).map(one)) : inTurn(numbers(round, STEPS), one));
    },
  });
  return runOnce(round, workflow);
}

function children(round: Round, isParallel: boolean): Promise<void> {
  const child = plainJob(round);
  const workflow = defineWorkflow(`parent-${round.tag}`, {
    run: async (_: number, { call }) => {
      const one = (at: number): Promise<unknown> => call(`child ${at}`, child, at);
      await (isParallel ? Promise.all(numbers(round, CHILDREN).map(one)) : inTurn(numbers(round, CHILDREN), one));
    },
  });
  return runOnce(round, workflow);
}

function signals(round: Round): Promise<void> {
  const { pawl, tag } = round;
  const workflow = defineWorkflow(`waiter-${tag}`, { run: (_: number, { waitFor }) => waitFor("go", { timeout: "1h" }) });
  return withWorker(round, [workflow], async () => {
    const { items } = await pawl.enqueueMany(workflow, numbers(round, CALLS));
    for (const item of items) await pawl.signal(item.id, "go");
    for (const item of items) await item.result();
  });
}

function group(round: Round): Promise<void> {
  const [item, summary] = [plainJob(round), defineJob(`summary-${round.tag}`, { run: () => null })];
  return withWorker(round, [item, summary], async () => {
    // oxlint-disable-next-line unicorn/no-thenable
    await (await round.pawl.enqueueMany(item, numbers(round, GROUP), { key: "all", then: summary })).summary.result();
    expectCount((await round.pawl.group(item, "all").status()).items.length, numbers(round, GROUP).length);
  });
}

async function setSchedules(round: Round): Promise<void> {
  const job = plainJob(round);
  const schedules = numbers(round, SCHEDULES).map((at) => ({ job, payload: at, key: at, cron: "0 0 1 1 *" }));
  for (const list of [schedules, schedules, []]) await round.pawl.setSchedules(round.tag, list);
}

async function outbox(round: Round): Promise<void> {
  const [database, job] = [new DatabaseSync(":memory:"), plainJob(round)];
  try {
    database.exec(`${OUTBOX}; BEGIN`);
    await inTurn(numbers(round), (at) => round.pawl.outbox(database).enqueue(job, at, { in: "1d" }));
    database.exec("COMMIT");
    expectCount((await round.pawl.sendOutbox(database, { once: true })).sent, round.size);
  } finally {
    database.close();
  }
}

async function pauseQueue({ pawl, tag }: Round): Promise<void> {
  await pawl.queue(`:${tag}`).pause();
  await pawl.queue(`:${tag}`).status();
  await pawl.queue(`:${tag}`).resume();
}

async function results(round: Round): Promise<void> {
  const finished = round.pawl.jobs(plainJob(round)).list({ status: "completed", limit: numbers(round, CALLS).length });
  for await (const { id } of finished) await round.pawl.result(id);
}

const rowsOfStories: readonly Story["rows"][] = [
  {
    enqueue: (round) => inTurn(numbers(round, CALLS), (at) => round.pawl.enqueue(plainJob(round), at, { key: at, in: "1d" })),
    "cancel by key": (round) => inTurn(numbers(round, CALLS), (at) => round.pawl.cancel(plainJob(round), at)),
  },
  {
    "enqueue many": (round) => round.pawl.enqueueMany(plainJob(round), numbers(round), { queue: `:${round.tag}`, labels: { team: "a" } }),
    "list unfinished": (round) => listAll(round, plainJob(round), {}),
    "list by label": (round) => listAll(round, plainJob(round), { labels: { team: "a" } }),
    "list unfinished, newest first": (round) => listAll(round, plainJob(round), { order: "newest" }),
    "pause and resume a queue": pauseQueue,
    "work off": (round) => workOff(round, plainJob(round)),
    results,
    "list completed, newest first": (round) => listAll(round, plainJob(round), { status: "completed", order: "newest" }),
  },
  {
    "enqueue and fail": (round) => finishAll(round, failingJob(round)),
    "list failed": (round) => listAll(round, failingJob(round), { status: "failed" }),
    "list failed, newest first": (round) => listAll(round, failingJob(round), { status: "failed", order: "newest" }),
    "redrive all": async (round) => expectCount((await round.pawl.jobs(failingJob(round)).redrive()).changed, round.size),
    "cancel all": async (round) => expectCount((await round.pawl.jobs(failingJob(round)).cancel()).changed, round.size),
  },
  { "a group": group },
  { signals },
  { "parallel steps": (round) => steps(round, true) },
  { "sequential steps": (round) => steps(round, false) },
  { "parallel children": (round) => children(round, true) },
  { "sequential children": (round) => children(round, false) },
  { "set schedules": setSchedules },
  { outbox },
];

export const libraryStories: readonly Story[] = rowsOfStories.map((rows) => ({ client: "TypeScript", rows }));
