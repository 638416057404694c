// What the application calls. Each process keeps its own copy of the directory's entries, which may be outdated. That is safe, because a
// move revokes the token in the old entry: the old cluster then refuses the call, and the process reads the entry again.

import { setTimeout as wait } from "node:timers/promises";
import { connect } from "pawl/jobs";
import { fail } from "./directory.mjs";

const MOVE_WAIT_MS = 30_000;
const MOVE_POLL_MS = 250;

export class Customers {
  #directory;
  #entries = new Map();
  #connections = new Map();

  constructor(directory) {
    this.#directory = directory;
  }

  /** Resolves with the job's id. The key is required, since it is what makes a call safe to repeat on another cluster. */
  enqueue(customer, job, payload, options) {
    return this.withJob(customer, job, options?.key, async (pawl, id, isHome) => {
      return isHome ? (await pawl.enqueue(job, payload, options)).id : id;
    });
  }

  /** Creates or changes a cron schedule. Unlike one-off jobs, schedules move with their customer. */
  schedule(customer, job, payload, { key, cron, ...settings }) {
    if (key === undefined || cron === undefined) fail("a schedule needs a key and a cron expression");
    return this.#withEntry(customer, ({ home }) => this.#connect(customer, home).set(job, payload, { ...settings, key, cron }));
  }

  /** Calls `use(pawl, id, isHome)` with the cluster that has this one-off job, or else with the customer's home. */
  withJob(customer, job, key, use) {
    if (key === undefined) fail("a job needs a key");
    return this.#withEntry(customer, async ({ home, former }) => {
      const id = await this.#connect(customer, home).idOf(job, key);
      // Nobody can add keys to a former home, so this answer can't change before the call at the new one.
      for (const place of former) {
        const pawl = this.#connect(customer, place);
        if (await hasJob(pawl, id)) return use(pawl, id, false);
      }
      return use(this.#connect(customer, home), id, true);
    });
  }

  async close() {
    await Promise.all([...this.#connections.values()].map((pawl) => pawl.close()));
  }

  async #withEntry(customer, use) {
    const untilMs = Date.now() + MOVE_WAIT_MS;
    let entry = this.#entries.get(customer) ?? this.#read(customer);
    for (;;) {
      try {
        return await use(entry);
      } catch (error) {
        if (error.code !== "unauthorized") throw error;
        const refused = entry.home.token;
        while ((entry = this.#read(customer)).home.token === refused) {
          if (Date.now() > untilMs) throw new Error(`${customer}'s token is refused; if a move broke off, repeat it`, { cause: error });
          await wait(MOVE_POLL_MS);
        }
      }
    }
  }

  #read(customer) {
    const entry = this.#directory.customer(customer) ?? fail(`there is no customer ${customer}`);
    this.#entries.set(customer, entry);
    return entry;
  }

  #connect(customer, { servers, token }) {
    if (!this.#connections.has(token)) this.#connections.set(token, connect({ servers, token, namespace: customer }));
    return this.#connections.get(token);
  }
}

async function hasJob(pawl, id) {
  try {
    await pawl.status(id);
    return true;
  } catch (error) {
    if (error.code === "not_found") return false;
    throw error;
  }
}
