// Owns: the end of a run: faults stop, and within bounded time there is one leader that stays, every node has applied what the others
// have, a new write and a new read succeed at every node, everything that was due has its record, and nobody waits (liveness, I3).

import { PawlError } from "../../src/base/errors.ts";
import { awaitsResume } from "../../src/jobs/apply/admission.ts";
import { liveState } from "../../src/jobs/tables/livetable.ts";
import { limits } from "../../src/limits.ts";
import { stateName } from "../../src/storage/state.ts";
import { textOf } from "./faults/damage.ts";
import type { ValueRow } from "./faults/damage.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { QUEUES } from "./callers.ts";
import type { Fault } from "./faults/fault.ts";
import { tell, willVote } from "./memberships.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import { bodiesAgree } from "./bodies.ts";
import { recordsAgree } from "./records.ts";
import type { Simulation } from "./run.ts";

/** A hung disk is given up after diskStallExitMs; then a node starts and an election takes at most a few timeouts. */
const LEADER_MS = limits.diskStallExitMs + 10 * limits.electionTimeoutMs;
/** Leases of nodes that are gone run out, what they ran is started again, callers' changes are answered. */
const QUIET_MS = limits.leaseLeaderMs + limits.proposalTimeoutMs + 20_000;
const ANSWER_MS = 1000;
const SETTING_TRIES = 20;
const WATCHED_MS = 10_000;
/** Repairs are asked for until they are done; then a snapshot is sent. */
const WHOLE_MS = 40_000;

export async function settle(simulation: Simulation, faults: readonly Fault[]): Promise<void> {
  const endMs = simulation.world.nowMs;
  calmDown(simulation, faults);
  await simulation.until(endMs + LEADER_MS);
  await becomesWhole(simulation);
  await goesOn(simulation);
  const term = termOf(simulation);
  const found = simulation.counts.get("damage found");
  await simulation.until(Math.max(simulation.world.nowMs, endMs + QUIET_MS));
  await workersAreBack(simulation);
  await podsAreDone(simulation);
  await workflowsAreDone(simulation);
  await becomesWhole(simulation);
  const isQuiet = termOf(simulation) === term || simulation.counts.get("damage found") !== found;
  demand(isQuiet, "liveness", "there was an election although nothing was wrong any more");
  scrubbed(simulation);
  await answersEverywhere(simulation);
  if (simulation.isEdge) await timeGoesOn(simulation);
  await standsStill(simulation);
  nothingHangs(simulation);
  const { judge, callers, history, remotes, world } = simulation;
  const { wallMs } = world;
  const { clockMs } = judge.reference.state;
  const isAhead = !simulation.isEdge && clockMs > wallMs + limits.clockAgreementMs;
  demand(!isAhead, "H13", `the replicated clock is ${clockMs - wallMs} ms ahead of true time`);
  judge.oracle.finished(wallMs - 3000, judge.reference.allRecords);
  judge.followers.finished();
  judge.manyJobs.finished();
  judge.steps?.finished();
  judge.everyNode?.finished(wallMs - 3000);
  callers.finished(judge);
  remotes.finished();
  history.finished();
  judge.memberships.finished();
}

/** Nobody can tell a node that is alone of an hour too many: it goes on all the same, and is never behind the right time. */
async function timeGoesOn(simulation: Simulation): Promise<void> {
  const { judge: { reference: { state } }, nodes, world } = simulation;
  const [node] = nodes as [SimNode];
  await simulation.askedAt(node, ANSWER_MS, { kind: "trigger", jobId: "job-1" });
  const fromMs = state.clockMs;
  await simulation.until(world.nowMs + WATCHED_MS);
  await simulation.askedAt(node, ANSWER_MS, { kind: "trigger", jobId: "job-1" });
  const wentMs = state.clockMs - fromMs;
  demand(wentMs >= 0.85 * WATCHED_MS, "H13", `the clock went on by ${wentMs} ms in ${WATCHED_MS}`);
  const behindMs = world.wallMs - state.clockMs;
  demand(behindMs <= 2 * ANSWER_MS, "H13", `the clock is ${behindMs} ms behind the right time`);
}

/** Those whose machine was away ask one after the other of those whom they knew, which takes a while. */
async function workersAreBack(simulation: Simulation): Promise<void> {
  const { remotes, world } = simulation;
  if (remotes.areAttached) return;
  for (const endMs = world.nowMs + WHOLE_MS; !remotes.areAttached && world.nowMs < endMs; ) await simulation.until(world.nowMs + 500);
  await simulation.until(world.nowMs + limits.leaseLeaderMs);
}

