// Describes a deploy's steps and the state of its machines.

import { join } from "node:path";
import { typeable } from "../../base/values.ts";
import { addressesOf, machineNamed, type ClusterPlan } from "../install/cluster-plan.ts";
import { BACKUP_FILE, DRAIN_REASON } from "./deployment.ts";
import { isUp, type DeployFacts, type MachineFacts, type MachineStep, type DeployStep } from "./facts.ts";
import { scriptOf } from "./scripts.ts";

/** `pending` and `drained` are null if they are unknown. */
export type MachineState = {
  readonly id: string;
  readonly state: string;
  readonly drained: boolean | null;
  readonly pending: readonly string[] | null;
};

export function stepText(step: DeployStep, tookMs: number, folder: string): string {
  if (step.kind === "install") return `${installText(step)} in ${Math.ceil(tookMs / 1000)} s`;
  return {
    trust: "added the new CA",
    reload: "Every node trusts both CAs.",
    certificates: "installed new certificates, without a restart",
    distrust: "removed the old CA",
    retire: `The old CA is retired. Give ${join(folder, "ca.pem")} to your workers and clients again, so that they stop trusting it.`,
    stop: "stopped, because it isn't a member",
    add: "added to the cluster",
    drain: "draining",
    backup: `saved ${join(folder, BACKUP_FILE)}, which a rollback needs`,
    resume: "caught up and resumed",
    members: "updated the member list, without a restart",
  }[step.kind];
}

function installText({ machine: { hasService, isRunning, executable, files }, resyncFrom }: MachineStep): string {
  const settings = files === "restart" ? ["reconfigured"] : [];
  const changes = !hasService || executable === "missing" ? ["installed"] : executable === "same" ? settings : [`${executable}d`];
  const verbs = [...changes, ...(resyncFrom === undefined ? [] : ["resynced"]), isRunning ? "restarted" : "started"];
  return new Intl.ListFormat("en-GB").format(verbs);
}

/** The commands that a step amounts to. Those for a machine's root shell start with its name and "#". */
export function commandsOf(step: DeployStep, plan: ClusterPlan, folder: string, wait: string): readonly string[] {
  if (step.machine === undefined) {
    return [step.kind === "reload" ? "(wait for the nodes to load the new CA)" : `(remove the old CA from ${folder}/)`];
  }
  const { id } = step.machine;
  const { peer, api } = addressesOf(plan, machineNamed(id, plan.machines));
  const calls: Partial<Record<DeployStep["kind"], readonly string[]>> = {
    drain: ["node", "drain", id, "--wait", wait, "--reason", DRAIN_REASON],
    resume: ["node", "resume", id],
    add: ["cluster", "add", id, "--peer", peer, "--api", api, "--no-wait"],
    backup: ["backup", join(folder, BACKUP_FILE), ...(step.machine.isRunning ? ["--server", api] : [])],
  };
  const call = calls[step.kind];
  return call === undefined ? scriptOf(step).map((line) => `${id}# ${line}`) : [`pawl ${typeable(call)}`];
}

export function stateOf(facts: DeployFacts, id: string): MachineState {
  const machine = facts.machines.find((each) => each.id === id);
  const drained = facts.cluster === undefined ? null : facts.cluster.nodes.get(id)?.drainedBy !== undefined;
  return { id, state: stateName(facts, id, machine), drained, pending: machine === undefined ? null : pendingOn(machine) };
}

function stateName(facts: DeployFacts, id: string, machine: MachineFacts | undefined): string {
  if (isUp(facts, id)) return "up";
  if (machine?.isRunning === false) return machine.hasService ? "stopped" : "not_installed";
  if (!facts.views.has(id)) return "not_responding";
  if (facts.cluster === undefined) return "no_leader";
  const state = facts.cluster.members.find((member) => member.id === id)?.state ?? "not_a_member";
  return state === "up" ? "catching_up" : state;
}

function pendingOn({ executable, files, needsCertificate, trusts }: MachineFacts): readonly string[] {
  const parts = {
    executable: executable !== "same",
    settings: files === "restart",
    members: files === "members",
    certificates: needsCertificate || trusts !== "new",
  };
  return Object.entries(parts).flatMap(([name, isPending]) => (isPending ? [name] : []));
}

export function stateRow({ id, state, drained, pending }: MachineState): readonly string[] {
  return [
    id,
    state.replaceAll("_", " ") + (drained === true ? ", drained" : ""),
    pending === null ? "unknown" : pending.join(", ").replace("members", "member list, once all have joined") || "nothing",
  ];
}

export function summaryOf(facts: DeployFacts): string {
  const { cluster, done } = facts;
  const title = done.length === 0 ? "Nothing to do." : "Deployed.";
  if (cluster === undefined)
    return `${title} The cluster starts when a majority of its machines are installed, or when you restore a backup.`;
  const ids = cluster.members.map(({ id }) => id);
  const drained = ids.filter((id) => cluster.nodes.get(id)?.drainedBy !== undefined);
  const notes = drained.map((id) => ` ${id} stays drained until you run \`pawl node resume ${id}\`.`);
  return `${title} ${ids.filter((id) => isUp(facts, id)).length} of ${ids.length} members are up.${notes.join("")}`;
}
