// Chooses a deploy's next step from what the machines and the cluster look like now. Nothing is saved between runs, so a new run
// continues where the last one stopped.
// (D1) A running member restarts only while all other members are up and caught up. The leader goes last, and only while the
//      other voters can reach each other.
// (D2) Only nodes that a deploy drained are resumed.
// (D3) The last member is upgraded, or gives up its hold, only after a backup, because that changes the data format.
// (D4) A machine without data starts as a founder only if no other machine shows that the cluster exists and has known it.
// (D5) Every node trusts a new CA before any node uses it, and uses it before any node drops the old one.

import { PawlError } from "../../base/errors.ts";
import { OLDEST_SERVED_RELEASE, OLDEST_SERVED_STATE_VERSION } from "../../base/state-versions.ts";
import { joinWithAnd } from "../../base/values.ts";
import { hasSameIds } from "../install/file-changes.ts";
import {
  awaitsResync,
  hasDone,
  isUp,
  type ClusterFacts,
  type DeployFacts,
  type DeployStep,
  type Goal,
  type MachineFacts,
  type MachineStep,
  type MemberStatus,
  type Wait,
} from "./facts.ts";

/** Undefined means that nothing is left to do. */
export type Decision = DeployStep | Wait | undefined;

const NO_LEADER: Wait = {
  kind: "wait",
  on: "member",
  what: "the cluster to have a leader",
  hint: "Check that this computer can reach the API port, and see docs/outages.md. To deploy to a broken node, stop its service first",
};

/** Throws if the deploy must not continue. */
export function nextStep(facts: DeployFacts, goal: Goal): Decision {
  checkVersions(facts, goal);
  const { cluster } = facts;
  if (cluster !== undefined) checkMembers(facts, goal, cluster);
  const chosen = facts.machines.filter(({ id }) => goal.chosen.includes(id));
  const certificates = certificateStep(facts, goal, chosen);
  if (certificates !== undefined) return certificates;
  if (cluster === undefined) return leaderlessStep(facts, goal, chosen);
  return repairStep(facts, goal, chosen, cluster) ?? rollingStep(facts, goal, chosen, cluster) ?? finalStep(facts, goal, chosen, cluster);
}

function stepFor(
  kind: MachineStep["kind"],
  machines: readonly MachineFacts[],
  needs: (each: MachineFacts) => boolean,
): DeployStep | undefined {
  const machine = machines.find(needs);
  return machine && { kind, machine };
}

function idsOf(all: readonly { readonly id: string }[]): readonly string[] {
  return all.map(({ id }) => id);
}

function checkVersions({ machines, views }: DeployFacts, goal: Goal): void {
  const newer = idsOf(machines.filter(({ executable }) => executable === "downgrade"));
  if (newer.length > 0 && !goal.downgrade) {
    const hint = "Run `pawl cluster init` with the newer Pawl to update the folders, or add --downgrade to roll back";
    throw new PawlError("conflict", `the folders have an older Pawl than ${joinWithAnd(newer)}. ${hint}`);
  }
  const tooOld = idsOf(machines.filter(({ isTooOld, isRunning }) => isTooOld && isRunning));
  if (tooOld.length > 0) {
    const what = `a Pawl older than ${OLDEST_SERVED_RELEASE}, or a hold below ${OLDEST_SERVED_STATE_VERSION}`;
    const through = `First deploy ${OLDEST_SERVED_RELEASE} without such a hold, using that release's \`pawl\``;
    const stopped = `Or stop every member's service, and add --only ${goal.planned.join(",")}`;
    throw new PawlError("conflict", `the new version can't run beside ${what}, as on ${joinWithAnd(tooOld)}. ${through}. ${stopped}`);
  }
  // If no member responds, assume that the state version has been raised.
  const reported = [...views.values()].flatMap(({ stateVersion }) => stateVersion ?? []);
  const isUnreadable = ({ hasNewerFormat, isRunning, stateVersionMax = 0 }: MachineFacts): boolean =>
    hasNewerFormat && isRunning && (reported.length === 0 || Math.max(...reported) > stateVersionMax);
  if (machines.length === goal.planned.length && machines.every(isUnreadable)) {
    const hint = 'See "From the backup" in docs/upgrades.md';
    throw new PawlError("conflict", `every member has been upgraded, so the older Pawl can no longer read the data. ${hint}`);
  }
}