async function podsAreDone(simulation: Simulation): Promise<void> {
  const { judge: { pods }, world } = simulation;
  for (const endMs = world.nowMs + WHOLE_MS; pods?.isIdle === false && world.nowMs < endMs; ) await simulation.until(world.nowMs + 500);
  pods?.finished();
}

async function workflowsAreDone(simulation: Simulation): Promise<void> {
  const { judge: { workflows }, world } = simulation;
  const endMs = world.nowMs + 4 * WHOLE_MS;
  while (workflows?.isIdle === false && world.nowMs < endMs) await simulation.until(world.nowMs + 500);
  workflows?.finished();
}

/** What was paused, limited or drained is so no longer. */
async function goesOn(simulation: Simulation): Promise<void> {
  const { nodes, judge } = simulation;
  const names = [...QUEUES.flatMap((name) => [settingNames.queue(name), settingNames.queueHalt(name)]), settingNames.halt];
  for (const name of [...names, ...nodes.map(({ id }) => settingNames.nodeHalt(id))]) {
    if (judge.reference.state.settings.get(name) === "") continue;
    let outcome = "";
    for (let tries = 0; tries < SETTING_TRIES && outcome !== "changed"; tries++) {
      const node = nodes.filter(({ lost, up }) => up && !lost)[tries % nodes.length];
      if (node) outcome = await simulation.askedAt(node, ANSWER_MS, { kind: "set", name, value: undefined, what: "settings" });
    }
    demand(outcome === "changed", "liveness", `${name} could not be set: ${outcome}`);
  }
}

/** H8f: rounds of the scrubber have come to everything since: nobody runs with damage that can be read. */
function scrubbed({ nodes }: Simulation): void {
  for (const node of nodes) {
    const { id, storage, assembled, unread, unreadBytes, lost } = node;
    // Who was stopped for ever reads nothing any more.
    if (lost || assembled === undefined) continue;
    if (unreadBytes !== undefined && [...storage.files.values()].includes(unreadBytes.file) && isNeeded(node, unreadBytes.row)) {
      const { file, from, text } = unreadBytes;
      const stored = textOf(file.data.subarray(from, Math.min(file.length, from + text.length)));
      demand(stored !== text, "I5", `${id} was not found to have a wrong byte in its files`);
    }
    // A copy that was begun and given up is not read.
    if (unread === undefined || unread.store !== stateName(assembled.log.stateNumber)) continue;
    const store = storage.store(unread.store);
    for (const [key, value] of unread.values) {
      const stored = Buffer.from(store.get(key) ?? []).toString("latin1");
      demand(stored !== value, "I5", `${id} was not found to have a wrong value of ${key}`);
    }
  }
}

/** Of what is kept apart from its row: whether that still names it. All of the history is needed. */
function isNeeded({ storage, assembled }: SimNode, row: ValueRow | undefined): boolean {
  if (row === undefined) return true;
  const isInUse = row.store === stateName(assembled?.log.stateNumber ?? 0);
  return isInUse && textOf(storage.store(row.store).get(row.key) ?? new Uint8Array(0)) === row.text;
}

function calmDown(simulation: Simulation, faults: readonly Fault[]): void {
  const { world, network, nodes, callers, readers, face } = simulation;
  simulation.storming = false;
  callers.stop();
  readers.stop();
  for (const fault of faults) fault.end?.(simulation);
  network.heal();
  Object.assign(face, { hangMs: 0, slowRate: 0, failRate: 0 });
  for (const node of nodes) {
    if (node.process) node.process.pausedUntilMs = world.nowMs;
    simulation.restart(node);
  }
  simulation.remotes.calm();
}

/** Members whose data was not found damaged. */
function sound({ nodes, members }: Simulation): SimNode[] {
  return nodes.filter((node) => !node.lost && members.has(node.id));
}

/** Who was lost is repaired, and who is to vote votes. */
async function becomesWhole(simulation: Simulation): Promise<void> {
  const { world, nodes, members } = simulation;
  const lost = (): SimNode[] => nodes.filter((node) => node.lost && members.has(node.id));
  const waiting = (): string[] => members.learners.filter((id) => willVote(members.newest.membership, id));
  const isWhole = (): boolean => lost().length === 0 && waiting().length === 0 && members.newest.membership.voters.length === 1;
  for (const endMs = world.nowMs + WHOLE_MS; !isWhole() && world.nowMs < endMs; ) await simulation.until(world.nowMs + 500);
  const told = tell(members.newest.membership);
  demand(lost().length === 0, "liveness", `${lost().map(({ id }) => id).join(",")} could not be repaired: ${told}`);
  demand(waiting().length === 0, "liveness", `${waiting().join(",")} does not become a voter: ${told}`);
  demand(isWhole(), "liveness", `a joint membership is not left: ${told}`);
}

