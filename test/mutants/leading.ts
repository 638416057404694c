// Owns: mutants of what a leader decides, and of a replica's turn: src/planner and src/cluster.

import { lines, mutant, SEEDS } from "./mutant.ts";
import type { Mutant } from "./mutant.ts";

const clusterClock = "test/cluster/clock.test.ts";
const clusterFrames = "test/cluster/frames.test.ts";
const clusterHistoryfetch = "test/cluster/historyfetch.test.ts";
const clusterLeadership = "test/cluster/leadership.test.ts";
const clusterLogwriter = "test/cluster/logwriter.test.ts";
const clusterProposals = "test/cluster/proposals.test.ts";
const clusterQueries = "test/cluster/queries.test.ts";
const clusterSnapshot = "test/cluster/snapshot.test.ts";
const clusterVoter = "test/cluster/voter.test.ts";
const jobsTimelines = "test/jobs/timelines.test.ts";
const plannerPlanner = "test/planner/planner.test.ts";
const plannerRestored = "test/planner/restored.test.ts";
const plannerRetention = "test/planner/retention.test.ts";

export const leading: readonly Mutant[] = [
  mutant("11", "a failed write of the log is taken for done", clusterLogwriter, {
    file: "src/cluster/leading/logwriter.ts",
    find: "      if (error) return done(new PawlError",
    put: "      if (error && this.stats.writes < 0) return done(new PawlError",
  }),
  mutant("17", "a checkpoint names one entry more than was applied", SEEDS, {
    file: "src/cluster/upkeep/checkpointer.ts",
    find: "    const index = state.appliedIndex;\n",
    put: "    const index = Math.min(position.index, state.appliedIndex + 1);\n",
  }),
  mutant("19", "a read is answered at its index before that is applied", SEEDS, {
    file: "src/cluster/answers/reads.ts",
    find: "else if (read.index <= appliedIndex) done(read.index);",
    put: "else if (read.index >= 0) done(read.index);",
  }),
  mutant("19", "a stale answer is as fresh as the last word of a leader, whatever that was about", SEEDS, {
    file: "src/cluster/members/contact.ts",
    find: lines(
      "    if (!told || told.commit > appliedIndex) return false;",
      "    if (termOf(told.commit) === told.term) this.freshMs",
    ),
    put: lines(
      "    if (!told) return false;",
      "    this.freshMs",
    ),
  }),
  mutant("22", "a leader whose disk hangs goes on", clusterLogwriter, {
    file: "src/cluster/leading/logwriter.ts",
    find: "return stalledMs > limits.diskStallStepDownMs;",
    put: "return stalledMs > limits.diskStallExitMs;",
  }),
  mutant("52", "changes in an entry that another took the place of are never answered", clusterProposals, {
    file: "src/cluster/leading/proposals.ts",
    find: ": entry.changes.filter((waiting) => waiting !== undefined));",
    put: ": []);",
  }),
  mutant("55", "a receiver that does not want a snapshot says nothing", clusterSnapshot, {
    file: "src/cluster/snapshots/snapshotreceiver.ts",
    find: '    this.io.send(receiving.from, { kind: "decline", copy: receiving.copy, reason });\n',
    put: "",
  }),
  mutant("58", "a snapshot without this node is taken up", clusterSnapshot, {
    file: "src/cluster/snapshots/snapshotreceiver.ts",
    find: "if (!end.members.includes(this.io.self)) return",
    put: "if (end.members.length === 0) return",
  }),
  mutant("61", "heartbeats wait behind entries", clusterFrames, {
    file: "src/cluster/frames.ts",
    find: 'return frame.message.kind === "append" ? "bulk" : "control";',
    put: 'return frame.message.kind === "vote" ? "control" : "bulk";',
  }),
  mutant("61", "a snapshot travels among the heartbeats", clusterFrames, {
    file: "src/cluster/frames.ts",
    find: 'frame.message.kind === "chunk" || frame.message.kind === "offer" ? "snapshot" : "control"',
    put: 'frame.message.kind === "offer" ? "snapshot" : "control"',
  }),
  mutant("79", "a change that was sent and not answered in time is said to be rejected", clusterProposals, {
    file: "src/cluster/leading/proposals.ts",
    find: 'unknown("the leader did not answer in time"))',
    put: "overdue())",
  }),
  mutant("H1b", "a payload change carries a stale scheduled time", SEEDS, {
    file: "src/planner/changes.ts",
    find: "const nextDueMs = !reschedule ? 0 :",
    put: "const nextDueMs = !reschedule ? (state.jobs.dueAtMs[ref.job] as number) :",
  }, {
    file: "src/jobs/apply/applychanges.ts",
    find: "if (reschedule && paused === 0) {",
    put: "if (paused === 0) {",
  }, {
    file: "src/jobs/apply/applyitems.ts",
    find: lines(
      " &&",
      "    item.atMs > (jobs.lastAtMs[job] as number)",
    ),
    put: "",
  }),
  mutant("H1f", "a change runs times that a restore left unknown", plannerRestored, {
    file: "src/planner/schedules/settle.ts",
    find: "isUnsure(state, job) ? state.unsureUntilMs : 0",
    put: "isUnsure(state, job) ? 0 : 0",
  }),
  mutant("H14a", "a node forwards a change that an older leader doesn't know", "test/sim/versions.test.ts", {
    file: "src/cluster/replica.ts",
    find: "pendingUpgradeOf(state, change) ?? this.send(",
    put: "this.send(",
  }),
  mutant("H13e", "ends during an outage are recorded before the clock is right", clusterLeadership, {
    file: "src/cluster/leading/leadership.ts",
    find: "startsFirst || isEarly ? undefined",
    put: "startsFirst ? undefined",
  }),
  mutant("H14b", "a leader serves older data before it has raised it", "test/sim/versions.test.ts", {
    file: "src/cluster/replica.ts",
    find: " && !isOutdated(this.state)) this.termBegun(",
    put: ") this.termBegun(",
  }),
  mutant("H14c", "a leader that has raised older data never begins to serve it", "test/sim/versions.test.ts", {
    file: "src/cluster/replica.ts",
    find: "const wasOutdated = isOutdated(this.state);",
    put: "const wasOutdated = false;",
  }),
  mutant("H14d", "a member links to one that is too old", "test/net/peers.test.ts", {
    file: "src/net/identity.ts",
    find: "if (stateVersion >= OLDEST_SERVED_STATE_VERSION) return undefined;",
    put: "if (stateVersion >= 1) return undefined;",
  }),
  mutant("H14a", "a new cluster begins with what its first leader understands", "test/sim/versions.test.ts", {
    file: "src/cluster/leading/bootstrap.ts",
    find: "return Math.min(heldVersion, ...this.others.flatMap((id) => this.heard.get(id) ?? []));",
    put: "return heldVersion;",
  }),
  mutant("H14a", "a new cluster ignores its first leader's hold", "test/sim/versions.test.ts", {
    file: "src/cluster/leading/bootstrap.ts",
    find: "return Math.min(heldVersion,",
    put: "return Math.min(state.versions.max,",
  }),
  mutant("H14a", "a leader raises the version despite its own hold", "test/sim/versions.test.ts", {
    file: "src/cluster/upkeep/housekeeping.ts",
    find: "return Math.min(heldVersion,",
    put: "return Math.min(state.versions.max,",
  }),
  mutant("H14a", "a new cluster begins without having heard of all its members", "test/sim/versions.test.ts", {
    file: "src/cluster/leading/bootstrap.ts",
    find: "if (this.silent.length > 0 && nowMs < this.untilMs) return undefined;",
    put: "",
  }),
  mutant("H14a", "a stored schedule is read with the newer day rule", "test/schedule/readings.test.ts", {
    file: "src/migrations/first-reading.ts",
    find: "both: dayOfMonth.isWildcard || dayOfWeek.isWildcard,",
    put: "both: [dayOfMonth, dayOfWeek].some((field) => /^[*?]/.test(field.options.rawValue)),",
  }),
  mutant("H14a", "a schedule that older builds misread is stored unmarked", "test/schedule/readings.test.ts", {
    file: "src/schedule/schedule.ts",
    find: "first !== undefined && sameTimes(first, fields) ? undefined : 2",
    put: "first === undefined || sameTimes(first, fields) ? undefined : 2",
  }),
  mutant("H14a", "a run fires twice after time zone data changes", "test/planner/duecheck.test.ts", {
    file: "src/planner/schedulebook.ts",
    find: "ownMs !== atMs && standsForLater(compiled, schedule, atMs, ownMs);",
    put: "ownMs < atMs;",
  }),
  mutant("H14a", "a time zone correction schedules the last run again", "test/planner/duecheck.test.ts", {
    file: "src/planner/schedulebook.ts",
    find: "lastMs === 0 ? 0 : following(compiled, schedule, lastMs)",
    put: "lastMs === 0 ? 0 : (schedule.nextAfter(lastMs) ?? 0)",
  }),
  mutant("H14a", "a time zone correction postpones a run that is already due", "test/planner/duecheck.test.ts", {
    file: "src/planner/schedulebook.ts",
    find: "return firstMs <= dueMs || standsForLater(compiled, schedule, dueMs, firstMs) ? firstMs : dueMs;",
    put: "return firstMs;",
  }),
  mutant("H3", "a job whose proposal was lost is never due again", SEEDS, {
    file: "src/planner/planner.ts",
    find: "if (!this.due.isDue(item) || !(wasRead || this.unchanged(item, seen))) return;",
    put: "if (!this.due.isDue(item) || !wasRead) return;",
  }),
  mutant("H4a", "live executions are not in the checkpoint", SEEDS, {
    file: "src/cluster/assemble.ts",
    find: "[state.jobs.rows, state.live.rows]",
    put: "[state.jobs.rows]",
  }),
  mutant("H6g", "another term's entry is mistaken for the proposed one", clusterProposals, {
    file: "src/cluster/leading/proposals.ts",
    find: "const ours = entry.index === index && entry.term === term;",
    put: "const ours = entry.index === index;",
  }),
  mutant("H7c", "the leader ends no attempt that a hung node holds", plannerPlanner, {
    file: "src/planner/planner.ts",
    find: "const left = this.deadlines.plan(",
    put: "const left = monotonicMs >= 0 ? budget : this.deadlines.plan(",
  }),
  mutant("H7c", "deadlines don't restart after a failover", plannerPlanner, {
    file: "src/planner/deadlines.ts",
    find: "isNewLeader || ",
    put: "",
  }),
  mutant("H7c", "a step of the clock ends running attempts", plannerPlanner, {
    file: "src/planner/deadlines.ts",
    find: " + skippedMs",
    put: "",
  }),
  mutant("H9a", "every late run is a misfire", plannerPlanner, {
    file: "src/planner/schedules/misfire.ts",
    find: "return judgedAtMs - dueMs > misfire.withinMs",
    put: "return judgedAtMs > dueMs",
  }),
  mutant("H9a", "missed runs leave no record", plannerPlanner, {
    file: "src/planner/schedules/misfire.ts",
    find: "if (count > 1) writer.unrun(",
    put: "if (count < 0) writer.unrun(",
  }),
  mutant("H10e", "missing history is given up before all members have answered", clusterHistoryfetch, {
    file: "src/cluster/snapshots/historyfetch.ts",
    find: "others.every((peer) => this.lacking.has(peer))",
    put: "others.some((peer) => this.lacking.has(peer))",
  }),
  mutant("H13a", "a new cluster trusts its first leader's clock", clusterClock, {
    file: "src/cluster/time/clock.ts",
    find: "if (this.agreed(nowMs, wallMs) && (this.baseMs === 0",
    put: "if ((this.agreed(nowMs, wallMs) || this.baseMs === 0) && (this.baseMs === 0",
  }),
  mutant("H13a", "one wrong clock moves the replicated one", SEEDS, {
    file: "src/cluster/time/clock.ts",
    find: "    return agreeing >= this.quorum;",
    put: "    return agreeing >= 0;",
  }),
  mutant("H13a", "a single node stops until its clock is right", clusterClock, {
    file: "src/cluster/time/singlenode.ts",
    find: "fromMs + elapsedMs * rate",
    put: "fromMs",
  }),
  mutant("H13b", "wall clocks an hour apart agree", clusterClock, {
    file: "src/cluster/time/clock.ts",
    find: "if (other !== undefined && Math.abs(other - wallMs) <= limits.clockAgreementMs) agreeing++;",
    put: "if (other !== undefined) agreeing++;",
  }),
  mutant("H13b", "an outdated clock sample counts as agreement", clusterClock, {
    file: "src/cluster/time/clock.ts",
    find: "return sample && nowMs - sample.atMs < limits.clockSampleMaxMs ?",
    put: "return sample ?",
  }),
  mutant("H13c", "a leader whose clock is behind goes back", clusterClock, {
    file: "src/cluster/time/clock.ts",
    find: "return { nowMs: Math.max(wallMs, this.baseMs), trusted",
    put: "return { nowMs: wallMs, trusted",
  }),
  mutant("H13c", "a time that has fired is scheduled again", jobsTimelines, {
    file: "src/planner/changes.ts",
    find: "const afterMs = Math.max(nowMs, lastMs, ",
    put: "const afterMs = Math.max(nowMs, ",
  }),
  mutant("H9a", "a later run overtakes one that is being queued", "test/planner/burst.test.ts", {
    file: "src/planner/due-jobs.ts",
    find: "    if (session === 0 && !isFullSkip) this.countQueueing(line);\n",
    put: "",
  }),
  mutant("H9a", "a run is queued although a slot is free, and loses its place", "test/planner/burst.test.ts", {
    file: "src/planner/due-jobs.ts",
    find: "this.planner.pools.free > 0 && line.flow.isBehindQueueing",
    put: "false",
  }),
  mutant("H8d", "a late acknowledgement from an old process restores a member's vote", "test/raft/membership.test.ts", {
    file: "src/raft/core.ts",
    find: "learner, this.nowMs, this.round);",
    put: "learner, this.nowMs, 0);",
  }),
  mutant("H8d", "an empty learner is promoted on its old process's acknowledgement", "test/cluster/promotion.test.ts", {
    file: "src/cluster/leading/steward.ts",
    find: "peer.learner && peer.answeredIndex === 0",
    put: "false",
  }),
  mutant("H6f", "duplicates of a pending result are accepted", "test/dispatch/desk.test.ts", {
    file: "src/dispatch/desk.ts",
    find: "      if (runs && this.taken[slot] === item.token) continue;\n",
    put: "",
  }),
  mutant("H6f", "a result is taken from a node that does not run the attempt", "test/dispatch/desk.test.ts", {
    file: "src/dispatch/desk.ts",
    find: "      if (runs && session !== ownSession && nodes.withSession(session) !== undefined) {",
    put: "      if (runs && session === -1) {",
  }),
  mutant("H6f", "a result counts before it is known whose attempt it is", "test/dispatch/desk.test.ts", {
    file: "src/dispatch/desk.ts",
    find: "      if (item.token > this.state.tokenCounter) {",
    put: "      if (item.token > Number.MAX_VALUE) {",
  }),
  mutant("H6e", "a session's newest starts are overlooked when it ends", "test/jobs/lostsessions.test.ts", {
    file: "src/jobs/tables/sessionrows.ts",
    find: " || this.newestToken !== newestToken",
    put: "",
  }),
  mutant("H6e", "attempts that a session took over don't end with it", "test/jobs/lostsessions.test.ts", {
    file: "src/jobs/pods/apply.ts",
    find: "  state.live.bySession.moved(slot, row.session);\n",
    put: "",
  }),
  mutant("H6c", "another node can report what a session holds", "test/dispatch/desk.test.ts", {
    file: "src/dispatch/desk.ts",
    find: "this.reconciling.get(message.session)?.node === from",
    put: "this.reconciling.has(message.session)",
  }),
  mutant("H16.16", "entries don't shrink when they are slow to apply", "test/cluster/entrycost.test.ts", {
    file: "src/cluster/leading/entrycost.ts",
    find: "Math.min(SURPRISE_MAX, tookMs / expectedMs - 1)",
    put: "Math.min(0, tookMs / expectedMs - 1)",
  }),
  mutant("H16.16", "results wait for starts though there are none", "test/cluster/leadership.test.ts", {
    file: "src/cluster/leading/leadership.ts",
    find: "    if (startsFirst && out.commands === 0) return this.draft(nowMs, hasDue);\n",
    put: "",
  }),
  mutant("H9a", "a long wait for a slot counts as missed", "test/planner/burst.test.ts", {
    file: "src/planner/due-jobs.ts",
    find: "Math.min(nowMs, this.servedSinceMs(line.shared, job))",
    put: "nowMs",
  }),
  mutant("H9a", "an outage counts as waiting for a slot", "test/cluster/clock.test.ts", {
    file: "src/cluster/time/clock.ts",
    find: "clockMs < sinceMs || clockMs - untilMs > limits.servedGapMs",
    put: "clockMs < sinceMs || untilMs < 0",
  }),
  mutant("H9a", "idle time counts as a break", "test/cluster/leadership.test.ts", {
    file: "src/cluster/leading/leadership.ts",
    find: "    if (!hasDue && this.proposals.entriesInFlight === 0 && this.copyKeeper.isIdle) this.clock.rests();\n",
    put: "",
  }),
  mutant("H9a", "a break is forgotten while copies lack their scheduled time", "test/cluster/leadership.test.ts", {
    file: "src/cluster/leading/copykeeper.ts",
    find: "everyNode.isEmpty || (this.foundNothing",
    put: "everyNode.isEmpty || true || (this.foundNothing",
  }),
  mutant("H9a", "a leader that logged nothing hides a break", "test/cluster/clock.test.ts", {
    file: "src/cluster/time/clock.ts",
    find: "    this.planned = withEntry(this.onItsWay, clockMs);\n",
    put: "    this.planned = this.onItsWay = withEntry(this.onItsWay, clockMs);\n",
  }),
  mutant("H9a", "a leader counts its lost entries from an earlier term", "test/cluster/clock.test.ts", {
    file: "src/cluster/time/clock.ts",
    find: "  leads(): void {\n    this.planned = this.onItsWay = this.inLog;\n",
    put: "  leads(): void {\n",
  }),
  mutant("H10b", "rows that are read during a checkpoint are left out of it", "test/storage/coldrowreads.test.ts", {
    file: "src/storage/state/addedrows.ts",
    find: "    const lists = [...this.lists];\n    yield* [...this.map];\n",
    put: "    const { lists } = this;\n    yield* this.map;\n",
  }),
  mutant("H13d", "a clock that is years ahead drops all history", plannerRetention, {
    file: "src/planner/retention.ts",
    find: "Math.max(oldestDay, state.historyFromDay) + limits.historyDaysPerDropMax",
    put: "Number.MAX_SAFE_INTEGER",
  }),
  mutant("H13d", "retention runs on the wall clock", plannerRetention, {
    file: "src/planner/retention.ts",
    find: "state.elapsedMs - state.historyDroppedAtMs <",
    put: "state.clockMs - state.historyDroppedAtMs <",
  }),
  mutant("H16.6", "due runs wait until there are no changes", clusterLeadership, {
    file: "src/cluster/leading/leadership.ts",
    find: "const planned = reading.trusted && starts > 0 && needsPlan ? this.plan(",
    put: "const planned = reading.trusted && starts > 0 && needsPlan && changeBytes === 0 ? this.plan(",
  }),
  mutant("H16.14", "replies to a node's earlier process are accepted", clusterProposals, {
    file: "src/cluster/leading/proposals.ts",
    find: "if (!entry || birth !== this.birth) return;",
    put: "if (!entry) return;",
  }),
  mutant("H8b", "a node takes over before its state is loaded", clusterVoter, {
    file: "src/cluster/voter.ts",
    find: ' || frame.message.kind === "timeout_now"',
    put: "",
  }),
  mutant("H8b", "a write in flight is forgotten when the state is loaded", clusterVoter, {
    file: "src/cluster/voter.ts",
    find: "    this.next = next;\n",
    put: "",
  }),
  mutant("H6f", "a new leader hears from nodes only at their next heartbeat", "test/cluster/newleader.test.ts", {
    file: "src/cluster/replica.ts",
    find: "    this.listens(this.parts.system",
    put: '    if (status.role === "leader") this.listens(this.parts.system',
  }),
  mutant("H16.14", "a duplicate of a forwarded change is processed", SEEDS, {
    file: "src/cluster/replica.ts",
    find: "    if (!this.proposals.isNew(from, id)) return;\n",
    put: "",
  }),
  mutant("H16.14", "a leader accepts a duplicate from an earlier term", "test/cluster/handover.test.ts", {
    file: "src/cluster/replica.ts",
    find: " || term !== own",
    put: "",
  }),
  mutant("H16.15", "a page begins one row behind its cursor", clusterQueries, {
    file: "src/cluster/answers/search/tablesearch.ts",
    find: "    return this.at - 1;",
    put: "    return this.at;",
  }),
  mutant("H16.15", "a page of live executions begins one row behind its cursor", clusterQueries, {
    file: "src/cluster/answers/executionlist.ts",
    find: "    return slot - 1;",
    put: "    return slot;",
  }),
  mutant("H16.16", "a leader keeps proposing while apply is behind", clusterLeadership, {
    file: "src/cluster/leading/leadership.ts",
    find: "    if (this.isHeld) return false;\n",
    put: "",
  }),
];
