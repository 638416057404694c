// Owns: what must hold after every turn of a node, seen from outside. It drives the reference and the oracle. Where what is checked:
//   Raft 1-3, 5-10, 12   test/raft/invariants.ts, after every turn, and for votes and acknowledgements as they leave
//   Raft 4               commit() takes every entry once, afterTurn() compares states; finished() compares the logs byte by byte
//   Raft 11              test/raft/invariants.ts; memberships.ts for what operators asked and were told
//   Raft 13              acknowledged(): what a caller was told is in the log at that index, which no leader can lack (3, 6)
//   Raft 14              history.ts and linear.ts over all calls; shown() for each answer by itself
//   Raft 15              callers.ts repeats every key; acknowledged() finds its one entry
//   Raft 16, I2          target.ts at the target, executions.ts in the log
//   Raft 17, 18, I1      oracle.ts: each due time has its one record, both ways
//   I3                   counts() after every entry and every restart; ending.ts demands that nothing hangs
//   I4                   afterTurn()     I5  faults/damage.ts     I6  faults/clocks.ts, pauses.ts, sim.test.ts     I10  limitsHold()
//   I12                  places.ts: limits of jobs, keys and queues at each start
//   I110                 places.ts: only a member exceeds its slots, by two HTTP or email alerts. Old requests take no slot
//   I111                 targets.test.ts: a run that waits for its target uses no attempt, and causes no writes
//   I112                 targets.test.ts: a target that hangs delays no job for another by more than ten seconds
//   I120                 afterTurn(): no snapshot is sent whole unless its rows have their sum
//   I11                  rejected()
//   I13                  followers.ts: jobs that run after others, dead letters, alerts
//   I14                  tokens.ts: nothing is done for who was taken away, and what is done is written down
//   I15                  checkpoints.ts: an attempt goes on where those before it got to
//   I16                  manyjobs.ts: an operation changes each of its jobs once, and none starts while a pause is on its way
//   I17                  chainjudge.ts: a run follows its run
//   I18                  turns.ts: only so many later runs go before one that has waited long
//   I19                  sockets.ts: nobody asks for pre-votes early without evidence
//   I21                  finished.ts: one-shots that wait to be archived
//   I22                  applies.test.ts: only the newest apply changes anything, and a replacement keeps skips, mute and run count
//   I23, I24             everynode.ts: one run or missed run for each node and due time, and for each boot
//   I25, I26             onerun.ts: skips, and intervals that count from the end
//   I27                  warnings.ts: a warning reaches the record of its run, and a run that gave up isn't retried
//   I29                  groups.ts: a company user has exactly the grants of their groups
//   I30                  revisions.ts: each revision that is kept is what the job was then
//   I31                  upserts.ts: the last set of a job is followed by a run with its payload
//   I47                  fairness.ts: in a fair queue, no key starts twice while another waits
//   I85                  key-order.ts: one-off jobs with one concurrency key start in order
//   I150                 series.ts: each event of a series has one record, and no attempt starts after its run has expired
//   I90                  call-copies.ts: no copy of a call takes effect after a later one
//   I50 to I52           hooks.ts: every marked run gets its hook, before any new run; an unfinished job is kept
//   I32                  turns.ts: a job that starts in the entry that creates it overtakes nothing
//   I33                  stepledger.ts: no stored step runs again, and no sleep ends early
//   I34                  pods.ts: no attempt runs two pods, and no pod is left behind
//   I35                  backups.ts: only members take backups, and their status is true
//   I38                  actions.ts: waking adds no run, and a summary sees its items' newest outcomes
//   I86                  large-values.ts: large results reach the state whole
//   I40                  overruns.ts: an attempt stays open while its handler overruns its timeout
//   I36                  life-cycle.ts: a deletion is final, a pause creates no runs, and a one-off job waits for room
//   I41                  counts.ts: the kept counts equal a scan
//   I53 to I58           workflow-ledger.ts: one branch for each race, no lost signal, no orphan, and a hook for each cancellation
//   I75 to I77, I142     families.ts: bulk actions, cancellations and onFailure respect ancestors and descendants
// I7 (versions), I8 (installed copies) and I9 (restores) need what is tested by itself.

