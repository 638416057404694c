// Owns: pg-boss on PostgreSQL, with what its documentation offers for throughput: insert() of many jobs, handlers of whole batches,
// several of them in a process, the next fetch at once while batches come full.

import type { FleetHandler, PaddedPayload } from "./application/driver.ts";
import type { CustomerOrder, OrderQueue } from "./application/orders.ts";
import { inBatches, range } from "./batches.ts";
import { load, versionOf } from "./packages.ts";
import type { Caller, Peer } from "./peer.ts";
import { storeVersion } from "./stores.ts";
import type { Tally } from "./tally.ts";

const BATCH = 5_000;
const PARALLEL = 2;
const PROCESSES = 1;
const FETCHED = 500;
const CONCURRENCY = 4;
/** Its default. */
const POOL = 10;
const FLEET_POOL = 2;
/** The least that it takes. */
const POLL_S = 0.5;

type Payload = { readonly dueAtMs: number };
type Job = { readonly data: Payload };
type Work = {
  readonly batchSize: number;
  readonly localConcurrency: number;
  readonly pollingIntervalSeconds: number;
  readonly notifyPollingIntervalSeconds?: number;
  readonly burstWhenBatchFull: boolean;
};

interface Boss {
  on(event: "error", listener: (error: Error) => void): void;
  start(): Promise<unknown>;
  stop(options: { graceful: boolean; timeout: number }): Promise<void>;
  createQueue(name: string, options?: { notify: boolean }): Promise<unknown>;
  send(name: string, data: unknown, options?: { id: string }): Promise<unknown>;
  insert(name: string, jobs: readonly { data: Payload; startAfter?: Date }[], options: { returnId: boolean }): Promise<unknown>;
  work(name: string, options: Work, handler: (jobs: readonly Job[]) => Promise<void>): Promise<unknown>;
  getDb(): { executeSql(sql: string): Promise<{ rows: { count: string }[] }> };
}

type PgBoss = {
  readonly PgBoss: new (options: Readonly<Record<string, string | number | boolean>>) => Boss;
};

/** By default, a call fails if it waits 10 seconds for a connection, as it can once the database has fallen behind. */
const POOL_WAIT_MS = 120_000;

async function bossOf(at: string, useListenNotify: boolean, max = POOL): Promise<Boss> {
  const { PgBoss } = await load<PgBoss>("pg-boss");
  const boss = new PgBoss({ host: at, user: "pawl", database: "postgres", useListenNotify, max, connectionTimeoutMillis: POOL_WAIT_MS });
  boss.on("error", (error) => process.stderr.write(`pg-boss: ${error.message}\n`));
  await boss.start();
  return boss;
}

async function insert(boss: Boss, queue: string, dueAtMs: readonly number[]): Promise<void> {
  await boss.insert(queue, dueAtMs.map((due) => ({ data: { dueAtMs: due }, startAfter: new Date(due) })), { returnId: false });
}

class PgBossCaller implements Caller {
  private readonly boss: Boss;

  constructor(boss: Boss) {
    this.boss = boss;
  }

  async submit(count: number, dueAtMs: (at: number) => number): Promise<void> {
    await inBatches(count, BATCH, PARALLEL, (from, to) => insert(this.boss, "once", range(from, to, dueAtMs)));
  }

  async tick(count: number): Promise<void> {
    const firstMs = Date.now() + 1_000;
    await inBatches(count, BATCH, 1, (from, to) => insert(this.boss, "tick", range(from, to, (at) => firstMs + ((at * 617) % 1_000))));
  }

  enqueue(payload: PaddedPayload): Promise<unknown> {
    return this.boss.send("once", payload);
  }

  enqueueMany(payloads: readonly PaddedPayload[]): Promise<unknown> {
    return this.boss.insert("once", payloads.map((data) => ({ data })), { returnId: false });
  }

  async remaining(): Promise<number> {
    const left = "select count(*) from pgboss.job where name in ('once', 'tick') and state < 'completed'";
    const { rows } = await this.boss.getDb().executeSql(left);
    return Number(rows[0]?.count);
  }

  close(): Promise<void> {
    return this.boss.stop({ graceful: true, timeout: 1_000 });
  }
}

export function pgBoss(): Peer {
  return {
    facts: {
      name: "pg-boss",
      versions: `${versionOf("pg-boss")}, ${storeVersion("postgres")}`,
      durability: "PostgreSQL's defaults: fsync on, synchronous_commit on; one copy",
      bulk: `insert of ${BATCH} jobs, ${PARALLEL} in flight`,
      handling: `${PROCESSES} process, ${CONCURRENCY} workers, batches of ${FETCHED}, burstWhenBatchFull, poll ${POLL_S} s; row A: NOTIFY`,
      ticking: "the handler inserts successors due a second later, because its schedules fire at most once a minute",
    },
    store: "postgres",
    processes: PROCESSES,
    async open(at: string, forLatency = false): Promise<Caller> {
      const boss = await bossOf(at, false);
      await boss.createQueue("once", { notify: forLatency });
      await boss.createQueue("tick");
      return new PgBossCaller(boss);
    },
    async handle(at: string, tally: Pick<Tally, "note">, forLatency = false): Promise<() => Promise<void>> {
      const boss = await bossOf(at, forLatency);
      const options = { batchSize: FETCHED, localConcurrency: CONCURRENCY, pollingIntervalSeconds: POLL_S, burstWhenBatchFull: true };
      await boss.work("once", { ...options, notifyPollingIntervalSeconds: POLL_S }, async (jobs) => {
        for (const { data } of jobs) tally.note(data.dueAtMs);
      });
      await boss.work("tick", options, async (jobs) => {
        for (const { data } of jobs) tally.note(data.dueAtMs);
        await insert(boss, "tick", jobs.map(({ data }) => data.dueAtMs + 1_000));
      });
      return () => boss.stop({ graceful: true, timeout: 1_000 });
    },
    async join(at: string, slots: number, run: FleetHandler): Promise<void> {
      const boss = await bossOf(at, true, FLEET_POOL);
      const options = { batchSize: slots, localConcurrency: 1, pollingIntervalSeconds: POLL_S, burstWhenBatchFull: true };
      await boss.work("once", options, async (jobs) => void (await Promise.all(jobs.map(({ data }) => run(data as PaddedPayload)))));
    },
    orders,
    retriesQuickly: false,
  };
}

async function orders(at: string): Promise<OrderQueue> {
  const caller = await bossOf(at, false);
  const polling = { pollingIntervalSeconds: POLL_S, notifyPollingIntervalSeconds: POLL_S, burstWhenBatchFull: true };
  return {
    enqueue: (order) => caller.send("once", order, { id: order.key }),
    async join(slots, run) {
      const boss = await bossOf(at, true, FLEET_POOL);
      await boss.work("once", { batchSize: slots, localConcurrency: 1, ...polling }, async (jobs: readonly { data: unknown }[]) => {
        await Promise.all(jobs.map(({ data }) => run(data as CustomerOrder, 1)));
      });
    },
  };
}
