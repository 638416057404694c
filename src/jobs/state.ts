// Owns: the replicated state of one shard, whole: hot tables, interned values, nodes, counters. What changes it are the apply files;
// what reads it are the planner, queries and the checkpoint. It is the same on every replica at equal applied index (H14).
// (S1) Nothing here is evaluated from clocks, zones or chance: the only time is `clockMs`, the highest time applied (H13).
// (S2) Timers are armed and disarmed by apply alone; the wheel behind them is an index that can be rebuilt from the rows (H3).

import type { AppliedBy } from "./past.ts";
import { ByteReader, ByteWriter, utf8Text } from "../base/bytes.ts";
import { checksum } from "../base/checksum.ts";
import { assert, PawlError } from "../base/errors.ts";
import type { HeldDefinition } from "./definition.ts";
import { Kept } from "../base/kept.ts";
import type { Parts } from "../base/parts.ts";
import { limits } from "../limits.ts";
import { checkRoom, jobRows, liveRoom } from "./capacity.ts";
import type { Capacity } from "./capacity.ts";
import { checkFormat, SCALARS_FORMAT, SETTINGS_FORMAT } from "./scalars.ts";
import type { ColdRows } from "./tables/cold.ts";
import { coldKeys } from "./tables/cold.ts";
import { settingsOf } from "./definition.ts";
import { findDefinition } from "./tables/definitionrows.ts";
import type { Block } from "./tables/definitionrows.ts";
import { supports } from "../base/state-versions.ts";
import { denseColumn } from "../base/sparse.ts";
import { classTable, scheduleTable, Windows } from "./tables/interning.ts";
import type { InternedSchedule } from "../definition/per-job.ts";
import { ConcurrencyKeys } from "./keys/table.ts";
import type { KeyId } from "./keys/ids.ts";
import { restoreGoneWorker } from "./tables/gone-workers.ts";
import { Departed } from "./tables/departed.ts";
import { RecentDeletions } from "./tables/recent-deletions.ts";
import { FirstSpaces } from "../migrations/first-namespaces.ts";
import { FormerNodes } from "./tables/formernodes.ts";
import type { ShardClass } from "./tables/classes.ts";
import { Groups } from "./tables/groups.ts";
import type { Space } from "./tables/groups.ts";
import { EventLog } from "./tables/eventlog.ts";
import { Audit } from "./access/audit-log.ts";
import { HandBacks } from "./tables/hand-backs.ts";
import { Pods } from "./pods/table.ts";
import { Principals } from "./access/principals.ts";
import { Alerts } from "./alerts/table.ts";
import { Calendars } from "./schedules/calendars.ts";
import { HashSum } from "./tables/hashsum.ts";
import { emptyHistoryRow } from "./history.ts";
import type { HistorySink } from "./history.ts";
import type { Interned } from "./tables/interned.ts";
import { JobTable, jobFlags } from "./tables/jobtable.ts";
import { LinkTable } from "./chains/table.ts";
import { LiveTable, liveState } from "./tables/livetable.ts";
import { NodeRegistry } from "./tables/nodes.ts";
import { Operations } from "./operations/table.ts";
import { Settings } from "./tables/settings.ts";
import { withPatience } from "./alerts/retries.ts";
import { isStopped } from "./schedules/refresh.ts";
import type { ClassSpec } from "../definition/spec.ts";
import { StepLogs } from "./workflows/step-logs.ts";
import { SummedRows } from "./tables/summedrows.ts";
import { countAt, countRunning } from "./tables/occupancy.ts";
import { checkVersion, ownVersions, rulesOf } from "./versions.ts";
import type { Versions } from "./versions.ts";
import { Holds } from "./tables/holds.ts";
import { Skips } from "./schedules/skips.ts";
import { EveryNodeTable } from "./every-node/table.ts";
import { Streaks } from "./alerts/streaks.ts";
import { TargetWaits } from "./targets/table.ts";
import { Hooks } from "./families/hook-table.ts";
import { CompletedRuns } from "./tables/completions.ts";
import { Segments } from "./finished/segments.ts";
import { EndedCounts } from "./finished/counts.ts";
import { Erasures } from "./erasures/table.ts";
import { MemoryBodies, type BodyReader, type BodySink } from "./finished/bodies.ts";
import { closedHistory, ignoring, type StateHash, type Timers, type Watcher } from "./listeners.ts";
import { FamilyTable } from "./families/family-table.ts";
import { Mailboxes } from "./workflows/mailboxes.ts";
import { Ties } from "./families/ties.ts";
import { KeptPlaces } from "./keys/kept-places.ts";
import { FailedNodes } from "./tables/failed-nodes.ts";
import { Requests } from "./targets/requests.ts";

