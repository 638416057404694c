// The edges of the health check: thresholds, who sees which names, and what alerts report. test/process/health.test.ts uses real faults.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { installationOf } from "../../src/base/installation.ts";
import { Rights } from "../../src/jobs/access.ts";
import { judgeHealth, problemCodes } from "../../src/jobs/health/conditions.ts";
import type { HealthFacts, MemberFacts } from "../../src/jobs/health/facts.ts";
import { stateFacts, waitFacts } from "../../src/jobs/health/state-facts.ts";
import { summarize } from "../../src/jobs/health/summary.ts";
import { troublesOf } from "../../src/jobs/health/troubles.ts";
import type { Trouble } from "../../src/jobs/tables/settings.ts";
import { pageAt } from "../docs/pages.ts";
import { at, Machine, spec } from "./machine.ts";

const NOW_MS = Date.UTC(2027, 0, 1);
const calm: HealthFacts = { nowMs: NOW_MS, hasMajority: true, isPaused: false, members: [], undeliveredAlerts: [], withdrawn: [] };
const judged = (facts: Partial<HealthFacts>) => judgeHealth({ ...calm, ...facts });
const problems = (facts: Partial<HealthFacts>): string[] => judged(facts).flatMap((each) => (each.class === "note" ? [] : each.text));

function cluster(...members: Partial<MemberFacts>[]): Pick<HealthFacts, "members"> {
  return {
    members: members.map((more, i) => ({ id: `n${i + 1}`, role: i === 0 ? "leader" : "voter", state: "up", version: "1", ...more })),
  };
}

function token(lifeDays: number, leftDays: number, grant = "viewer@*") {
  return { name: "ci", grants: [grant], madeAtMs: NOW_MS + (leftDays - lifeDays) * DAY_MS, expiresAtMs: NOW_MS + leftDays * DAY_MS };
}

function troubles(facts: Partial<HealthFacts>, known: readonly Trouble[] = []): Trouble[] {
  return troublesOf({ judgedBy: "n1", members: facts.members ?? [], findings: judged(facts) }, known);
}

test("members that have booted in 1970 are told to set their clocks, and not to lower the cluster's", () => {
  const adviceAt = (nowMs: number): string | undefined => {
    const time = { aheadMs: NOW_MS + DAY_MS - nowMs, isTrusted: true, isAgreed: true };
    return judged({ ...cluster({}, {}), nowMs, time }).find(({ code }) => code === "time_ahead")?.command;
  };
  assert.deepEqual([adviceAt(60_000), adviceAt(NOW_MS)], ["timedatectl", "pawl cluster lower-clock"]);
});

test("tokens warn like certificates, unless they are new, short-lived or long expired", () => {
  const classes = (lifeDays: number, left: readonly number[], grant?: string): string =>
    left.map((days) => judged({ tokens: [token(lifeDays, days, grant)] })[0]?.class ?? "ok").join(" ");
  assert.equal(classes(365, [31, 29, 6, -6, -8]), "ok warning critical critical note");
  assert.equal(classes(30, [29, 9, 2]), "ok warning critical");
  assert.equal(classes(1, [0.9, 0.1, -0.1]), "note note ok");
  assert.equal(classes(1, [0.9, 0.1, -0.1], "worker:run@*"), "note warning ok");
});

test("a setting that depends on the machine's place gets a note if it differs, and any other a warning", () => {
  const classOf = (name: string): unknown => judged({ settings: new Map(["n1", "n2"].map((id) => [id, { [name]: id }])) })[0]?.class;
  for (const name of ["http.allow_addresses", "email.url", "api.trusted_proxies"]) assert.equal(classOf(name), "note");
  for (const name of ["history.retention_days", "login.issuer", "alerts.include_output"]) assert.equal(classOf(name), "warning");
});

test("the clock that differs from the others is blamed, even the leader's", () => {
  const blamed = (...skews: number[]): string[] => problems(cluster(...skews.map((clockSkewMs) => ({ clockSkewMs }))));
  assert.deepEqual(blamed(0, 1_500, 1_510), ["the clock of n1 is 1.5 s behind"]);
  assert.deepEqual(blamed(0, 3_599_990), ["the clock of n2 is 1 h ahead"]);
  assert.deepEqual(blamed(0, -499, 499), []);
});

test("a full disk stops the cluster only on the leader or on half of the voters", () => {
  const who = (...full: boolean[]) =>
    /so (.*) refuses/.exec(problems(cluster(...full.map((isDiskFull) => ({ isDiskFull }))))[0] ?? "")?.[1];
  assert.deepEqual([who(true, false, false), who(false, true, false), who(false, true, true)], ["the cluster", "n2", "the cluster"]);
});