import { checksum } from "../../src/base/checksum.ts";
import { isOutdated, raisingEntry } from "../../src/migrations/outdated-state.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { watchFilters } from "./filters.ts";
import { finishedHaveEnded } from "./finished.ts";
import { grantsFollowGroups } from "./groups.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { specOf } from "../../src/jobs/definition.ts";
import { PawlError } from "../../src/base/errors.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import type { State } from "../../src/jobs/state.ts";
import { jobFlags } from "../../src/jobs/tables/jobtable.ts";
import type { Change } from "../../src/jobs/views.ts";
import { limits } from "../../src/limits.ts";
import { decodeMembership } from "../../src/raft/membership.ts";
import type { Entry } from "../../src/raft/types.ts";
import { decodeMessage } from "../../src/raft/wire.ts";
import type { LogPosition } from "../../src/storage/log.ts";
import { Invariants } from "../raft/invariants.ts";
import type { Observed } from "../raft/invariants.ts";
import { Causes } from "./causes.ts";
import type { ChainJudge } from "./chainjudge.ts";
import { Checkpoints } from "./checkpoints.ts";
import { Executions } from "./executions.ts";
import type { LargeValues } from "./large-values.ts";
import type { Overruns } from "./overruns.ts";
import type { SimKubernetes } from "./pods.ts";
import { STEP_TYPE, type StepPrograms } from "./steps.ts";
import { FLOW_TYPE } from "./workflow-programs.ts";
import type { Workflows } from "./workflows.ts";
import { Warnings } from "./warnings.ts";
import type { StartSeen } from "./face.ts";
import type { Seen } from "./linear.ts";
import { ManyJobs } from "./manyjobs.ts";
import { Memberships } from "./memberships.ts";
import { SLOTS } from "./node.ts";
import { Followers, recordsByEvent } from "./followers.ts";
import type { SimNode } from "./node.ts";
import { demand, Oracle } from "./oracle.ts";
import { Fairness } from "./fairness.ts";
import { groupsAgree, Places } from "./places.ts";
import { digest, Reference } from "./reference.ts";
import { Revisions } from "./revisions.ts";
import { Target } from "./target.ts";
import { Tokens } from "./tokens.ts";
import { Turns } from "./turns.ts";
import type { World } from "./world.ts";
import { OneRun } from "./onerun.ts";
import type { EveryNode } from "./everynode.ts";
import type { Conversions } from "./conversions.ts";
import type { Hooks } from "./hooks.ts";
import type { SeriesLedger } from "./series.ts";
import type { Upserts } from "./upserts.ts";
import type { CallCopies } from "./call-copies.ts";
import type { SimBackups } from "./backups.ts";
import { Counts, tablesAreCounted } from "./counts.ts";
import { LifeCycle, namespacesCountRuns } from "./life-cycle.ts";
import type { Actions } from "./actions.ts";
import { wholeDefinition } from "../../src/jobs/views/bodies.ts";
import type { Families } from "./families.ts";
import { supports } from "../../src/base/state-versions.ts";

type DiskView = { position(): LogPosition; readonly firstIndex: number; term(index: number): number | undefined };
type Shown = { readonly index: number; readonly seen: Seen };
type Watched = { turns: number; writes: number; checkedIndex: number };

/** Answers to votes and appends, by their numbers in src/raft/wire.ts. */
const promises = new Set([3, 5]);

/** A number over the entries of a node's log from one index to another. */
function logHash(node: SimNode, from: number, to: number): number {
  let hash = 0;
  for (let index = from; index <= to; ) {
    const entries = node.assembled?.replica.raft.entriesToApply(index, to, 2 ** 20) ?? [];
    for (const { term, data } of entries) hash = checksum(data, checksum(`${term}`, hash));
    index += Math.max(1, entries.length);
  }
  return hash;
}

