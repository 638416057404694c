// Runs the outbox's SQL on PostgreSQL, MySQL and SQLite. Drivers are recognized by their methods. The Python library's outbox sender uses
// the same locks, so only one sender works at a time, whatever its language.

import { isObject } from "../base/values.ts";
import { invalid } from "./errors.ts";
import type { OutboxDatabase, SqlConnection, SqliteDatabase } from "./types.ts";

/** Runs a statement whose placeholders are "?", and returns its rows. */
export type RunSql = (sql: string, ...values: string[]) => Promise<readonly Readonly<Record<string, unknown>>[]>;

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

const isSqlite = (value: unknown): value is SqliteDatabase => has(value, "prepare") && has(value, "exec");
const isPool = (value: unknown): boolean => has(value, "getConnection") || has(value, "idleCount");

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
    throw invalid("transaction", "expected a connection from pg, mysql2/promise or SQLite, or a function that inserts the row");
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
  throw invalid("database", "expected a pool from pg or mysql2/promise, or a SQLite database");
}

/** Runs `work` in a transaction that keeps other senders out. */
export async function withSenderLock<T>(database: OutboxDatabase, work: (sql: RunSql) => Promise<T>): Promise<T> {
  if (isSqlite(database)) return work(outsideTransactions(database));
  const isMysql = "getConnection" in database;
  const connection = (await (isMysql ? database.getConnection() : database.connect())) as Pooled;
  // Without a listener, a connection that breaks between two queries would crash the process. The next query reports it.
  const ignore = (): void => undefined;
  connection.on?.("error", ignore);
  try {
    const sql = sqlOn(connection);
    const lock = isMysql ? await mysqlLockName(sql) : undefined;
    await (lock === undefined ? lockPostgres(sql) : lockMysql(sql, lock));
    const result = await work(sql);
    await sql("COMMIT");
    if (lock !== undefined) await sql("DO RELEASE_LOCK(?)", lock);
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

async function lockPostgres(sql: RunSql): Promise<void> {
  await sql("BEGIN ISOLATION LEVEL READ COMMITTED");
  await sql("SELECT pg_advisory_xact_lock('pawl_outbox'::regclass::oid::bigint)");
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
  const [row] = await sql("SELECT GET_LOCK(?, 60) AS held", name);
  if (Number(row?.["held"]) !== 1) throw new Error("another sender has held the outbox for a minute");
  await sql("SET TRANSACTION ISOLATION LEVEL READ COMMITTED");
  await sql("BEGIN");
}

/**
 * Refuses to run SQL while a transaction is open. That happens if the application shares its connection with the outbox sender, which could
 * then send rows that are later rolled back.
 */
function outsideTransactions(database: SqliteDatabase & { isTransaction?: boolean; inTransaction?: boolean }): RunSql {
  return async (...statement) => {
    if (database.isTransaction ?? database.inTransaction)
      throw invalid("database", "has a transaction open; give the sender its own connection");
    return sqlOn(database)(...statement);
  };
}
