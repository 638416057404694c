// Runs `pawl cluster deploy`: checks its arguments, logs in to the machines, and prints what happens.

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PawlError } from "../../base/errors.ts";
import { implicitTlsWarning, parseMailServer } from "../../config/mailserver.ts";
import { pathFrom } from "../../config/paths.ts";
import { promptHidden } from "../auth/password-prompt.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { typedDuration } from "../durations.ts";
import { exitCodes } from "../exitcodes.ts";
import { defaultFolders, hasOtherProgram, NEW_CA_FILE, readPlan, shownFolder } from "../install/cluster-folder.ts";
import { addressesOf, INSTALLED_FILES, machineNamed, type ClusterPlan, type MachineAddress } from "../install/cluster-plan.ts";
import { Machine, ownProgram } from "../install/machine.ts";
import { plain, type Io } from "../output.ts";
import { Deployment, type DeploymentParts } from "./deployment.ts";
import { confirmEmptyStart, emptyStartWarning, knownClusterId, startsEmpty } from "./empty-start.ts";
import type { DeployFacts, Goal } from "./facts.ts";
import { forecast } from "./planner.ts";
import { Remote } from "./remote.ts";
import { commandsOf, stateOf, stateRow, stepText, summaryOf } from "./report.ts";
import { RootShell, type AskPassword } from "./shell.ts";
import { spawnSync } from "node:child_process";
import { lookup } from "node:dns/promises";
import { shellQuote } from "../../base/values.ts";
import { serviceLimits } from "../../limits/services.ts";

export type DeployOptions = GlobalOptions & {
  readonly dryRun?: boolean;
  readonly only?: string;
  readonly resync?: string;
  readonly wait: string;
  readonly drain: boolean;
  readonly backup: boolean;
  readonly downgrade?: boolean;
  readonly ssh: string;
};

type Job = Pick<DeploymentParts, "folder" | "plan" | "goal"> & { readonly options: DeployOptions; readonly context: Context };

export async function deploy(given: string | undefined, options: DeployOptions, context: Context): Promise<void> {
  const drainWaitMs = typedDuration(options.wait, "--wait");
  const { folder, plan } = findFolder(given, context.io);
  const job = { folder, plan, goal: goalOf(folder, plan, options), options, context };
  if (options.json !== true && options.downgrade !== true && hasOtherProgram(folder, plan, ownProgram())) {
    context.io.stderr.write("note: the folders have a different build of Pawl. To deploy this one, run `pawl cluster init` first\n");
  }
  if (options.json !== true && plan.machines.some(({ id }) => !existsSync(join(folder, id, "pawl")))) {
    context.io.stderr.write("note: the folders have no executable, so this doesn't upgrade Pawl; see docs/upgrades.md\n");
  }
  const mailWarning = implicitTlsWarning(parseMailServer(plan.emailUrl ?? ""));
  if (options.json !== true && mailWarning !== undefined) context.io.stderr.write(`warning: ${mailWarning}\n`);
  const shells: RootShell[] = [];
  try {
    const remotes = await connect(job, shells);
    const deployment = new Deployment({ ...job, drainWaitMs, remotes, onEmptyStart: (id) => askFirst(id, job), ...progressOf(job) });
    if (options.dryRun === true) printForecast(await deployment.look(), job);
    else await runAndReport(deployment, job);
  } finally {
    await Promise.all(shells.map((shell) => shell.close()));
  }
}

function findFolder(given: string | undefined, { env }: Io): Pick<Job, "folder" | "plan"> {
  const folders = given === undefined ? defaultFolders(env) : [pathFrom(".", given)];
  if (folders.length > 1) throw new PawlError("config", `name the folder to deploy: ${folders.map(shownFolder).join(" or ")}`);
  const [folder = pathFrom(".", "pawl-cluster")] = folders;
  const plan = readPlan(folder);
  if (plan === undefined)
    throw new PawlError("config", `there is no cluster in ${folder}; name the folder that \`pawl cluster init\` wrote`);
  const files = ["admin.token", "ca.pem", ...plan.machines.flatMap(({ id }) => INSTALLED_FILES.map((name) => join(id, name)))];
  const missing = files.find((file) => !existsSync(join(folder, file)));
  if (missing !== undefined) {
    throw new PawlError(
      "config",
      `${join(folder, missing)} is missing; \`pawl cluster init\` rewrites a machine's folder if you delete it`,
    );
  }
  const tokenIn = (name: string): string => readFileSync(join(folder, name, "admin.token"), "utf8");
  if (plan.machines.every(({ id }) => tokenIn(id) === tokenIn("."))) return { folder, plan };
  throw new PawlError("config", "the machines' folders don't have the current admin token; run `pawl cluster init` first");
}

