// Tests which problems with members make the leader fire a cluster alert.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Lookout } from "../../src/cluster/leading/alertmonitor.ts";
import { usualPace } from "../../src/cluster/time/pace.ts";
import type { HousekeepingParts } from "../../src/cluster/upkeep/housekeeping.ts";
import type { Command } from "../../src/jobs/command.ts";
import { judgeHealth } from "../../src/jobs/health/conditions.ts";
import type { CertificateEnd } from "../../src/jobs/views.ts";
import { Machine } from "../jobs/machine.ts";

const NOW_MS = Date.UTC(2026, 10, 21);
const DAY_MS = 86_400_000;

test("any node's certificate that expires within 30 days is reported after a delay, and later ones aren't", () => {
  const ends = new Map<string, CertificateEnd>([
    ["a", { file: "ca.pem", expiresAtMs: NOW_MS + 29 * DAY_MS }],
    ["b", { file: "node.pem", expiresAtMs: NOW_MS + 31 * DAY_MS }],
    ["c", { file: "node.pem", expiresAtMs: NOW_MS - DAY_MS }],
  ]);
  const members = [...ends].map(([id, certificate]) => ({ id, role: "voter", state: "up", version: "", certificate }) as const);
  const facts = { nowMs: NOW_MS, hasMajority: true, isPaused: false, members, undeliveredAlerts: [], withdrawn: [] };
  const { state, cold } = new Machine();
  Object.assign(state.alerts, { hears: (event: string) => event === "cluster" });
  const parts: HousekeepingParts = {
    self: "a",
    state,
    pace: { ...usualPace, lookoutMs: 1_000, troubleMs: 5_000 },
    raft: { membership: () => ({ index: 0, membership: { voters: [["a", "b", "c", "d"]], learners: [], places: new Map() } }) },
    history: { oldestDay: undefined },
    cold: { page: async () => [...cold.rows] },
    retentionDays: () => 30,
    capabilitiesOf: () => ({ stateVersion: 2, entryKinds: 2 }),
    health: () => ({ judgedBy: "a", members, findings: judgeHealth(facts) }),
  };
  const proposed: Command[] = [];
  const clock = { read: () => ({ nowMs: NOW_MS, trusted: true }) };
  const lookout = new Lookout(parts, clock, { monotonicMs: () => 0 }, (command) => void proposed.push(command));
  for (let nowMs = 0; nowMs <= 5_000; nowMs += 1_000) lookout.tick(nowMs);
  assert.equal(proposed.length, 0);
  lookout.tick(6_000);
  assert.deepEqual(
    proposed.map((command) => command.kind === "put" && JSON.parse(command.text)),
    [
      [
        { name: "certificate/c", text: "node.pem of node c expires at 2026-11-20T00:00:00.000Z" },
        { name: "certificate/a", text: "ca.pem of node a expires at 2026-12-20T00:00:00.000Z" },
      ],
    ],
  );
});
