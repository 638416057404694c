// Runs the outbox's SQL on PostgreSQL, MySQL and SQLite. Drivers are recognized by their methods. The Python library's outbox sender uses
// the same locks, so only one sender works at a time, whatever its language. Every wait for the database has a deadline, and a lock
// expires if its holder goes silent.

import { pause } from "../../base/pause.ts";
import { isObject } from "../../base/values.ts";
import { libraryLimits } from "../../limits/library.ts";
import type { System } from "../../system.ts";
import { invalid } from "../errors.ts";
import type { OutboxDatabase, SqlConnection, SqliteDatabase } from "../types.ts";

/** Runs a statement whose placeholders are "?", and returns its rows. */
export type RunSql = (sql: string, ...values: string[]) => Promise<readonly Readonly<Record<string, unknown>>[]>;

export type SenderLock = {
  readonly sql: RunSql;
  /** Keeps the lock alive during `work`, and doesn't begin it if the lock has expired. */
  readonly whileHeld: <T>(work: () => Promise<T>) => Promise<T>;
};

type Rows = Awaited<ReturnType<RunSql>>;
type Pooled = SqlConnection & {
  release(isBroken?: boolean): void;
  destroy?(): void;
  on?(event: "error", listener: () => void): void;
  off?(event: "error", listener: () => void): void;
};

/** MySQL's error numbers for a function that doesn't exist. Users who aren't allowed to run stored functions get 1370. */
const NO_SUCH_FUNCTION: readonly unknown[] = [1305, 1370];

function has(value: unknown, name: string): boolean {
  return isObject(value) && name in value;
}

/** The package sqlite3 has these methods too, but only queues its statements. */
const isSqlite = (value: unknown): value is SqliteDatabase => has(value, "prepare") && has(value, "exec") && !has(value, "parallelize");
const isPool = (value: unknown): boolean => has(value, "getConnection") || has(value, "idleCount");

/** Only SQLite's drivers tell. */
export function hasOpenTransaction(database: unknown): boolean {
  return isSqlite(database) && (Reflect.get(database, "isTransaction") ?? Reflect.get(database, "inTransaction")) === true;
}

/** TypeORM's DataSource and its global EntityManager run each query on any connection of their pool. */
export function isOrmPool(value: unknown): boolean {
  if (!isObject(value)) return false;
  return (
    has(value, "createQueryRunner") || (has(value, "getRepository") && has(value, "transaction") && value["queryRunner"] === undefined)
  );
}

/** Awaiting a query builder of Kysely or TypeORM doesn't run it. Connections and transactions can have an `execute` too. */
export function isBuilder(value: unknown): boolean {
  return isObject(value) && typeof value["execute"] === "function" && !["then", "query", "transaction"].some((name) => has(value, name));
}

export function sqlOn(connection: SqlConnection | SqliteDatabase): RunSql {
  if (isSqlite(connection)) {
    return async (sql, ...values) => connection.prepare(sql)[sql.startsWith("SELECT") ? "all" : "run"](...(values as never[])) as Rows;
  }
  if (isPool(connection)) throw invalid("transaction", "a pool would insert the row outside your transaction; pass the connection");
  // Reject mysql2's callback API, because its query errors would go unnoticed. It is the only driver with a promise() method.
  if (typeof connection?.query !== "function" || has(connection, "promise")) {
    throw invalid(
      "transaction",
      "expected a connection from pg, mysql2/promise, better-sqlite3 or node:sqlite, or a function that inserts the row",
    );
  }
  if (has(connection, "execute")) return async (sql, ...values) => ((await connection.query(sql, values)) as [Rows])[0];
  return async (sql, ...values) => {
    let count = 0;
    const numbered = sql.replaceAll("?", () => `$${++count}`);
    return ((await connection.query(numbered, values)) as { rows: Rows }).rows;
  };
}

export function checkDatabase(database: OutboxDatabase): void {
  if (isSqlite(database) || (isPool(database) && !has(database, "promise"))) return;
  throw invalid("database", "expected a pool from pg or mysql2/promise, or a database from better-sqlite3 or node:sqlite");
}

/** A pool of pg ends the process if an idle connection breaks and nobody listens. It opens another by itself. */
export function ignoreIdleErrors(database: OutboxDatabase): void {
  const pool = database as Pick<Pooled, "on" | "off">;
  if (!has(database, "idleCount")) return;
  pool.off?.("error", ignore);
  pool.on?.("error", ignore);
}

function ignore(): void {}

