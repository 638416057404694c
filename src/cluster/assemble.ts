// Owns: a replica put together from a disk: opens what is stored (stored.ts) and wires the rooms. The same for a real node and for one in
// the simulator: only the disk, the transport and the system differ.

import type { Capacity } from "../jobs/state.ts";
import type { CertificateEnd, MemberAddresses } from "../jobs/views.ts";
import type { Versions } from "../jobs/versions.ts";
import { limits } from "../limits.ts";
import type { Capabilities } from "../net/identity.ts";
import { decodeMembership, encodeMembership, nobody } from "../raft/membership.ts";
import { Raft } from "../raft/raft.ts";
import type { MembershipAt } from "../raft/types.ts";
import type { StoredMembership } from "../storage/state/checkpointformat.ts";
import type { ColdRows } from "../storage/state/coldrows.ts";
import type { Disk } from "../storage/disk.ts";
import { HistoryStore } from "../storage/history.ts";
import type { RaftLog } from "../storage/log.ts";
import { FileScrub, ScrubNote } from "../storage/file-scrub.ts";
import { stateName, type StateStore } from "../storage/state.ts";
import { LogScrub, StateScrub } from "../storage/state/scrub.ts";
import type { State } from "../jobs/state.ts";
import type { System } from "../system.ts";
import type { Wheel } from "../wheel/wheel.ts";
import { Checkpointer } from "./upkeep/checkpointer.ts";
import type { LogBounds } from "./upkeep/checkpointer.ts";
import type { Reached } from "./members/members.ts";
import { DiskSpace } from "./upkeep/diskspace.ts";
import { prefetchListed } from "./upkeep/expiry.ts";
import { buildFilters } from "./upkeep/filter-builder.ts";
import { FirstSpaceReader } from "./answers/namespaces/legacyreader.ts";
import { LogWriter, type SoleMember } from "./leading/logwriter.ts";
import { encodePlace } from "./members/members.ts";
import type { Pace } from "./time/pace.ts";
import type { ReplicaEvents } from "./parts.ts";
import type { PeerTransport } from "./transport.ts";
import { Queries } from "./answers/queries.ts";
import { Replica } from "./replica.ts";
import { Scrubber } from "./upkeep/scrubber.ts";
import { findStored } from "./recovery/stored.ts";
import type { FoundStored, Stored } from "./recovery/stored.ts";
import { Timings } from "./figures/timings.ts";
import { Voter } from "./voter.ts";
import { HealthMonitor, type HealthSources } from "./health/monitor.ts";
import type { MainThreadProbe } from "./health/own-symptoms.ts";
import { Wiper, type WiperParts } from "./bodies/wiper.ts";
import { Dropper } from "./bodies/dropper.ts";
import { Repair } from "./bodies/repair.ts";
import { Reclaimer } from "./upkeep/reclaimer.ts";
import { Rewriter } from "./upkeep/rewriter.ts";
import type { RetentionLag } from "../jobs/finished/space.ts";
import { retentionDaysOf, retentionLag } from "../planner/retention.ts";
import { LogAge, LogRetention } from "./upkeep/log-retention.ts";
import { withWallClock } from "../system/wall-clock.ts";
import { othersIn } from "./upkeep/housekeeping.ts";

export type AssembleOptions = {
  readonly id: string;
  /** Of the replica: raised at each start of the node, and each time that it is assembled anew. */
  readonly birth: number;
  /** The voters that the settings name: those of a cluster whose log has no membership yet. */
  readonly founders: readonly MemberAddresses[];
  /** The node is new in a cluster that exists, or was wiped: it waits to be told who the members are. */
  readonly joining: boolean;
  readonly system: System;
  readonly disk: Disk;
  readonly transport: PeerTransport;
  readonly events: ReplicaEvents;
  readonly capacity: Capacity;
  readonly logBounds: LogBounds;
  readonly pace: Pace;
  readonly retentionDays: number | undefined;
  readonly heldVersion?: number | undefined;
  /** Those of the process, which outlive the replica. */
  readonly timings?: Timings;
  /** What this build understands: ownVersions, unless a test has another one. */
  readonly versions?: Versions;
  /** The node votes from here on; of its state only the scalars are known. The rest goes on when this resolves. */
  votes(voter: Voter, found: FoundStored): Promise<void>;
  /** What a member that is linked says of itself. */
  capabilitiesOf(id: string): Capabilities | undefined;
  /** Which of its certificates ends first. */
  readonly certificateOf?: ((id: string) => CertificateEnd | undefined) | undefined;
  readonly healthSources?: HealthSources;
  readonly mainThread?: MainThreadProbe;
  /** Resolves to false if it has to be tried again. */
  readonly eraseOutput?: WiperParts["eraseOutput"];
  /** Where a member is reached, as this node found it. */
  placeOf?(id: string, isAlone: boolean): Reached | undefined;
};

