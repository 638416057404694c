// Carries out a deploy: observes the machines, asks the planner for the next step, and takes it.

import { existsSync, renameSync, statSync } from "node:fs";
import { join } from "node:path";
import { assert, PawlError } from "../../base/errors.ts";
import type { Client, Cluster, Node } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { serviceLimits } from "../../limits/services.ts";
import type { Context } from "../context.ts";
import { retireOldCa } from "../install/cluster-folder.ts";
import { addressesOf, machineNamed, type ClusterPlan } from "../install/cluster-plan.ts";
import { knownClusterId, rememberCluster, startsEmpty } from "./empty-start.ts";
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
  type NodeFacts,
  type View,
  type Wait,
} from "./facts.ts";
import { nextStep } from "./planner.ts";
import { folderAccess, type NodeAccess, type Remote } from "./remote.ts";
import { LEADER_TOKEN, RESYNCED_FILE, scriptOf, uploads } from "./scripts.ts";
import { NOT_JOINED } from "../install/join-check.ts";
import { textOf } from "../../client/caller.ts";
import { networkTransport, TransportError } from "../../client/transport.ts";

export const BACKUP_FILE = "before-upgrade.pawl";

export type DeploymentParts = {
  readonly folder: string;
  readonly plan: ClusterPlan;
  readonly goal: Goal;
  readonly drainWaitMs: number;
  readonly remotes: ReadonlyMap<string, Remote>;
  readonly context: Pick<Context, "io" | "open">;
  /** Called before an empty cluster takes the place of this one. It throws to prevent that. */
  onEmptyStart(clusterId: string): Promise<void>;
  onStep(step: DeployStep, tookMs: number): void;
  onWait(wait: Wait): void;
};

export class Deployment {
  /** Stops the deploy after its current step. */
  isInterrupted = false;
  /** The folder's earlier cluster, if no machine has its data. */
  lostClusterId: string | undefined;
  private readonly parts: DeploymentParts;
  private readonly done: DeployStep[] = [];
  private readonly voters = new Set<string>();

  constructor(parts: DeploymentParts) {
    this.parts = parts;
  }

  /** With `isLenient`, machines that can't be inspected are left out. */
  async look(isLenient = false): Promise<DeployFacts> {
    const { remotes, goal } = this.parts;
    const results = await Promise.allSettled([...remotes.values()].map((remote) => remote.inspect()));
    const machines = results.flatMap((result): MachineFacts[] => {
      if (result.status === "fulfilled") return [result.value];
      if (isLenient && result.reason instanceof PawlError) return [];
      throw result.reason;
    });
    const done = [...this.done];
    const installed = goal.planned.filter((id) => machines.find((each) => each.id === id)?.hasService !== false);
    const seen = await observe(
      new Map(installed.map((id) => [id, this.accessOf(id)])),
      (id) => !awaitsResync({ done, machines, cluster: undefined }, goal, id),
    );
    for (const { id, role } of seen.cluster?.members ?? []) if (role !== "learner") this.voters.add(id);
    return { machines, ...seen, voters: this.voters, done };
  }

  /** Returns the final state. */
  async run(): Promise<DeployFacts> {
    const { goal, context, drainWaitMs } = this.parts;
    const { system } = context.io;
    const patienceMs = { runs: drainWaitMs, "catch-up": serviceLimits.deployStepMs, member: serviceLimits.deployWaitMs };
    const waitedMs = new Map<string, number>();
    for (;;) {
      const startMs = system.monotonicMs();
      const facts = await this.look();
      rememberCluster(this.parts.folder, facts);
      const step = nextStep(facts, goal);
      if (step === undefined) return this.finish(facts);
      if (this.isInterrupted) throw new PawlError("conflict", "the deploy was interrupted. Run it again to continue");
      if (step.kind === "install" && (await this.reportsEmptyStart(facts))) continue;
      if (step.kind !== "wait") {
        await this.take(step, facts);
        this.parts.onStep(step, system.monotonicMs() - startMs);
        waitedMs.clear();
        continue;
      }
      const soFarMs = waitedMs.get(step.what) ?? 0;
      if (soFarMs >= patienceMs[step.on]) throw new PawlError("not_ready", `gave up waiting for ${step.what}. ${step.hint}`);
      const isSlow = soFarMs >= serviceLimits.deployQuietMs;
      if (isSlow) this.parts.onWait(step);
      await this.pause(isSlow ? serviceLimits.deploySlowPollMs : limits.memberPollMs);
      waitedMs.set(step.what, soFarMs + system.monotonicMs() - startMs);
    }
  }

