// Owns: one replica's turn. Inputs (frames, changes, results, completed writes, time) are taken in as they come; one turn of the loop
// then does everything that follows from them: ticks, writes, sends, applies, answers, proposes. What is decided is decided in pure
// code (src/raft, src/jobs, src/planner, src/worker/session.ts, src/dispatch); this file performs it.
// (R1) A turn is synchronous: nothing interleaves within it. Writes and sends complete as later inputs.
// (R2) Entries are applied in order, once, and only when committed; the state's applied index says how far.
// (R3) Leader memory lives in `leadership` and dies with the leadership; it begins when the leader's own first entry is applied.
// (R4) After a gap of the loop longer than an election timeout a leader proposes nothing before a quorum round confirmed it.
// (R5) Members are those of the newest membership in the log, committed or not, for clocks as for consensus; links know a few more.
// (R6) While its state is outdated it only votes, copies and applies; a leader proposes the raise, and nothing else (H14).
// (R7) The inputs on a job's way get a short turn, which only applies, proposes and sends. A full turn follows within limits.fullTurnMs.

import { assert, PawlError } from "../base/errors.ts";
import type { WorkerMessage } from "../dispatch/messages.ts";
import { ownSymptom } from "./health/own-symptoms.ts";
import { applyEntry } from "../jobs/apply/apply.ts";
import { readHeader } from "../jobs/command.ts";
import type { KeyUse } from "../jobs/command.ts";
import { changedMembers } from "../jobs/reply.ts";
import type { State } from "../jobs/state.ts";
import type { Change } from "../jobs/views.ts";
import { limits } from "../limits.ts";
import { isOutdated, raisingEntry } from "../migrations/outdated-state.ts";
import type { Raft } from "../raft/raft.ts";
import type { Circle, Entry, LogWrite } from "../raft/types.ts";
import type { WorkerSession } from "../worker/session.ts";
import type { ResultBatch } from "../worker/types.ts";
import { TrustedClock } from "./time/clock.ts";
import { Committed } from "./leading/committed.ts";
import { Contact, Freshness } from "./members/contact.ts";
import type { AttachedWorkers } from "./workers/attached.ts";
import { encodeFrame, laneOf, readableFrame } from "./frames.ts";
import type { Frame } from "./frames.ts";
import { Leadership } from "./leading/leadership.ts";
import type { LogWriter } from "./leading/logwriter.ts";
import { pendingUpgradeOf, Proposals } from "./leading/proposals.ts";
import type { Answering, Order } from "./leading/proposals.ts";
import { HistoryFetch } from "./snapshots/historyfetch.ts";
import type { ReplicaEvents, ReplicaParts } from "./parts.ts";
import { Reads } from "./answers/reads.ts";
import { Snapshots } from "./snapshots/snapshots.ts";
import { RidingResults } from "./leading/riding.ts";
import { keepUp } from "./keep-up.ts";
import { isAskingLeader, isOnJobsWay, isRoutine } from "./routine-frames.ts";
import { StateHashes } from "./upkeep/statehashes.ts";
import { Steward } from "./leading/steward.ts";
import { timed } from "./figures/timings.ts";
import { watching } from "./watchers.ts";
import { WakeTimer } from "./leading/waketimer.ts";
import { WorkerMail } from "./workers/relay.ts";
import { BodyKeeper } from "./bodies/keeper.ts";

export class Replica {
  readonly id: string;
  readonly state: State;
  readonly raft: Raft;
  readonly clock: TrustedClock;
  readonly reads: Reads;
  readonly proposals: Proposals;
  readonly writer: LogWriter;
  readonly snapshots: Snapshots;
  readonly hashes: StateHashes;
  readonly historyFetch: HistoryFetch;
  readonly bodies: BodyKeeper;
  readonly stats = { turns: 0, framesRefused: 0 };
  private readonly parts: ReplicaParts;
  private readonly events: ReplicaEvents;
  session: WorkerSession | undefined;
  attached: AttachedWorkers | undefined;
  leadership: Leadership | undefined;
  private readonly timer: WakeTimer;
  private turnWaiting = false;
  private needsFullTurn = true;
  /** Set by the first short turn after a full one. */
  private fullTurnDueMs: number | undefined;
  private stopped = false;
  private lastTurnMs = Number.POSITIVE_INFINITY;
  private readonly contact = new Contact();
  readonly freshness = new Freshness();
  private confirming = false;
  private readonly riding: RidingResults;
  private expiryDueMs = 0;
  private readonly committed: Committed;
  readonly workers: WorkerMail;

