// `pawl backup schedule`: sets, shows and turns off scheduled backups. Every change is tried out with a real backup.

import { Option, type Command } from "commander";
import { parseStoreAddress } from "../../base/backup-address.ts";
import { PawlError } from "../../base/errors.ts";
import type { BackupSchedule, Client, Execution, NewBackupSchedule } from "../../client/index.ts";
import { BACKUP_JOB, type BackupResult } from "../../definition/backup-job.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { isoOfInterval, isoOfTyped, typedDuration } from "../durations.ts";
import { exitCodeOf, exitCodes } from "../exitcodes.ts";
import { addS3Options, s3AccessOf, type S3Flags } from "../flags/s3.ts";
import { counted, plain } from "../output.ts";
import { inWords } from "../progress.ts";
import { withTimes } from "../format/timestamps.ts";

const settingFlags = [
  "to",
  "every",
  "cron",
  "tz",
  "keep",
  "bodies",
  "incremental",
  "node",
  "timeout",
  "endpoint",
  "region",
  "s3Env",
] as const;

type ScheduleFlags = GlobalOptions &
  S3Flags & { readonly [Name in (typeof settingFlags)[number]]?: string } & {
    readonly now?: true;
    readonly resume?: true;
    readonly off?: true;
    readonly wait: string;
  };

const EXAMPLE = "pawl backup schedule --every 6h --to s3://BUCKET/FOLDER";
const examples = `
Examples:
  pawl backup schedule --every 6h --keep 14 --to s3://ops/pawl
  pawl backup schedule --cron '0 3 * * *' --to /var/backups/pawl
  pawl backup schedule --keep 30       changes one setting
  pawl backup schedule                 shows the schedule and the last backup`;
const KEY_ADVICE = `Backups don't contain the cluster key, and a restore needs it to read your secrets.
If you haven't yet, copy cluster.key from a member's data directory to a safe place away from the backups, such as a password manager.`;
const SHARING_ADVICE = `These backups need the folder shared-bodies/ beside them, so exclude it from rules that archive files.
If a file in it is lost, every backup that shares it lacks those bodies. \`pawl restore --give-up-bodies\` restores the rest.`;

export function addBackupSchedule(backup: Command, context: Context): void {
  const command = backup
    .command("schedule")
    .description("have the cluster take backups on a schedule, or show how they are going")
    .option("--to <address>", "s3://BUCKET/FOLDER, or a folder that the members' backup.folders setting allows")
    .addOption(new Option("--every <duration>", "how often, like 6h").conflicts("cron"))
    .option("--cron <expression>", "when, like '0 3 * * *'")
    .option("--tz <zone>", "the time zone of --cron; UTC by default")
    .addOption(new Option("--bodies <yes|no>", "whether backups have the bodies of finished jobs; yes by default").choices(["yes", "no"]))
    .addOption(new Option("--incremental <yes|no>", "whether backups share those bodies; no by default").choices(["yes", "no"]))
    .option("--keep <n>", `how many backups to keep; ${limits.backupKeepDefault} by default`)
    .option("--node <member>", "take backups only on this member; '' for any member, the default")
    .option("--timeout <duration>", "the time limit for each attempt; 1h by default");
  addS3Options(command);
  command
    .option("--now", "take a backup now")
    .option("--resume", "resume the schedule after a restore or pause, and take a backup")
    .addOption(new Option("--off", "delete the schedule and its S3 key, but no backups").conflicts([...settingFlags, "now", "resume"]))
    .option("--wait <duration>", "how long to wait for the backup", "15m")
    .addHelpText("after", examples)
    .action((flags: ScheduleFlags) => schedule(flags, context));
}