  /** Reports it only once. The answer can take a while, so the caller must look again. */
  private async reportsEmptyStart(facts: DeployFacts): Promise<boolean> {
    const id = knownClusterId(this.parts.folder);
    if (id === undefined || this.lostClusterId !== undefined || !startsEmpty(facts, this.parts.goal)) return false;
    this.lostClusterId = id;
    await this.parts.onEmptyStart(id);
    return true;
  }

  /** After a failure, resumes the working nodes that this run drained. Returns the state that it leaves. */
  async wrapUp(): Promise<DeployFacts> {
    const facts = await this.look(true);
    const isOurs = (id: string): boolean => hasDone(facts, "drain", id) && facts.cluster?.nodes.get(id)?.drainedBy === "deploy";
    const drained = this.parts.goal.chosen.filter((id) => isOurs(id) && isUp(facts, id));
    await Promise.allSettled(drained.map((id) => this.clientOf(facts.cluster?.leader).nodes.resume(id)));
    return drained.length === 0 ? facts : this.look(true);
  }

  private async finish(facts: DeployFacts): Promise<DeployFacts> {
    for (const { id, wasResynced } of facts.machines) if (wasResynced) await this.parts.remotes.get(id)?.shell.run(`rm ${RESYNCED_FILE}`);
    return facts;
  }

  private async take(step: DeployStep, facts: DeployFacts): Promise<void> {
    // Each step is taken once at most, which also bounds the loop.
    if (hasDone(facts, step.kind, step.machine?.id)) {
      const what = step.kind === "install" ? "didn't keep running as installed; check its log" : `still needs the step "${step.kind}"`;
      throw new PawlError("conflict", `${step.machine?.id} ${what}. Run this again to retry`);
    }
    if (step.machine !== undefined) await this.takeOnMachine(step, facts);
    else await this.pause(limits.certificateLookMs + serviceLimits.deploySlowPollMs);
    if (step.kind === "retire") retireOldCa(this.parts.folder, this.parts.plan);
    this.done.push(step);
  }

  private async takeOnMachine(step: MachineStep, facts: DeployFacts): Promise<unknown> {
    const { plan, remotes } = this.parts;
    const { id } = step.machine;
    const leader = facts.cluster?.leader;
    if (step.kind === "drain") return this.clientOf(leader).nodes.drain(id, DRAIN_REASON);
    if (step.kind === "resume") return this.clientOf(leader).nodes.resume(id);
    if (step.kind === "backup") return this.backUp(this.clientOf(isUp(facts, id) ? id : leader));
    if (step.kind === "add") {
      this.voters.add(id);
      return this.clientOf(leader).cluster.add({ id, ...addressesOf(plan, machineNamed(id, plan.machines)), role: "voter" });
    }
    const shell = remotes.get(id)?.shell;
    assert(shell !== undefined, "steps are planned only for connected machines");
    if (step.resyncFrom !== undefined) {
      const { token } = this.accessOf(facts.machines.find(({ server }) => server === step.resyncFrom)?.id ?? leader);
      await shell.upload(`${uploads.folder}/${LEADER_TOKEN}`, Buffer.from(token), "600");
    }
    // As one command, so that the machine finishes the step even if this process is killed.
    return shell.run(scriptOf(step).join(" && ")).catch(async (error: unknown) => {
      if (!(error instanceof PawlError && error.message.includes(NOT_JOINED))) throw error;
      // `install` waits only briefly. If the leader is sending the node its data, the planner waits for that.
      const state = (await this.look()).cluster?.members.find((member) => member.id === id)?.state;
      if (state !== "snapshot" && state !== "catching_up" && state !== "up") throw error;
    });
  }

  private async backUp(client: Client): Promise<void> {
    const { saveBackup } = await import("../../offline.ts");
    const file = join(this.parts.folder, BACKUP_FILE);
    if (existsSync(file)) renameSync(file, file.replace(/(?=\.pawl$)/, `-${statSync(file).mtime.toISOString().replaceAll(/[:.]/g, "-")}`));
    if (!(await saveBackup(file, await client.cluster.backup(), () => undefined)).rowsDiffer) return;
    const next = "the member that took it is damaged, so resync it";
    throw new PawlError("quarantined", `${file} isn't intact; ${next}`);
  }