/** Runs `work` in a transaction that keeps other senders out. */
export async function withSenderLock<T>(
  database: OutboxDatabase,
  system: System,
  stop: AbortSignal,
  work: (lock: SenderLock) => Promise<T>,
): Promise<T> {
  if (isSqlite(database)) return work({ sql: outsideTransactions(database), whileHeld: (send) => send() });
  const isMysql = "getConnection" in database;
  const connecting = (isMysql ? database.getConnection() : database.connect()) as Promise<Pooled>;
  const connection = await inTime(connecting, system, stop).catch((error: unknown) => {
    connecting.then((late) => late.release(), ignore);
    throw error;
  });
  // Without a listener, a connection that breaks between two queries would crash the process. The next query reports it.
  connection.on?.("error", ignore);
  try {
    const unbounded = sqlOn(connection);
    const sql: RunSql = (...statement) => inTime(unbounded(...statement), system, stop);
    const lock = isMysql ? await mysqlLockName(sql) : undefined;
    await (lock === undefined ? lockPostgres(sql) : lockMysql(sql, lock));
    const result = await work({ sql, whileHeld: keeperOf(sql, system) });
    await sql("COMMIT");
    if (lock !== undefined) await sql("SET @pawl_released = RELEASE_LOCK(?), SESSION wait_timeout = @pawl_wait_timeout", lock);
    connection.off?.("error", ignore);
    connection.release();
    return result;
  } catch (error) {
    // Closing the connection ends its transaction and frees its lock.
    if (isMysql) connection.destroy?.();
    else connection.release(true);
    throw error;
  }
}

/** After a stop, the database gets only a moment to finish. */
async function inTime<T>(waiting: Promise<T>, system: System, stop: AbortSignal): Promise<T> {
  const done = new AbortController();
  const late = async (): Promise<never> => {
    const stopWaiting = (): void => early.abort();
    const early = new AbortController();
    for (const signal of [stop, done.signal]) signal.addEventListener("abort", stopWaiting);
    if (!stop.aborted) await pause(system, libraryLimits.outboxQueryMs, early.signal);
    stop.removeEventListener("abort", stopWaiting);
    if (stop.aborted) await pause(system, libraryLimits.outboxStopMs, done.signal);
    throw new Error("the database doesn't respond, or another sender holds the outbox");
  };
  return Promise.race([waiting, late()]).finally(() => done.abort());
}

function keeperOf(sql: RunSql, system: System): SenderLock["whileHeld"] {
  let heldAtMs = system.monotonicMs();
  const renew = async (): Promise<void> => {
    if (system.monotonicMs() - heldAtMs < libraryLimits.outboxRenewMs) return;
    heldAtMs = system.monotonicMs();
    await sql("SELECT 1");
  };
  return async (work) => {
    await renew();
    const done = new AbortController();
    const working = work().finally(() => done.abort());
    const renewing = async (): Promise<void> => {
      for (; !done.signal.aborted; await renew()) await pause(system, libraryLimits.outboxRenewMs, done.signal);
    };
    // Even if the lock is lost, the next round must not begin beside requests of this one.
    const [, renewal] = await Promise.allSettled([working, renewing()]);
    if (renewal.status === "rejected") throw renewal.reason;
    return working;
  };
}

async function lockPostgres(sql: RunSql): Promise<void> {
  await sql("BEGIN ISOLATION LEVEL READ COMMITTED");
  const expiry = `set_config('idle_in_transaction_session_timeout', '${libraryLimits.outboxLockMs}', true)`;
  await sql(`SELECT ${expiry}, pg_advisory_xact_lock('pawl_outbox'::regclass::oid::bigint)`);
}

/** Derives the lock's name from a hash of the database's name. Falls back to SHA2(), because recent versions of MySQL have no MD5(). */
async function mysqlLockName(sql: RunSql): Promise<string> {
  const [row] = await sql("SELECT MD5(DATABASE()) AS hash").catch((error: unknown) => {
    if (!isObject(error) || !NO_SUCH_FUNCTION.includes(error["errno"])) throw error;
    return sql("SELECT LEFT(SHA2(DATABASE(), 256), 32) AS hash");
  });
  return `pawl_outbox.${String(row?.["hash"])}`;
}

async function lockMysql(sql: RunSql, name: string): Promise<void> {
  await sql(`SET @pawl_wait_timeout = @@wait_timeout, SESSION wait_timeout = ${libraryLimits.outboxLockMs / 1_000}`);
  const [row] = await sql(`SELECT GET_LOCK(?, ${libraryLimits.outboxQueryMs / 1_000}) AS held`, name);
  if (Number(row?.["held"]) !== 1) throw new Error("another sender holds the outbox");
  await sql("SET TRANSACTION ISOLATION LEVEL READ COMMITTED");
  await sql("BEGIN");
}

/**
 * Refuses to run SQL while a transaction is open. That happens if the application shares its connection with the outbox sender, which could
 * then send rows that are later rolled back.
 */
function outsideTransactions(database: SqliteDatabase): RunSql {
  return async (...statement) => {
    if (hasOpenTransaction(database)) throw invalid("database", "has a transaction open; give the sender its own connection");
    return sqlOn(database)(...statement);
  };
}