/** Lanes of the wheel: due jobs and ready executions by priority, then deadlines. */
export const lane = { jobs: 0, ready: 3, deadline: 6, count: 7 } as const;

export { ignoring, type Capacity, type StateHash, type Timers, type Watcher };
export { versionIn } from "./scalars.ts";

/** Memory that the state machine shares with the wheel: due times and lanes by item. */
export type TimerMemory = { readonly dueAtMs: Float64Array; readonly lanes: Uint8Array; readonly items: number };

export function timerMemory(capacity: Capacity): TimerMemory {
  const items = jobRows(capacity) + liveRoom(capacity) + 2;
  return { dueAtMs: denseColumn<Float64Array>(Float64Array, items), lanes: denseColumn<Uint8Array>(Uint8Array, items), items };
}

/** A small cluster need not keep more events than its few rows bring about in a while. */
const EVENTS_KEPT_PER_ROW = 16;

/** Jobs that are rebuilt together, each index in a loop of its own: their columns stay in the processor's cache meanwhile. */
const REBUILD_ROWS = 4096;

/** What a held definition takes in objects. */
const HELD_BYTES = 1_024;

export class State {
  readonly jobs: JobTable;
  readonly live: LiveTable;
  readonly nodes = new NodeRegistry();
  readonly groups = new Groups();
  readonly settings = new Settings(this.groups, this.nodes);
  readonly keys: ConcurrencyKeys;
  readonly windows: Windows;
  /**
   * Derived, for one command: the series that its leader read, with the scheduled times of the runs that changing them cancels (H61). Those
   * that have changed since are under 0.
   */
  readonly withdrawn = new Map<number, number[]>();
  /** Derived: how many runs have expired since this process started. */
  expiredRuns = 0;
  readonly schedules: Interned<InternedSchedule>;
  readonly classes: Interned<ShardClass>;
  readonly events: EventLog;
  readonly cold: SummedRows;
  readonly links: LinkTable;
  readonly alerts: Alerts;
  readonly principals: Principals;
  readonly calendars: Calendars;
  readonly holds: Holds;
  readonly hooks: Hooks;
  readonly skips: Skips;
  readonly completions: CompletedRuns;
  readonly streaks: Streaks;
  readonly targetWaits: TargetWaits;
  readonly requests = new Requests();
  readonly keptPlaces: KeptPlaces;
  readonly failedNodes: FailedNodes;
  readonly steps: StepLogs;
  readonly ties: Ties;
  readonly mailboxes: Mailboxes;
  readonly families: FamilyTable;
  readonly pods: Pods;
  /** Memory of this process, not state. */
  readonly handBacks: HandBacks;
  readonly audit: Audit;
  readonly operations: Operations;
  readonly formerNodes: FormerNodes;
  readonly everyNode: EveryNodeTable;
  readonly segments: Segments;
  readonly endedCounts: EndedCounts;
  readonly erasures: Erasures;
  /** For views only: apply never reads a body (H34). */
  bodies: BodyReader = new MemoryBodies();
  readonly timers: Timers;
  readonly memory: TimerMemory;
  readonly capacity: Capacity;
  private readonly jobRoom: number;
  watcher: Watcher = ignoring;
  /** Where ended executions go; set once the stored history is open. */
  historySink: HistorySink = closedHistory;
  /** What this build understands (H14). */
  readonly versions: Versions;
  /** One record, reused for every append. */
  readonly record = emptyHistoryRow();
  /** Ids of jobs that left lately, by number and generation, to name them in events. Bounded, not state. */
  readonly departed: Departed;
  readonly recentDeletions = new RecentDeletions();
  /** Of definitions, by number, read lately (definitionrows.ts). Memory of this process, not state. */
  readonly blocks = new Kept<number, Block>(limits.definitionBlocksKeptMaxBytes, ({ weight }) => weight);
  readonly heldDefinitions = new Kept<number, HeldDefinition>(limits.heldDefinitionsMaxBytes, ({ stored }) => stored.length + HELD_BYTES);

