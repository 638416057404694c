// Tests how the state changes when a worker attaches. If the worker still has an attempt, that attempt continues. If an attempt never
// reached the worker, its run is requeued. An attach command is ignored if it is stale or uses a member's name.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AttachFields, HeldAttempt } from "../../src/jobs/attach.ts";
import { at, Machine, NOON, spec } from "./machine.ts";
import { attachRefusal } from "../../src/dispatch/attaching.ts";
import { scopedTypes } from "../../src/jobs/access/scoped-workers.ts";
import { knownTypes } from "../../src/jobs/tables/settings.ts";
import { limits } from "../../src/limits.ts";

const offer = { types: ["noop"], namespaces: [], version: "1", cpuMilli: 0, memoryMib: 0 };

class AttachMachine extends Machine {
  constructor() {
    super();
    this.entry([{ kind: "raiseVersion", to: 2 }]);
  }

  get session(): number {
    return this.state.nodes.find("w")?.session ?? 0;
  }

  /** Attaches the worker and returns its session afterwards. */
  attach(fields: Partial<AttachFields> = {}): number {
    const defaults = { node: "w", connection: 1, birth: 7, turn: 1, replaces: this.session, newest: 0, slots: 4, lostAfterMs: 15_000 };
    this.entry([{ kind: "attach", ...defaults, tags: [], offer, held: [], ...fields }]);
    return this.session;
  }

  /** Creates a job and starts its run on the worker. */
  run(jobId: string, delivery: "at_least_once" | "at_most_once" = "at_most_once"): HeldAttempt {
    this.create(jobId, spec(at(NOON), { delivery }), NOON);
    this.fire(jobId, 0, this.session);
    const slot = this.only(jobId);
    return { sequence: this.state.live.sequence[slot] as number, token: this.state.live.token[slot] as number };
  }

  /** Returns the run's state (plus "here" if it is in the worker's session), or its outcome if it has ended. */
  fate(jobId: string): string {
    const [slot] = this.liveOf(jobId);
    if (slot === undefined) return this.history.at(-1)?.how ?? "nothing";
    return `${this.stateOf(slot)} ${this.state.live.session[slot] === this.session ? "here" : ""}`.trim();
  }
}

test("held attempts keep their tokens, undelivered starts are requeued, and the rest count as lost", () => {
  const machine = new AttachMachine();
  machine.attach();
  const held = machine.run("held");
  const lost = machine.run("lost");
  machine.run("unseen");
  machine.attach({ connection: 2, turn: 2, newest: lost.token, held: [held, held] });
  assert.equal(machine.fate("held"), "running here");
  assert.equal(machine.state.live.token[machine.only("held")], held.token);
  assert.equal(machine.running("w"), 1);
  assert.equal(machine.fate("unseen"), "queued");
  assert.equal(machine.fate("lost"), "unknown");
  machine.start(machine.only("unseen"), machine.session);
  assert.equal(machine.fate("unseen"), "running here", "a job that may run once may still do so");
});

test("a new process with the same name can't know what started, so at-most-once runs aren't restarted", () => {
  const machine = new AttachMachine();
  machine.attach();
  machine.run("once");
  machine.run("again", "at_least_once");
  machine.attach({ connection: 2, birth: 8 });
  assert.equal(machine.fate("again"), "queued");
  assert.equal(machine.fate("once"), "unknown");
});

test("an attach that is stale, or doesn't know the current session, changes nothing", () => {
  const machine = new AttachMachine();
  const first = machine.attach();
  const session = machine.attach({ connection: 2, turn: 2 });
  machine.run("job");
  assert.equal(machine.attach({ connection: 1, turn: 1 }), session, "an earlier turn");
  assert.equal(machine.attach({ connection: 3, turn: 3, replaces: first }), session, "another session replaced");
  assert.equal(machine.fate("job"), "running here");
});

