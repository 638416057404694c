// Finds the backup that a command names: a file, an S3 object, or STORE/latest. `latest` never guesses: if the store has backups of rival
// clusters, or the newest one is damaged, the user must choose.

import { existsSync, statSync } from "node:fs";
import { basename, dirname } from "node:path";
import { hasScheme, parseStoreAddress } from "../../base/backup-address.ts";
import { PawlError } from "../../base/errors.ts";
import { orElse } from "../../base/values.ts";
import { isSuccession, listBackups, matchesName, sourceIn, withStore, type BackupSource, type BackupStore } from "../../offline.ts";
import { s3AccessOf, type S3Flags } from "../flags/s3.ts";
import type { Io } from "../output.ts";

type Use<T> = (source: BackupSource, location: string) => Promise<T>;

const LATEST = "latest";

export async function inStore<T>(
  address: string,
  flags: S3Flags,
  { env, system }: Io,
  use: (store: BackupStore) => Promise<T>,
): Promise<T> {
  if (parseStoreAddress(address).kind === "folder") return withStore(address, { system }, use);
  const access = s3AccessOf(flags, env);
  if (access.credentials === undefined) {
    const where = flags.s3Env ?? "the environment, or in a file that you name with --s3-env";
    throw new PawlError("config", `to read ${address}, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in ${where}`);
  }
  const { allAuthorities } = await import("../../base/outgoing-http.ts");
  return withStore(address, { ...access, system, network: { tls: { ca: allAuthorities(undefined) } } }, use);
}

export async function withBackup<T>(text: string, flags: S3Flags, io: Io, use: Use<T>): Promise<T> {
  const name = basename(text);
  const address = hasScheme(text) ? parseStoreAddress(text) : undefined;
  const hint = `for the newest backup there, use ${text.replace(/\/+$/, "")}/${LATEST}`;
  const isStore = address?.kind === "s3" ? address.prefix === "" || text.endsWith("/") : orElse(() => statSync(text).isDirectory(), false);
  if (isStore) throw new PawlError("config", `${text} isn't a file; ${hint}`);
  if (address === undefined && (name !== LATEST || existsSync(text))) return use(text, text);
  return inStore(dirname(text), flags, io, async (store) => {
    if (name === LATEST) return useLatest(store, use);
    return use(sourceIn(store, name), text).catch((error: unknown) => {
      const isPrefix = error instanceof PawlError && ["not_found", "quarantined"].includes(error.code) && !name.includes(".");
      throw isPrefix ? new PawlError(error.code, `${error.message.split(";", 1)[0]}; ${hint}`, { cause: error }) : error;
    });
  });
}

async function useLatest<T>(store: BackupStore, use: Use<T>): Promise<T> {
  const backups = await listBackups(store);
  const [newest, previous] = backups;
  const address = store.locationOf("");
  if (newest === undefined) throw new PawlError("not_found", `${address} has no scheduled backups; check the address, or name a file`);
  const choices = backups.filter(({ clusterId }, at) => clusterId !== backups[at - 1]?.clusterId).map(({ location }) => location);
  if (choices.length > 1 && !(await isSuccession(store, backups))) {
    const why = `${address} has backups of ${choices.length} cluster ids, and none clearly replaced the others, so name a file`;
    throw new PawlError("conflict", `${why}. The latest of each, newest first: ${choices.join(" ")}`);
  }
  try {
    if (await matchesName(store, newest)) return await use(sourceIn(store, newest.name), newest.location);
    throw new PawlError("quarantined", `${newest.location} is damaged, or isn't the backup that its name says`);
  } catch (error) {
    if (!(error instanceof PawlError) || error.code !== "quarantined" || previous === undefined) throw error;
    throw new PawlError(error.code, `${error.message}. The one before it is ${previous.location}`, { cause: error });
  }
}