  constructor(parts: ReplicaParts, events: ReplicaEvents) {
    this.parts = parts;
    this.events = events;
    this.id = parts.id;
    this.state = parts.state;
    this.raft = parts.raft;
    this.clock = new TrustedClock(parts.system, parts.id, (message) => events.alarm(message));
    this.clock.applied(parts.state.clockMs, parts.system.monotonicMs());
    this.proposals = new Proposals(parts.birth, parts.space);
    this.reads = new Reads(parts.raft);
    this.committed = new Committed(parts.raft);
    this.writer = parts.writer;
    this.riding = new RidingResults(parts.writer);
    this.snapshots = new Snapshots(parts.snapshots, {
      send: (to, message) => this.send(to, { kind: "snapshot", message }),
      wake: () => this.wake(),
      note: (message) => events.alarm(message),
      failed: (error) => this.fail(error),
      arrived: () => this.takeUpSnapshot(),
    });
    this.hashes = new StateHashes({
      self: parts.id,
      raft: parts.raft,
      send: (to, message) => this.send(to, { kind: "hash", message }),
      alarm: (message) => events.alarm(message),
    });
    this.bodies = new BodyKeeper({
      self: parts.id, raft: parts.raft, state: parts.state, store: parts.snapshots.history.bodies, system: parts.system,
      space: parts.space, cold: parts.housekeeping.cold, history: parts.snapshots.history,
      wake: () => this.wake(), failed: (error) => void (this.stopped || this.fail(error)),
      send: (to, message) => this.send(to, { kind: "bodies", message }),
      note: (message) => events.alarm(message),
    });
    this.historyFetch = new HistoryFetch({
      self: parts.id,
      raft: parts.raft,
      history: this.bodies.intake,
      send: (to, message) => this.send(to, { kind: "history", message }),
      note: (message) => events.alarm(message),
      failed: (error) => this.fail(error),
    });
    this.workers = new WorkerMail(this, parts.system, (to, frame) => this.send(to, frame));
    this.timer = new WakeTimer(parts.system, () => this.wake(this.leadership && this.fullTurnDueMs !== undefined ? "short" : "full"));
    this.state.watcher = watching(this, () => parts.system.monotonicMs(), (_number, hash) => this.hashes.marked(hash));
  }

  /** Takes over from the voter, with the leader that it found. The session is made by the caller, since it runs on its executors. */
  start(session: WorkerSession, attached?: AttachedWorkers): void {
    this.session = session;
    this.attached = attached;
    this.parts.voter.handOver(this);
    if (this.raft.status().leader !== undefined) this.roleChanged(this.parts.system.monotonicMs());
    this.membersChanged(this.raft.circle());
    this.wake();
  }

  // Inputs.

  receive(from: string, message: readonly unknown[]): void {
    if (this.stopped) return;
    const frame = readableFrame(message);
    if (frame === undefined) return void this.stats.framesRefused++;
    this.takeAndWake(from, frame);
  }

  private takeAndWake(from: string, frame: Frame): void {
    const nowMs = this.parts.system.monotonicMs();
    const isNews = !isRoutine(frame, this, this.parts.wheel, nowMs);
    this.take(from, frame, nowMs);
    if (isAskingLeader(frame)) this.raft.hurry(from, nowMs + limits.followerAwaitedMs);
    if (isNews || this.raft.hasReady()) this.wake(isOnJobsWay(frame) ? "short" : "full");
  }

