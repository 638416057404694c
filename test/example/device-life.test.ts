// Plays the life of an unattended device that runs the manual's gateway. Each reading that it accepts must reach the server under one
// idempotency key, and no delay may end early by the node's time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { noFakeClock } from "../chaos/fakeclock.ts";
import { noDiskFaults } from "../chaos/shim/diskfaults.ts";
import { installed, linux, noObstacle, requires, rootUser } from "../support/requires.ts";
import { SEED } from "../support/seeds.ts";
import { Cloud } from "./device/cloud.ts";
import { Device } from "./device/device.ts";
import { chapters } from "./device/life.ts";
import { Site } from "./device/site.ts";
import { installGateway } from "./gateway.ts";

test(`a device's life (PAWL_SEED=${SEED})`, async (t) => {
  if (!requires(t, linux, rootUser, installed("mkfs.ext4"), noObstacle(noFakeClock() ?? noDiskFaults()))) return;
  const cloud = await Cloud.start(t);
  await cloud.serveNames(t);
  const { workspace, urls, env } = await installGateway(t, `http://cloud.test:${cloud.port}/readings`);
  const device = new Device(workspace, cloud.nameServer, env);
  const site = new Site(device, cloud, urls);

  for (const [name, play] of Object.entries(chapters)) {
    let hasPassed = false;
    await t.test(name, async () => {
      await play(site);
      await site.checkService();
      assert.deepEqual(await site.runs({ status: "failed" }), []);
      hasPassed = true;
    });
    assert.ok(hasPassed, `the device printed:\n${device.output.slice(-8_000)}`);
  }

  const repeats = [...cloud.keys.values()].filter((keys) => keys.length > 1).length;
  assert.ok(repeats > 0);
  assert.equal(cloud.keys.size, site.accepted.size);
  t.diagnostic(`${site.accepted.size} readings, ${repeats} of them repeated under their key; ${site.valveCount} delays`);
  t.diagnostic(`${device.bootCount} boots; ${device.usedBytes} bytes on the disk`);
});
