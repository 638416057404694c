// Owns: `pawl backup`: a backup of a running cluster in a file, and the check of such a file. Its form is src/storage/copies/backup.ts's.

import { existsSync } from "node:fs";
import type { Command } from "commander";
import { hasScheme } from "../../base/backup-address.ts";
import { PawlError } from "../../base/errors.ts";
import { shellQuote } from "../../base/values.ts";
import { ACCEPT_DAMAGE } from "../../config/damage-advice.ts";
import type { BackupSource, BackupSummary } from "../../offline.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { addS3Options, type S3Flags } from "../flags/s3.ts";
import { output, plain } from "../output.ts";
import type { Sink } from "../output.ts";
import { makeOutputPrivate } from "../auth/private-file.ts";
import { inWords, progress } from "../progress.ts";
import { addBackupSchedule } from "./backup-schedule.ts";

type BackupOptions = GlobalOptions & S3Flags & { readonly stale?: boolean; readonly withoutBodies?: boolean };

export function addBackup(program: Command, context: Context): void {
  const backup = program
    .command("backup [file]")
    .description("write a backup, without history, to a new file or to - (standard output)")
    .option("--stale", "back up one node, even without a majority; recent changes may be missing")
    .option("--without-bodies", "leave out the payloads and results of finished one-off jobs")
    .action((file: string | undefined, _: unknown, command: Command) => save(file, command.optsWithGlobals<GlobalOptions>(), context));
  addS3Options(backup.command("ls"))
    .argument("[address]", "a folder or s3://BUCKET/PREFIX; by default, where the cluster's schedule writes")
    .description("list scheduled backups, newest first")
    .action((address: string | undefined, _: unknown, command: Command) => list(address, command.optsWithGlobals(), context));
  addS3Options(backup.command("verify"))
    .argument("<file>", "a path, an S3 address, or - for standard input; end it with /latest for the newest scheduled backup there")
    .description("check a backup for damage, without a server")
    .action((file: string, _: unknown, command: Command) => verify(file, command.optsWithGlobals<GlobalOptions>(), context));
  addBackupSchedule(backup, context);
}

async function save(file: string | undefined, options: BackupOptions, context: Context): Promise<void> {
  if (file === undefined) throw new PawlError("config", "name the file to write: pawl backup FILE");
  if (hasScheme(file)) throw new PawlError("config", "`pawl backup` writes a local file; to back up to S3, use `pawl backup schedule`");
  const { passBackup, saveBackup } = await import("../../offline.ts");
  if (file === "-") {
    const { io } = context;
    if (io.stdout.isTTY === true) throw new PawlError("config", "can't write a backup to a terminal; use pawl backup - > FILE");
    makeOutputPrivate(io);
    const source = await download(options, context);
    const summary = await passBackup(source, (bytes) => written(io.stdout, bytes));
    // Standard output is the backup.
    return tell("the backup", summary, options, { ...context, out: output({ ...io, stdout: io.stderr }) });
  }
  const shown = progress(context.io, "backup");
  const source = await download(options, context);
  tell(file, await saveBackup(file, source, shown.at).finally(shown.end), options, context);
}

async function download(options: BackupOptions, context: Context): Promise<AsyncIterable<Uint8Array>> {
  const isStale = options.stale === true;
  const bodies = options.withoutBodies === true && { bodies: false };
  try {
    const source = await context.connect(options).cluster.backup({ ...(isStale && { consistency: "stale" }), ...bodies });
    if (isStale && options.json !== true) context.io.stderr.write("warning: this is one node's data, so recent changes may be missing\n");
    return source;
  } catch (error) {
    if (!(error instanceof PawlError) || error.code !== "no_quorum") throw error;
    const next = "to save what one node knows, use --stale with the admin token";
    throw new PawlError(error.code, `no backup was taken, because no node that answered has a majority; ${next}`, { cause: error });
  }
}