function checkMembers({ machines }: DeployFacts, goal: Goal, { members }: ClusterFacts): void {
  const extra = idsOf(members).find((id) => !goal.planned.includes(id));
  if (extra !== undefined) {
    const hint = `Remove it with \`pawl cluster remove ${extra}\`, or keep it with \`pawl cluster init --add ${extra}=ADDRESS\``;
    throw new PawlError("conflict", `${extra} is a member, but has no folder. ${hint}`);
  }
  const expected = idsOf(machines.filter(({ id, joins, hasData }) => goal.chosen.includes(id) && (hasData || !joins)));
  const outside = expected.filter((id) => !idsOf(members).includes(id) && !goal.resync.includes(id));
  if (outside.length === 0) return;
  const hints = [
    `If you removed it, run \`pawl cluster init --remove ${outside[0]}\``,
    `To bring it back with a new copy of the data, as after a restore, add --resync ${[...goal.resync, ...outside].join(",")}`,
  ];
  throw new PawlError("conflict", `${outside[0]} has a folder, but isn't a member. ${hints.join(". ")}`);
}

/** Certificates come first and need no leader, because expired ones may be why there is none. */
function certificateStep(facts: DeployFacts, goal: Goal, chosen: readonly MachineFacts[]): Decision {
  const trust = stepFor("trust", chosen, ({ trusts }) => trusts === "old");
  if (trust !== undefined) return trust;
  if (chosen.some((each) => each.trusts === "both" && each.needsCertificate) && !hasDone(facts, "reload")) return { kind: "reload" };
  const staying = chosen.filter(({ id, isRunning, hasMoved }) => isRunning && !hasMoved && !awaitsResync(facts, goal, id));
  return stepFor("certificates", staying, ({ needsCertificate }) => needsCertificate);
}

/** Whether the node does no work, so that installing can't interrupt any. */
function isDown({ views }: DeployFacts, { id, isRunning, hasMoved }: MachineFacts): boolean {
  return (!isRunning || hasMoved) && !views.has(id);
}

function leaderlessStep(facts: DeployFacts, goal: Goal, chosen: readonly MachineFacts[]): Decision {
  const { machines } = facts;
  const views = [...facts.views].flatMap(([id, view]) => (view.clusterId === "" || awaitsResync(facts, goal, id) ? [] : [view]));
  const down = chosen.filter((each) => isDown(facts, each) && !goal.resync.includes(each.id));
  // After a restore, starting the former members would bring the old cluster back to life.
  const [stopped, another] = down.filter(({ id, hasData }) => hasData && views.every(({ members }) => idsOf(members).includes(id)));
  if (another !== undefined && !goal.isExplicit && !machines.some(({ isRunning }) => isRunning)) {
    const hint = "After a restore or recovery, name the other machines with --resync. To start them as they are, add --only";
    throw new PawlError("conflict", `all members are stopped, and may not have the same data. ${hint} ${goal.chosen.join(",")}`);
  }
  if (stopped !== undefined) return installStep(facts, goal, stopped);
  const wasEmpty = (id: string): boolean => facts.done.some(({ machine }) => machine?.id === id && !machine.hasData);
  const isUnknown = ({ id, hasData }: MachineFacts): boolean => hasData && !facts.views.has(id) && !wasEmpty(id);
  const mayExist = machines.length < goal.planned.length || machines.some(isUnknown);
  if (views.length > 0 || mayExist || goal.resync.length > 0) return NO_LEADER;
  const founders = machines.filter(({ joins }) => !joins);
  const isPartial = chosen.length < machines.length;
  if (founders.length === 0 && !isPartial) {
    const hint = `Install one with --only ${goal.chosen[0]}, and restore a backup there; see docs/backup.md`;
    throw new PawlError("conflict", `every machine was added to an existing cluster, so none can start an empty one. ${hint}`);
  }
  const machine = down.find(({ joins }) => !joins) ?? (isPartial ? down[0] : undefined);
  if (machine !== undefined) {
    const foundsAlone = !machine.joins && founders.length === 1 && machines.length > 1 && machines.every(({ hasData }) => !hasData);
    return { kind: "install", machine, foundsAlone };
  }
  const canForm = 2 * founders.filter(({ hasData }) => hasData).length > founders.length;
  return isPartial && !canForm && !chosen.some((each) => needsRestart(facts, goal, each)) ? undefined : NO_LEADER;
}

/** Installs the machines that are down or new. That can only help the cluster, so it doesn't wait for the other members. */
function repairStep(facts: DeployFacts, goal: Goal, chosen: readonly MachineFacts[], cluster: ClusterFacts): Decision {
  const members = idsOf(cluster.members);
  const stop = stepFor("stop", chosen, ({ id, isRunning }) => isRunning && !members.includes(id));
  if (stop !== undefined) return stop;
  const down = chosen.filter((each) => isDown(facts, each));
  const machine = down.find(({ id }) => members.includes(id)) ?? down[0];
  if (machine === undefined) return undefined;
  const member = cluster.members.find(({ id }) => id === machine.id);
  if (member === undefined) {
    // Membership changes one step at a time, so let the previous newcomer become a voter first.
    const added = members.filter((id) => hasDone(facts, "add", id));
    return waitForMembers(facts, added) ?? { kind: "add", machine };
  }
  if (member.state !== "up") return installStep(facts, goal, machine);
  const hint = `Check that ssh reaches the right machine, and that ${machine.id} doesn't run outside its service`;
  return { kind: "wait", on: "member", what: `the leader to notice that ${machine.id} is down`, hint };
}