test("members keep their names, and take them from workers", () => {
  const machine = new AttachMachine();
  const member = machine.up("n1");
  machine.attach({ node: "n1", replaces: member });
  assert.equal(machine.state.nodes.find("n1")?.session, member);
  machine.attach({ connection: 2 ** 40 });
  machine.run("job");
  // The state must not store an incarnation number for a worker. A member could later join under the same name with a lower number, and
  // peer links would then reject that member as outdated.
  assert.equal(machine.state.nodes.incarnationOf("w"), undefined);
  machine.up("w", { incarnation: 1 });
  assert.equal(machine.state.nodes.incarnationOf("w"), 1);
  assert.equal(machine.state.nodes.find("w")?.worker, undefined);
  assert.equal(machine.fate("job"), "unknown");
});

function upgraded(): AttachMachine {
  const machine = new AttachMachine();
  for (const to of [3, 4]) machine.entry([{ kind: "raiseVersion", to }]);
  return machine;
}

const scoped = (...granted: string[]): AttachFields["offer"] => ({ ...offer, namespaces: granted, granted });

test("a scoped worker gets a used name only if its token covers the last worker's namespaces (H6n)", () => {
  for (const first of [offer, scoped("b"), scoped("a", "b")]) {
    const machine = upgraded();
    const session = machine.attach({ offer: first });
    assert.equal(machine.attach({ birth: 8, offer: scoped("a") }), session);
    machine.entry([{ kind: "nodeLost", session }]);
    assert.equal(machine.attach({ birth: 8, offer: scoped("a") }), 0);
    assert.equal(machine.attach({ birth: 8, offer: scoped("a", "b") }) > 0, first !== offer);
  }
});

test("a namespace at its limit reuses only its own worker names (H6n)", () => {
  const machine = upgraded();
  const { nodes } = machine.state;
  const sessionOf = (node: string): number => nodes.find(node)?.session ?? 0;
  machine.entry([{ kind: "nodeLost", session: machine.attach({ offer: scoped("b") }) }]);
  const extra = {
    kind: "attach",
    node: "extra",
    connection: 1,
    birth: 7,
    turn: 0,
    replaces: 0,
    newest: 0,
    slots: 1,
    lostAfterMs: 15_000,
    tags: [],
    held: [],
    offer: scoped("a"),
  } as const;
  machine.entry(Array.from({ length: limits.scopedWorkersMax }, (_, i) => ({ ...extra, node: `a${i}` })));
  machine.attach({ node: "a0", replaces: sessionOf("a0"), offer: scoped("b", "a") });
  machine.attach(extra);
  assert.equal(nodes.find("extra"), undefined);
  assert.equal(attachRefusal(machine.restarted().state, { ...extra, known: 0 }, 0)?.code, "capacity");
  assert.equal(attachRefusal(machine.state, { ...extra, known: 0, offer: scoped("b") }, 0), undefined);
  machine.entry([{ kind: "nodeLost", session: sessionOf("a1") }]);
  assert.equal(attachRefusal(machine.state, { ...extra, known: 0 }, 0), undefined);
  machine.attach(extra);
  assert.deepEqual(
    ["extra", "a1", "w"].filter((node) => nodes.find(node)),
    ["extra", "w"],
  );
});

test("a namespace's job types push out only its own oldest (H6n)", () => {
  const machine = upgraded();
  const types = Array.from({ length: limits.scopedTypesMax }, (_, i) => `t${i}`);
  machine.attach({ node: "other", offer: scoped("b") });
  machine.attach({ offer: { ...scoped("a"), types } });
  machine.attach({ offer: { ...scoped("a"), types: ["t0", "new"] } });
  const { settings } = machine.restarted().state;
  assert.deepEqual(Object.fromEntries(scopedTypes(settings)), { a: [...types.slice(2), "t0", "new"], b: ["noop"] });
  assert.deepEqual(knownTypes(settings), []);
});

test("names that are replaced between two runs are remembered the same way after a restart", () => {
  const machine = upgraded();
  for (const [number, id] of [
    [2, "ran"],
    [2, "idle"],
    [1, "other"],
  ] as const)
    machine.state.formerNodes.addInOrder({ number, until: 5, id });
  for (const { state } of [machine.restarted(), machine]) {
    for (let i = 1; i < limits.formerNodesMax; i++) state.formerNodes.addInOrder({ number: 3, until: 5 + i, id: "later" });
    assert.deepEqual([state.formerNodes.at(1, 5), state.formerNodes.at(2, 5)], [undefined, "ran"]);
  }
});