  private take(from: string, frame: Frame, nowMs: number): void {
    switch (frame.kind) {
      case "raft":
        this.contact.heard(from, nowMs);
        this.raft.step(from, frame.message, nowMs);
        if ((frame.message.kind === "append" || frame.message.kind === "heartbeat") && frame.message.term === this.raft.status().term) {
          this.contact.heardLeader(nowMs);
          const commit = frame.message.kind === "append" ? frame.message.commit : frame.message.leaderCommit;
          // The commit in an append may have been held back (raft/replication.ts A6).
          this.freshness.heard(commit, frame.message.term, frame.message.kind === "append" ? nowMs - limits.followerBatchMs : nowMs);
          if (this.freshness.applied(this.state.appliedIndex, (index) => this.raft.term(index))) this.events.events();
        }
        return;
      case "change":
        return this.raft.circle().ids.has(from) ? this.forwarded(from, frame) : undefined; // a removed node has no say
      case "answer":
        return this.proposals.forwardAnswered(frame.id, frame.outcome);
      case "worker":
        return this.fromWorker(from, frame.message);
      case "workers":
      case "gate":
        return this.workers.take(from, frame);
      case "snapshot":
        return this.snapshots.receive(from, frame.message, nowMs);
      case "history":
        return this.historyFetch.receive(from, frame.message, nowMs);
      case "bodies":
        return this.failingWith(() => this.bodies.receive(from, frame.message, nowMs));
      case "hash":
        return this.hashes.receive(from, frame.message);
      case "leader":
        if (frame.message.term < this.raft.status().term) return;
        if (frame.message.kind === "reconcile") this.session?.reconciled(frame.message.term, frame.message.session, frame.message.index);
        else this.session?.beatReply(frame.message.session, frame.message.sentAtMs, frame.message.alive);
    }
  }

  /** Copies of frames, also of an earlier term, change nothing: what was refused must not be tried again behind its caller's back (I11). */
  private forwarded(from: string, { id, change, key, bytes, term }: Extract<Frame, { kind: "change" }>): void {
    if (!this.proposals.isNew(from, id)) return;
    const answer: Answering = (outcome) => void this.send(from, { kind: "answer", id, outcome });
    const { role, term: own } = this.raft.status();
    if (role !== "leader" || term !== own) return answer(new PawlError("not_leader", "this node is not the leader"));
    this.proposals.submit(change, key, bytes, this.parts.system.monotonicMs(), answer);
  }

  /** A change of a caller of this node, or an operator's order; its one answer comes later. */
  submit(change: Change | Order, key: KeyUse | undefined, bytes: number, answer: Answering): void {
    if (this.stopped) return answer(new PawlError("unavailable", "this node is stopping; try another node"));
    this.proposals.submit(change, key, bytes, this.parts.system.monotonicMs(), answer);
    this.wake(change.kind === "create_many" ? "short" : "full");
  }

  /** What the face says became of attempts. */
  results(batch: ResultBatch): void {
    this.session?.results(batch, this.parts.system.monotonicMs());
    this.wake();
  }

  /** A message of this node's own session for whoever leads. */
  toLeader(message: WorkerMessage, mayRide = true): boolean {
    const { leader } = this.raft.status();
    if (leader === undefined || isOutdated(this.state)) return false;
    const told = message.kind === "beat" ? { ...message, diskLow: this.parts.space.report(this.parts.reclaimer) } : message;
    const nowMs = this.parts.system.monotonicMs();
    const symptom = message.kind === "beat" && ownSymptom(this, this.parts.mainThread, message.session, nowMs);
    if (symptom) this.toLeader(symptom, false);
    if (leader !== this.id) return (mayRide && this.riding.take(told, nowMs)) || this.send(leader, { kind: "worker", message: told });
    if (!this.leadership) return false;
    this.leadership.desk.receive(this.id, message, nowMs);
    if (message.kind !== "beat") this.wake(); // that leaves in a turn, which goes on behind it
    return true;
  }

  private fromWorker(from: string, message: WorkerMessage): void {
    if ((message.kind === "join" || message.kind === "beat") && message.node !== from) return;
    if (message.kind === "beat") this.parts.space.heard(from, message.diskLow ?? false);
    this.leadership?.desk.receive(from, message, this.parts.system.monotonicMs());
  }

