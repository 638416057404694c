// `pawl install --from`: installs a machine's folder and starts the service. It never prompts, so it works over ssh.

import { PawlError } from "../../base/errors.ts";
import { readAdminToken } from "../../config/admin-token.ts";
import { pathFrom } from "../../config/paths.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { hasSameIds } from "../install/file-changes.ts";
import { NOT_JOINED, currentMembers, waitForJoin, listedServers, findWitness, type JoinStatus } from "../install/join-check.ts";
import { managers, places, type ManagerKind } from "../install/service.ts";
import { formFor, planCertificates, planFrom, readFolder, type FolderPlan, type MachineFolder } from "../install/from-folder.ts";
import type { Machine } from "../install/machine.ts";
import type { Kind } from "../install/plan.ts";

type Options = GlobalOptions & { readonly from: string; readonly print?: boolean; readonly certificates?: boolean };

export async function installFrom(
  kind: Kind,
  options: Options,
  context: Pick<Context, "io" | "out" | "open">,
  machine: Machine,
): Promise<void> {
  const { io, out } = context;
  if (kind !== "systemd" && kind !== "openrc") throw new PawlError("invalid", `--from works with systemd and OpenRC, not --for ${kind}`);
  if (!machine.isRoot && options.print !== true) throw new PawlError("forbidden", "this needs root; run it again with sudo");
  const folder = readFolder(pathFrom(".", options.from), io.system.wallMs());
  if (options.print === true) return out.line(formFor(kind, folder, machine).text.trimEnd());
  const planner = options.certificates === true ? planCertificates : planFrom;
  const plan = await planner(kind, folder, machine, (ids) => isSettled(ids, folder, machine));
  for (const step of plan.steps) step.run();
  if (!machine.has(`${places.data}/identity.json`)) await refuseEmptyStart(kind, folder);
  if (plan.start !== undefined) start(kind, plan.start, machine);
  plan.finish();
  if (options.json !== true) for (const line of [...changesOf(plan, folder), ...plan.left]) out.line(line);
  // With --certificates, prefer the installed token, because the node may not know the folder's token yet.
  const token = options.certificates === true ? installedToken(folder, machine) : folder.token;
  const arrival = await waitForJoin({ ...folder, token }, context);
  if (arrival.state === "stuck") throw stuck(kind, folder, machine);
  if (options.json !== true) return out.line(sentenceOf(arrival));
  const done = [...plan.steps.map(({ what }) => what), ...(plan.start === undefined ? [] : [`${plan.start} the service`])];
  out.json({ node: folder.config.node.id, done, left: plan.left, cluster: arrival.state, waiting_for: arrival.missing });
}

function installedToken({ token }: MachineFolder, machine: Machine): string {
  return machine.has(places.token) ? readAdminToken(machine.at(places.token)) : token;
}

/** A node whose members differ from its settings has stored them. One that lost its data will get them when it is resynced. */
async function isSettled(ids: readonly string[], folder: MachineFolder, machine: Machine): Promise<boolean> {
  if (!machine.has(`${places.data}/identity.json`)) return (await findWitness(folder)) !== undefined;
  return !hasSameIds(ids, (await currentMembers({ ...folder, token: installedToken(folder, machine) })) ?? ids);
}

async function refuseEmptyStart(kind: ManagerKind, folder: MachineFolder): Promise<void> {
  const {
    config: {
      node: { id },
      cluster,
    },
    servers,
  } = folder;
  const witness = await findWitness(folder);
  if (witness !== undefined) {
    const server = listedServers(folder).includes(witness) ? "" : ` --server ${witness}`;
    const how = `To fetch it from the others, run \`sudo pawl resync --discard --config ${places.settings}${server}\`, then run this again`;
    throw new PawlError("conflict", `${id} has been part of this cluster, but its data is gone. ${how}`);
  }
  // The cluster may have grown while this node's settings still list it as the only member. If the node then started with no data, it would
  // create a second cluster.
  if (cluster.join || folder.founders.length > 1 || servers.length <= 1) return;
  const sentences = [
    `${id} wasn't started: it has no data, and no other machine confirms that it's a member`,
    "If the cluster already exists, run this again when another member is reachable",
    `To create a new cluster, run \`sudo ${managers[kind].start.join(" ")}\` or restore a backup, then run this again`,
  ];
  throw new PawlError("conflict", sentences.join(". "));
}

export function start(kind: ManagerKind, how: "start" | "restart", machine: Machine): void {
  for (const argv of managers[kind].enable) machine.run(argv);
  try {
    machine.run(managers[kind][how], limits.workerGraceMaxMs);
  } catch (error) {
    const reason = lastLoggedError(kind, machine);
    if (reason === undefined) throw error;
    throw new PawlError("conflict", `the service is installed, but didn't start: ${reason}. Fix that and run this again`, { cause: error });
  }
}

/** Returns the last warning or error that the node logged since systemd started it. */
export function lastLoggedError(kind: ManagerKind, machine: Machine): string | undefined {
  const log =
    machine
      .ask(managers[kind].log)
      ?.split(/^Starting /m)
      .at(-1) ?? "";
  const last = [...log.matchAll(/^pawl: (.*)$|^\{"level":"?(?:[456]0|warn|error|fatal)\b.*"msg":"(.*)"\}$/gm)].at(-1);
  return last?.[1] ?? last?.[2];
}

function stuck(kind: ManagerKind, { config: { node, peer } }: MachineFolder, machine: Machine): PawlError {
  const reason = lastLoggedError(kind, machine);
  const hint = reason === undefined ? `Check that the machines can reach each other on port ${peer.port}` : `Its last warning: ${reason}`;
  const log = managers[kind].log.join(" ");
  return new PawlError("unavailable", `${node.id} ${NOT_JOINED} the cluster. ${hint}. To read its log: ${log}`);
}

function changesOf({ start: how, hasNewCertificates, hasNewMembers, isFirst }: FolderPlan, { config, jobsUser }: MachineFolder): string[] {
  const { id } = config.node;
  if (isFirst) {
    const jobs = jobsUser === undefined ? [] : [`Shell jobs run as the user ${jobsUser}.`];
    return [`Installed and started ${id}. Its settings are in ${places.settings}, its data in ${places.data}.`, ...jobs];
  }
  if (how !== undefined) return [how === "start" ? `Started ${id}.` : `Installed the changed files and restarted ${id}.`];
  if (hasNewMembers === true && !hasNewCertificates) return [`Updated the member list. ${id} needs no restart for that.`];
  return [hasNewCertificates ? `Installed new certificates. ${id} switches to them without a restart.` : `${id} is already installed.`];
}

function sentenceOf({ state, members, missing }: JoinStatus): string {
  const names = new Intl.ListFormat("en").format(missing);
  const majority = Math.floor(members / 2) + 1;
  if (state === "waiting") return `Waiting for ${names}. The cluster starts when ${majority} of ${members} machines are running.`;
  if (missing.length > 0) return `The cluster is up with ${members - missing.length} of ${members} machines. Still waiting for ${names}.`;
  return members === 1 ? "The cluster is up." : `The cluster is up with all ${members} machines.`;
}
