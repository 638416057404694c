// The cases of `pawl worker check` for workers that declare the workflow `check-flow` (H39 to H41).

import { expect, type CaseHarness, type WorkerCase } from "./harness.ts";

export const WORKFLOW_TYPE = "check-flow";

async function expectResult(harness: CaseHarness, jobId: string, wanted: string, advice: string): Promise<void> {
  const { result } = await harness.ended(jobId, "completed");
  expect(result === wanted, `the job's result is ${JSON.stringify(result)}, not "${wanted}"; ${advice}`);
}

export const workflowCases: Readonly<Record<string, WorkerCase>> = {
  async "step-retry"(harness) {
    const error = "card declined";
    const retry = { max_attempts: 2, initial_delay: "200ms" };
    const jobId = await harness.submit("job", { steps: [{ name: "charge", error }] }, { job_type: WORKFLOW_TYPE, retry });
    await expectResult(harness, jobId, error, "give the final failure to the handler");
    const keys = harness.stepKeysOf(jobId);
    expect(keys.length === retry.max_attempts, `the step ran ${keys.length} times, not 2; follow the attempt's retry policy`);
    expect(keys[0] === keys[1], "the step's tries had different keys");
  },

  async race(harness) {
    let hasRaced = false;
    harness.fault = async ({ steps }, forward) => {
      const exchange = await forward();
      hasRaced ||= exchange.answer !== undefined && steps?.some(({ name }) => name === "go") === true;
      return exchange;
    };
    const { jobs } = harness.setting.client;
    const jobId = await harness.submit("job", { topics: ["late", "early"] }, { job_type: WORKFLOW_TYPE });
    await jobs.signal(jobId, { topic: "early" });
    await harness.until("the run is suspended until `go`", async () => hasRaced && (await harness.runOf(jobId))?.status !== "running");
    for (const topic of ["late", "go"]) await jobs.signal(jobId, { topic });
    await expectResult(harness, jobId, "early", "replay outcomes in their stored order");
  },

  async child(harness) {
    // Without the tag, the worker of another case could get the child.
    const placed = (job = "{}"): string => job.replace(/}\s*$/, `,"placement":{"tags":["${harness.name}"]}}`);
    harness.fault = ({ steps }, forward) =>
      forward(steps && { steps: steps.map((each) => (each.kind === "call" ? { ...each, value: placed(each.value) } : each)) });
    const childId = harness.idOf("child");
    const jobId = await harness.submit("job", { child: harness.payloadOf(childId) }, { job_type: WORKFLOW_TYPE });
    await expectResult(harness, jobId, childId, "a child's result is JSON as text");
    expect(harness.startsOf(childId).length === 1, "the child didn't start exactly once");
  },
};