  linkLost(peer: string): void {
    this.proposals.linkLost(peer, this.contact.isLost(this.raft, this.parts.system.monotonicMs()));
    this.raft.unreachable(peer);
    this.wake();
  }

  /** True if that was the leader (H24). */
  peerExited(peer: string): boolean {
    this.wake();
    this.leadership?.desk.fitness.exited(peer);
    return this.raft.exited(peer, this.parts.system.monotonicMs());
  }

  private send(to: string, frame: Frame): boolean {
    return this.parts.transport.send(to, laneOf(frame), encodeFrame(frame));
  }

  // The turn.

  /** Asks for a turn soon. Any number of inputs shares one. */
  wake(turn: "short" | "full" = "full"): void {
    this.needsFullTurn ||= turn === "full";
    if (this.turnWaiting || this.stopped) return;
    this.turnWaiting = true;
    this.parts.system.soon(() => this.turn());
  }

  private turn(): void {
    this.turnWaiting = false;
    if (this.stopped) return;
    this.stats.turns++;
    this.failingWith(() => timed(this.parts.timings.turn, this.parts.system, () => this.performTurn(this.parts.system.monotonicMs())));
  }

  private failingWith(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Something that this replica must not outlive. */
  fail(error: unknown): void {
    this.stop();
    this.events.fatal(error instanceof Error ? error : new Error(String(error)));
  }

  private performTurn(nowMs: number): void {
    const gapMs = nowMs - this.lastTurnMs;
    this.lastTurnMs = nowMs;
    if (gapMs > limits.electionTimeoutMs) this.afterGap(gapMs, nowMs);
    this.fullTurnDueMs ??= nowMs + limits.fullTurnMs;
    const isDue = this.needsFullTurn || nowMs + 1 > this.fullTurnDueMs || this.leadership?.isBusy === true;
    if (!isDue) return this.shortTurn(nowMs, this.fullTurnDueMs);
    this.needsFullTurn = false;
    this.fullTurnDueMs = undefined;
    if (this.writer.isStalled(nowMs)) this.raft.stepDown(nowMs);
    this.raft.tick(nowMs);
    this.session?.tick(nowMs, this.parts.system.wallMs());
    if (this.session?.isLeaving) this.leadership?.whileLeaving(this.raft, nowMs);
    this.leadership?.desk.tick(nowMs);
    this.snapshots.tick(nowMs);
    this.hashes.tick();
    this.historyFetch.tick(nowMs);
    this.drain(nowMs);
    if (!isOutdated(this.state)) keepUp(this.parts, this.bodies, this.leadership?.desk, nowMs);
    this.planAndSend(nowMs, true);
    this.parts.checkpointer.maybe(nowMs);
    this.timer.set(this.nextWakeMs(), nowMs);
  }

  /** (R7) */
  private shortTurn(nowMs: number, fullTurnDueMs: number): void {
    if (this.leadership) this.raft.tick(nowMs);
    this.drain(nowMs);
    this.planAndSend(nowMs, false);
    this.timer.set(Math.min(fullTurnDueMs, this.nextSendMs()), nowMs);
  }

  private planAndSend(nowMs: number, isFull: boolean): void {
    this.advanceWheel();
    if (this.committed.leavesPlanning(this.stats.turns)) this.wake();
    else if (this.leadership && !isFull) this.propose(this.leadership, nowMs);
    else this.proposeAndForward(nowMs);
    this.drain(nowMs);
    for (const message of this.riding.due(nowMs)) this.toLeader(message, false);
  }

  /** Performs what the core asks for until it asks for nothing more. */
  private drain(nowMs: number): void {
    this.performReady(nowMs);
    this.applyCommitted(nowMs);
    // A follower may have to hear of what was applied.
    this.performReady(nowMs);
  }

  private performReady(nowMs: number): void {
    while (this.raft.hasReady()) {
      const ready = this.raft.take(nowMs);
      if (ready.write) this.write(ready.write);
      for (const { to, message } of ready.messages) this.send(to, { kind: "raft", message });
      for (const peer of ready.snapshots) this.snapshots.sender.need(peer);
      if (ready.circle) this.membersChanged(ready.circle);
      if (ready.role) this.roleChanged(nowMs);
      this.reads.done(ready.reads, this.state.appliedIndex);
    }
  }

  private write(write: LogWrite): void {
    this.writer.write(write, (error) => {
      if (error) return this.fail(error);
      if (this.stopped) return;
      this.raft.persisted(write.number, this.parts.system.monotonicMs());
      this.riding.written();
      this.wake("short");
    });
  }

  /** This replica ends here; another one goes on from what the snapshot holds. */
  private takeUpSnapshot(): void {
    this.stop();
    const taken = this.writer.idle().then(() => this.parts.checkpointer.idle()).then(() => this.snapshots.takeUp());
    taken.then(() => this.events.replaced(), (error: unknown) => this.fail(error));
  }

  private applyCommitted(nowMs: number): void {
    const { commit } = this.raft;
    if (this.state.appliedIndex >= commit) return;
    const { committed, stats } = this;
    if (!committed.hasTime(stats.turns, this.parts.system.monotonicMs())) return this.wake();
    for (let index = this.state.appliedIndex + 1; index <= commit; index++) {
      if (!committed.hasTime(stats.turns, this.applyOne(committed.entry(index, commit), nowMs))) break;
    }
    this.raft.applied(this.state.appliedIndex);
    this.reads.applied(this.state.appliedIndex);
    this.freshness.applied(this.state.appliedIndex, (index) => this.raft.term(index));
    this.events.events();
    if (this.state.appliedIndex < commit) this.wake();
  }

  /** Returns the time at its end. */
  private applyOne(entry: Entry, nowMs: number): number {
    const { system, timings } = this.parts;
    const fromMs = system.monotonicMs();
    // What a membership entry means is the consensus core's; the state only counts it.
    const command = entry.kind === "command" ? entry.data : new Uint8Array(0);
    const wasOutdated = isOutdated(this.state);
    const applied = applyEntry(this.state, entry.index, command);
    const replies = entry.kind === "command" ? applied : [changedMembers(entry.index)];
    if (command.length > 0) this.clock.applied(readHeader(command).clockMs, nowMs, this.state.clockMs);
    // What starts here is a part of what the entry costs: each needs a definition from anywhere on disk.
    this.session?.entryApplied(nowMs, this.freshness.behindSinceMs);
    this.attached?.entryApplied(nowMs, this.freshness.behindSinceMs);
    const endMs = system.monotonicMs();
    timings.apply.add(endMs - fromMs);
    this.proposals.applied(entry.index, entry.term, replies, this.state.idSpace, endMs - fromMs);
    if ((wasOutdated || (entry.kind === "command" && entry.data.length === 0)) && !isOutdated(this.state)) this.termBegun(entry.term);
    return endMs;
  }

  /** A leader's first entry of its term, or its raise (R6), is applied: it listens from now on, and may lead if it is this node (R3). */
  private termBegun(term: number): void {
    const status = this.raft.status();
    if (status.term !== term) return;
    if (status.role === "leader") this.beginLeadership(term);
    this.listens(this.parts.system.monotonicMs());
  }

  private listens(nowMs: number): void {
    this.session?.leaderChanged(nowMs, this.parts.system.wallMs());
    this.attached?.leaderChanged(nowMs);
  }

  private beginLeadership(term: number): void {
    assert(this.leadership === undefined, "leadership begins twice");
    const { system, wheel, housekeeping, timings, placeOf, space } = this.parts;
    const alarm = (message: string): void => this.events.alarm(message);
    const { holdings } = this.bodies;
    this.leadership = new Leadership(this.state, system, this.clock, this.proposals, wheel, term, {
      send: (to, message, gate) => (gate === undefined ? this.toWorker(to, message) : this.workers.add(gate, to, message)),
      refuse: (worker, message, gate) => this.workers.add(gate, worker, message),
      steward: new Steward(this.raft, this.proposals, this.clock, { alarm, placeOf, housekeeping, space, holdings }, system.monotonicMs()),
      hurry: (follower, untilMs) => this.raft.hurry(follower, untilMs),
      housekeeping, timings, counts: this.workers.counts, logs: () => this.raft.status(),
      alarm,
      failed: (error) => void (this.stopped || this.fail(error)),
    });
  }

  private toWorker(to: string, message: Extract<Frame, { kind: "leader" }>["message"]): void {
    if (to !== this.id) return void this.send(to, { kind: "leader", message });
    this.parts.system.soon(() => void (this.stopped || this.takeAndWake(this.id, { kind: "leader", message })));
  }

  /** (R5) */
  private membersChanged(circle: Circle): void {
    const { voters, learners } = this.raft.membership().membership;
    this.clock.setVoters([...new Set(voters.flat())]);
    this.snapshots.sender.members(new Set([...voters.flat(), ...learners]));
    this.events.members(circle);
  }

  private roleChanged(nowMs: number): void {
    const status = this.raft.status();
    if (status.role !== "leader") {
      this.leadership = undefined;
      this.confirming = false;
    }
    // One that does not listen yet is spoken to when it does (termBegun).
    const listens = status.leader !== undefined && this.raft.term(this.state.appliedIndex) === status.term;
    if (listens) this.listens(nowMs);
    this.events.role(status);
  }

  private afterGap(gapMs: number, nowMs: number): void {
    this.events.alarm(`the event loop stalled for ${Math.round(gapMs)} ms`);
    this.needsFullTurn = true;
    this.writer.paused(gapMs, nowMs);
    this.parts.checkpointer.paused(gapMs, nowMs);
    if (!this.leadership || this.confirming) return;
    this.confirming = true;
    this.confirmLeadership(this.leadership, nowMs);
  }

  private confirmLeadership(leadership: Leadership, nowMs: number): void {
    this.reads.ask(nowMs, (index) => {
      if (this.leadership !== leadership || this.stopped) return;
      if (index === undefined) return this.confirmLeadership(leadership, this.parts.system.monotonicMs());
      this.confirming = false;
      this.wake();
    });
  }

  private advanceWheel(): void {
    const { wheel } = this.parts;
    const toMs = this.leadership ? this.leaderTime() : this.state.clockMs;
    let isBehind = toMs > 0;
    for (let left = this.leadership ? limits.wheelLeaderSteps : 1; isBehind && left > 0; left--) isBehind = wheel.advance(toMs);
    if (isBehind) this.wake();
  }

  private leaderTime(): number {
    const reading = this.clock.read();
    return reading.trusted ? reading.nowMs : this.state.clockMs;
  }

  private proposeAndForward(nowMs: number): void {
    const { raft, proposals, state } = this;
    const status = raft.status();
    const { leader } = status;
    if (nowMs >= this.expiryDueMs) {
      this.expiryDueMs = nowMs + limits.heartbeatMs;
      const lost = this.contact.isLost(raft, nowMs);
      if (this.leadership && !this.confirming && leader === this.id) this.freshness.led(nowMs - this.contact.silentMs(status, nowMs));
      proposals.expire(nowMs, lost, isOutdated(state) || (leader === this.id && !this.leadership) ? undefined : leader);
    }
    if (this.leadership) {
      this.leadership.tick(nowMs);
      return this.propose(this.leadership, nowMs);
    }
    if (isOutdated(state)) {
      const isRaising = leader === this.id && state.appliedIndex === status.lastIndex && this.offer(raisingEntry(state), nowMs);
      if (isRaising) this.events.alarm(`raising the data from state version ${state.version}, whose release can't read it afterward`);
    } else if (leader !== undefined && leader !== this.id && proposals.waiting > 0) {
      proposals.forward(leader, (id, change, key) =>
        pendingUpgradeOf(state, change) ?? this.send(leader, { kind: "change", id, change, key, bytes: 0, term: status.term }));
    }
  }

  private propose(leadership: Leadership, nowMs: number): void {
    leadership.continueWork();
    if (!this.confirming) while (leadership.propose((data) => this.offer(data, nowMs), this.parts.wheel.hasDue));
    this.raft.commitMayWait(leadership.nextExpectedMs);
  }

  private offer(data: Uint8Array, nowMs: number): { index: number; term: number } | undefined {
    const taken = this.raft.propose(data, nowMs);
    return "refused" in taken ? undefined : taken;
  }

  private nextWakeMs(): number {
    const { checkpointer, system } = this.parts;
    let atMs = Math.min(this.nextSendMs(), this.session?.nextWakeMs() ?? Number.POSITIVE_INFINITY, checkpointer.nextWakeMs());
    atMs = Math.min(atMs, this.writer.nextWakeMs(this.raft.status().role === "leader"), this.snapshots.sender.nextWakeMs());
    atMs = Math.min(atMs, this.historyFetch.nextWakeMs());
    if (!isOutdated(this.state)) atMs = Math.min(atMs, this.bodies.nextWakeMs());
    if (this.proposals.unanswered > 0) atMs = Math.min(atMs, system.monotonicMs() + limits.heartbeatMs);
    return this.leadership?.isHeld === false ? Math.min(atMs, this.leadership.nextUpkeepMs) : atMs;
  }

  /** When the next message or entry is due. */
  private nextSendMs(): number {
    const { wheel, system } = this.parts;
    const atMs = Math.min(this.raft.nextDeadlineMs(), this.riding.nextWakeMs);
    if (!this.leadership) return atMs;
    const waiting = this.leadership.desk.waiting + this.proposals.waiting > 0 || this.parts.wheel.hasDue;
    if (this.leadership.isHeld) return atMs;
    // What becomes due before the next entry may leave is found by the turn that makes it: where each millisecond has something due, a
    // timer for each was ten turns for one entry.
    const dueMs = Math.max(wheel.nextWakeMs() - this.leaderTime() + system.monotonicMs(), this.leadership.pacedUntilMs);
    return Math.min(atMs, dueMs, this.leadership.nextEntryMs(waiting));
  }

  // Questions.

  get leads(): boolean {
    return this.leadership !== undefined;
  }

  get hasMajority(): boolean {
    return this.raft.status().leader !== undefined && !this.contact.isLost(this.raft, this.parts.system.monotonicMs());
  }

  get hasCaughtUp(): boolean {
    return this.leadership !== undefined || this.freshness.hasCaughtUp;
  }

  /** How old the state is: since a leader spoke of a commit index that is applied here, or since this one led; 0 on the leader. */
  ageMs(): number {
    return this.leadership ? 0 : this.freshness.ageMs(this.parts.system.monotonicMs());
  }

  /** A point in the log that a linearizable read must have applied; undefined when no quorum answers. */
  readPoint(done: (index: number | undefined) => void): void {
    this.reads.ask(this.parts.system.monotonicMs(), done);
    this.wake();
  }

  /** Before an orderly end: hands leadership to the follower that is furthest, if this node leads, and takes no new work. */
  leave(): void {
    const { role, peers, transferringTo } = this.raft.status();
    const active = peers.filter((peer) => peer.recentActive && !peer.learner).sort((a, b) => b.match - a.match);
    const best = active.find((peer) => this.leadership?.steward.whyUnfit(peer) === undefined) ?? active[0];
    if (role === "leader" && best && transferringTo === undefined) this.raft.transfer(best.id, this.parts.system.monotonicMs());
    this.session?.leave(this.parts.system.monotonicMs(), this.parts.system.wallMs());
    this.wake();
  }

  /** Whether its end at this moment would leave others without a leader, or callers without an answer. */
  get isNeeded(): boolean {
    const { role, peers } = this.raft.status();
    const leadsOthers = role === "leader" && peers.some((peer) => peer.recentActive && !peer.learner);
    return leadsOthers || this.proposals.unanswered > 0;
  }

  /** Takes no further part. What was asked is answered as unknown or rejected. */
  stop(): void {
    if (this.stopped) return;
    this.stopped = true;
    this.timer.cancel();
    this.proposals.abandon();
    this.reads.abandon();
    this.snapshots.stop();
  }
}
