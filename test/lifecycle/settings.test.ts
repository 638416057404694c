// Holds each way to create a job against every setting, and against pairs of settings on an aged cluster.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { JobDefinition } from "../../src/library/index.ts";
import { Application, inTurn, library } from "./application.ts";
import { assertNoFaults, sampleOf } from "./sample.ts";
import { samplesOf, settingFaults, settingNames, throughOutbox, ways, withNeeds, type WayName } from "./settings.ts";

const pairs = settingNames.flatMap((first, at) => settingNames.slice(at + 1).map((second) => [first, second]));

for (const way of Object.keys(ways) as WayName[]) {
  test(`${way}: each setting`, () => assertNoFaults(settingNames, (name) => settingFaults(samplesOf([name]), way, false)));
  test(`${way}: a function as a setting`, () =>
    assertNoFaults(sampleOf(settingNames, 6), (name) => settingFaults({ [name]: () => "7" }, way, false)));
  test(`${way}: pairs of settings`, () =>
    assertNoFaults(
      sampleOf(
        pairs.map((pair) => ({ way, pair })),
        10,
      ),
      ({ pair }) => settingFaults(samplesOf(pair.flatMap(withNeeds)), way, true),
    ));
}

type Create = (app: Application, jobs: readonly JobDefinition[], caller: JobDefinition) => Promise<unknown>;

const inOrder: Readonly<Record<string, Create>> = {
  "enqueue at once": ({ pawl }, jobs) => Promise.all(jobs.map((job, at) => pawl.enqueue(job, at))),
  "enqueue with keys at once": ({ pawl }, jobs) => Promise.all(jobs.map((job, at) => pawl.enqueue(job, at, { key: at }))),
  enqueueMany: ({ pawl }, jobs) => inTurn(jobs, (job, at) => pawl.enqueueMany(job, [at])),
  set: ({ pawl }, jobs) => inTurn(jobs, (job, at) => pawl.set(job, at, { key: at })),
  "the outbox": (app, jobs) => throughOutbox(app, (outbox) => inTurn(jobs, (job, at) => outbox.enqueue(job, at))),
  call: ({ pawl }, _, caller) => pawl.enqueue(caller),
};

for (const [way, create] of Object.entries(inOrder)) {
  test(`${way}: jobs of two types with one concurrency key start in order`, async () => {
    for (const isAged of [false, true]) {
      const started: number[] = [];
      const run = (at: number): Promise<void> => app.pawl.delay(started.push(at) * 1_000);
      const types = ["follow", "unfollow"].map((type) => library.defineJob(type, { concurrencyKey: "ann", run }));
      const jobs = [...types, ...types, ...types];
      const caller = library.defineWorkflow("caller", {
        run: (_: void, { call }) => Promise.all(jobs.map((job, at) => call(`${at}`, job, at))),
      });
      await using app = await Application.start([...types, caller]);
      if (isAged) await app.occupyRows(1_000).then(() => app.pawl.advance("3s"));
      await create(app, jobs, caller);
      await app.pawl.advance("2s");
      if (isAged) app.restart();
      await app.pawl.advance("1m");
      assert.equal(started.join(), [...jobs.keys()].join(), `${started.join()}${isAged ? " on an aged cluster" : ""}`);
    }
  });
}