test("the job limit is critical from the moment that it refuses a job", () => {
  const machine = new Machine();
  machine.state.jobsMax = 10;
  const seen = Array.from({ length: 10 }, (_, i) => {
    machine.create(`job-${i}`, spec(at(NOW_MS + DAY_MS)), NOW_MS + DAY_MS);
    return judged(stateFacts(machine.state))[0]?.class;
  });
  assert.deepEqual(seen.slice(-3), ["note", "warning", "critical"]);
});

test("a note comes before an audit book drops records", () => {
  const { state } = new Machine();
  const noted = [89_999, 90_000].map((count) => {
    state.audit.last = (book) => (book === "work" ? count : 0);
    return judged(stateFacts(state)).flatMap(({ code, subject }) => (code === "audit_full" ? subject : []));
  });
  assert.deepEqual(noted, [[], ["work"]]);
});

test("callers and alerts get only the names that they may see", () => {
  const facts = { tokens: [token(365, 20)], withoutNode: [{ namespace: "lab", count: 1, example: { jobId: "train", reason: "gpu" } }] };
  const words = (value: object): string => [...new Set(JSON.stringify(value).match(/\b(token_expires|ci|no_node|lab|train)\b/g))].join(" ");
  const seenBy = (grant: string): string => words(summarize(judged(facts), new Rights([grant])));
  assert.equal(seenBy("admin@*"), "token_expires ci no_node lab train");
  assert.equal(seenBy("viewer@*"), "token_expires no_node lab train");
  assert.equal(seenBy("cluster:read@*"), "token_expires no_node");
  assert.equal(seenBy("admin@lab"), "no_node lab train");
  assert.equal(seenBy("admin@shop"), "");
  assert.equal(words(troubles(facts).map(({ text }) => text)), "");
});

test("a long list is cut short after filtering, so that each team still sees its own problem", () => {
  const findings = judged({ withoutNode: Array.from({ length: 50 }, (_, i) => ({ namespace: `team-${i}`, count: 1 })) });
  assert.match(summarize(findings, new Rights(["viewer@*"])).problems.at(-1)?.text ?? "", /team-9, and 40 more/);
  assert.equal(summarize(findings, new Rights(["viewer@team-49"])).class, "warning");
});

test("a member's problems keep their stored names and their words, by which receivers find open incidents", () => {
  const facts = cluster({ clockSkewMs: 0, isDiskFull: true }, { clockSkewMs: 900 }, { state: "unreachable" });
  assert.deepEqual(troubles(facts), [
    { name: "disk/n1", text: "the disk of node n1 is nearly full" },
    { name: "away/n3", text: "node n3 is unreachable" },
    { name: "clock/n2", text: "the clock of n2 is 900 ms ahead" },
  ]);
});

test("a disk that will soon be full is a warning until it is", () => {
  const disk = (daysLeft: number, isSoon = true) => ({ disk: { bytes: 2 ** 40, inodes: Infinity, forecast: { daysLeft, isSoon } } });
  assert.deepEqual(problems(cluster(disk(6.6), disk(0.25), disk(20, false))), [
    "at its recent growth, the disk of n1 will be full in about 7 days",
    "at its recent growth, the disk of n2 will be full in about 6 hours",
  ]);
  const known = troubles(cluster(disk(1)));
  assert.deepEqual(troubles(cluster({ ...disk(0), isDiskFull: true }), known).slice(1), known);
});

test("a reported problem keeps its text, and isn't resolved by getting worse", () => {
  const disk = (mib: number) => ({ disk: { bytes: mib * 2 ** 20, inodes: Infinity } });
  const known = troubles(cluster({}, disk(900)));
  for (const later of [disk(800), { ...disk(100), isDiskFull: true }, { state: "unreachable" } as const]) {
    assert.deepEqual(troubles(cluster({}, later), known).at(-1), { name: "disk_low/n2", text: "n2 is low on disk space (900 MiB free)" });
  }
  assert.deepEqual(troubles(cluster({}, disk(2_000)), known), []);
});