  private accessOf(id: string | undefined): NodeAccess {
    assert(id !== undefined, "steps that use the API are planned only with a leader");
    const { folder, plan, remotes } = this.parts;
    const machine = machineNamed(id, plan.machines);
    return remotes.get(id)?.access ?? folderAccess({ folder, machine, server: addressesOf(plan, machine).api });
  }

  private clientOf(id: string | undefined): Client {
    const { server, ca, token } = this.accessOf(id);
    return this.parts.context.open({ servers: [server], ca }, token);
  }

  private pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.parts.context.io.system.after(delayMs, resolve));
  }
}

// Asks the nodes about the cluster during a deploy. Each node is called with its own token and CA, which may be about to change.

/** Marks a deploy's own drains. The cluster stores it, so it survives a deploy that is killed. */
export const DRAIN_REASON = "pawl cluster deploy";

/** Only the nodes that `counts` accepts are asked who leads. */
async function observe(
  nodes: ReadonlyMap<string, NodeAccess>,
  counts: (id: string) => boolean,
): Promise<Pick<DeployFacts, "views" | "cluster">> {
  const statuses = await Promise.all([...nodes.values()].map((access) => tryGet<Cluster>(access, "cluster?consistency=stale")));
  const views = new Map([...nodes.keys()].flatMap((id, at) => (statuses[at] === undefined ? [] : [[id, viewOf(statuses[at])] as const])));
  const named = [...views].flatMap(([id, { leader }]) => (counts(id) && leader !== undefined ? [leader] : []));
  const leaders = [...new Set(named)].filter((id) => views.get(id)?.leader === id);
  if (new Set(leaders.map((id) => views.get(id)?.clusterId).filter((id) => id !== "")).size > 1) {
    const hint = "Name the machines whose data should be replaced with --resync";
    throw new PawlError("conflict", `${leaders.join(" and ")} lead different clusters. ${hint}`);
  }
  const [leader = ""] = leaders.length === 1 ? leaders : [];
  const access = nodes.get(leader);
  // These reads need a majority.
  const [status, list] = access ? await Promise.all([tryGet<Cluster>(access, "cluster"), tryGet<readonly Node[]>(access, "nodes")]) : [];
  if (access === undefined || status?.leader_id !== leader || list === undefined) return { views, cluster: undefined };
  const members = new Map(list.filter(({ kind }) => kind !== "worker").map((node) => [node.node_id, nodeOf(node)]));
  const missingLink = missingLinkIn(status, views);
  return { views, cluster: { leader, server: access.server, members: status.members, nodes: members, missingLink } };
}

function missingLinkIn({ members }: Cluster, views: DeployFacts["views"]): ClusterFacts["missingLink"] {
  const followers = members.filter(({ role, state }) => role === "voter" && state === "up").map(({ id }) => id);
  for (const from of followers) {
    const to = views.get(from)?.members.find(({ id, state }) => state === "unreachable" && followers.includes(id));
    if (to !== undefined) return [from, to.id];
  }
  return undefined;
}

function viewOf({ cluster_id: clusterId, leader_id: leader, members, state_version: stateVersion }: Cluster): View {
  return { clusterId, leader: leader ?? undefined, members, stateVersion };
}

function nodeOf({ running, state, draining }: Node): NodeFacts {
  const drainedBy = draining ? (draining.reason === DRAIN_REASON ? "deploy" : "operator") : undefined;
  return { running, isUp: state === "up" || state === "draining", drainedBy };
}

/** Tries once, on a new connection, so that it sees the certificate that the node uses now. */
async function tryGet<T>({ server, token, ca }: NodeAccess, path: string): Promise<T | undefined> {
  const transport = networkTransport(ca);
  try {
    const response = await transport.send({
      server,
      method: "GET",
      path: `/api/v1/${path}`,
      headers: { authorization: `Bearer ${token}` },
    });
    const text = await textOf(response);
    return response.status === 200 ? (JSON.parse(text) as T) : undefined;
  } catch (error) {
    if (error instanceof TransportError) return undefined;
    throw error;
  } finally {
    await transport.close();
  }
}