async function schedule(flags: ScheduleFlags, context: Context): Promise<void> {
  const { out } = context;
  const waitMs = typedDuration(flags.wait, "--wait");
  const client = context.connect(flags);
  const before = await client.backups.get();
  if (flags.off) {
    const off = await client.backups.off();
    if (flags.json) return out.json(off);
    return out.line(before.to ? `Scheduled backups are off. The backups in ${plain(before.to)} were kept.` : "No backups were scheduled.");
  }
  const isChanged = settingFlags.some((name) => flags[name] !== undefined);
  const saved = isChanged ? await client.backups.schedule(merged(before, flags, context)) : before;
  // A restored cluster may be a test copy, so it writes nothing until the user asks for that or chooses an address.
  const resumes = saved.status === "paused" && (flags.resume === true || flags.to !== undefined);
  if (!flags.now && !flags.resume && !resumes && (!isChanged || saved.status === "paused")) return show(saved, flags, context);
  if (saved.status === "off") throw new PawlError("not_found", `no backups are scheduled; to start: ${EXAMPLE}`);
  if (resumes) await client.jobs.resume(BACKUP_JOB);
  if (!flags.json && (isChanged || resumes)) out.line(`Scheduled: ${summary(saved)}.`);
  if (!flags.json && flags.incremental === "yes") out.line(SHARING_ADVICE);
  const run = await firstOutcome((await client.backups.run()).execution_id, client, waitMs, context);
  if (run.status !== "completed") context.exit(hasFailed(run) ? exitCodes.refused : exitCodes.unavailable);
  if (flags.json) return out.json({ ...(await client.backups.get()), execution: run });
  report(run, context);
  if (run.status !== "completed") return;
  if (flags.to !== undefined || before.last_backup === undefined) await advise(saved, client, context);
}

/** Settings that the flags don't name stay as they are. */
function merged(before: BackupSchedule, flags: ScheduleFlags, context: Context): NewBackupSchedule {
  const { to = before.to, node = before.node } = flags;
  if (to === undefined) throw new PawlError("invalid", `--to is missing; for example: ${EXAMPLE}`);
  if (flags.keep !== undefined && !/^\d+$/.test(flags.keep))
    throw new PawlError("invalid", "--keep: expected a number of backups, like 14");
  const isS3 = parseStoreAddress(to).kind === "s3";
  if (!isS3 && (flags.endpoint ?? flags.region ?? flags.s3Env) !== undefined) {
    throw new PawlError("invalid", "--endpoint, --region and --s3-env only apply to an s3:// address");
  }
  return {
    to,
    schedule: timesOf(before, flags),
    keep: flags.keep === undefined ? before.keep : Number(flags.keep),
    ...((flags.bodies === undefined ? before.bodies === false : flags.bodies === "no") && { bodies: false }),
    ...((flags.incremental === undefined ? before.incremental : flags.incremental === "yes") && { incremental: true }),
    node: node || undefined,
    timeout: flags.timeout === undefined ? before.timeout : isoOfTyped(flags.timeout, "--timeout"),
    ...(isS3 && storageOf(before, flags, context)),
  };
}

function timesOf({ schedule: times }: BackupSchedule, { every, cron, tz }: ScheduleFlags): NewBackupSchedule["schedule"] {
  const expression = cron ?? (every === undefined ? times?.cron : undefined);
  if (tz !== undefined && expression === undefined) throw new PawlError("invalid", "--tz needs --cron");
  if (every !== undefined) return { every: isoOfInterval(every, "--every") };
  if (expression !== undefined) return { ...(times?.cron !== undefined && times), cron: expression, ...(tz && { timezone: tz }) };
  if (times === undefined) throw new PawlError("invalid", `--every or --cron is missing; for example: ${EXAMPLE}`);
  return times;
}

function storageOf(
  before: BackupSchedule,
  flags: ScheduleFlags,
  { io }: Context,
): Pick<NewBackupSchedule, "endpoint" | "region" | "credentials"> {
  // Without --to, the environment is ignored. Otherwise `--keep 30` would replace the cluster's key with the user's own.
  const { endpoint, region, credentials } = s3AccessOf(flags, flags.to === undefined ? {} : io.env);
  if (credentials?.sessionToken !== undefined) {
    throw new PawlError("invalid", "a key with AWS_SESSION_TOKEN expires, and backups would then stop; use a permanent access key");
  }
  if (credentials === undefined && (before.to?.startsWith("s3://") !== true || flags.s3Env !== undefined)) {
    throw new PawlError(
      "invalid",
      "the cluster needs an S3 key: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or put them in --s3-env FILE",
    );
  }
  const kept = credentials === undefined || (flags.to ?? before.to) === before.to ? before : undefined;
  return {
    endpoint: endpoint ?? kept?.endpoint,
    region: region ?? kept?.region,
    credentials: credentials && { access_key_id: credentials.accessKeyId, secret_access_key: credentials.secretAccessKey },
  };
}

function hasFailed({ status, detail, error }: Execution): boolean {
  return !["queued", "running", "completed"].includes(status) || (detail === "retrying" && Boolean(error));
}

