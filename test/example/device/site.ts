// The sensor and the valves around a device, and the checks of what it does with their requests. Pawl's API is only ever read.

import assert from "node:assert/strict";
import { createClient, type Client, type Execution } from "../../../src/client/index.ts";
import { listed } from "../../support/listed.ts";
import { until } from "../../support/processes.ts";
import type { Cloud } from "./cloud.ts";
import type { Device } from "./device.ts";

/** A node probes an unreachable target at least once a minute. */
const WITHIN_MS = 90_000;
const BURST = 20;

export type Urls = { readonly gateway: string; readonly api: string };
export type Valve = { readonly name: string; readonly earliestMs: number };

/** Returns the status, or 0 if there was no response. */
export async function post(url: string, body: object): Promise<number> {
  const request = { method: "POST", body: JSON.stringify(body), headers: { connection: "close" } };
  return (await fetch(url, request).catch(() => undefined))?.status ?? 0;
}

export class Site {
  readonly device: Device;
  readonly cloud: Cloud;
  readonly accepted = new Set<string>();
  /** The sensor sends these again, since it doesn't know whether they were stored. */
  readonly unconfirmed = new Set<string>();
  valveCount = 0;
  private readonly urls: Urls;

  constructor(device: Device, cloud: Cloud, urls: Urls) {
    this.device = device;
    this.cloud = cloud;
    this.urls = urls;
  }

  /** Sends one reading, once. */
  async offer(id: string = String(this.accepted.size + this.unconfirmed.size)): Promise<number> {
    this.unconfirmed.add(id);
    const status = await post(`${this.urls.gateway}/readings`, { id, celsius: 21 });
    assert.ok([0, 202, 503].includes(status), `reading ${id} got ${status}`);
    if (status === 202 && this.unconfirmed.delete(id)) this.accepted.add(id);
    return status;
  }

  /** Takes new readings, and waits until the device has accepted every reading so far. */
  async measure(count: number): Promise<void> {
    await Promise.all(Array.from({ length: count }, () => this.offer()));
    await until("the device accepts the readings", WITHIN_MS, async () => {
      await Promise.all([...this.unconfirmed].map((id) => this.offer(id)));
      return this.unconfirmed.size === 0;
    });
  }

  /** Cuts the power once the device has answered `count` more readings, while others are on their way in and out. */
  async cutPowerAfter(count: number): Promise<void> {
    let left = count;
    const send = async (): Promise<void> => {
      while (left > 0) {
        await this.offer();
        if (--left === 0) await this.device.cutPower();
      }
    };
    await Promise.all(Array.from({ length: BURST }, send));
  }

  async boot(): Promise<void> {
    this.device.powerOn();
    await this.device.printed(/^listening/m);
    await this.measure(1);
  }

  /** A skip ends the node's lease. Without this wait, a quick series of them could cost one run more attempts than real time would. */
  async pass(seconds: number): Promise<void> {
    await until("no attempt is running", WITHIN_MS, async () => (await this.runs({ status: "running" })).length === 0);
    this.device.skip(seconds);
  }

  async checkReadings(): Promise<void> {
    const { keys } = this.cloud;
    await until("every accepted reading arrives", WITHIN_MS, () => [...this.accepted].every((id) => keys.has(id)));
    for (const [id, own] of keys) assert.equal(new Set(own).size, 1, `reading ${id} came with the keys ${own.join(", ")}`);
    assert.equal(new Set([...keys.values()].flat()).size, keys.size, "two readings share a key");
  }

  async openValve(seconds: number): Promise<Valve> {
    const name = `valve-${++this.valveCount}`;
    const earliestMs = (await this.nodeTimeMs()) + seconds * 1_000;
    assert.equal(await post(`${this.urls.gateway}/water`, { valve: name, duration: `${seconds}s` }), 202);
    return { name, earliestMs };
  }

  isClosed({ name }: Valve): boolean {
    return this.device.output.includes(`closed ${name}\n`);
  }

  async checkValve(valve: Valve): Promise<void> {
    await until(`${valve.name} closes`, WITHIN_MS, () => this.isClosed(valve));
    const filter = { job_id: `default:close-valve:${valve.name}`, status: "completed" } as const;
    const run = await until("its run is recorded", WITHIN_MS, async () => (await this.runs(filter))[0]);
    const startedMs = Date.parse(String(run.start_time));
    assert.ok(startedMs >= valve.earliestMs, `${valve.name} closed ${valve.earliestMs - startedMs} ms early`);
  }

  /** Checks that "now" and a short delay mean what they say, by the node's time and by a stopwatch. */
  async checkService(): Promise<void> {
    const beganMs = performance.now();
    await this.checkValve(await this.openValve(1));
    assert.ok(performance.now() - beganMs >= 1_000);
    await this.checkReadings();
  }

  runs(filter: Parameters<Client["executions"]["list"]>[0]): Promise<Execution[]> {
    const client = createClient({ servers: [this.urls.api], token: this.device.adminToken });
    return listed(client.executions, filter).finally(() => client.close());
  }

  /** The time of the node's newest log entry, which a reading has just written. */
  private async nodeTimeMs(): Promise<number> {
    await this.measure(1);
    const headers = { authorization: `Bearer ${this.device.adminToken}`, connection: "close" };
    const metrics = await (await fetch(`${this.urls.api}/metrics`, { headers })).text();
    return Math.round(1_000 * Number(/^pawl_replicated_clock_seconds\S* (.*)/m.exec(metrics)?.[1] ?? assert.fail(metrics)));
  }
}
