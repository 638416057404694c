// The chapters of a device's life, in order. Nobody types a command in any of them.

import assert from "node:assert/strict";
import { until } from "../../support/processes.ts";
import { SEED } from "../../support/seeds.ts";
import type { Site } from "./site.ts";

const [MINUTE_S, HOUR_S, DAY_S] = [60, 3_600, 86_400];
/** Longer than a member of a cluster would wait for its disk. */
const STALL_MS = 14_000;

async function powerCut(site: Site, offS: number, clock: "1970" | "battery"): Promise<void> {
  await site.cutPowerAfter(1 + (((SEED % 1_000) * site.device.bootCount) % 59));
  site.device.skip(offS);
  if (clock === "1970") site.device.resetClockTo1970();
  await site.boot();
}

async function firstBoot(site: Site): Promise<void> {
  site.device.resetClockTo1970();
  await site.boot();
  const valve = await site.openValve(30 * MINUTE_S);
  await site.checkService();
  assert.ok(!site.isClosed(valve));
  // As the manual says, setting the clock forward ends a delay.
  site.device.setClock(0);
  await site.checkValve(valve);
}

async function powerCuts(site: Site): Promise<void> {
  const valve = await site.openValve(30 * MINUTE_S);
  for (const clock of ["battery", "1970", "1970"] as const) await powerCut(site, MINUTE_S, clock);
  site.device.skip(20 * MINUTE_S);
  await site.checkService();
  assert.ok(!site.isClosed(valve));
  site.device.skip(10 * MINUTE_S);
  await site.checkValve(valve);
}

async function clockJumps(site: Site): Promise<void> {
  for (const errorS of [0, -40 * MINUTE_S, 3_650 * DAY_S, 2 * DAY_S, 0]) {
    site.device.setClock(errorS);
    const valve = await site.openValve(30 * MINUTE_S);
    await site.checkService();
    assert.ok(!site.isClosed(valve), `with the clock off by ${errorS} s`);
    site.device.skip(34 * MINUTE_S);
    await site.checkValve(valve);
  }
  // The node is now two days ahead. Its clock catches up while it is off.
  await powerCut(site, 3 * DAY_S, "battery");
}

async function weekWithoutUplink(site: Site): Promise<void> {
  await site.checkReadings();
  site.cloud.disconnect();
  const valve = await site.openValve(7 * DAY_S);
  for (let hours = 0; hours < 7 * 24; hours += 6) {
    await site.measure(36);
    assert.ok(!site.isClosed(valve));
    if (hours === 72) await powerCut(site, HOUR_S, "1970");
    await site.pass(6 * HOUR_S);
  }
  assert.ok(site.accepted.size - site.cloud.keys.size > 1_000);
  await site.cloud.connect();
  site.device.setClock(0);
  await site.checkValve(valve);
}

async function fullDisk(site: Site): Promise<void> {
  const fill = async (): Promise<void> => {
    site.device.fillDisk();
    await until("the device refuses readings", 30_000, async () => (await site.offer()) === 503);
  };
  await fill();
  site.device.freeDisk();
  await site.checkService();
  await fill();
  await site.device.cutPower();
  site.device.powerOn();
  await site.device.printed(/space|full/i);
  site.device.freeDisk();
}

async function slowDisk(site: Site): Promise<void> {
  site.device.delaySyncs(Infinity);
  const endMs = performance.now() + STALL_MS;
  while (performance.now() < endMs) assert.equal(await site.offer(), 503);
  site.device.delaySyncs(300);
  await site.checkService();
  await site.cutPowerAfter(5);
  site.device.delaySyncs(0);
  await site.boot();
}

async function threeYears(site: Site): Promise<void> {
  const valve = await site.openValve(36 * 31 * DAY_S);
  for (let month = 1; month <= 36; month++) {
    await site.measure(5);
    if (month % 18 === 0) await powerCut(site, MINUTE_S, "1970");
    assert.ok(!site.isClosed(valve));
    site.device.setClock(0);
    await site.pass(31 * DAY_S);
  }
  await site.checkValve(valve);
  await until("the first reading expires", 90_000, async () => (await site.runs({})).every(({ job_id: id }) => id !== "reading-0"));
}

async function shelf(site: Site): Promise<void> {
  await powerCut(site, 420 * DAY_S, "battery");
  const checks = (): string[] => site.device.output.match(/^checked .*/gm) ?? [];
  const before = new Set(checks());
  site.device.skip(HOUR_S);
  await until("the hourly job still runs", 30_000, () => checks().some((line) => !before.has(line)));
}

export const chapters: Readonly<Record<string, (site: Site) => Promise<void>>> = {
  "it first boots in 1970": firstBoot,
  "it loses power under load": powerCuts,
  "its clock jumps both ways": clockJumps,
  "it has no uplink for a week": weekWithoutUplink,
  "its disk fills up, also across a boot": fullDisk,
  "its disk stalls, and stays slow": slowDisk,
  "it ages three years": threeYears,
  "it lies on a shelf for 420 days": shelf,
};