export class Judge {
  readonly reference = new Reference();
  readonly oracle: Oracle;
  private readonly causes: Causes;
  readonly target: Target;
  readonly memberships: Memberships;
  readonly followers: Followers;
  readonly checkpoints = new Checkpoints();
  readonly manyJobs: ManyJobs;
  readonly oneRun = new OneRun(this.reference.state);
  readonly revisions = new Revisions(this.reference.state);
  readonly turns: Turns;
  private fairness: Fairness | undefined;
  private readonly lifeCycle = new LifeCycle(this.reference.state);
  private readonly keptCounts = new Counts(this.reference.state, this.reference.rows);
  private term = 0;
  private foundingTerm = 0;
  /** Where the seed has drawn a graph. */
  chains: ChainJudge | undefined;
  everyNode: EveryNode | undefined;
  conversions: Conversions | undefined;
  upserts: Upserts | undefined;
  series: SeriesLedger | undefined;
  callCopies: CallCopies | undefined;
  hooks: Hooks | undefined;
  families: Families | undefined;
  actions: Actions | undefined;
  steps: StepPrograms | undefined;
  workflows: Workflows | undefined;
  pods: SimKubernetes | undefined;
  overruns: Overruns | undefined;
  largeValues: LargeValues | undefined;
  backups: SimBackups | undefined;
  private readonly tokens: Tokens;
  private readonly world: World;
  private readonly executions: Executions;
  /** Undefined where the executors neither warn nor give up. */
  warnings: Warnings | undefined = new Warnings();
  private readonly invariants: Invariants;
  private readonly onceOnly = new Set<number>();
  private readonly triggers = new Set<number>();
  private readonly observed = new Map<string, Observed>();
  private readonly watched = new Map<string, Watched>();
  private eventsSeen: { index: number; at: number } = { index: 0, at: -1 };
  /** What callers may be shown of each job, from which index on. */
  private readonly definitions = new Map<string, Shown[]>();
  /** When each index was first applied anywhere. */
  private readonly appliedAtMs: number[] = [0];
  private disturbedUntilMs = 0;

  constructor(world: World, founders: readonly string[]) {
    this.world = world;
    this.memberships = new Memberships(founders);
    this.invariants = new Invariants(limits.appendsInFlightMax);
    this.causes = new Causes(this.reference.state);
    this.oracle = new Oracle(this.reference.state, this.causes);
    this.oracle.owedSince = (jobId) => this.everyNode?.owedSince(jobId);
    this.target = new Target(this.onceOnly);
    this.executions = new Executions(this.target);
    this.followers = new Followers(this.reference.state);
    this.tokens = new Tokens(this.reference.state);
    this.manyJobs = new ManyJobs(this.reference.state);
    this.turns = new Turns(this.reference.state);
    Places.watch(this.reference.state, this.turns);
  }

  /** An attempt began at the target. */
  started(seen: StartSeen): void {
    this.target.started(seen);
    this.checkpoints.started(seen);
  }

  /** A node takes part from here on: its memory is new, its disk is what it is. */
  votes(node: SimNode): void {
    const { voting, process } = node;
    if (!voting) return;
    demand(node.mustBeFound !== "before it votes", "I5", `the log of ${node.id} was damaged, and it votes all the same`);
    const { raft } = voting.voter;
    const log: DiskView = voting.log;
    this.invariants.restarted(node.id, voting.appliedIndex);
    this.watched.set(node.id, { turns: -1, writes: -1, checkedIndex: -1 });
    this.observed.set(node.id, {
      id: node.id,
      get status() {
        return process?.alive ? raft.status() : undefined;
      },
      termAt: (index) => raft.term(index),
      get membership() {
        return process?.alive ? raft.membership() : undefined;
      },
      disk: {
        get term() {
          return log.position().term;
        },
        get vote() {
          return log.position().vote;
        },
        get lastIndex() {
          return log.position().index;
        },
        holds: (index, term) => log.firstIndex > index || log.term(index) === term,
      },
    });
  }

  /** Its state is loaded. */
  opened(node: SimNode): void {
    const { assembled } = node;
    if (!assembled) return;
    demand(node.mustBeFound === "no", "I5", `the data of ${node.id} was damaged, and it was opened all the same`);
    this.counts(assembled.replica.state, node.id);
    watchFilters(node, assembled);
    if (this.pods && assembled.replica.state.pods.rows.size > 0) this.pods.counts.loadsWithPods++;
    if (this.steps && assembled.replica.state.steps.total.bytes > 0) this.steps.counts.loadsWithSteps++;
  }

  /** The node's disk was replaced by an empty one. */
  wiped(node: SimNode): void {
    this.invariants.wiped(node.id);
    this.observed.delete(node.id);
    this.watched.delete(node.id);
  }

  /** The term in which the entry was committed. */
  termOfCommit(index: number): number | undefined {
    return this.invariants.termOfCommit(index);
  }

