// Gathers the facts that one replica has about the cluster's health, and has them judged. Only the leader has them all.

import type { DiskOutlook } from "../../base/freespace.ts";
import { sizeOf } from "../../base/ranges.ts";
import { heldRuns, judgeBottlenecks, type HeldRuns } from "../../jobs/health/bottlenecks.ts";
import { judgeHealth } from "../../jobs/health/conditions.ts";
import { FullSlotWatch, stateFacts, waitFacts, type WaitFacts } from "../../jobs/health/state-facts.ts";
import { judgeHolders, lostRecords } from "../../jobs/health/holders.ts";
import { recordsText, spanText } from "../../jobs/health/holders-view.ts";
import type { HealthFacts, HealthReport, MemberFacts, NodeSettings } from "../../jobs/health/facts.ts";
import type { LoadReport, MemberLoad } from "../../jobs/health/load.ts";
import { StuckRunWatch, type SlotWait } from "../../jobs/health/stuck-runs.ts";
import type { Waits } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { healthLimits } from "../../limits/health.ts";
import { backupStatus } from "../../planner/backup-status.ts";
import type { System } from "../../system.ts";
import { memberViews, type ViewParts } from "../members/clusterview.ts";
import type { Replica } from "../replica.ts";
import type { DiskSpace } from "../upkeep/diskspace.ts";
import type { HousekeepingParts } from "../upkeep/housekeeping.ts";
import type { RetentionLag } from "../../jobs/finished/space.ts";
import { utf8Text } from "../../base/bytes.ts";
import type { StoredSecret } from "../../jobs/run-secrets.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import type { ColdPages } from "../answers/stores.ts";

/** What a node knows from outside its replica. */
export type HealthSources = {
  versionOf(id: string): string | undefined;
  diskOf(id: string): DiskOutlook | undefined;
  /** Other members report their load only while they are strained. */
  loadOf(id: string): MemberLoad | undefined;
  settingsOf(id: string): NodeSettings | undefined;
  heldVersionOf(id: string): number | undefined;
  /** Those of `others` that a member says it has been unable to reach for a while. */
  unlinkedFrom(id: string, others: readonly string[]): readonly string[] | undefined;
  /** Called after each check of this node's disk. */
  measured(free: DiskOutlook): void;
  /** The fingerprints of this node's cluster keys. The array is replaced when they change. */
  readonly fingerprints: readonly string[];
};

type MonitorParts = Pick<HousekeepingParts, "cold" | "capabilitiesOf"> & {
  readonly certificateOf: ViewParts["certificateOf"];
  readonly replica: Replica;
  readonly system: System;
  readonly space: DiskSpace;
  readonly lag: () => RetentionLag;
  readonly sources: HealthSources | undefined;
};

type DueFacts = WaitFacts & { readonly held?: HeldRuns };
type Watches = { readonly stuck: StuckRunWatch; readonly slots: FullSlotWatch; cached?: { facts: DueFacts; untilMs: number } };

export class HealthMonitor {
  readonly secrets: SecretCheck;
  private readonly parts: MonitorParts;
  /** Belongs to one leadership. */
  private readonly watches = new WeakMap<object, Watches>();

  constructor(parts: MonitorParts) {
    const { cold, system, sources, replica } = parts;
    this.parts = parts;
    this.secrets = new SecretCheck({ cold, system, keys: () => sources?.fingerprints ?? [], failed: (error) => replica.fail(error) });
  }