test("each namespace without a node gets its own alert, which a pause doesn't resolve and a drain doesn't raise", () => {
  const [dev, shop] = [
    { namespace: "dev", count: 1 },
    { namespace: "shop", count: 1 },
  ];
  const both = troubles({ withoutNode: [shop, dev] }, troubles({ withoutNode: [dev] }));
  assert.deepEqual(
    both.map(({ text }) => text),
    ["runs are due that no node can take (case 2)", "runs are due that no node can take"],
  );
  assert.deepEqual(troubles({ isPaused: true }, both), both);
  assert.deepEqual(troubles({ inPausedQueues: [{ ...shop, queue: "mail" }] }, both), both.slice(0, 1));
  const machine = new Machine();
  machine.up("n1");
  machine.create("job", spec(at(NOW_MS)), NOW_MS);
  const alerted = (): number => {
    const facts = waitFacts(machine.state, (onNoNode) => {
      onNoNode(machine.job("job"));
      return { spaces: { default: { default: { count: 1, oldestDueAtMs: 0, reasons: { placement: 1 } } } } };
    });
    return troubles(facts).length;
  };
  assert.equal(alerted(), 1);
  machine.state.settings.put("drain/n1", "{}");
  assert.equal(alerted(), 0);
});

test("voters that can't reach each other are named, with what that means for the next election", () => {
  const lacking = (...unlinked: string[][]): string[] => problems(cluster({}, ...unlinked.map((ids) => ({ unlinked: ids }))));
  assert.deepEqual(lacking(["n3"], ["n2"]), ["n2 and n3 can't reach each other, so the cluster wouldn't survive losing its leader"]);
  assert.deepEqual(lacking([], ["n2"]), ["n3 can't reach n2, so the cluster wouldn't survive losing its leader"]);
  assert.deepEqual(lacking(["n3"], [], [], []), ["n2 can't reach n3"]);
  assert.deepEqual(problems(cluster({}, { unlinked: ["n3"] }, { state: "unreachable" })), ["n3 is unreachable"]);
  assert.deepEqual(problems(cluster({}, { unlinked: ["n4"] }, {}, { role: "learner" })), []);
  const known = troubles(cluster({}, { unlinked: ["n3"] }, {}));
  assert.deepEqual(troubles(cluster({}, { state: "unreachable" }, {}), known).at(-1), known[0]);
});

test("advice fits the way the node was installed", () => {
  const certificate = { file: "node.pem", expiresAtMs: NOW_MS } as const;
  const members = cluster(
    { clockSkewMs: 0, certificate },
    { state: "unreachable", clockSkewMs: 900 },
    { state: "regressed", version: "2" },
  );
  const adviceIn = (env: Record<string, string>, file = ""): string => {
    const summary = summarize(
      judged({ ...members, hasMajority: false }),
      new Rights(["admin@*"]),
      installationOf(env, () => file),
    );
    return summary.problems.map(({ command }) => command).join("\n");
  };
  const container = { PAWL_IN_CONTAINER: "1" };
  const others = [
    [adviceIn({ ...container, KUBERNETES_SERVICE_HOST: "api" }, "ops\n"), /^kubectl -n ops logs n2 [^]*delete pvc\/data-n3 pod\/n3/m],
    [adviceIn(container), /^docker compose logs n2$/m],
    [adviceIn({ INVOCATION_ID: "1" }, "0::/user.slice/terminal.service"), /^pawl start$/m],
  ] as const;
  for (const [advice, expected] of others) {
    assert.match(advice, expected);
    assert.doesNotMatch(advice, /systemctl|journalctl|cluster deploy|undefined/);
  }
  assert.match(adviceIn({}, "0::/system.slice/pawl.service/node"), /^journalctl -u pawl\npawl cluster deploy --resync n3$/m);
  assert.doesNotMatch(adviceIn({ RC_SVCNAME: "pawl" }), /systemctl|journalctl|timedatectl/);
});

test("a hold gets a note that says whether it came in time, and releasing it one by one is no difference of versions", () => {
  const held = { stateVersion: 6, heldVersion: 6 };
  const texts = (stateVersion: number, ...members: Partial<MemberFacts>[]): string =>
    judged({ stateVersion, ...cluster(...members) })
      .map((each) => `${each.class}: ${each.text}`)
      .join("\n");
  assert.match(texts(6, held, { stateVersion: 7 }, held), /^note: \w+ on n1 and n3 holds the data at state version 6,[^\n]*$/);
  assert.match(texts(7, held, { stateVersion: 7 }, { stateVersion: 7 }), /^note: \w+ on n1 came too late[^\n]*$/);
  assert.match(texts(6, held, { stateVersion: 7 }, { stateVersion: 6 }), /^warning: .*\(state version 7 on n2, state version 6 on n3\)/);
  assert.match(texts(9, { heldVersion: 9 }), /at state version 9, which no earlier release can read/);
  assert.match(texts(6, held, held, { version: "0" }), /^warning: .*\(1 on n1 and n2, 0 on n3\)/);
});

test("the manual lists every condition", () => {
  for (const code of problemCodes) assert.ok(pageAt("docs/monitoring.md").text.includes(`\`${code}\``), code);
});
