// Two callers enqueue and cancel one job in turn, and send each call twice, to random nodes. The first copy is often delivered last.
// Invariant I90 requires:
// - No copy of a call takes effect after an entry has recorded a later one.
// - No copy takes effect after its caller has had the answer to the newest.
// - No call takes effect twice, even if the other caller undoes it between two copies.

import { ByteReader } from "../../src/base/bytes.ts";
import type { CallCopy } from "../../src/base/call-copies.ts";
import { PawlError } from "../../src/base/errors.ts";
import type { Replies } from "../../src/jobs/apply/apply.ts";
import { commandKind, commandsOf, takeActor } from "../../src/jobs/command.ts";
import type { State } from "../../src/jobs/state.ts";
import type { Change, ChangeReply } from "../../src/jobs/views.ts";
import { at, HOUR, spec } from "../jobs/machine.ts";
import { batchOf } from "../jobs/upsertplay.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import type { World } from "./world.ts";

const JOB = "copied-job";
const PATIENCE_MS = 2_000;

type Answering = (outcome: ChangeReply | PawlError) => void;
type Scene = { readonly world: World; readonly nodes: readonly SimNode[]; readonly isOver: () => boolean };

export class CallCopies {
  readonly counts = { answered: 0, firstCameFirst: 0, stoppedByApply: 0, deliveredAfterAnswer: 0, repeated: 0 };
  private readonly state: State;
  private readonly newest = new Map<string, number>();
  private readonly answered = new Set<string>();
  /** The index at which each call took effect. */
  private readonly appliedAt = new Map<string, number>();
  private calls = 0;

  constructor(state: State) {
    this.state = state;
  }

  begin(world: World, nodes: readonly SimNode[], isOver: () => boolean): void {
    for (const delayMs of [0, 1]) world.at(delayMs, () => this.call({ world, nodes, isOver }));
  }

  private call(scene: Scene): void {
    const { world, isOver } = scene;
    if (isOver()) return;
    if (this.state.clusterId === "") return void world.at(500, () => this.call(scene));
    const id = `call-${++this.calls}`;
    const change: Change =
      this.calls % 2 === 0
        ? { kind: "cancel", jobId: JOB, running: "leave", finished: "leave" }
        : batchOf({ ifExists: "keep" }, [JOB, spec(at(this.state.clockMs + 24 * HOUR))]);
    world.at(world.pick([0, 1, 2, 4, 300, 3_000]), () => {
      this.counts.deliveredAfterAnswer += Number(this.answered.has(id));
      submit(scene, change, { id, copy: 0 }, () => undefined);
    });
    world.at(1, () => this.sendCopy(scene, change, { id, copy: 1 }));
  }

  /** Does what a client and api/access/later-copies.ts do. */
  private sendCopy(scene: Scene, change: Change, call: CallCopy): void {
    const { world, isOver } = scene;
    let [isNewest, isAnswered] = [true, false];
    world.at(PATIENCE_MS, () => {
      isNewest = false;
      if (!isAnswered && !isOver()) this.sendCopy(scene, change, { ...call, copy: call.copy + 1 });
    });
    const finish: Answering = (outcome) => {
      if (!isNewest || (outcome instanceof PawlError && outcome.code !== "not_found")) return;
      // The judge sees this entry only at the end of the turn.
      world.at(0.5, () => this.answered.add(call.id));
      isAnswered = true;
      this.counts.answered++;
      world.at(world.pick([1, 200]), () => this.call(scene));
    };
    submit(scene, { kind: "supersede" }, call, (outcome) => {
      if (!(outcome instanceof PawlError)) world.at(1, () => submit(scene, change, call, finish));
    });
  }

  /** Called after each entry is applied. */
  entry(data: Uint8Array, replies: Replies): void {
    if (replies.length === 0) return;
    [...commandsOf(data)].forEach(({ kind, body, length }, position) => {
      const input = new ByteReader(body.raw(length));
      const isDone = replies[position]?.kind === "done";
      if (kind === commandKind.supersede && isDone) this.recorded(input.string(), input.u32());
      const call = kind === commandKind.as ? takeActor(input).actor.call : undefined;
      if (call === undefined) return;
      const isEarlier = call.copy < (this.newest.get(call.id) ?? 0);
      demand(!(isDone && isEarlier), "I90", `copy ${call.copy} of ${call.id} took effect after a later one`);
      demand(!(isDone && this.answered.has(call.id)), "I90", `${call.id} took effect after its caller had the answer`);
      const reply = replies[position];
      if (reply?.kind === "done") this.applied(call.id, reply.index);
      this.counts.stoppedByApply += Number(isEarlier);
      this.counts.firstCameFirst += Number(isDone && call.copy === 0);
    });
  }

  private applied(id: string, index: number): void {
    this.counts.repeated += Number(this.appliedAt.has(id));
    demand((this.appliedAt.get(id) ?? index) === index, "I90", `${id} took effect twice`);
    this.appliedAt.set(id, index);
  }

  private recorded(id: string, copy: number): void {
    this.newest.set(id, Math.max(copy, this.newest.get(id) ?? 0));
  }
}

function submit({ world, nodes }: Scene, change: Change, call: CallCopy, answer: Answering): void {
  const up = nodes.filter(({ up: isUp, assembled }) => isUp && assembled !== undefined);
  const own = change.kind === "create_many" ? { ...change, batch: change.batch.slice() } : change;
  const by = { number: 0, principal: "admin", call };
  const key = change.kind === "supersede" ? undefined : { scope: `key-${call.id}`, bodyHash: "" };
  if (up.length > 0) world.pick(up).assembled?.replica.submit({ ...own, by }, key, 200, answer);
}
