// What a deploy knows about the machines and the cluster, and the steps that it can take.

import type { ClusterMember } from "../../client/index.ts";
import type { ManagerKind } from "../install/service.ts";

/** How a machine differs from its folder. */
export type MachineFacts = {
  readonly id: string;
  readonly server: string;
  readonly manager: ManagerKind;
  /** The machine was added after the cluster was created. */
  readonly joins: boolean;
  readonly hasService: boolean;
  readonly hasData: boolean;
  readonly isRunning: boolean;
  readonly hasMoved: boolean;
  /** A deploy has resynced this machine, but hasn't finished. */
  readonly wasResynced: boolean;
  readonly executable: "same" | "missing" | "upgrade" | "downgrade";
  /** The installed executable supports a data format that the folder's doesn't. */
  readonly hasNewerFormat: boolean;
  /** The newest state version that the folder's executable reads, if that executable isn't installed yet. */
  readonly stateVersionMax?: number | undefined;
  /** The installed Pawl, or its hold, is too old to work with the folder's. */
  readonly isTooOld?: boolean;
  /** The machine holds the state version, and its folder doesn't, or holds a newer one. */
  readonly releasesHold?: boolean;
  readonly files: "none" | "members" | "restart";
  readonly needsCertificate: boolean;
  /** Which CAs the machine trusts while the CA is being replaced. At other times, it is "new". */
  readonly trusts: "old" | "both" | "new";
};

export type MemberStatus = Pick<ClusterMember, "id" | "role" | "state">;
/** The cluster as one node sees it. `clusterId` is empty until the cluster has formed. */
export type View = {
  readonly clusterId: string;
  readonly leader: string | undefined;
  readonly members: readonly MemberStatus[];
  readonly stateVersion?: number | undefined;
};
export type NodeFacts = { readonly running: number; readonly isUp: boolean; readonly drainedBy: "deploy" | "operator" | undefined };

/** The cluster as its leader sees it, confirmed by a majority. */
export type ClusterFacts = {
  readonly leader: string;
  readonly server: string;
  readonly members: readonly MemberStatus[];
  readonly nodes: ReadonlyMap<string, NodeFacts>;
  /** Two voters that are up, of which the first says that it can't reach the second. */
  readonly missingLink?: readonly [string, string] | undefined;
};

export type DeployFacts = {
  /** The machines that the deploy could log in to. */
  readonly machines: readonly MachineFacts[];
  /** Has an entry for each node that responds. */
  readonly views: ReadonlyMap<string, View>;
  readonly cluster: ClusterFacts | undefined;
  /** The members that this run has added or seen voting. A resync makes them learners for a while. */
  readonly voters: ReadonlySet<string>;
  /** The steps that this run has taken. */
  readonly done: readonly DeployStep[];
};

export type Goal = {
  /** The machines that have a folder. */
  readonly planned: readonly string[];
  readonly chosen: readonly string[];
  /** The user named the chosen machines. */
  readonly isExplicit: boolean;
  readonly resync: readonly string[];
  readonly drain: boolean;
  readonly backup: boolean;
  readonly downgrade: boolean;
  readonly replacesCa: boolean;
};

export type MachineStep = {
  readonly kind: "trust" | "certificates" | "distrust" | "stop" | "add" | "drain" | "backup" | "install" | "resume" | "members";
  readonly machine: MachineFacts;
  /** For "install": first replace the node's data, with the help of this server. */
  readonly resyncFrom?: string | undefined;
  readonly foundsAlone?: boolean;
};

/** "reload" gives the nodes time to load their new ca.pem. "retire" removes the old CA from the cluster's folder. */
export type DeployStep = MachineStep | { readonly kind: "reload" | "retire"; readonly machine?: undefined };

export type Wait = { readonly kind: "wait"; readonly on: "runs" | "catch-up" | "member"; readonly what: string; readonly hint: string };

export type Build = { readonly version: string; readonly stateVersion: number };

/** Negative if `a` is older. Builds with the same version number can still differ in their data format. */
export function compareBuilds(a: Build, b: Build): number {
  return a.stateVersion - b.stateVersion || a.version.localeCompare(b.version, "en", { numeric: true });
}

export function hasDone({ done }: Pick<DeployFacts, "done">, kind: DeployStep["kind"], id?: string): boolean {
  return done.some((step) => step.kind === kind && step.machine?.id === id);
}

/** Whether the machine still has data that the user asked to replace. Its view doesn't count, since it may be of another cluster. */
export function awaitsResync(facts: Pick<DeployFacts, "done" | "machines" | "cluster">, { resync }: Goal, id: string): boolean {
  const isLinked = facts.cluster?.members.some((each) => each.id === id && ["up", "catching_up", "snapshot"].includes(each.state));
  // A second resync would delete the old data that the first one kept.
  if (isLinked === true && facts.machines.some((each) => each.id === id && each.wasResynced)) return false;
  return resync.includes(id) && !hasDone(facts, "install", id);
}

/** Whether the node has caught up and can take runs, in its own view and the leader's. */
export function isUp({ cluster, views }: DeployFacts, id: string): boolean {
  const states = [cluster, views.get(id)].map((view) => view?.members.find((member) => member.id === id)?.state);
  return states.every((state) => state === "up") && cluster?.nodes.get(id)?.isUp === true;
}