  /** `silent` names a member that has just failed to answer. */
  report(silent?: string): HealthReport {
    const { replica, system, sources } = this.parts;
    const members = this.members().map((each): MemberFacts => (each.id === silent ? { ...each, state: "unreachable" } : each));
    const nowMs = system.wallMs();
    void this.secrets.refresh();
    const holders = replica.leads ? replica.bodies.holdings.reported() : undefined;
    const { scarce, lost } = holders ? judgeHolders(replica.state, holders) : {};
    const lostRuns = holders ? sizeOf(lostRecords(replica.state, holders)) : 0;
    const { held, ...waits } = this.waits();
    const findings = judgeHealth({
      ...stateFacts(replica.state),
      ...waits,
      unfit: replica.leadership?.desk.fitness.unfit,
      nowMs,
      members,
      hasMajority: replica.hasMajority,
      stalledMember: replica.writer.isWaiting ? replica.id : undefined,
      stateVersion: replica.state.version,
      time: this.time(members),
      settings: new Map(members.map(({ id }) => [id, sources?.settingsOf(id)?.shared ?? {}])),
      scarceBodies: scarce && spanText(scarce),
      lostBodies: lost && spanText(lost),
      lostHistory: lostRuns === 0 ? undefined : recordsText(lostRuns),
      repairing: holders?.repairing,
      unreadableSecrets: this.secrets.unreadable,
      erasure: replica.bodies.erasing.oldest(replica.leads),
      overdueDays: this.parts.lag().overdueDays,
      backup: backupStatus(replica.state, replica.clock.ownMs() ?? nowMs) ?? { state: "off" },
    });
    return { judgedBy: replica.id, members, findings, ...(held && { load: this.load(members, held) }) };
  }

  private load(members: readonly MemberFacts[], held: HeldRuns): LoadReport {
    const { replica, sources } = this.parts;
    const voters = members.filter(({ role }) => role !== "learner").map((each) => ({ ...each, load: sources?.loadOf(each.id) }));
    const running = replica.state.nodes.rows.reduce((sum, node) => sum + node.running, 0);
    const facts = { leaderId: replica.id, voters, held, running, isClockTrusted: replica.clock.read().trusted };
    return { bottlenecks: judgeBottlenecks(facts), leader: sources?.loadOf(replica.id) };
  }

  /** Undefined until the secrets have been checked. Otherwise, a new leader would announce that a problem with them was resolved. */
  completeReport(): HealthReport | undefined {
    const report = this.report();
    return this.secrets.isPending ? undefined : report;
  }

  private members(): MemberFacts[] {
    const { replica, space, sources, capabilitiesOf, certificateOf } = this.parts;
    const { id: self, raft, clock, state } = replica;
    const views = memberViews({
      self,
      version: sources?.versionOf(self) ?? "",
      status: raft.status(),
      membership: raft.membership().membership,
      versionOf: (id) => capabilitiesOf(id) && (sources?.versionOf(id) ?? ""),
      skewMs: (id) => clock.steadySkewMs(id),
      certificateOf,
    });
    const ids = views.map(({ id }) => id);
    return views.map((view) => ({
      ...view,
      unlinked: sources?.unlinkedFrom(view.id, ids),
      stateVersion: view.id === self ? state.versions.max : capabilitiesOf(view.id)?.stateVersion,
      heldVersion: sources?.heldVersionOf(view.id),
      disk: sources?.diskOf(view.id),
      isDiskFull: space.isShort(view.id),
      isDrained: state.nodes.find(view.id)?.halt !== undefined,
    }));
  }

  /** Unknown until the leader has heard a majority of the clocks, which takes a moment after an election. */
  private time(members: readonly MemberFacts[]): HealthFacts["time"] {
    const { replica, system } = this.parts;
    const voters = members.filter(({ role }) => role !== "learner");
    if (!replica.leads || 2 * voters.filter(({ clockSkewMs }) => clockSkewMs !== undefined).length <= voters.length) return undefined;
    const { nowMs, trusted } = replica.clock.read();
    return { aheadMs: nowMs - system.wallMs(), isTrusted: trusted, isAgreed: replica.clock.agreedWallMs() !== undefined };
  }