function termOf(simulation: Simulation): number {
  const leaders = sound(simulation).filter((node) => node.assembled?.replica.leads);
  demand(leaders.length === 1, "liveness", `${leaders.length} leaders ${LEADER_MS} ms after the faults stopped`);
  return leaders[0]?.assembled?.replica.raft.status().term ?? 0;
}

/** A fresh write through every node, and a read of it through every node. A node may find only now that it was damaged: then again. */
async function answersEverywhere(simulation: Simulation): Promise<void> {
  const nodes = sound(simulation);
  const found = simulation.counts.get("damage found");
  const told = await changedAt(simulation, nodes);
  const read = await readAt(simulation, nodes);
  if (simulation.counts.get("damage found") !== found) {
    await simulation.until(simulation.world.nowMs + LEADER_MS);
    await becomesWhole(simulation);
    return answersEverywhere(simulation);
  }
  demand([...told.values()].every((code) => code === "done"), "liveness", `a change was answered by: ${[...told].join("; ")}`);
  demand(read === nodes.length, "liveness", `a read was answered at ${read} of ${nodes.length} nodes`);
}

async function changedAt(simulation: Simulation, nodes: readonly SimNode[]): Promise<Map<string, string>> {
  const { world, callers } = simulation;
  const [jobId = ""] = callers.known;
  const told = new Map(nodes.map(({ id }) => [id, "nothing"]));
  for (const node of nodes) {
    node.assembled?.replica.submit({ kind: "trigger", jobId }, undefined, 100, (outcome) => {
      // The job may be gone, the table full: the log has said so, and that is an answer.
      const code = outcome instanceof PawlError ? outcome.code : "done";
      told.set(node.id, ["not_found", "capacity"].includes(code) ? "done" : code);
    });
  }
  await simulation.until(world.nowMs + ANSWER_MS);
  return told;
}

async function readAt(simulation: Simulation, nodes: readonly SimNode[]): Promise<number> {
  const { world, callers, readers } = simulation;
  const [jobId = ""] = callers.known;
  let read = 0;
  for (const node of nodes) if (node.up) void readers.job(node, jobId).then((isRead) => (read += isRead ? 1 : 0));
  await simulation.until(world.nowMs + ANSWER_MS);
  return read;
}

/** Jobs go on firing: at some moment between two entries, all nodes must be equal. */
async function standsStill(simulation: Simulation): Promise<void> {
  const { world, judge } = simulation;
  const nodes = sound(simulation);
  const together = (): boolean => {
    const { appliedIndex } = judge.reference.state;
    return nodes.every(({ assembled }) => {
      const { applied = -1, lastIndex = -1 } = assembled?.replica.raft.status() ?? {};
      return applied === appliedIndex && lastIndex === appliedIndex;
    });
  };
  for (let tries = 0; tries < 300 && !together(); tries++) await simulation.until(world.nowMs + 7);
  demand(together(), "liveness", "the nodes do not come to the same index");
  judge.finished(nodes);
  recordsAgree(nodes, nodes.length < simulation.nodes.length, judge.reference.allRecords);
  bodiesAgree(nodes, nodes.length < simulation.nodes.length, judge.reference);
}

/** I3: a live execution is young, or its timer lies ahead, or its job is paused. */
function nothingHangs({ judge, nodes: all, remotes, world }: Simulation): void {
  const { wallMs } = world;
  const { state } = judge.reference;
  const { live, nodes } = state;
  for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
    if (awaitsResume(state, slot)) continue;
    const late = wallMs - (live.timerAtMs[slot] as number);
    const what = `execution ${live.sequence[slot]} in state ${live.state[slot]} is ${Math.round(late)} ms past its timer`;
    demand(late < (live.state[slot] === liveState.queued ? 15_000 : 5000), "I3", what);
    if (!state.occupies(slot) || wallMs - (live.startedAtMs[slot] as number) < 5000) continue;
    const id = nodes.withSession(live.session[slot] as number)?.id ?? "";
    const [sequence, token] = [live.sequence[slot] as number, live.token[slot] as number];
    const node = all.find((each) => each.id === id);
    const held = node?.simFace?.holds(sequence, token) ?? remotes.holds(id, sequence, token);
    demand(held, "H6b", `execution ${live.sequence[slot]} is running according to the log, and on no machine`);
  }
}