  /** Hears of each archived job, once somebody has searched them. Memory of this process, not state. */
  endedWatcher: { wrote(jobId: string): void } | undefined = undefined;
  /** Called when a run starts or ends, or a job ends. Set only while somebody waits for a result on this node. */
  onRunChange: ((job: number) => void) | undefined = undefined;
  /** Called when the id lists after this key will probably be gone through next. */
  onIdList: ((lastList: string) => void) | undefined = undefined;
  /** Called after a dead letter has changed, with its earlier row. Set once somebody has asked this node for their counts. */
  onDeadLetter: ((jobId: string, before: Uint8Array | undefined) => void) | undefined = undefined;

  appliedIndex = 0;
  /** How many jobs the cluster may have; it only grows (capacity.ts). */
  jobsMax: number;
  clusterId = "";
  idSpace = "";
  shard = 0;
  clockMs = 0;
  /** Leaders' monotonic time, summed over entries: what retention and key generations run on (H13). */
  elapsedMs = 0;
  tokenCounter = 0;
  lastSequence = 0;
  lastOrdinal = 0;
  keyGeneration = 0;
  keysInGeneration = 0;
  /** How many secrets are kept. */
  secrets = 0;
  /** Whether there may be jobs of the first version, whose classes do not name their namespaces. */
  hasFirstJobs = false;
  readonly firstSpaces: FirstSpaces;
  /** Derived: schedules in use that count from the end of a run. */
  afterEndSchedules = 0;
  /** Jobs whose last scheduled time this entry has recorded ahead of a pause. Not state. */
  readonly pausing: number[] = [];
  /** Who asked for the change that is being applied. Not state. */
  changedBy: string | undefined;
  appliedBy: AppliedBy | undefined;
  /** Redrives, waits that were ended, and jobs that `if_exists` kept or replaced, in entries that this process applied. Not state. */
  redriven = 0;
  woken = 0;
  kept = 0;
  replaced = 0;
  /** Likewise: the new due times of the latest jobs whose delays were ended. The planner puts those ahead of a backlog. */
  readonly endedDelays = new Map<number, number>();
  /** Likewise: entries that filed something, what they filed, and the runs whose values `keep` removed or had to leave. */
  readonly removals = { filings: 0, scrubs: 0, filed: 0, runs: 0, postponed: 0 };
  /** Jobs that ended and are kept. */
  endedJobs = 0;
  /** How many rows there are of them (dead-letters/table.ts). */
  deadLetters = 0;
  /** Which kinds of entries may be proposed: raised when every member understands more (H14). */
  version = 1;
  /** Due times up to here may have been run by the cluster that this state was restored from; 0 for none (H15). */
  unsureUntilMs = 0;
  /** The first day, from 1970-01-01 UTC, whose history is kept; and `elapsedMs` when that was last changed. */
  historyFromDay = 0;
  historyDroppedAtMs = 0;
  /** The clock was set back to `redueAfterMs`: due times of jobs from this number on are yet to be computed again; 0 for none (H13). */
  redueFrom = 0;
  redueAfterMs = 0;
  /** Of the rows of jobs and live executions, as they were when the scalars were stored. */
  private rowSums: readonly HashSum[] = [];