async function list(named: string | undefined, options: BackupOptions, context: Context): Promise<void> {
  const { io, out } = context;
  const { listBackups } = await import("../../offline.ts");
  const { inStore, noBackupsIn } = await import("../operations/stored-backups.ts");
  const { address, flags } = named === undefined ? await scheduledStore(options, context) : { address: named, flags: options };
  const backups = (await inStore(address, flags, io, listBackups)).map(({ location, bytes, clusterId, takenAtMs }) => {
    return { file: location, bytes, cluster_id: clusterId, taken_at: new Date(takenAtMs).toISOString() };
  });
  if (options.json) return out.json(backups);
  if (backups.length === 0) return out.line(plain(await noBackupsIn(address, flags, io)));
  out.table(["AS OF", "SIZE", "FILE"], backups.map(({ file, bytes, taken_at: at }) => [out.time(at), inWords(bytes), plain(file)]));
}

/** The cluster supplies the address, but never its S3 key. */
async function scheduledStore(options: BackupOptions, context: Context): Promise<{ readonly address: string; readonly flags: S3Flags }> {
  const byName = "name the folder or bucket: pawl backup ls ADDRESS";
  const ask = async () => context.connect(options).backups.get({ consistency: "stale" });
  const schedule = await ask().catch((error: unknown) => {
    throw error instanceof PawlError ? new PawlError(error.code, `${error.message}. Without the cluster, ${byName}`) : error;
  });
  if (schedule.to === undefined) throw new PawlError("not_found", `no backups are scheduled; ${byName}`);
  const { to, endpoint, region, last_backup: last } = schedule;
  // A folder of the same name on this machine may be a different one.
  if (!hasScheme(to) && !existsSync(last?.location ?? to)) {
    const there = `run \`sudo pawl backup ls ${shellQuote(to)}\` on ${last?.node_id ?? "a member"}`;
    throw new PawlError("not_found", `the last backup in ${to} isn't visible from here; ${there}`);
  }
  return { address: to, flags: { endpoint, region, ...options } };
}

async function verify(file: string, options: BackupOptions, context: Context): Promise<void> {
  const { lostObjects, refuseLost, verifyBackup, verifyPassing } = await import("../../offline.ts");
  const { withBackup } = await import("../operations/stored-backups.ts");
  const { io } = context;
  const { at, end } = progress(io, "verifying");
  if (file === "-") {
    const summary = await verifyPassing("on standard input", io.input(), at).finally(end);
    if (summary.header.objects?.length) throw new PawlError("config", "an incremental backup needs the files beside it, so give its path");
    return tell("the backup", summary, options, context);
  }
  const check = async (source: BackupSource): Promise<BackupSummary> => {
    const summary = await verifyBackup(source, at);
    refuseLost(await lostObjects(source, summary.header.objects ?? [], (bytes) => at(summary.fileBytes + bytes)));
    return summary;
  };
  await withBackup(file, options, io, async (source, name) => tell(name, await check(source).finally(end), options, context));
}

function written(sink: Sink, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => void sink.write(bytes, (error) => (error ? reject(error) : resolve())));
}

function tell(file: string, summary: BackupSummary, { json }: GlobalOptions, { out }: Context): void {
  const { header, end, fileBytes, rowsDiffer, unchecked } = summary;
  if (rowsDiffer) {
    const what = `${file} isn't intact: the node that took it had missing, extra or stale rows`;
    throw new PawlError("quarantined", `${what}. Use another backup, or restore this one with ${ACCEPT_DAMAGE}`);
  }
  const { cluster, clusterId, version } = header;
  const taken = new Date(header.takenAtMs).toISOString();
  const facts = { file, bytes: fileBytes, cluster, cluster_id: clusterId, index: end.index, taken_at: taken, version };
  const shared = header.objects?.reduce((sum, { bytes }) => sum + bytes, 0);
  const more = { ...(header.withoutBodies && { bodies: false }), ...(unchecked && { rows_checked: false }), shared_bytes: shared };
  if (json) return out.json({ ...facts, ...more });
  const size = `${inWords(fileBytes)}${shared === undefined ? "" : ` and ${inWords(shared)} of shared bodies`}`;
  const at = `${out.time(taken)}${header.withoutBodies ? ", without the bodies of finished jobs" : ""}`;
  const verdict = unchecked === undefined ? "is intact" : "has the right checksums";
  out.line(`${file} ${verdict}: ${size}, cluster ${cluster} (${clusterId}) as of index ${end.index}, ${at}`);
  if (unchecked !== undefined) out.line(`The sum of its rows wasn't checked: ${unchecked}. Set TMPDIR to another folder.`);
}
