// Tests the order of a deploy's steps, and when it waits or refuses. For real machines, see test/process/deploy.test.ts.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  compareBuilds,
  type DeployFacts,
  type Goal,
  type MachineFacts,
  type MemberStatus,
  type NodeFacts,
} from "../../src/cli/deploy/facts.ts";
import { destinationOf } from "../../src/cli/deploy/run.ts";
import { startsEmpty } from "../../src/cli/deploy/empty-start.ts";
import { forecast, nextStep } from "../../src/cli/deploy/planner.ts";
import { installed, requires } from "../support/requires.ts";
import { folder, ranWith } from "./helpers.ts";

type Row = Partial<MachineFacts & MemberStatus & NodeFacts> & { readonly isMember?: boolean };

const IDS = ["a", "b", "c"];
const GOAL: Goal = {
  planned: IDS,
  chosen: IDS,
  isExplicit: false,
  resync: [],
  drain: true,
  backup: true,
  downgrade: false,
  replacesCa: false,
};
// oxfmt-ignore
const CURRENT = {
  manager: "systemd", joins: false, hasService: true, hasData: true, isRunning: true, hasMoved: false, executable: "same",
  hasNewerFormat: false, files: "none", needsCertificate: false, trusts: "new", role: "voter", state: "up", running: 0, isUp: true,
  drainedBy: undefined, isMember: true, wasResynced: false,
} as const;
const CHANGED: Row = { files: "restart" };
const OLD: Row = { executable: "upgrade" };
const STOPPED: Row = { isRunning: false, state: "unreachable" };
const EMPTY: Row = { ...STOPPED, ...CHANGED, hasService: false, hasData: false, executable: "missing" };

/** The machines a, b and c. If a majority of the members runs, a leads. */
function factsOf(rows: readonly Row[]): DeployFacts {
  const machines = IDS.map((id, at) => ({ ...CURRENT, id, server: id, ...rows[at] }));
  const members = machines.filter(({ isMember }) => isMember);
  const views = new Map(machines.filter((each) => each.isRunning).map(({ id }) => [id, { clusterId: "x", leader: "a", members }]));
  const cluster = { leader: "a", server: "a", members, nodes: new Map(members.map((each) => [each.id, each])) };
  return { machines, views, cluster: 2 * views.size > members.length ? cluster : undefined, voters: new Set(IDS), done: [] };
}

function planOf(rows: readonly Row[], goal: Partial<Goal> = {}): string {
  const { steps, blocked } = forecast(factsOf(rows), { ...GOAL, ...goal });
  const names = steps.map((step) => (step.machine ? `${step.resyncFrom ? "resync" : step.kind} ${step.machine.id}` : step.kind));
  return [...names, ...(blocked ? [`wait for ${blocked.what}`] : [])].join(", ");
}

const roll = (id: string): string => `drain ${id}, install ${id}, resume ${id}`;