  constructor(capacity: Capacity, memory: TimerMemory, timers: Timers, cold: ColdRows, versions: Versions = ownVersions) {
    this.versions = versions;
    this.capacity = capacity;
    this.jobsMax = capacity.jobsMax;
    this.jobRoom = jobRows(capacity);
    this.firstSpaces = new FirstSpaces(this.jobRoom);
    this.memory = memory;
    this.timers = timers;
    this.cold = new SummedRows(cold);
    this.links = new LinkTable(this.cold);
    this.alerts = new Alerts(this.cold);
    this.principals = new Principals(this.cold);
    this.calendars = new Calendars(this.cold);
    this.holds = new Holds(this.cold);
    this.hooks = new Hooks(this.cold);
    this.skips = new Skips(this.cold);
    this.completions = new CompletedRuns(this.cold);
    this.streaks = new Streaks(this.cold);
    this.targetWaits = new TargetWaits(this.cold, this);
    this.keptPlaces = new KeptPlaces(this.cold);
    this.failedNodes = new FailedNodes(this.cold, this);
    this.steps = new StepLogs(this.cold, ({ root, extras }) => {
      if (extras?.mailbox !== undefined) this.mailboxes.drop(extras.mailbox);
      if (extras?.hasFamily === true) this.families.close(root);
    });
    this.ties = new Ties(this.cold, this.jobRoom);
    this.mailboxes = new Mailboxes(this.cold, this.steps);
    this.families = new FamilyTable(this.cold);
    this.pods = new Pods(this.cold);
    this.audit = new Audit(this.cold);
    this.operations = new Operations(this.cold, this.jobRoom + 1);
    this.formerNodes = new FormerNodes(this.cold);
    this.everyNode = new EveryNodeTable(this.cold);
    this.segments = new Segments(this.cold, capacity.segmentJobs);
    this.endedCounts = new EndedCounts(this.cold);
    this.erasures = new Erasures(this.cold);
    this.useBodies(new MemoryBodies());
    this.jobs = new JobTable(this.jobRoom, memory.dueAtMs);
    this.live = new LiveTable(liveRoom(capacity), memory.dueAtMs.subarray(this.jobRoom + 1), this.jobRoom);
    this.handBacks = new HandBacks(this.live);
    this.keys = new ConcurrencyKeys(this.cold, this.jobRoom, this.jobs.class.length);
    this.windows = new Windows(this.cold, this.jobs.class.length);
    this.schedules = scheduleTable(this);
    this.classes = classTable(this, limits.classesWithKeysMax + liveRoom(capacity));
    this.raiseVersion(1);
    const eventsKept = Math.min(limits.eventsKeptMax, EVENTS_KEPT_PER_ROW * (capacity.jobsMax + capacity.liveMax));
    this.events = new EventLog(eventsKept);
    this.departed = new Departed(Math.min(limits.departedMax, eventsKept));
  }

  useBodies(store: BodySink & BodyReader): void {
    this.segments.sink = store;
    this.bodies = store;
  }

  itemOfLive(slot: number): number {
    return this.jobRoom + 1 + slot;
  }

  /** The live row behind a wheel item, or 0 when the item is a job. */
  liveOfItem(item: number): number {
    return item > this.jobRoom ? item - this.jobRoom - 1 : 0;
  }

  classOf(job: number): ShardClass {
    return this.classes.value(this.jobs.class[job] as number);
  }

  keyOf(job: number): KeyId | undefined {
    return this.keys.of(job, this.classOf(job));
  }

  /** The namespace that a job is in. */
  spaceOf(job: number): Space {
    const shared = this.classOf(job);
    return this.tellsSpace(shared) ? shared.space : this.firstSpaces.of(job, this.jobs.generation[job] as number, shared.space);
  }

  /** Whether all jobs of a class are in its namespace. */
  tellsSpace({ spec }: ShardClass): boolean {
    return !this.hasFirstJobs || spec.namespace !== undefined;
  }

  /** The class that an execution was pinned to when it became due: what it runs, how often and how long (H12). */
  classOfLive(slot: number): ClassSpec {
    const { live, jobs } = this;
    const job = live.job[slot] as number;
    const version = live.version[slot] as number;
    const { spec } = this.classOf(job);
    if (version === jobs.revision[job]) return jobs.has(job, jobFlags.follows) ? withPatience(this, slot, spec) : spec;
    const definition = findDefinition(this, job, version);
    return definition ? settingsOf(definition).class : spec;
  }

  /** Rows, the history of cold rows, and scalars: which of them differ, when two replicas do, shows in the text. */
  hash(): StateHash {
    const scalars = checksum(this.encodeScalars()).toString(16).padStart(8, "0");
    const sums = [this.jobs.rows.sum(), this.live.rows.sum(), this.cold.sum].map((sum) => sum.text());
    return { index: this.appliedIndex, hash: [...sums, scalars].join("-") };
  }

  raiseVersion(to: number): void {
    if (!supports(this, "bodyFiles") && supports(to, "bodyFiles")) this.segments.unplaced = this.endedJobs;
    this.version = Math.max(this.version, to);
    this.classes.most = rulesOf(this.version).classesMax;
    if (this.version > 3) this.classes.reserved = (text) => (text.includes('"concurrencyKey":') ? limits.classesWithoutKeysReserve : 0);
    if (supports(this, "perCustomer")) this.classes.reserved = () => 0;
    if (supports(this, "sharedRoom")) this.settings.cold = this.cold;
    this.keys.comparesRatesByValue = supports(this, "ratesByValue");
    this.keys.rateRules.hasSlack = this.groups.rateRules.hasSlack = supports(this, "rateSlack") && !this.groups.hasExactTimers;
    this.nodes.rules.tellTypes = this.version > 1;
    this.nodes.rules.nameTags = this.version > 2;
  }

