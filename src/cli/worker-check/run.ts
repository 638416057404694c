// `pawl worker check`: starts a temporary cluster, runs the cases concurrently against a user's HTTP worker, and prints the results.

import { rmSync } from "node:fs";
import { abilityType } from "../../base/abilities.ts";
import { PawlError } from "../../base/errors.ts";
import { createClient } from "../../client/index.ts";
import type { Context } from "../context.ts";
import { allReady, startNodes } from "../dev/nodes.ts";
import { planDev } from "../dev/plan.ts";
import { exitCodes } from "../exitcodes.ts";
import { onStopSignal } from "../daemon/stop-signals.ts";
import { hookOfCase, LAST_CASE, stepCases, workerCases, WORKFLOW_TYPE, workflowCases } from "./cases.ts";
import { CaseHarness, expect, NO_STEPS, type CheckSetup, type WorkerCase } from "./harness.ts";

export type WorkerCheckOptions = { readonly only?: string; readonly skip?: string; readonly json?: boolean | undefined };
type CaseVerdict = {
  readonly case: string;
  readonly passed: boolean;
  readonly why?: string;
  readonly refusal?: string;
  readonly output?: string;
};

/** Asks for any free ports, so the default ports stay free for `pawl dev`. */
const ANY_PORT = 0;

export async function checkWorker(command: readonly string[], options: WorkerCheckOptions, context: Context): Promise<void> {
  const { io, out } = context;
  const skipped = parseCases(options.skip, "--skip") ?? [];
  const names = (parseCases(options.only, "--only") ?? Object.keys(workerCases)).filter((name) => !skipped.includes(name));
  if (names.length === 0) throw new PawlError("config", "--skip: no cases are left to run");
  const controller = new AbortController();
  onStopSignal(context, () => controller.abort());
  const verdicts: CaseVerdict[] = [];
  await withCluster(command, context, controller.signal, async (setting) => {
    for (const group of [names.filter((name) => name !== LAST_CASE), names.filter((name) => name === LAST_CASE)]) {
      if (controller.signal.aborted) return;
      for (const [name, running] of startCases(group, setting, options.only === undefined)) {
        const verdict = await running;
        if (verdict !== "skipped") verdicts.push(verdict);
        if (controller.signal.aborted) continue;
        // With --json, report skipped cases on stderr only, because scripts expect every case in the JSON to have passed or failed.
        if (verdict === "skipped") (options.json === true ? io.stderr : io.stdout).write(`skip  ${name}: ${skipReason(name)}\n`);
        else if (options.json !== true) for (const line of formatVerdict(verdict)) out.line(line);
      }
    }
  });
  if (controller.signal.aborted) return context.exit(exitCodes.refused);
  const failed = verdicts.filter(({ passed }) => !passed).length;
  if (options.json === true) out.json(verdicts);
  else io.stdout.write(`${verdicts.length - failed} passed, ${failed} failed\n`);
  if (failed > 0) context.exit(exitCodes.refused);
}

function neededTypeOf(name: string): string | undefined {
  if (name in workflowCases) return abilityType(WORKFLOW_TYPE, "workflow");
  const hook = hookOfCase[name];
  return hook && abilityType("check", hook);
}

function skipReason(name: string): string {
  const neededType = neededTypeOf(name);
  return neededType === undefined ? `${NO_STEPS}, or ignores payload.steps` : `the worker doesn't offer the type ${neededType}`;
}

function parseCases(list: string | undefined, flag: string): string[] | undefined {
  const names = list?.split(",").map((name) => name.trim());
  const unknown = names?.find((name) => !Object.hasOwn(workerCases, name));
  if (unknown === undefined) return names && [...new Set(names)];
  throw new PawlError("config", `${flag}: there is no case ${JSON.stringify(unknown)}. Use one of: ${Object.keys(workerCases).join(", ")}`);
}

async function withCluster(
  command: readonly string[],
  { io: { env, system } }: Context,
  signal: AbortSignal,
  use: (setting: CheckSetup) => Promise<void>,
): Promise<void> {
  const plan = await planDev({ nodes: 3, port: ANY_PORT, shell: false });
  const nodes = startNodes(plan, env);
  const client = createClient({ servers: plan.nodes.map(({ api }) => api), token: plan.token });
  try {
    await allReady(nodes, system, () => signal.aborted);
    if (signal.aborted) return;
    await use({ command, env, workerToken: plan.token, folder: plan.folder, nodes, client, system, signal });
  } finally {
    for (const node of nodes) node.kill("SIGKILL");
    await Promise.all([client.close(), plan.release(), ...nodes.map(({ gone }) => gone)]);
    rmSync(plan.folder, { recursive: true, force: true });
  }
}

/**
 * Starts the test cases concurrently. With `maySkip`, the first case for steps or workflows also detects whether the worker supports them.
 * The others of its group wait for its verdict, so that they can be skipped without starting a worker process.
 */
function startCases(names: readonly string[], setting: CheckSetup, maySkip: boolean): [string, Promise<CaseVerdict | "skipped">][] {
  const firsts = new Map<object, Promise<CaseVerdict | "skipped">>();
  return names.map((name) => {
    const group = [stepCases, workflowCases].find((cases) => name in cases);
    if (!maySkip || group === undefined) return [name, runCase(name, setting, maySkip && name in hookOfCase)];
    const first = firsts.get(group);
    if (first !== undefined) return [name, first.then((verdict) => (verdict === "skipped" ? verdict : runCase(name, setting)))];
    const running = runCase(name, setting, true);
    firsts.set(group, running);
    return [name, running];
  });
}

async function runCase(name: string, setting: CheckSetup, maySkip = false): Promise<CaseVerdict | "skipped"> {
  const harness = new CaseHarness(name, setting);
  const neededType = neededTypeOf(name);
  const isSupported = (): boolean => (neededType === undefined ? harness.declaresSteps : harness.offeredTypes.includes(neededType));
  try {
    const worker = await harness.open();
    if (name in stepCases) await harness.needSteps();
    if (neededType !== undefined) expect(isSupported(), skipReason(name));
    else if (maySkip && (await harness.ignoresSteps())) return "skipped";
    if (name in workflowCases) await harness.needSteps();
    await (workerCases[name] as WorkerCase)(harness, worker);
    return { case: name, passed: true };
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    if (maySkip && !isSupported()) return "skipped";
    const { refusal, output } = harness;
    return { case: name, passed: false, why: error.message, ...(refusal && { refusal }), ...(output && { output }) };
  } finally {
    harness.close();
  }
}

function formatVerdict({ case: name, passed, why, refusal, output }: CaseVerdict): string[] {
  if (passed) return [`pass  ${name}`];
  const printed =
    output
      ?.trimEnd()
      .split("\n")
      .map((line) => `      | ${line}`) ?? [];
  return [`FAIL  ${name}: ${why}`, ...(refusal === undefined ? [] : [`      last refused call: ${refusal}`]), ...printed];
}
