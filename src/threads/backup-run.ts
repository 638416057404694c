// One attempt of the backup job, with this node's settings for folders and networks. Every attempt writes a file of its own, so one that
// outlives its node's session does no harm.

import { realpath } from "node:fs/promises";
import { dirname, relative, resolve, sep } from "node:path";
import type { Backend } from "../api/backend.ts";
import { read } from "../api/reading.ts";
import { parseStoreAddress, type S3Access } from "../base/backup-address.ts";
import { BugError, PawlError, messageOf } from "../base/errors.ts";
import { orElse } from "../base/values.ts";
import { readAuthorities } from "../config/authorities.ts";
import type { Config } from "../config/config.ts";
import { BACKUP_SECRET, SYSTEM_NAMESPACE, type BackupPayload } from "../definition/backup-job.ts";
import { lastResultAt } from "../jobs/backups.ts";
import { withStore, type StoreOptions } from "../storage/backups/catalog.ts";
import { UnverifiedError, takeBackup } from "../storage/backups/scheduled.ts";
import type { KnownDigests } from "../storage/backups/sharing.ts";
import { folderBytes } from "../storage/disk/folder-size.ts";
import type { System } from "../system.ts";
import { failedWith, type RunContext, type RunOutcome } from "../worker/executor.ts";
import { Guard } from "../worker/guard.ts";

export type BackupHost = { readonly config: Pick<Config, "node" | "http" | "backup">; readonly system: System; backend(): Backend };

const knownDigests = new WeakMap<BackupHost, KnownDigests>();

export async function runBackup(host: BackupHost, context: RunContext): Promise<RunOutcome> {
  if (context.namespace !== SYSTEM_NAMESPACE) return failedWith("this job type is reserved for `pawl backup schedule`");
  try {
    const address = parseStoreAddress((context.payload as BackupPayload).to);
    if (address.kind === "s3") return await writeToS3(host, context);
    await checkFolder(address.path, host.config.backup?.folders ?? []);
    return await write(host, context, {});
  } catch (error) {
    if (error instanceof BugError) throw error;
    return { ok: false, error: `${host.config.node.id}: ${messageOf(error)}`, ...(error instanceof UnverifiedError && { isFinal: true }) };
  }
}

async function write(host: BackupHost, context: RunContext, options: Partial<StoreOptions>): Promise<RunOutcome> {
  const [{ system, config }, backend, { payload, signal, output, timeoutMs }] = [host, host.backend(), context];
  const { to, keep, bodies, incremental } = payload as BackupPayload;
  const digests: KnownDigests = knownDigests.get(host) ?? new Map();
  knownDigests.set(host, digests);
  const { status, predecessors } = (await read(backend, "itself", { kind: "backups" })).answer;
  const lastResult = status && lastResultAt(status.spec, status.last);
  const { result, warnings } = await withStore(to, { ...options, system, signal }, (store) =>
    takeBackup(store, {
      node: config.node.id,
      keep,
      revision: status?.revision ?? 0,
      last: lastResult && status.last && { node: status.last.node, result: lastResult },
      predecessors,
      system,
      signal,
      incremental: incremental && { timeoutMs, digests },
      // On a slow link, one part can take longer than an API client may pause.
      source: (share) => backend.backup("linearizable", { idleMs: timeoutMs, withoutBodies: bodies === false, share }),
      log: (line) => output.write("log", `${line}\n`),
    }),
  );
  return { ok: true, result: JSON.stringify(result), ...(warnings.length > 0 && { warning: warnings.join("; ") }) };
}

async function writeToS3(host: BackupHost, context: RunContext): Promise<RunOutcome> {
  const { http, backup } = host.config;
  const { endpoint, region } = context.payload as BackupPayload;
  const secret = orElse(() => context.secretOf?.(BACKUP_SECRET), undefined);
  if (secret === undefined) {
    const fix = "store it again with `pawl backup schedule --s3-env FILE`";
    throw new PawlError("unprocessable", `the S3 key is missing, or was encrypted with a different cluster key; ${fix}`);
  }
  const guard = new Guard({
    system: host.system,
    allowAddresses: [...http.allowAddresses, ...(backup?.allowAddresses ?? [])],
    refuseAddresses: http.refuseAddresses,
    ca: http.caFile === undefined ? undefined : readAuthorities(http.caFile),
  });
  const connect: Guard["connect"] = (target, done) =>
    guard.connect(target, (...answer) => {
      if (!(answer[0] instanceof PawlError) || answer[0].code !== "forbidden") return done(...answer);
      const fix = "its address must be in backup.allow_addresses, and not in http.refuse_addresses";
      done(new PawlError("forbidden", `backups may not reach ${target.hostname}: ${fix}`), null);
    });
  try {
    return await write(host, context, {
      endpoint,
      region,
      credentials: JSON.parse(secret) as S3Access["credentials"],
      network: { connect },
      caAdvice: "add its CA to the file in the members' http.ca_file setting",
      expectedBytes: await folderBytes(host.config.node.dataDir),
    });
  } finally {
    guard.close();
  }
}

/** The allowed folder itself must exist. If it is on a share that isn't mounted, creating it would put the backups on the local disk. */
async function checkFolder(path: string, allowed: readonly string[]): Promise<void> {
  const [root] = allowed.filter((folder) => contains(folder, path)).sort((a, b) => b.length - a.length);
  if (root === undefined) throw new PawlError("forbidden", `${path} isn't allowed; add it to backup.folders in the node's settings`);
  const realRoot = await realpath(root).catch((error: unknown) => {
    throw new PawlError("unavailable", `can't open ${root}; create or mount it (${messageOf(error)})`, { cause: error });
  });
  if (!contains(realRoot, await nearestExisting(resolve(path)))) throw new PawlError("forbidden", `${path} links to outside of ${root}`);
}

function contains(folder: string, path: string): boolean {
  return relative(folder, path).split(sep)[0] !== "..";
}

function nearestExisting(path: string): Promise<string> {
  return realpath(path).catch(() => (dirname(path) === path ? path : nearestExisting(dirname(path))));
}