  encodeScalars(): Uint8Array {
    const out = new ByteWriter(512);
    out.u8(this.version === 1 ? SCALARS_FORMAT : SETTINGS_FORMAT);
    out.string(this.clusterId);
    out.string(this.idSpace);
    out.u8(this.shard);
    out.u32(this.jobsMax);
    out.u32(this.capacity.liveMax);
    for (const value of [this.clockMs, this.elapsedMs, this.tokenCounter, this.lastSequence, this.lastOrdinal]) out.f64(value);
    out.u32(this.keyGeneration);
    out.u32(this.keysInGeneration);
    out.u32(Math.min(this.endedJobs, 2 ** 32 - 1));
    out.u32(this.version);
    out.f64(this.unsureUntilMs);
    out.u32(this.historyFromDay);
    out.f64(this.historyDroppedAtMs);
    out.u32(this.redueFrom);
    out.f64(this.redueAfterMs);
    this.cold.sum.encode(out);
    this.jobs.rows.sum().encode(out);
    this.live.rows.sum().encode(out);
    this.nodes.encode(out);
    if (this.version === 1) return out.take();
    this.settings.encode(out);
    if (supports(this, "perCustomer")) out.f64(this.keys.lastTurnMs);
    if (supports(this, "keyOrder")) out.f64(this.keys.lastArrival);
    out.f64(this.deadLetters);
    out.u32(this.principals.last);
    out.u32(this.secrets);
    out.u8(Number(this.hasFirstJobs));
    this.audit.encode(out);
    this.nodes.encodeWorkers(out);
    if (supports(this, "keptCounts")) this.completions.encode(out);
    if (supports(this, "bodyFiles")) this.segments.encode(out, this.endedJobs);
    this.steps.encode(out);
    return out.take();
  }

  restoreScalars(value: Uint8Array, appliedIndex: number): void {
    const input = new ByteReader(value);
    const format = input.u8();
    checkFormat(format);
    this.clusterId = input.string();
    this.idSpace = input.string();
    this.shard = input.u8();
    this.jobsMax = input.u32();
    const liveMax = input.u32();
    assert(liveMax === this.capacity.liveMax, "stored capacity differs from the allocated one");
    checkRoom(this.capacity, this.jobsMax);
    this.clockMs = input.f64();
    this.elapsedMs = input.f64();
    this.tokenCounter = input.f64();
    this.lastSequence = input.f64();
    this.links.unnotedSequence = this.lastSequence;
    this.links.lastAboutSequence = this.lastSequence;
    this.lastOrdinal = input.f64();
    this.keyGeneration = input.u32();
    this.keysInGeneration = input.u32();
    this.endedJobs = input.u32();
    this.raiseVersion(input.u32());
    checkVersion(this.versions, this.version, `checkpoint at ${appliedIndex}`);
    this.unsureUntilMs = input.f64();
    this.historyFromDay = input.u32();
    this.historyDroppedAtMs = input.f64();
    this.redueFrom = input.u32();
    this.redueAfterMs = input.f64();
    this.cold.sum.restore(input);
    this.rowSums = [HashSum.of(input), HashSum.of(input)];
    this.nodes.restore(input);
    this.appliedIndex = appliedIndex;
    if (format !== SETTINGS_FORMAT) return;
    this.settings.restore(input);
    if (supports(this, "perCustomer")) this.keys.lastTurnMs = input.f64();
    if (supports(this, "keyOrder")) this.keys.lastArrival = input.f64();
    this.deadLetters = input.f64();
    this.principals.last = input.u32();
    this.secrets = input.u32();
    this.hasFirstJobs = input.u8() === 1;
    this.audit.restore(input);
    this.nodes.restoreWorkers(input);
    if (supports(this, "keptCounts")) this.completions.restore(input);
    if (supports(this, "bodyFiles")) this.endedJobs = this.segments.restore(input);
    this.steps.restore(input);
  }