  /** After every event at a node; between its turns and the ends of its writes nothing of it shows. */
  afterEvent(node: SimNode): void {
    const { assembled, voting } = node;
    const watched = this.watched.get(node.id);
    if (!voting || !watched) return;
    const turns = voting.voter.stats.heard + (assembled?.replica.stats.turns ?? 0);
    const { writes } = voting.voter.writer.stats;
    if (turns === watched.turns && writes === watched.writes) return;
    watched.turns = turns;
    watched.writes = writes;
    this.afterTurn(node, watched);
  }

  private afterTurn(node: SimNode, watched: Watched): void {
    this.invariants.observe(this.observed.get(node.id) as Observed, this.observed);
    demand(node.damaged || !node.wasSentWrongRows, "I120", `${node.id} got a snapshot whose rows differ from its checkpoint`);
    if (node.assembled === undefined) return;
    const { state, raft } = node.assembled.replica;
    while (this.reference.state.appliedIndex < state.appliedIndex) {
      const index = this.reference.state.appliedIndex + 1;
      this.commit(raft.entriesToApply(index, index, 1)[0] as Entry);
    }
    if (watched.checkedIndex === state.appliedIndex) return;
    watched.checkedIndex = state.appliedIndex;
    const due = this.reference.compared(state.appliedIndex);
    if (!node.damaged) tablesAreCounted(state, node.id);
    if (due === undefined || due === digest(state)) return;
    // A cold row that is not where it was is seen by the next comparison of sums, or when it is read again, whichever comes first.
    demand(node.damaged, "I4", `${node.id} differs from the reference at index ${state.appliedIndex}`);
    node.failed(new PawlError("quarantined", "its state differs from that of the others"));
  }

  /** At the end: every node that is up has the state of the reference, and the log, byte by byte. */
  finished(nodes: readonly SimNode[]): void {
    const { state } = this.reference;
    const from = Math.max(...nodes.map((node) => node.assembled?.log.firstIndex ?? 1));
    const hashes = nodes.map((node) => logHash(node, from, state.appliedIndex));
    for (const [i, node] of nodes.entries()) {
      const own = node.assembled?.replica.state;
      demand(own?.appliedIndex === state.appliedIndex && digest(own) === digest(state), "I4", `${node.id} is not where the others are`);
      demand(hashes[i] === hashes[0], "invariant 4", `the log of ${node.id} is not that of ${nodes[0]?.id}`);
    }
  }

  /** A frame leaves a node: what it promises must be on its disk. */
  sent(node: SimNode, to: string, message: readonly unknown[]): void {
    if (message[0] !== "r" || !promises.has(message[1] as number)) return;
    const observed = this.observed.get(node.id);
    if (observed) this.invariants.sent(observed, to, decodeMessage(message.slice(1)));
  }

  /** Only for runs whose jobs need no CPUs: a large run may be overtaken for a while (H17f). */
  watchFairness(): Fairness {
    const { state } = this.reference;
    const [fairness, { watcher }] = [new Fairness(state, limits.entriesInFlightUsual), state];
    state.watcher = { ...watcher, started: (slot, session) => [watcher.started(slot, session), fairness.started(slot)] };
    return (this.fairness = fairness);
  }