export type Assembled = {
  readonly replica: Replica;
  readonly queries: Queries;
  readonly checkpointer: Checkpointer;
  readonly history: HistoryStore;
  readonly log: RaftLog;
  readonly store: StateStore;
  readonly cold: ColdRows;
  readonly space: DiskSpace;
  readonly health: HealthMonitor;
  readonly scrubber: Scrubber;
  readonly dropper: Dropper;
  readonly lag: () => RetentionLag;
  readonly wheel: Wheel;
  readonly timings: Timings;
  close(): Promise<void>;
};

function soleMemberOf(raft: Raft, events: ReplicaEvents): SoleMember {
  return {
    isAlone: () => raft.circle().ids.size === 1,
    changed: (isWaiting) => {
      if (isWaiting) events.alarm("a log write is stuck: the disk is slow or hanging, and this node waits for it");
      events.stalled?.();
    },
  };
}

export async function assemble(options: AssembleOptions): Promise<Assembled> {
  const { id, birth, system, disk, transport, events, capacity, logBounds, pace, timings = new Timings() } = options;
  const found = await findStored(disk, capacity, (run) => system.soon(run), options.versions, pace);
  const { log, stage, store, cold, state, wheel } = found;
  const raft = raftOf(options, log, state, store.restored?.membership);
  const writer = new LogWriter(log, () => system.monotonicMs(), timings.logWrite, soleMemberOf(raft, events));
  const voter = new Voter({ raft, writer, transport, system, fatal: (error) => events.fatal(error) });
  events.members(raft.circle());
  const { history, close: closeStored } = await voting(options, voter, found);
  const retention = new LogRetention({ ...logBounds, log, peers: () => raft.status().peers, freeBytes: () => space.scaledFreeBytes });
  const consensus = {
    membershipAt: (index: number) => storedMembership(raft, index),
    durableIndex: () => raft.durableIndex,
    droppableIndex: (index: number) => retention.droppableIndex(index, system.monotonicMs()),
    isAlone: () => raft.circle().ids.size === 1,
  };
  const checkpointer = new Checkpointer(state, store, history, log, logBounds, system, consensus, events, timings);
  const tables = [state.jobs.rows, state.live.rows];
  const snapshots = { id, birth, raft, log, store, stage, history, tables, versions: state.versions, retention };
  const space = new DiskSpace({
    self: id,
    system,
    freeSpace: () => disk.freeSpace(),
    membership: () => raft.membership().membership,
    alarm: (message) => events.alarm(message),
    measured: (free, forecast) => options.healthSources?.measured({ ...free, forecast }),
  });
  await space.watch();
  const retentionDays = (): number => retentionDaysOf(state, othersIn(raft.membership().membership, id), options.retentionDays);
  const { heldVersion, capabilitiesOf, certificateOf, healthSources: sources } = options;
  const wiped = { state, history, log, store, kv: store.kv, cold, stage, checkpointer, space, retention };
  const { wiper, dropper, repair, reclaimer, rewriter } = removersOf(options, wiped, () => replica);
  const checks = { health: () => health.completeReport(), watchWaits: () => void health.waits(), diskPace: reclaimer };
  const housekeeping = { self: id, pace, state, raft, history, cold, retentionDays, heldVersion, capabilitiesOf, ...checks };
  const placeOf = (of: string, isAlone: boolean): Reached | undefined => options.placeOf?.(of, isAlone);
  const own = { id, birth, system, raft, writer, voter, state, wheel, transport, logAge: new LogAge({ state, log, checkpointer, system }) };
  const parts = { ...own, checkpointer, snapshots, space, housekeeping, placeOf, timings, wiper, dropper, repair, reclaimer };
  const replica: Replica = new Replica({ ...parts, mainThread: options.mainThread }, events);
  const lag = (): RetentionLag => retentionLag(state, retentionDays(), history.oldestDay);
  const health: HealthMonitor = new HealthMonitor({ replica, system, space, cold, capabilitiesOf, certificateOf, sources, lag });
  const stateScrub = new StateScrub(store, new ScrubNote(disk.files, `${stateName(log.stateNumber)}/scrubbed`));
  const scrubs = [stateScrub, new LogScrub(log), new FileScrub(disk.files, history)];
  // A node that started empty has nothing on disk that it didn't write itself, so its first round needn't hurry.
  const scrubPace = store.restored === undefined ? { ...pace, scrubFirstStepMs: pace.scrubStepMs } : pace;
  const scrubber = new Scrubber(system, scrubPace, scrubs, (error) => replica.fail(error));
  scrubber.start();
  const stopFilters = buildFilters(system, pace, cold, (error) => replica.fail(error));
  const stopPrefetch = prefetchListed(state, cold, (error) => replica.fail(error));
  const queries = new Queries(state, history, cold, withWallClock(system, () => replica.clock.ownMs()), retentionDays);
  queries.activity.start();
  const ahead = system.after(limits.forecastAheadMs, () => queries.forecasts.ahead());
  const firstSpaces = new FirstSpaceReader(state, queries.slices, system, (error) => replica.fail(error));
  firstSpaces.start();
  const close = async (): Promise<void> => {
    space.stop();
    queries.activity.stop();
    queries.pastActivity.stop();
    ahead.cancel();
    firstSpaces.stop();
    await Promise.all([stopFilters(), stopPrefetch()]);
    await scrubber.stop();
    await rewriter.stop();
    await health.secrets.stop();
    await checkpointer.idle();
    await closeStored();
  };
  return { replica, queries, checkpointer, history, log, store, cold, space, health, scrubber, dropper, lag, wheel, timings, close };
}