  /** Cold rows that are in memory too, by the beginning of their keys: they are laid back before the rest is rebuilt. */
  get held(): readonly (readonly [string, (key: string, value: Uint8Array) => void])[] {
    const { schedules, classes, links, alerts, principals, operations, calendars, formerNodes } = this;
    const number = (key: string): number => Number.parseInt(key, 16);
    const byRow = ["holds", "ties", "hooks", "skips", "streaks", "targetWaits", "keptPlaces", "failedNodes"] as const;
    return [
      [coldKeys.schedules, (key, value) => schedules.restore(number(key), utf8Text(value))],
      [coldKeys.classes, (key, value) => classes.restore(number(key), utf8Text(value))],
      [coldKeys.goneWorkers, (key, value) => restoreGoneWorker(this, number(key), value)],
      [coldKeys.settings, (key, value) => this.settings.load(key, utf8Text(value))],
      ...this.keys.held,
      [coldKeys.windows, (key, value) => this.windows.pages.restore(key, value)],
      [coldKeys.afters, (key, value) => links.restoreEdges(number(key), value)],
      [coldKeys.tellings, (key, value) => links.restoreTelling(number(key), value)],
      [coldKeys.alerts, (key, value) => alerts.restore(number(key), value)],
      [coldKeys.principals, (_, value) => principals.restore(value)],
      [coldKeys.operations, (_, value) => operations.restore(value)],
      [coldKeys.calendars, (_, value) => calendars.restore(value)],
      [coldKeys.refreshes, (_, value) => calendars.restoreRefresh(value)],
      [coldKeys.segments, (_, value) => this.segments.restoreClosed(value)],
      [coldKeys.endedCounts, (key, value) => this.endedCounts.restore(key, value)],
      [coldKeys.erasures, (_, value) => this.erasures.restore(value)],
      ...byRow.map((name) => [coldKeys[name], (key: string, value: Uint8Array) => this[name].restore(number(key), value)] as const),
      [coldKeys.unattendeds, (key) => void this.families.unattended.add(number(key))],
      [coldKeys.pods, (key, value) => this.pods.restore(number(key), value)],
      [coldKeys.formerNodes, (key, value) => formerNodes.restore(key, value)],
      [coldKeys.parents, (key, value) => this.everyNode.restoreParent(number(key), value)],
      [coldKeys.copies, (key, value) => this.everyNode.restoreCopy(number(key), value)],
    ];
  }

  /** Throws PawlError("quarantined") unless the rows that were laid back are those that the scalars were stored with. */
  *checkRows(): Parts {
    for (const [at, { rows }] of [this.jobs, this.live].entries()) {
      yield* rows.rehash();
      if (rows.sum().text() === this.rowSums[at]?.text()) continue;
      throw new PawlError("quarantined", `the ${rows.name} that were loaded don't match the checkpoint; resynchronize this node`);
    }
  }

  /**
   * Rebuilds everything derived after the rows, scalars and interned texts were laid back. Arms every timer; where jobs were due already,
   * time stands before the first of them then, and comes back to the clock by whoever moves it, in due order and in parts.
   */
  *rebuild(): Parts {
    yield* this.rebuildJobs();
    yield* this.rebuildLive();
    this.historySink.dropBefore(this.historyFromDay);
  }

  private *rebuildJobs(): Parts {
    const { jobs } = this;
    const end = Math.min(jobs.rows.rowCount(), this.jobRoom + 1);
    // After a long outage every job is late: too many for an array on the heap.
    const late = new Uint32Array(end);
    let lateCount = 0;
    jobs.ids.reserve(end);
    for (let from = 1; from < end; from += REBUILD_ROWS) {
      const used = jobs.withFlag(jobFlags.used, from, Math.min(end, from + REBUILD_ROWS));
      for (let i = 0; i < used.length; i++) jobs.pool.add(used[i] as number);
      jobs.countEndings(used);
      for (let i = 0; i < used.length; i++) this.classes.recount(jobs.class[used[i] as number] as number);
      for (let i = 0; i < used.length; i++) {
        const schedule = jobs.schedule[used[i] as number] as number;
        if (schedule !== 0) this.schedules.recount(schedule);
        if (schedule !== 0 && isStopped(this, used[i] as number)) this.calendars.stop(used[i] as number);
      }
      jobs.ids.addAll(jobs.withFlag(jobFlags.used, from, Math.min(end, from + REBUILD_ROWS), jobFlags.deleted));
      jobs.parkAll(jobs.withFlag(jobFlags.finished, from, Math.min(end, from + REBUILD_ROWS)));
      for (let i = 0; i < used.length; i++) if (!this.armUnlessLate(used[i] as number)) late[lateCount++] = used[i] as number;
      yield;
    }
    let earliestMs = this.clockMs;
    for (let i = 0; i < lateCount; i++) earliestMs = Math.min(earliestMs, jobs.dueAtMs[late[i] as number] as number);
    if (lateCount > 0) this.timers.turnBack(earliestMs - 1);
    for (let i = 0; i < lateCount; i++) {
      this.armJob(late[i] as number);
      if (i % REBUILD_ROWS === 0) yield;
    }
  }

