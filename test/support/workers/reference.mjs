// A worker for testing `pawl worker check`, based on docs/http-workers.md. Pass the name of a mistake as an argument, and the worker makes
// that mistake on purpose.

import { randomUUID } from "node:crypto";
import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

const [mistake] = process.argv.slice(2);
const { PAWL_SERVER, PAWL_TOKEN, PAWL_WORKER_NAME } = process.env;
const instance = mistake === "keeps-instance" ? "always-the-same" : randomUUID();
const types = mistake === "no-steps" ? ["check"] : ["check", "check~onFailure", "check~onCancel", "check-flow", "check-flow~workflow"];
const running = new Map();
let results = [];
let newest = "0";
let leaving = false;
let features;
const unstored = [];

/** Resolves to whether the attempt can go on. */
function store(step) {
  const stored = new Promise((resolve) => unstored.push({ step, resolve }));
  return mistake === "runs-ahead" ? Promise.resolve(true) : stored;
}

async function runSteps({ token, payload, steps = [], execution_id: id, step_key: prefix = id, ask_first: mustAsk }) {
  const values = [];
  if (mustAsk && mistake !== "never-asks" && !(await store({ token }))) return { outcome: "interrupted" };
  for (const { name, sleep_ms: sleepMs, error } of payload.steps) {
    let step = steps.find((each) => each.name === name && (each.kind === "sleep") === (sleepMs !== undefined));
    if (mistake === "forgets-steps") step = undefined;
    if (sleepMs !== undefined) {
      if (step === undefined) return { outcome: "snoozed", sleep: name, retry_after: `${sleepMs}ms` };
      continue;
    }
    if (step === undefined) {
      appendFileSync(payload.step_file, `${mistake === "changes-keys" ? token : prefix}:${encodeURIComponent(name)}\n`);
      const failed = error !== undefined;
      step = { token, name, failed, value: JSON.stringify(failed ? { name: "Error", message: error } : token) };
      if (!(failed && mistake === "forgets-failures") && !(await store(step))) return { outcome: "interrupted" };
    }
    const value = JSON.parse(step.value);
    values.push(step.failed || step.kind === "failure" ? value.message : value);
  }
  return { result: values };
}

function runHook({ token, type, payload, execution_id: ownId }) {
  const runId = mistake === "own-key" ? ownId : payload.execution_id;
  appendFileSync(payload.payload.hook_file, `${runId}~${type.split("~")[1]}\n`);
  return results.push({ token });
}

/** Returns what to store before the run is suspended, or its result. It reads new outcomes only in the next attempt. */
function nextInWorkflow({ payload, workflow: { outcomes, waits, retry }, step_key: prefix }) {
  const valueOf = (name) => JSON.parse(outcomes.find((each) => each.name === name)?.value ?? "null");
  const waitFor = (name) => ({ name, kind: "signal", topics: [name], for_ms: 3_600_000 });
  const unopened = (writes) => ({ writes: writes.filter(({ name }) => !waits.some((each) => each.name === name)) });
  if (payload.topics) {
    const winner = mistake === "ignores-order" ? payload.topics.find(valueOf) : outcomes[0]?.name;
    return valueOf("go") ? { result: winner } : unopened((winner ? ["go"] : payload.topics).map(waitFor));
  }
  if (payload.child) {
    const value = JSON.stringify({ job_type: "check", namespace: "default", keep_result: true, payload: payload.child });
    const text = valueOf("child")?.result;
    return text ? { result: mistake === "keeps-text" ? text : JSON.parse(text) } : unopened([{ name: "child", kind: "call", value }]);
  }
  const [{ name, error }] = payload.steps;
  if (valueOf(name)) return { result: valueOf(name).message };
  appendFileSync(payload.step_file, `${prefix}:${name}\n`);
  const tries = (waits[0]?.tries ?? 0) + 1;
  const isFinal = tries >= retry.max_attempts || mistake === "never-retries";
  const failure = { name, failed: true, value: JSON.stringify({ name: "Error", message: error }) };
  return { writes: [isFinal ? failure : { name, kind: "retry", tries, for_ms: retry.initial_ms, value: error }] };
}

async function runWorkflow(attempt) {
  const [{ token }, seen, { writes, result }] = [attempt, attempt.workflow.outcomes.length, nextInWorkflow(attempt)];
  await Promise.all((writes ?? []).map((write) => store({ token, seen, ...write })));
  return writes ? { outcome: "snoozed", seen } : { result };
}

async function run(attempt) {
  if (attempt.type.includes("~") && mistake !== "ignores-type") return runHook(attempt);
  const { token, checkpoint } = attempt;
  const payload = attempt.payload.payload ?? attempt.payload;
  const own = { stop: new AbortController(), checkpoint: payload.checkpoint };
  appendFileSync(payload.file, `${token}\n`);
  if (checkpoint !== undefined) return results.push({ token, result: checkpoint });
  running.set(token, own);
  const ending = payload.error === undefined ? { result: payload.value } : { error: payload.error };
  const durable = attempt.workflow ? runWorkflow : payload.steps && runSteps;
  const work = durable ? durable(attempt) : sleep(payload.sleep_ms, ending, { signal: own.stop.signal });
  const result = await work.catch(() => ({ outcome: "interrupted" }));
  running.delete(token);
  return results.push({ token, ...result });
}

/** Polls for work. Returns undefined if the request should be retried. */
async function call() {
  const wait = mistake === "never-waits" ? "0s" : running.size > 0 ? "100ms" : "5s";
  const held = [...running].map(([token, { checkpoint }]) => ({ token, checkpoint }));
  const steps = features && unstored.map(({ step }) => step);
  const body = JSON.stringify({ instance, types, slots: 4, newest, results, running: held, wait, leaving, features, steps });
  const headers = { authorization: `Bearer ${PAWL_TOKEN}`, "content-type": "application/json" };
  const reply = await fetch(`${PAWL_SERVER}/api/v1/workers/${PAWL_WORKER_NAME}/take`, { method: "POST", headers, body })
    .then(async (response) => ({ status: response.status, text: await response.text() }))
    .catch(() => ({ status: 503 }));
  if (reply.status === 200) return JSON.parse(reply.text);
  if (mistake === "gives-up") throw new Error("the call failed");
  if (reply.status >= 500 || [408, 429].includes(reply.status) || mistake === "never-exits") return undefined;
  throw new Error(reply.text);
}

if (mistake !== "just-dies") process.on("SIGTERM", () => (leaving = true));
for (let answer; answer?.leave !== true;) {
  answer = await call();
  if (answer === undefined) {
    await sleep(200);
    continue;
  }
  const { confirmed } = answer;
  if (mistake !== "no-steps" && answer.features?.includes("steps")) features = ["steps"];
  for (const { stored } of answer.steps ?? []) unstored.shift().resolve(stored || mistake === "ignores-refusal");
  if (mistake !== "keeps-results") results = results.filter(({ token }) => !confirmed.includes(token));
  if (mistake !== "forgets-newest") newest = answer.newest;
  if (mistake !== "ignores-cancel") for (const token of answer.cancel) running.get(token)?.stop.abort();
  for (const attempt of answer.attempts) void run(attempt);
}