/** Waits until the run completes, an attempt fails, or the run turns out to need an operator. A failover doesn't end the wait. */
async function firstOutcome(executionId: string, client: Client, waitMs: number, { io }: Context): Promise<Execution> {
  const untilMs = io.system.monotonicMs() + waitMs;
  for (let shown: string | undefined; ;) {
    const isLate = io.system.monotonicMs() >= untilMs;
    const run = await client.executions.get(executionId).catch((error: unknown) => {
      if (isLate || exitCodeOf(error) !== exitCodes.unavailable) throw error;
    });
    const { reason, text } = run?.waiting_for ?? {};
    if (run && (isLate || run.status === "completed" || hasFailed(run) || reason === "paused" || reason === "placement")) return run;
    if (reason === "slot" && text !== shown) io.stderr.write(`waiting: ${plain((shown = text))}\n`);
    await new Promise<void>((resolve) => void io.system.after(limits.alertPollMs, resolve));
  }
}

function report(run: Execution, { out, io }: Context): void {
  if (run.status === "completed") {
    const { location, bytes, deleted, versioned, problem, ambiguous, shared } = run.result as BackupResult;
    const pruned = deleted === 0 ? "" : ` Deleted ${counted(deleted, "older backup")}.`;
    const did = problem === "unverified" || ambiguous ? "Wrote" : "Wrote and verified";
    out.line(`${did} ${plain(location)} (${inWords(bytes)}) on ${plain(run.node_id)}.${pruned}`);
    if (shared) out.line(`It shares ${inWords(shared.bytes)} of bodies, of which it uploaded ${inWords(shared.uploadedBytes)}.`);
    if (versioned) out.line("The bucket keeps deleted backups as old versions, until a lifecycle rule for this whole folder expires them.");
    if (run.warning !== undefined) io.stderr.write(`warning: ${plain(run.warning)}\n`);
  } else if (hasFailed(run)) {
    io.stderr.write(`pawl: the backup failed: ${plain(run.error ?? run.reason ?? run.status)}\n`);
    io.stderr.write("The schedule is saved. Correct it, or fix the cause and run `pawl backup schedule --now`.\n");
  } else {
    const state = run.waiting_for === undefined ? "hasn't finished yet" : `can't start yet: ${plain(run.waiting_for.text)}`;
    io.stderr.write(`pawl: the backup ${state}\n\`pawl backup schedule\` will show its outcome.\n`);
  }
}

async function advise({ to = "", node }: BackupSchedule, client: Client, { out }: Context): Promise<void> {
  if (parseStoreAddress(to).kind === "folder") {
    const isSpread = node === undefined && (await client.cluster.status()).members.length > 1;
    const effect = isSpread
      ? "each member has only the backups that it took, and they are lost with it"
      : "the backups are lost with the machine";
    out.line(`Unless ${plain(to)} is on shared storage, ${effect}.`);
  }
  out.line(KEY_ADVICE);
}

function summary({ schedule_text: times = "", to, endpoint, keep, node, bodies, incremental }: BackupSchedule): string {
  const where = `${to}${endpoint === undefined ? "" : ` at ${endpoint}`}${node === undefined ? "" : ` on ${node}`}`;
  const kind = bodies === false ? ", without bodies" : incremental ? ", incremental" : "";
  return plain(`${times.charAt(0).toLowerCase()}${times.slice(1)}, to ${where}, keeping ${keep}${kind}`);
}

function show(current: BackupSchedule, { json }: GlobalOptions, { out }: Context): void {
  if (json) return out.json(current);
  const { status, problem, error, last_backup: last, next_run: next } = current;
  if (status === "off") return out.line(`No backups are scheduled. To start: ${EXAMPLE}`);
  const rows = {
    status: withTimes(problem?.text ?? status, out.time),
    error,
    warning: last?.warning,
    schedule: summary(current),
    "last backup": last ? `${out.time(last.started_at)}, ${inWords(last.bytes)}, on ${last.node_id}` : "none",
    file: last?.location,
    shared: last?.shared_bytes === undefined ? undefined : `${inWords(last.shared_bytes)} of bodies`,
    "next backup": next && out.time(next),
    history: `pawl job history ${BACKUP_JOB}`,
    [status === "paused" ? "to resume" : "to retry"]: problem && `pawl backup schedule ${status === "paused" ? "--resume" : "--now"}`,
  };
  for (const [name, value] of Object.entries(rows)) if (value !== undefined) out.line(`${name.padEnd(13)}${plain(value)}`);
}