  /**
   * The leader also calls this regularly, to learn for how long runs have been stuck. Counting is slow only if many different kinds of job
   * are waiting. The result is then cached in proportion to its cost.
   */
  waits(): DueFacts {
    const { system, replica } = this.parts;
    const { state, leadership } = replica;
    if (leadership === undefined) return {};
    const watch = this.watches.get(leadership) ?? { stuck: new StuckRunWatch(state), slots: new FullSlotWatch(state) };
    this.watches.set(leadership, watch);
    const beganMs = system.monotonicMs();
    if (watch.cached !== undefined && beganMs < watch.cached.untilMs) return watch.cached.facts;
    const slotWaits: SlotWait[] = [];
    let waits: Waits = { queues: {}, reasons: {} };
    const known = waitFacts(state, (onNoNode) => (waits = leadership.waits({ onNoNode, onSlotWait: (wait) => slotWaits.push(wait) })));
    const { silent, fitness } = leadership.desk;
    const sample = { nowMs: replica.clock.read().nowMs, monotonicMs: beganMs, slotWaits, silent, unfit: fitness.unfit };
    const held = heldRuns(state, { nowMs: sample.nowMs, waits, slotWaits, isInPeak: leadership.isInPeak(beganMs) });
    const facts = { ...known, stuck: watch.stuck.look(sample), slotHolders: watch.slots.look(sample), held };
    watch.cached = { facts, untilMs: beganMs + limits.countsRest * (system.monotonicMs() - beganMs - healthLimits.cheapCountMs) };
    return facts;
  }
}

// Counts the secrets that this node's cluster keys can't decrypt, as after a restore without the key. New secrets always use the current
// key, so a clean result holds until the keys change.

type CheckParts = {
  readonly cold: ColdPages;
  readonly system: Pick<System, "monotonicMs">;
  /** The keys' fingerprints. Empty while the node waits for the current key. */
  keys(): readonly string[];
  failed(error: unknown): void;
};

class SecretCheck {
  /** The latest counts, by namespace. */
  unreadable: ReadonlyMap<string, number> | undefined;
  private readonly parts: CheckParts;
  private checked: { readonly keys: readonly string[]; readonly untilMs: number } | undefined;
  private scanning: Promise<void> | undefined;
  private isStopped = false;

  constructor(parts: CheckParts) {
    this.parts = parts;
  }

  get isPending(): boolean {
    return this.unreadable === undefined && this.scanning !== undefined;
  }

  /** Scans again if the counts may be out of date. */
  async refresh(): Promise<void> {
    const { checked, parts } = this;
    const keys = parts.keys();
    if (keys.length === 0 || (checked?.keys === keys && parts.system.monotonicMs() < checked.untilMs)) return;
    this.scanning ??= this.scan(keys)
      .catch(parts.failed)
      .finally(() => (this.scanning = undefined));
    await this.scanning;
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.scanning;
  }

  private async scan(keys: readonly string[]): Promise<void> {
    const { cold, system } = this.parts;
    const beganMs = system.monotonicMs();
    const counts = new Map<string, number>();
    for (let gt: string | undefined = coldKeys.secrets; gt !== undefined;) {
      if (this.isStopped) return;
      const rows: [string, Uint8Array][] = await cold.page({ gt, lt: `${coldKeys.secrets}\u{10ffff}`, limit: healthLimits.secretsPerPage });
      for (const [name, value] of rows) {
        const [namespace = ""] = name.slice(coldKeys.secrets.length).split("/");
        const [, keyId = ""] = (JSON.parse(utf8Text(value)) as StoredSecret).sealed.split(".");
        if (!keys.some((key) => key.startsWith(keyId))) counts.set(namespace, (counts.get(namespace) ?? 0) + 1);
      }
      gt = rows.at(-1)?.[0];
    }
    // If the key was rotated meanwhile, re-encrypted secrets only looked unreadable.
    if (this.parts.keys() !== keys) return;
    const restMs = Math.max(healthLimits.secretsRescanMs, limits.countsRest * (system.monotonicMs() - beganMs));
    this.unreadable = counts;
    this.checked = { keys, untilMs: counts.size === 0 ? Infinity : beganMs + restMs };
  }
}