  /** Jobs that are due already are armed last, when time stands before them: false for those. */
  private armUnlessLate(job: number): boolean {
    const due = this.jobs.dueAtMs[job] as number;
    if (due !== 0 && due <= this.clockMs) return false;
    this.armJob(job);
    return true;
  }

  private *rebuildLive(): Parts {
    const { live, jobs } = this;
    const high = live.rows.rowCount();
    const slots: number[] = [];
    for (let slot = 1; slot < high && slot <= live.pool.capacity; slot++) if (live.state[slot] !== liveState.none) slots.push(slot);
    // A job's executions are listed newest first, and apply walks these lists: they must not depend on when this replica restarted.
    slots.sort((a, b) => (live.sequence[a] as number) - (live.sequence[b] as number));
    for (const slot of slots) {
      assert(jobs.pool.has(live.job[slot] as number), "a live execution belongs to no job");
      live.pool.add(slot);
      if (live.pool.count % REBUILD_ROWS === 0) yield;
      if (live.state[slot] === liveState.sleeping) live.countSleeper(slot, 1);
      live.countSuspended(slot, 1);
      live.index(slot);
      live.countReplaced(slot, 1);
      live.counts[live.state[slot] as number] = (live.counts[live.state[slot] as number] as number) + 1;
      this.linkLive(slot);
      this.armLive(slot);
      if (!this.occupies(slot)) continue;
      const [job, node] = [live.job[slot] as number, this.nodes.withSession(live.session[slot] as number)];
      countRunning(this, job, this.classOf(job), 1);
      if (node) countAt(node, this.classOfLive(slot), 1);
      this.requests.started(slot, this.classOfLive(slot).jobType);
    }
  }

  /** Whether an execution holds a slot of its session (H16.3: cancelling counts until it is acknowledged). */
  occupies(slot: number): boolean {
    const state = this.live.state[slot];
    return state === liveState.running || state === liveState.cancelling;
  }

  armJob(job: number): void {
    const due = this.jobs.dueAtMs[job] as number;
    if (due === 0 || !this.jobs.enabled(job)) return this.timers.disarm(job);
    this.memory.lanes[job] = lane.jobs + this.classOf(job).lane;
    if (due <= this.clockMs) this.jobs.madeDue++;
    this.timers.arm(job);
  }

  armLive(slot: number): void {
    const ready = this.live.awaitsAttempt(slot);
    const item = this.itemOfLive(slot);
    this.memory.lanes[item] = ready ? lane.ready + this.classOf(this.live.job[slot] as number).lane : lane.deadline;
    if (ready && (this.live.timerAtMs[slot] as number) <= this.clockMs) this.jobs.madeDue++;
    this.timers.arm(item);
  }

  linkLive(slot: number): void {
    const { live, jobs } = this;
    const job = live.job[slot] as number;
    const head = jobs.liveHead[job] as number;
    live.nextOfJob[slot] = head;
    live.previousOfJob[slot] = 0;
    if (head !== 0) live.previousOfJob[head] = slot;
    jobs.liveHead[job] = slot;
    jobs.liveCount[job] = (jobs.liveCount[job] as number) + 1;
    this.classOf(job).space.runs++;
  }

  unlinkLive(slot: number): void {
    const { live, jobs } = this;
    const job = live.job[slot] as number;
    const next = live.nextOfJob[slot] as number;
    const previous = live.previousOfJob[slot] as number;
    if (previous === 0) jobs.liveHead[job] = next;
    else live.nextOfJob[previous] = next;
    if (next !== 0) live.previousOfJob[next] = previous;
    jobs.liveCount[job] = (jobs.liveCount[job] as number) - 1;
    this.classOf(job).space.runs--;
    live.countReplaced(slot, -1);
  }
}
