// Predicts a deploy's steps for --dry-run, by running the planner as if every step succeeded.

import type { DeployFacts, Goal, MachineFacts, MachineStep, MemberStatus, DeployStep, Wait } from "./facts.ts";
import { nextStep } from "./planner.ts";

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