type WipedStores = Pick<WiperParts, "state" | "history" | "log" | "kv" | "stage" | "retention"> &
  Pick<Assembled, "checkpointer" | "space" | "cold" | "store">;
type Removers = Readonly<{ wiper: Wiper; dropper: Dropper; repair: Repair; reclaimer: Reclaimer; rewriter: Rewriter }>;

function removersOf(options: AssembleOptions, stored: WipedStores, replica: () => Replica): Removers {
  const failed = (error: unknown): void => replica().fail(error);
  const rewriter = new Rewriter({ ...stored, system: options.system, wake: () => replica().wake(), failed });
  const wiper = new Wiper({
    ...stored, rewriter, failed,
    files: options.disk.files,
    system: options.system,
    silentMembers: () => replica().bodies.erasing.silentMembers(),
    eraseOutput: options.eraseOutput ?? (async () => []),
    waits: (reason) => replica().bodies.erasing.waits.set(options.id, reason),
    wiped: (index) => (replica().bodies.erasing.wipedIndex = index),
  });
  const repair = new Repair({ ...stored, rewriter, wake: () => replica().wake(), note: (message) => options.events.alarm(message) });
  const reclaimer = new Reclaimer({ ...stored, bodies: stored.history.bodies, rewriter, wake: () => replica().wake() });
  return { wiper, repair, reclaimer, dropper: new Dropper({ state: stored.state, bodies: stored.history.bodies, rewriter }), rewriter };
}

/** The rows are loaded while the node takes part already as far as it can. */
async function voting({ disk, votes }: AssembleOptions, voter: Voter, found: FoundStored): Promise<Stored<HistoryStore>> {
  try {
    await votes(voter, found);
    const stored = await found.load((marks) => HistoryStore.open(disk.files, 0, marks));
    stored.history.bodies.attach(stored.state.segments);
    stored.state.useBodies(stored.history.bodies);
    // A power cut can bring back a file with erased values (H35).
    stored.store.kv.tidyValues?.();
    return stored;
  } catch (error) {
    voter.stop();
    throw error;
  }
}

/** No bytes while the members are not known. */
function storedMembership(raft: Raft, index: number): StoredMembership {
  const at = raft.membershipAt(index);
  return { index: at.index, bytes: at === nobody ? new Uint8Array(0) : encodeMembership(at.membership) };
}

function raftOf(options: AssembleOptions, log: RaftLog, state: State, stored: StoredMembership | undefined): Raft {
  const { id, joining, system } = options;
  const { electionTimeoutMs, heartbeatMs, appendsInFlightMax, appendMaxBytes, uncommittedMaxBytes, logCacheMaxBytes, readsWaitingMax } =
    limits;
  const timing = {
    electionTimeoutMs,
    heartbeatMs,
    batchMs: limits.followerBatchMs,
    appendsInFlightMax,
    appendMaxBytes,
    uncommittedMaxBytes,
    logCacheMaxBytes,
    readsWaitingMax,
  };
  const isKnown = stored !== undefined && stored.bytes.length > 0;
  const membership = isKnown ? { index: stored.index, membership: decodeMembership(stored.bytes) } : founded(options);
  const restored = { hardState: log.hardState, log, appliedIndex: state.appliedIndex, membership, joining };
  return new Raft({ id, ...timing, random: () => system.random() }, restored, system.monotonicMs());
}

function founded({ founders, joining }: AssembleOptions): MembershipAt {
  if (joining) return nobody;
  const places = new Map(founders.map(({ id, peer, api }) => [id, encodePlace({ peer, api })]));
  return { index: 0, membership: { voters: [founders.map(({ id }) => id).sort()], learners: [], places } };
}
