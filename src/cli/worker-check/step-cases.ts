// The cases of `pawl worker check` for workers that support steps (H30). Each step records its key and returns its attempt's token, so a
// case can tell how often a step ran and which attempt's value was used.

import type { TakeAnswer } from "../../client/index.ts";
import { expect, type CallFault, type CaseHarness, type ForwardedCall, type WorkerCase } from "./harness.ts";
import { PROMOTION } from "../../definition/workflows.ts";

/** This step's name contains special characters, to check that the worker percent-encodes the name in the step's key. */
const CHARGE = { name: "charge 1/2 (€)" };
const SHIP = { name: "ship" };
const SLEEP = { name: "cooling-off", sleep_ms: 1_500 };
/** How long a response is delayed. If a worker wrongly carries on without the response, this gives it time to reach its next step. */
const HELD_MS = 500;

type ExpectedSteps = {
  readonly starts: number;
  readonly ran: readonly { readonly name: string }[];
  /** The expected step results. A number N stands for the token of the Nth attempt that the worker started, counting from 1. */
  readonly values: readonly (number | string)[];
  readonly advice: string;
};

async function expectSteps(harness: CaseHarness, jobId: string, { starts, ran, values, advice }: ExpectedSteps): Promise<void> {
  const run = await harness.ended(jobId, "completed", starts);
  const keys = harness.stepKeysOf(jobId);
  expect(keys.length === ran.length, `step functions ran ${keys.length} times, not ${ran.length}; ${advice}`);
  for (const [at, { name }] of ran.entries()) {
    const key = `${run.execution_id}:${encodeURIComponent(name)}`;
    expect(keys[at] === key, `step "${name}" had the key ${keys[at]}, not ${key}`);
  }
  const wanted = JSON.stringify(values.map((value) => (typeof value === "number" ? harness.startsOf(jobId)[value - 1] : value)));
  expect(JSON.stringify(run.result) === wanted, `the job's result is ${JSON.stringify(run.result)}, not ${wanted}`);
}

function withAnswer(exchange: ForwardedCall, change: (answer: TakeAnswer) => Partial<TakeAnswer>): ForwardedCall {
  const answer = exchange.answer && { ...exchange.answer, ...change(exchange.answer) };
  return answer === undefined ? exchange : { status: exchange.status, answer, body: JSON.stringify(answer) };
}

/**
 * Returns a fault that ends an attempt just before the cluster receives its first step, so that the cluster rejects the step. The fault
 * also hides `cancel` from the worker, so that only the rejected step can make the worker stop.
 */
function refusingFirstStep(): CallFault {
  let isEnded = false;
  return async ({ steps }, forward) => {
    const token = steps?.find(({ kind }) => kind !== PROMOTION.kind)?.token;
    if (token !== undefined && !isEnded) {
      const ending = await forward({ steps: [], limit: 0, results: [{ token, outcome: "interrupted" }] });
      if (ending.answer === undefined) return ending;
      isEnded = true;
    }
    return withAnswer(await forward(), () => ({ cancel: [] }));
  };
}

export const stepCases: Readonly<Record<string, WorkerCase>> = {
  async steps(harness, worker) {
    harness.fault = async ({ steps }, forward) => (steps?.some(({ name }) => name === SHIP.name) === true ? undefined : forward());
    const jobId = await harness.submit("job", { steps: [CHARGE, SHIP] });
    await harness.until("the worker records the keys of both of payload.steps", () => harness.stepKeysOf(jobId).length >= 2);
    await harness.restart(worker);
    harness.breakConnections();
    harness.fault = undefined;
    await expectSteps(harness, jobId, { starts: 2, ran: [CHARGE, SHIP, SHIP], values: [1, 2], advice: "skip only the stored steps" });
  },

  async "lost-step"(harness) {
    let [losses, hasGoneOn] = [0, false];
    harness.fault = async ({ steps }, forward) => {
      if (steps?.[0]?.name !== CHARGE.name || ++losses > 2) return forward();
      if (losses === 2) await forward();
      await harness.pause(HELD_MS);
      hasGoneOn ||= losses <= 2 && harness.stepKeysOf(harness.idOf("job")).length > 1;
      return undefined;
    };
    const jobId = await harness.submit("job", { steps: [CHARGE, SHIP] });
    await harness.until("the worker repeats its step until a call succeeds", () => hasGoneOn || losses > 2);
    expect(!hasGoneOn, "the worker went on before its step was confirmed");
    await expectSteps(harness, jobId, { starts: 1, ran: [CHARGE, SHIP], values: [1, 1], advice: "repeat only the call" });
  },

  async "refused-step"(harness) {
    harness.fault = refusingFirstStep();
    const jobId = await harness.submit("job", { steps: [CHARGE, SHIP] });
    await expectSteps(harness, jobId, { starts: 2, ran: [CHARGE, CHARGE, SHIP], values: [2, 2], advice: "stop after a refusal" });
  },

  async "failed-step"(harness) {
    const error = "card declined";
    const jobId = await harness.submit(
      "job",
      { steps: [{ ...CHARGE, error }, { ...SLEEP, sleep_ms: 1 }, SHIP] },
      { retry: { max_attempts: 1 } },
    );
    await expectSteps(harness, jobId, { starts: 2, ran: [CHARGE, SHIP], values: [error, 2], advice: "store a failure that was caught" });
  },

  async sleep(harness) {
    const { system } = harness.setting;
    const fromMs = system.monotonicMs();
    const jobId = await harness.submit("job", { steps: [CHARGE, SLEEP, SHIP] }, { retry: { max_attempts: 1 } });
    await expectSteps(harness, jobId, { starts: 2, ran: [CHARGE, SHIP], values: [1, 2], advice: "a sleep ends the attempt" });
    // Allow a 10% margin, because the cluster's clock can lag slightly behind this process's clock.
    expect(system.monotonicMs() - fromMs >= 0.9 * SLEEP.sleep_ms, "the sleep ended early; send `retry_after` or `until`");
  },

  async "ask-first"(harness) {
    const refusing = refusingFirstStep();
    harness.fault = async (call, forward) => {
      const exchange = await refusing(call, forward);
      return exchange && withAnswer(exchange, ({ attempts }) => ({ attempts: attempts.map((each) => ({ ...each, ask_first: true })) }));
    };
    harness.breakConnections();
    const jobId = await harness.submit("job", { steps: [CHARGE] });
    await expectSteps(harness, jobId, { starts: 2, ran: [CHARGE], values: [2], advice: "with `ask_first`, wait for `stored` first" });
  },
};
