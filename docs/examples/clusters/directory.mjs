// The one place that says which cluster each customer is on. In your application, these are two tables of its own database.

import { DatabaseSync } from "node:sqlite";

export class Directory {
  #db;

  constructor(file) {
    this.#db = new DatabaseSync(file);
    this.#db.exec(`
      PRAGMA busy_timeout = 5000;
      CREATE TABLE IF NOT EXISTS clusters (name TEXT PRIMARY KEY, entry TEXT NOT NULL);
      CREATE TABLE IF NOT EXISTS customers (name TEXT PRIMARY KEY, entry TEXT NOT NULL)`);
  }

  /** Returns { name, servers, adminTokenFile, workerToken }. */
  cluster(name) {
    return this.#get("clusters", name) ?? fail(`there is no cluster ${name}`);
  }

  /** Returns { home, former, move }, or undefined. `home` and each of `former` is { cluster, servers, tokenName, token }. */
  customer(name) {
    return this.#get("customers", name);
  }

  /** Lists the clusters, the one with the fewest customers first. */
  clusters() {
    const count = "SELECT count(*) FROM customers WHERE customers.entry ->> '$.home.cluster' = clusters.name";
    return this.#db.prepare(`SELECT name, (${count}) AS customers FROM clusters ORDER BY customers, name`).all();
  }

  /** Both return false if the name is taken. */
  addCluster(entry) {
    return this.#insert("clusters", entry.name, entry);
  }

  addCustomer(name, entry) {
    return this.#insert("customers", name, entry);
  }

  /** Fails if somebody else has changed the entry since it was read. */
  replaceCustomer(name, before, after) {
    const update = this.#db.prepare("UPDATE customers SET entry = ? WHERE name = ? AND entry = ?");
    const { changes } = update.run(JSON.stringify(after), name, JSON.stringify(before));
    return changes === 1 ? after : fail(`somebody else is moving ${name}`);
  }

  close() {
    this.#db.close();
  }

  #get(table, name) {
    const row = this.#db.prepare(`SELECT entry FROM ${table} WHERE name = ?`).get(name);
    return row && JSON.parse(row.entry);
  }

  #insert(table, name, entry) {
    return this.#db.prepare(`INSERT OR IGNORE INTO ${table} VALUES (?, ?)`).run(name, JSON.stringify(entry)).changes === 1;
  }
}

export function fail(message) {
  throw new Error(message);
}