test("members restart one at a time, the leader last, and only while the others are up (D1)", () => {
  assert.equal(planOf([]), "");
  assert.equal(planOf([CHANGED, CHANGED, CHANGED]), ["b", "c", "a"].map(roll).join(", "));
  assert.equal(planOf([{}, CHANGED, STOPPED]), `install c, ${roll("b")}`);
  assert.equal(planOf([{}, CHANGED, { ...CHANGED, state: "unreachable" }]), `${roll("c")}, ${roll("b")}`);
  for (const behind of [{ state: "catching_up" }, { role: "learner" }, { isUp: false }] as const) {
    assert.equal(planOf([{}, CHANGED, behind]), "wait for c to catch up");
  }
  assert.throws(() => planOf([{}, CHANGED, STOPPED], { chosen: ["b"] }), /isn't safe to restart b while c is down/);
  assert.equal(nextStep({ ...factsOf([CHANGED]), views: new Map(), cluster: undefined }, GOAL)?.kind, "wait");
  assert.equal(planOf([{ files: "members" }, { needsCertificate: true }]), "certificates b, members a");
});

test("runs finish first, and only a deploy's own drains are undone (D2)", () => {
  assert.equal(
    planOf([
      { ...CHANGED, drainedBy: "deploy" },
      { ...CHANGED, drainedBy: "operator" },
    ]),
    "install a, resume a, install b",
  );
  const busy = factsOf([{ ...CHANGED, drainedBy: "operator", running: 1 }]);
  assert.deepEqual([nextStep(busy, GOAL)?.kind, nextStep(busy, { ...GOAL, drain: false })?.kind], ["wait", "install"]);
});

test("the last upgrade needs a backup, and a downgrade needs consent (D3)", () => {
  assert.equal(planOf([OLD, OLD]), `${roll("b")}, drain a, backup a, install a, resume a`);
  assert.equal(planOf([{}, { ...OLD, ...STOPPED }]), "backup b, install b");
  const newer: Row = { executable: "downgrade", hasNewerFormat: true };
  assert.throws(() => planOf([{}, newer]), /older Pawl than b/);
  assert.equal(planOf([{}, newer], { downgrade: true }), roll("b"));
  assert.throws(() => planOf([newer, newer, newer], { downgrade: true }), /no longer read the data/);
  assert.ok(compareBuilds({ version: "0.3.0", stateVersion: 3 }, { version: "0.3.0", stateVersion: 4 }) < 0);
  assert.ok(compareBuilds({ version: "0.9.0", stateVersion: 4 }, { version: "0.10.0", stateVersion: 4 }) < 0);
});

test("a held cluster can be downgraded, and its last hold is released after a backup (D3)", () => {
  const newer: Row = { executable: "downgrade", hasNewerFormat: true, stateVersionMax: 6 };
  const stepAt = (stateVersion: number): unknown => {
    const facts = factsOf([newer, newer, newer]);
    const views = new Map([...facts.views].map(([id, view]) => [id, { ...view, stateVersion }]));
    return nextStep({ ...facts, views }, { ...GOAL, downgrade: true })?.kind;
  };
  assert.equal(stepAt(6), "drain");
  assert.throws(() => stepAt(7), /no longer read the data/);
  const released: Row = { ...CHANGED, releasesHold: true };
  assert.equal(planOf([released, released]), `${roll("b")}, drain a, backup a, install a, resume a`);
});

test("a running member from before 0.8.0 stops a deploy before it installs anything", () => {
  const tooOld: Row = { ...OLD, isTooOld: true };
  assert.throws(() => planOf([OLD, tooOld, OLD]), /older than 0\.8\.0, or a hold below 8, as on b\. First deploy 0\.8\.0/);
  assert.equal(nextStep(factsOf([{}, { ...tooOld, ...STOPPED }]), GOAL)?.kind, "backup");
});

test("empty machines and former members never start a second cluster (D4)", () => {
  assert.equal(planOf([EMPTY, EMPTY, EMPTY]), "install a, install b, install c");
  assert.equal(planOf([EMPTY, EMPTY, EMPTY], { chosen: ["a"] }), "install a");
  assert.equal(planOf([{}, {}, EMPTY]), "resync c");
  assert.equal(planOf([{}, EMPTY, EMPTY]), "wait for the cluster to have a leader");
  assert.equal(planOf([STOPPED, EMPTY, EMPTY], { chosen: ["b", "c"] }), "wait for the cluster to have a leader");
  assert.equal(planOf([{}, {}, { ...EMPTY, joins: true, isMember: false }]), "add c, install c");
  const restored = [{}, { ...STOPPED, isMember: false }, { isMember: false }];
  assert.throws(() => planOf(restored), /init --remove b.*--resync b,c/);
  assert.equal(nextStep({ ...factsOf(restored), cluster: undefined }, GOAL)?.kind, "wait");
  assert.equal(planOf(restored, { resync: ["b", "c"] }), "stop c, add b, resync b, add c, resync c");
  assert.throws(() => planOf([], { planned: ["a", "b"] }), /pawl cluster remove c/);
});

test("without a leader, a deploy doesn't guess which cluster the machines belong to (D4)", () => {
  assert.equal(nextStep({ ...factsOf([{}, EMPTY, EMPTY]), views: new Map() }, GOAL)?.kind, "wait");
  assert.throws(() => planOf([STOPPED, STOPPED, STOPPED]), /all members are stopped.*--only a,b,c/);
  assert.equal(planOf([STOPPED, STOPPED, STOPPED], { isExplicit: true }), "install a, install b, install c");
  assert.throws(() => planOf(IDS.map(() => ({ ...EMPTY, joins: true }))), /none can start an empty one/);
});

test("a resync isn't repeated when a deploy continues, and never costs the majority", () => {
  assert.equal(planOf([{}, { wasResynced: true }, STOPPED], { resync: ["b", "c"] }), "resync c");
  assert.equal(planOf([{}, { wasResynced: true, isMember: false }], { resync: ["b"] }), "stop b, add b, resync b");
  assert.throws(() => planOf([{}, {}, { role: "learner" }], { resync: ["b"] }), /needs a majority without b/);
});

test("a new CA is rolled out in three rounds (D5)", () => {
  const rows = IDS.map((): Row => ({ trusts: "old", needsCertificate: true }));
  const round = (kind: string): string => IDS.map((id) => `${kind} ${id}`).join(", ");
  assert.equal(planOf(rows, { replacesCa: true }), `${round("trust")}, reload, ${round("certificates")}, ${round("distrust")}, retire`);
});

test("wrong arguments are refused before any machine is contacted", async (t) => {
  const env = { HOME: folder(t) };
  const out = join(env.HOME, "cluster");
  const refusal = async (...words: string[]): Promise<string> =>
    (await ranWith(["cluster", "deploy", out, "--ssh", "false", ...words], { env })).stderr;
  assert.match(await refusal(), /there is no cluster in/);
  await ranWith(["cluster", "init", "a=10.0.0.1", "b=10.0.0.2", "--out", out], { env });
  assert.match(await refusal("--only", "x"), /no machine x/);
  assert.match(await refusal("--resync", "a,b"), /must leave a machine/);
  assert.match(await refusal("--wait", "soon"), /--wait/);
  await ranWith(["cluster", "init", "--replace-ca"], { env });
  assert.match(await refusal("--only", "a"), /must reach every machine/);
  writeFileSync(join(out, "admin.token"), "0123456789abcdefg\n");
  assert.match(await refusal(), /don't have the current admin token/);
});

test("the leader isn't drained or restarted while two other voters can't reach each other (D1)", () => {
  const facts = factsOf([CHANGED, CHANGED]);
  const { steps, blocked } = forecast({ ...facts, cluster: facts.cluster && { ...facts.cluster, missingLink: ["b", "c"] } }, GOAL);
  assert.deepEqual([[...new Set(steps.map(({ machine }) => machine?.id))], blocked?.what], [["b"], "b to reach c"]);
});

test("a deploy starts an empty cluster only if no machine has one, and enough are installed", () => {
  const waiting = { ...factsOf([{}, EMPTY, EMPTY]), views: new Map([["a", { clusterId: "", leader: undefined, members: [] }]]) };
  const empty = factsOf([EMPTY, EMPTY, EMPTY]);
  assert.deepEqual([startsEmpty(empty, GOAL), startsEmpty(waiting, GOAL)], [true, true]);
  assert.equal(startsEmpty(empty, { ...GOAL, chosen: ["a"], isExplicit: true }), false);
  for (const first of [{}, STOPPED]) assert.equal(startsEmpty(factsOf([first, EMPTY, EMPTY]), GOAL), false);
});

test("ssh gets a machine's name only if its configuration says where that is", async (t) => {
  if (!requires(t, installed("ssh"))) return;
  const file = join(folder(t), "config");
  // This name resolves without a DNS server, and not to the machine's address.
  const machine = { id: "localhost", host: "192.0.2.1" };
  const cases = [
    ["Host localhost\nUser anna\nProxyCommand connect %h", "localhost"],
    ["Host localhost\nUser anna\nHost *\nProxyJump bastion", "localhost"],
    ["Host localhost\nUser anna", "192.0.2.1"],
    ["Host *\nProxyJump bastion\nControlPath /tmp/%C\nUserKnownHostsFile /tmp/%h\nIdentityFile /tmp/%h", "192.0.2.1"],
    ["Host localhost 192.0.2.*\nProxyJump bastion", "192.0.2.1"],
  ] as const;
  for (const [config, expected] of cases) {
    writeFileSync(file, `${config}\n`);
    assert.equal(await destinationOf(machine, `ssh -F ${file}`), expected, config);
  }
});