  private commit(entry: Entry): void {
    const { reference } = this;
    const { state } = reference;
    if (entry.term !== this.term) this.turns.forget();
    this.term = entry.term;
    if (state.clusterId === "") this.foundingTerm = entry.term;
    // In a test of old data, the founding leader stands for the old release.
    if (isOutdated(state) && entry.term !== this.foundingTerm && entry.kind === "command" && entry.data.length > 0) {
      demand(Buffer.from(entry.data).equals(raisingEntry(state)), "I7", `entry ${entry.index} changes data of version ${state.version}`);
    }
    reference.apply(entry);
    this.turns.entry();
    this.fairness?.entry();
    this.appliedAtMs[entry.index] = this.world.nowMs;
    if (entry.kind === "membership") this.memberships.committed(entry.index, this.world.nowMs, decodeMembership(entry.data));
    const records = reference.records.filter((record) => record.sequence === 0);
    for (const record of reference.records) if (record.sequence !== 0 && record.origin !== 0) this.triggers.add(record.sequence);
    this.oracle.entry(state.clockMs);
    const events = state.events.after(this.eventsSeen, Number.MAX_SAFE_INTEGER) ?? [];
    const recordOf = recordsByEvent(events, reference.records);
    this.chains?.entry(events, recordOf);
    for (const event of events) {
      this.eventsSeen = event.position;
      if (event.type.startsWith("job.")) this.defined(event, entry.index);
      else this.executions.event(event);
      this.manyJobs.event(event);
      this.everyNode?.event(event, recordOf(event));
      this.conversions?.event(event, (sequence) => this.isTrigger(sequence));
      this.causes.event(event);
      this.revisions.event(event);
      this.followers.event(event, recordOf(event));
      this.warnings?.event(state, event, recordOf(event));
      this.oracle.event(
        event,
        () => records.shift() as (typeof records)[number],
        (sequence) => this.isTrigger(sequence),
      );
    }
    this.tokens.entry(entry.index);
    grantsFollowGroups(this.reference.state, entry.index);
    this.manyJobs.entry();
    this.oneRun.entry(events, reference.records);
    this.lifeCycle.entry(entry.kind === "command" ? entry.data : undefined, events, reference.records);
    this.keptCounts.entry(reference.records);
    this.everyNode?.entry();
    this.conversions?.entry();
    this.upserts?.entry(entry.data, reference.replies, events);
    this.series?.entry(entry.data, reference.replies, events, recordOf);
    this.callCopies?.entry(entry.data, reference.replies);
    this.hooks?.entry(events, recordOf);
    this.steps?.ledger.entry(entry.data, reference.replies, events);
    this.families?.entry(entry.data, events);
    this.workflows?.ledger.entry(entry.data, reference.replies, events, recordOf);
    this.pods?.entry();
    this.actions?.entry(reference.replies, events, recordOf);
    this.overruns?.entry();
    this.largeValues?.entry();
    this.backups?.entry(events);
    this.limitsHold();
  }

  /** The definition of a job changed: what may be shown of it from this index on. */
  private defined(event: StoredEvent, index: number): void {
    const { state } = this.reference;
    const here = state.jobs.pool.has(event.job) && state.jobs.generation[event.job] === event.generation;
    const departed = state.departed.get(event.job, event.generation) ?? "";
    const jobId = here ? definitionOf(state, event.job).jobId : departed;
    // A job that ends and is redriven within one entry comes back in another row.
    const seen = this.inTable(here ? event.job : findJob(state, jobId)) ?? this.ended(jobId);
    const shown = this.definitions.get(jobId) ?? [];
    if (seen) this.definitions.set(jobId, [...shown, { index, seen: { ...seen, gone: event.type === "job.cancelled" } }]);
  }

  private inTable(job: number): Seen | undefined {
    if (job === 0) return undefined;
    const { state } = this.reference;
    const { description } = specOf(definitionOf(state, job));
    const paused = state.jobs.has(job, jobFlags.paused);
    return { revision: state.jobs.revision[job] as number, tag: description, paused, gone: false };
  }

  private ended(jobId: string): Seen | undefined {
    const ended = findEnded(this.reference.state, jobId);
    if (!ended) return undefined;
    const { revision } = ended;
    const { description, paused } = specOf(wholeDefinition(this.reference.state, ended));
    return { revision, tag: description, paused, gone: false };
  }

  private isTrigger(sequence: number): boolean {
    if (this.triggers.has(sequence)) return true;
    const { live } = this.reference.state;
    const slot = live.find(sequence);
    return slot !== 0 && live.originOf(slot) !== 0;
  }