function needsRestart(facts: DeployFacts, goal: Goal, { id, executable, files }: MachineFacts): boolean {
  return executable !== "same" || files === "restart" || awaitsResync(facts, goal, id);
}

function rollingStep(facts: DeployFacts, goal: Goal, chosen: readonly MachineFacts[], cluster: ClusterFacts): Decision {
  const { leader, members, nodes } = cluster;
  const isDrained = ({ id }: MachineFacts): boolean => nodes.get(id)?.drainedBy === "deploy";
  const back = chosen.find((each) => isDrained(each) && !needsRestart(facts, goal, each));
  if (back !== undefined) return waitForMembers(facts, [back.id]) ?? { kind: "resume", machine: back };
  const rankOf = (each: MachineFacts): number => [isDrained(each), !isUp(facts, each.id), each.id !== leader, true].indexOf(true);
  const [machine] = chosen.filter((each) => needsRestart(facts, goal, each)).toSorted((a, b) => rankOf(a) - rankOf(b));
  if (machine === undefined) return undefined;
  const voters = idsOf(members.filter(({ role }) => role !== "learner"));
  if (awaitsResync(facts, goal, machine.id) && voters.includes(machine.id) && voters.length <= 2) {
    const hint = `First run \`pawl cluster remove ${machine.id}\`; --resync adds it again`;
    throw new PawlError("would_lose_quorum", `a resync needs a majority without ${machine.id}. ${hint}`);
  }
  const others = idsOf(members).filter((id) => id !== machine.id);
  const absent = others.find((id) => !facts.views.has(id) && !facts.machines.some((each) => each.id === id && each.isRunning));
  if (absent !== undefined) {
    const hint = `Repair ${absent}, or remove it with \`pawl cluster remove ${absent}\``;
    throw new PawlError("not_ready", `it isn't safe to restart ${machine.id} while ${absent} is down. ${hint}`);
  }
  const wait = waitForMembers(facts, others) ?? (machine.id === leader ? waitForLink(cluster) : undefined);
  if (wait !== undefined) return wait;
  const node = goal.drain ? nodes.get(machine.id) : undefined;
  if (node !== undefined && node.drainedBy === undefined) return { kind: "drain", machine };
  if (node === undefined || node.running === 0) return installStep(facts, goal, machine);
  const hint = "Allow more time with --wait, or interrupt them with --no-drain";
  return { kind: "wait", on: "runs", what: `the runs on ${machine.id} to finish`, hint };
}

function waitForLink({ leader, missingLink }: ClusterFacts): Wait | undefined {
  if (missingLink === undefined) return undefined;
  const [from, to] = missingLink;
  const hint = `Until then, it isn't safe to restart the leader ${leader}. Check the firewalls and routes between their peer ports`;
  return { kind: "wait", on: "member", what: `${from} to reach ${to}`, hint };
}

function installStep(facts: DeployFacts, goal: Goal, machine: MachineFacts): Decision {
  const { cluster, machines } = facts;
  const { id, hasData, joins } = machine;
  const keepsFormat = (each: MachineFacts): boolean => each.hasData && (each.executable === "upgrade" || each.releasesHold === true);
  const isLast = machines.every((each) => keepsFormat(each) === (each === machine));
  if (isLast && goal.backup && !hasDone(facts, "backup", id)) {
    const hint = `The backup before the upgrade of ${id} needs one. To upgrade without a way back, add --no-backup`;
    return cluster === undefined ? { ...NO_LEADER, hint } : { kind: "backup", machine };
  }
  const isLearner = cluster?.members.find((member) => member.id === id)?.role === "learner";
  const hasLostData = !hasData && (cluster?.nodes.has(id) === true || (isLearner && !joins));
  if (!hasLostData && !awaitsResync(facts, goal, id)) return { kind: "install", machine };
  const helper = cluster?.leader === id ? machines.find((each) => each !== machine && isUp(facts, each.id)) : cluster;
  return helper === undefined ? NO_LEADER : { kind: "install", machine, resyncFrom: helper.server };
}