function goalOf(folder: string, { machines }: ClusterPlan, options: DeployOptions): Goal {
  const named = (list: string | undefined): string[] | undefined => list?.split(",").map((id) => machineNamed(id.trim(), machines).id);
  const planned = machines.map(({ id }) => id);
  const [chosen, resync] = [named(options.only) ?? planned, named(options.resync) ?? []];
  const replacesCa = existsSync(join(folder, NEW_CA_FILE));
  if (options.server !== undefined) throw new PawlError("invalid", "--server doesn't apply; to choose a cluster, name its folder");
  if (resync.some((id) => !chosen.includes(id))) throw new PawlError("invalid", "--only must include the machines in --resync");
  if (planned.every((id) => resync.includes(id))) throw new PawlError("invalid", "--resync must leave a machine to copy the data from");
  if (replacesCa && planned.some((id) => !chosen.includes(id))) {
    throw new PawlError("invalid", "a new CA must reach every machine, so leave out --only. If a machine is gone, remove it first");
  }
  const { drain, backup, downgrade = false, only } = options;
  return { planned, chosen, isExplicit: only !== undefined, resync, replacesCa, drain, backup, downgrade };
}

/** Locks all reachable machines, even with --only, and always in the same order. So exactly one of two simultaneous deploys proceeds. */
async function connect({ folder, plan, goal, options, context: { io } }: Job, shells: RootShell[]): Promise<ReadonlyMap<string, Remote>> {
  const remotes = new Map<string, Remote>();
  const askPassword = passwordPrompt(io);
  const leaveOut = (id: string, error: unknown): void => {
    if (!(error instanceof PawlError) || error.code === "in_use" || error.code === "invalid") throw error;
    const others = goal.chosen.filter((each) => each !== id);
    const hint = error.code === "unavailable" && others.length > 0 ? `. To leave it out, add --only ${others.join(",")}` : "";
    const message = error.message.replace(/\.$/, "");
    if (goal.chosen.includes(id)) throw new PawlError(error.code, `${message}. Nothing was changed${hint}`, { cause: error });
    if (options.json !== true) io.stderr.write(`note: ${plain(message)}\n`);
    remotes.delete(id);
  };
  for (const machine of plan.machines) {
    const shell = new RootShell(machine.id, options.ssh, await destinationOf(machine, options.ssh), io.system);
    shells.push(shell);
    remotes.set(machine.id, new Remote(shell, { folder, machine, server: addressesOf(plan, machine).api }));
    await shell.open(askPassword).catch((error: unknown) => leaveOut(machine.id, error));
    if (shell.channel === "exposed" && options.json !== true) {
      io.stderr.write(`warning: ${machine.id} has no usable temporary folder, so if sudo logs its input, it logs the node's keys\n`);
    }
  }
  const check = async (remote: Remote): Promise<unknown> => remote.prepare().then(() => remote.inspect());
  const results = await Promise.allSettled(
    [...remotes].map(([id, remote]) => check(remote).catch((error: unknown) => leaveOut(id, error))),
  );
  for (const result of results) if (result.status === "rejected") throw result.reason;
  return remotes;
}

/** Tries the previous machine's password first. */
function passwordPrompt(io: Io): AskPassword {
  let password: string | undefined;
  return async (id, isRetry) => {
    if (isRetry || password === undefined) password = await promptHidden(io, `sudo password on ${id}: `);
    if (password !== undefined) return password;
    throw new PawlError("config", `sudo on ${id} needs a password; run this in a terminal, or log in as root with --ssh 'ssh -l root'`);
  };
}

async function askFirst(clusterId: string, { folder, goal, options, context: { io } }: Job): Promise<void> {
  const isForPerson = options.json !== true;
  if (isForPerson) io.stderr.write(emptyStartWarning(shownFolder(folder), clusterId, goal.planned));
  // A restore begins by installing one machine.
  if (!goal.isExplicit || goal.chosen.length > 1) await confirmEmptyStart(shownFolder(folder), io, isForPerson);
}

function progressOf({ folder, goal, options, context: { out } }: Job): Pick<DeploymentParts, "onStep" | "onWait"> {
  const width = Math.max(...goal.planned.map((id) => id.length)) + 2;
  let last = "";
  const print = (line: string): void => {
    if (options.json !== true && line !== last) out.line(line);
    last = line;
  };
  return {
    onStep: (step, tookMs) => print((step.machine?.id.padEnd(width) ?? "") + stepText(step, tookMs, shownFolder(folder))),
    onWait: ({ what }) => print(`Waiting for ${what}.`),
  };
}

