// Runs Django and PostgreSQL for tests. PAWL_TEST_DJANGO is the folder with PostgreSQL's programs and a `python` that has Django 6,
// psycopg and dateutil.

import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { promisify } from "node:util";
import type { Page } from "../docs/pages.ts";
import { underLoad } from "../support/load.ts";
import { root, temporaryFolder, until } from "../support/processes.ts";
import { rootUser } from "../support/requires.ts";
import { pythonEnv } from "./python.ts";

export type Env = Readonly<Record<string, string>>;
type Database = Readonly<Record<"ENGINE" | "HOST" | "USER" | "NAME", string>>;

export const programs = process.env["PAWL_TEST_DJANGO"] ?? join(root, "dist.tools", "django", "bin");
export const python = join(programs, "python");
export const django = { name: `Django and PostgreSQL in ${programs}`, isMet: existsSync(python) };

export function grantsIn({ text }: Page): string[] {
  return [...text.matchAll(/--grant ([^\s`]+)/g)].map(([, grant = ""]) => grant);
}

export async function run([program = "", ...args]: readonly string[], cwd: string, env: Env = {}, withinMs = 180_000): Promise<string> {
  const options = { cwd, env: { ...pythonEnv, ...env }, timeout: underLoad(withinMs) };
  const { stdout, stderr } = await promisify(execFile)(program, args, options);
  return stdout + stderr;
}

/** Returns the settings for Django. The server listens only on a socket in its folder. */
export async function startPostgres(t: TestContext, ...settings: readonly string[]): Promise<Database> {
  // PostgreSQL refuses to run as root. Unlike a real user, this one can still reach a checkout that only root may read.
  const asUser = rootUser.isMet ? ["unshare", "--map-user=65534", "--map-group=65534"] : [];
  let stop = async (): Promise<unknown> => undefined;
  const folder = temporaryFolder(t, () => stop());
  await run([...asUser, join(programs, "initdb"), "--username=postgres", "--auth=trust", "--encoding=UTF8", "--no-sync", "data"], folder);
  const [program, ...args] = [...asUser, join(programs, "postgres"), "-D", "data", "-F", "-k", folder, "-h", "", ...settings];
  const server = spawn(program, args, { cwd: folder, stdio: "ignore" });
  const exited = once(server, "exit");
  stop = () => {
    server.kill("SIGQUIT");
    return exited;
  };
  await until("PostgreSQL is up", 20_000, () => spawnSync(join(programs, "pg_isready"), ["-h", folder, "-U", "postgres"]).status === 0);
  return { ENGINE: "django.db.backends.postgresql", HOST: folder, USER: "postgres", NAME: "postgres" };
}