function finalStep(facts: DeployFacts, goal: Goal, chosen: readonly MachineFacts[], { members }: ClusterFacts): Decision {
  const isComplete = hasSameIds(idsOf(members), goal.planned);
  const step =
    waitForMembers(facts, idsOf(chosen)) ??
    stepFor("members", chosen, ({ files }) => isComplete && files === "members") ??
    stepFor("distrust", chosen, ({ trusts }) => trusts === "both");
  return step ?? (goal.replacesCa && !hasDone(facts, "retire") ? { kind: "retire" } : undefined);
}

function waitForMembers(facts: DeployFacts, ids: readonly string[]): Wait | undefined {
  const members = facts.cluster?.members.filter(({ id }) => ids.includes(id)) ?? [];
  const member = members.find(({ id, role }) => !isUp(facts, id) || (role === "learner" && facts.voters.has(id)));
  if (member === undefined) return undefined;
  const { id, state } = member;
  if (state === "up" && !facts.views.has(id)) {
    return { kind: "wait", on: "member", what: `the API of ${id} to respond`, hint: "Check that this computer can reach its API port" };
  }
  const isCutOff = state === "unreachable" && facts.views.has(id);
  const cause = isCutOff ? `It is running, but the leader ${facts.cluster?.leader} has no link to it. ` : "";
  const hint = `${cause}\`pawl cluster status\` and the log on ${id} show why`;
  if (state === "unreachable" || state === "regressed") return { kind: "wait", on: "member", what: `${id} to come up`, hint };
  return { kind: "wait", on: "catch-up", what: `${id} to catch up`, hint };
}

// Predicts a deploy's steps for --dry-run, by running the planner as if every step succeeded.

const EFFECTS: Partial<Record<DeployStep["kind"], Partial<MachineFacts>>> = {
  trust: { trusts: "both" },
  distrust: { trusts: "new" },
  certificates: { needsCertificate: false },
  stop: { isRunning: false },
  members: { files: "none" },
  // oxfmt-ignore
  install: {
    hasService: true, hasData: true, isRunning: true, hasMoved: false, executable: "same", hasNewerFormat: false, files: "none",
    needsCertificate: false, releasesHold: false,
  },
};

/** `blocked` is what the deploy would then have to wait for, other than runs. `hasCluster` is whether there would be a leader. */
type Prediction = { readonly steps: readonly DeployStep[]; readonly blocked: Wait | undefined; readonly hasCluster: boolean };

export function forecast(start: DeployFacts, goal: Goal): Prediction {
  const idle = new Map([...(start.cluster?.nodes ?? [])].map(([id, node]) => [id, { ...node, running: 0 }]));
  let facts: DeployFacts = { ...start, cluster: start.cluster && { ...start.cluster, nodes: idle } };
  for (;;) {
    const step = nextStep(facts, goal);
    if (step === undefined || step.kind === "wait") return { steps: facts.done, blocked: step, hasCluster: facts.cluster !== undefined };
    facts = { ...(step.machine === undefined ? facts : after(facts, step)), done: [...facts.done, step] };
  }
}

function after(facts: DeployFacts, { kind, machine: { id, server } }: MachineStep): DeployFacts {
  const machines = facts.machines.map((each) => (each.id === id ? { ...each, ...EFFECTS[kind] } : each));
  const views = new Map(facts.views);
  const nodes = new Map(facts.cluster?.nodes);
  const founders = machines.filter(({ joins, hasData }) => hasData || !joins);
  const listed = facts.cluster?.members ?? founders.map((each): MemberStatus => ({ id: each.id, role: "voter", state: "unreachable" }));
  const members = new Map(listed.map((member) => [member.id, member]));
  const running = founders.filter(({ isRunning, hasMoved }) => isRunning && !hasMoved).map((each) => each.id);
  if (facts.cluster === undefined && (kind !== "install" || 2 * running.length <= founders.length)) return { ...facts, machines };
  const leader = facts.cluster?.leader ?? id;
  for (const started of facts.cluster === undefined ? running : kind === "install" ? [id] : []) {
    members.set(started, { id: started, role: "voter", state: "up" });
    nodes.set(started, { running: 0, isUp: true, drainedBy: nodes.get(started)?.drainedBy });
    views.set(started, { clusterId: "predicted", leader, members: [...members.values()] });
  }
  if (kind === "stop") views.delete(id);
  if (kind === "add") members.set(id, { id, role: "learner", state: "unreachable" });
  if (kind === "drain" || kind === "resume") nodes.set(id, { running: 0, isUp: true, drainedBy: kind === "drain" ? "deploy" : undefined });
  return { ...facts, machines, views, cluster: { leader, server, ...facts.cluster, members: [...members.values()], nodes } };
}