  /** I3: the counts of the nodes are those of the rows. */
  private counts(state: State, where: string): void {
    groupsAgree(state, where);
    namespacesCountRuns(state, where);
    finishedHaveEnded(state, where);
    const { live, nodes } = state;
    for (const row of nodes.rows) {
      let count = 0;
      for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
        if (live.session[slot] === row.session && state.occupies(slot)) count++;
      }
      demand(row.session === 0 || row.running === count, "I3", `${where}: ${row.id} counts ${row.running} running, rows say ${count}`);
      const mayAdopt = row.worker?.offer.pool !== undefined;
      // Whatever runs beyond the slots is an alert, or has the slot of an unanswered request (I110).
      const freed = [...state.requests.targets.keys()].filter((slot) => state.live.session[slot] === row.session).length;
      const spare = row.worker === undefined && supports(state, "spareAlertSlots") ? 2 : 0;
      demand(count <= SLOTS + spare + freed || row.session === 0 || mayAdopt, "I10", `${where}: ${row.id} runs ${count} of ${SLOTS}`);
    }
  }

  /** I10: no node has more than its slots, no `overlap: skip` job two scheduled executions. */
  private limitsHold(): void {
    const { state } = this.reference;
    const { live, jobs, classes } = state;
    const scheduled = new Set<number>();
    for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
      const job = live.job[slot] as number;
      const { spec } = classes.value(jobs.class[job] as number);
      const hasSteps = spec.jobType === STEP_TYPE || spec.jobType === FLOW_TYPE;
      // A run keeps the definition that it started with, whatever becomes of its job (H12, H28).
      const { delivery, jobType } = state.classOfLive(slot);
      const offered = state.nodes.withSession(live.session[slot] as number)?.offer?.types;
      const isDeclared = supports(state, "declaredDelivery") && offered?.includes(`${jobType}~atMostOnce`) === true;
      const isOnce = live.attempt[slot] !== 0 && (delivery === "at_most_once" || isDeclared);
      if (isOnce && !hasSteps) this.onceOnly.add(live.sequence[slot] as number);
      // What waits while its job is changed is queued from then on.
      const counts = state.version === 1 || state.occupies(slot);
      if (spec.overlap !== "skip" || spec.maxConcurrent !== undefined || live.originOf(slot) !== 0 || !counts) continue;
      demand(!scheduled.has(job), "I10", `job ${job} has two executions with overlap skip`);
      scheduled.add(job);
    }
    this.counts(state, "the reference");
  }

  /** What a read at this index showed of a job must be what the reference had there (invariant 14: no phantoms). */
  shown(jobId: string, seen: Seen | undefined, index: number, who: string): void {
    const due = this.definitions.get(jobId)?.findLast((shown) => shown.index <= index)?.seen;
    if (seen === undefined && this.agedOut(jobId)) return;
    const told = (what: Seen | undefined): string => (what === undefined ? "nothing" : `${what.revision} ${what.tag} ${what.paused}`);
    demand(told(seen) === told(due), "read", `${who} at index ${index} shows of ${jobId}: ${told(seen)}; it should be: ${told(due)}`);
  }

  /** Days were dropped, and what became of the job went with one of them. */
  private agedOut(jobId: string): boolean {
    const { state } = this.reference;
    return state.historyFromDay > 0 && findJob(state, jobId) === 0 && this.ended(jobId) === undefined;
  }

  /** P1, P2: what a caller was told is done is in the log, at that index, as that caller asked for it. */
  acknowledged(change: Change, key: string, index: number): void {
    const { appliedIndex } = this.reference.state;
    demand(index >= 1 && index <= appliedIndex, "P1", `${key} was acknowledged at index ${index}, the log ends at ${appliedIndex}`);
    if (change.kind !== "create" && change.kind !== "update") return;
    const wrote = this.definitions.get(change.jobId)?.filter((shown) => shown.index === index) ?? [];
    const isThere = wrote.length > 1 || wrote[0]?.seen.tag === key;
    demand(isThere, "P1", `${change.kind} of ${change.jobId} (${key}) was acknowledged at ${index} and is not there`);
  }

  /** I11 */
  rejected(change: Change, key: string): void {
    if (change.kind !== "create" && change.kind !== "update") return;
    const at = this.definitions.get(change.jobId)?.find((shown) => shown.seen.tag === key)?.index;
    demand(at === undefined, "I11", `${change.jobId} (${key}) was rejected and happened at ${at}`);
  }

  /** Nodes stand still until this time: what they say of time they cannot know. */
  disturbed(untilMs: number): void {
    this.disturbedUntilMs = Math.max(this.disturbedUntilMs, untilMs);
  }

  disturbedWithin(ms: number): boolean {
    return this.world.nowMs < this.disturbedUntilMs + ms;
  }

  /** The highest index that was applied anywhere by this time. */
  appliedBy(atMs: number): number {
    let low = 0;
    let high = this.appliedAtMs.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.appliedAtMs[middle] as number) <= atMs) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