function printForecast(facts: DeployFacts, { folder, plan, goal, options, context: { out, io } }: Job): void {
  const lostId = startsEmpty(facts, goal) ? knownClusterId(folder) : undefined;
  const { steps, blocked } = forecast(facts, goal);
  const commands = steps.flatMap((step) => commandsOf(step, plan, shownFolder(folder), options.wait));
  const machines = goal.planned.map((id) => stateOf(facts, id));
  if (options.json === true)
    return out.json({ status: "dry_run", commands, waiting_for: blocked?.what ?? null, machines, lost_cluster_id: lostId });
  if (lostId !== undefined) io.stderr.write(emptyStartWarning(shownFolder(folder), lostId, goal.planned));
  if (steps.length === 0 && blocked === undefined) return out.line(summaryOf(facts));
  for (const command of commands) out.line(command);
  if (blocked !== undefined) out.line(`(wait for ${blocked.what})`);
  out.line("This was a dry run, so nothing was changed.");
}

async function runAndReport(deployment: Deployment, { goal, options, context }: Job): Promise<void> {
  const { out, io } = context;
  context.outliveOutput?.();
  context.onSignal(["SIGINT", "SIGTERM"], () => {
    if (deployment.isInterrupted) context.exitNow(exitCodes.unknown);
    deployment.isInterrupted = true;
    if (options.json !== true) io.stderr.write("Stopping after the current step. Press Ctrl-C again to exit now.\n");
  });
  const report = (facts: DeployFacts, status: "deployed" | "unchanged" | "stopped"): void => {
    const machines = goal.planned.map((id) => stateOf(facts, id));
    const steps = facts.done.map(({ kind, machine }) => ({ step: kind, machine: machine?.id ?? null }));
    if (options.json === true) return out.json({ status, steps, machines, lost_cluster_id: deployment.lostClusterId });
    const isPartial = status === "stopped" || machines.some(({ pending }) => pending?.length !== 0);
    if (isPartial) out.table(["MACHINE", "STATE", "STILL TO INSTALL"], machines.map(stateRow));
    if (status !== "stopped") out.line(summaryOf(facts));
  };
  try {
    const facts = await deployment.run();
    report(facts, facts.done.length === 0 ? "unchanged" : "deployed");
  } catch (error) {
    report(await deployment.wrapUp(), "stopped");
    throw error;
  }
}

// Chooses how ssh is told to reach a machine: by its name or by its address. A name could belong to an unrelated host, so it is used only
// if the user's ssh configuration says where it is, or it resolves to the machine's address.

/** Stands for a host that the configuration doesn't mention. */
const OTHER_HOST = "pawl-other-host";

/** Returns undefined for this machine. */
export async function destinationOf({ id, host }: MachineAddress, ssh: string): Promise<string | undefined> {
  if (await new Machine().isAt(host)) return undefined;
  const configOf = (name: string): string =>
    spawnSync("sh", ["-c", `${ssh} -G ${shellQuote(name)}`], { encoding: "utf8", timeout: serviceLimits.deployWaitMs }).stdout;
  const config = configOf(id);
  const isAlias = (/^hostname (.*)$/m.exec(config)?.[1] ?? id).toLowerCase() !== id.toLowerCase();
  if (isAlias || (await haveSameAddress(id, host))) return id;
  // A proxy resolves the name itself. But settings for the address show that the user logs in by address.
  if (!/^proxy(?:command|jump) /m.test(config)) return host;
  const usual = settingsIn(configOf(OTHER_HOST), OTHER_HOST);
  return settingsIn(config, id) !== usual && settingsIn(configOf(host), host) === usual ? id : host;
}

/** Leaves out what ssh derives from the host's name. */
function settingsIn(config: string, name: string): string {
  return config
    .toLowerCase()
    .split("\n")
    .filter((line) => !/^(?:host|hostname|controlpath) /.test(line))
    .map((line) => (/^(?:userknownhostsfile|identityagent|remotecommand) /.test(line) ? line.replaceAll(name.toLowerCase(), "%h") : line))
    .join("\n");
}

async function haveSameAddress(...names: readonly [string, string]): Promise<boolean> {
  const [some = [], others = []] = await Promise.all(names.map((name) => lookup(name, { all: true }).catch(() => [])));
  return some.some(({ address }) => others.some((each) => each.address === address));
}
