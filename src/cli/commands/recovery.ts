// Owns: `pawl restore` and `pawl recover`: what they ask, and what they tell of the cluster that begins. What they do is src/offline.ts.
// (R1) What may be lost is told before it is lost: `recover` changes nothing without --yes.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { tokenText } from "../../base/token.ts";
import type { Config } from "../../config/config.ts";
import { PRICE_OF_DAMAGE } from "../../config/damage-advice.ts";
import type { Outlook, RecoveryCheck, Remains, RestoreReport } from "../../offline.ts";
import { promptVisible } from "../auth/password-prompt.ts";
import type { Context } from "../context.ts";
import { addDirectory, configOf, floorOf, floorOption } from "../directory.ts";
import type { DirectoryOptions } from "../directory.ts";
import { addS3Options, type S3Flags } from "../flags/s3.ts";
import { counted } from "../output.ts";
import { progress } from "../progress.ts";

type CarryOptions = DirectoryOptions & { readonly tokenFloor?: string; readonly acceptDamage?: boolean };
type RestoreOptions = CarryOptions & S3Flags & {
  readonly catchUp?: boolean; readonly paused?: boolean; readonly clusterKey?: string; readonly replace?: boolean;
  readonly giveUpBodies?: boolean; readonly running?: boolean;
};
type RecoverOptions = CarryOptions & { readonly forceNewCluster?: boolean; readonly yes?: boolean; readonly dryRun?: boolean };

const SHARD = 0;
const acceptOption = ["--accept-damage", `go on even if rows are missing or stale; ${PRICE_OF_DAMAGE}`] as const;

export function addRecovery(program: Command, context: Context): void {
  addS3Options(addDirectory(program.command("restore")))
    .argument("<file>", "a backup's path or S3 address; end it with /latest for the newest scheduled backup there")
    .description("start a new cluster from a backup")
    .option("--replace", "move the node's current data to replaced-TIME/ in its data directory")
    .option("--catch-up", "treat runs due since the backup as missed during downtime, even if they may have run")
    .option("--paused", "start no runs until `pawl cluster resume`, so you can inspect a copy while the original is running")
    .option("--running", "run jobs as soon as the node starts, because the original cluster is gone; you must choose this or --paused")
    .option("--cluster-key <file>", "the original cluster's cluster.key; without it, you must set all secrets again")
    .option("--give-up-bodies", "restore an incremental backup without those shared bodies that are missing or damaged")
    .option(...acceptOption)
    .option(...floorOption)
    .action((file: string, _: unknown, command: Command) => restore(file, command.optsWithGlobals<RestoreOptions>(), context));
  addDirectory(program.command("recover"))
    .description("rebuild the cluster from one node, after the majority is lost or a sole member is damaged")
    .requiredOption("--force-new-cluster", "make this node the only voter of a new cluster")
    .option("--dry-run", "only show what this node has, and what would happen")
    .option("--yes", "go ahead; without this flag, nothing changes")
    .option(...acceptOption)
    .option(...floorOption)
    .action((_: unknown, command: Command) => recover(command.optsWithGlobals<RecoverOptions>(), context));
}

async function restore(file: string, options: RestoreOptions, context: Context): Promise<void> {
  const config = configOf(options, context);
  const { io, out } = context;
  const paused = await startsPaused(options, context);
  const offline = await import("../../offline.ts");
  const { withBackup } = await import("../operations/stored-backups.ts");
  const shown = progress(io, "restoring");
  const { clusterKey, replace, acceptDamage, giveUpBodies, catchUp = false } = options;
  const carry = { tokenFloor: floorOf(options.tokenFloor), catchUp, paused, clusterKey, replace, acceptDamage, giveUpBodies };
  const done = await withBackup(file, { ...options, httpCaFile: config.http.caFile }, io, async (source, location) => {
    return { ...(await offline.restore(config, source, carry, io.system, shown.at)), location };
  }).finally(shown.end);
  if (done.backup.rowsDiffer) warnOfRows(context);
  if (options.json) return out.json(restoredJson(config, done));
  const { header, end } = done.backup;
  const asOf = `as of index ${end.index} at ${timeText(header.takenAtMs, context)}`;
  out.line(`restored the backup of cluster ${header.cluster}, ${asOf}, to ${config.node.dataDir}`);
  if (header.withoutBodies) out.line("it was taken without bodies, so finished one-off jobs have no payload, result or labels");
  if (done.missingBodies > 0) out.line(`given up: the payloads, results and labels of ${counted(done.missingBodies, "finished job")}`);
  if (done.location !== file) out.line(`file: ${done.location}`);
  if (done.aside !== undefined) out.line(`old data: in ${config.node.dataDir}/${done.aside}; delete it when you no longer need it`);
  const lost = "unreadable without the cluster key. Restore again with --replace and --cluster-key, or set them again";
  if (done.secrets > 0) out.line(`secrets: ${done.secrets}, ${done.hasKey ? "and the cluster key matches" : lost}`);
  tellOutlook(done.outlook, "restore", context);
  if (done.hasBackupJob) {
    out.line("these counts include the backup job, with its run and any S3 key");
    out.line("scheduled backups are paused until you run `pawl backup schedule --resume`");
  }
  if (paused) out.line("no runs start until you run `pawl cluster resume`");
  tellNext(config, context);
}

/** Pawl can't tell a test copy from a replacement. A running copy repeats every job, and a paused replacement runs none. */
async function startsPaused({ paused = false, running = false, json }: RestoreOptions, { io }: Context): Promise<boolean> {
  if (paused !== running) return paused;
  if (paused) throw new PawlError("invalid", "use either --paused or --running");
  const question = "If the original cluster still runs, a running copy repeats its jobs. Start this one paused or running? ";
  const answer = json !== true && io.stdout.isTTY === true ? (await promptVisible(io, question))?.trim().toLowerCase() : undefined;
  if (answer === "paused" || answer === "running") return answer === "paused";
  const choice = "Add --paused to start none until `pawl cluster resume`, as for a test, or --running if the original cluster is gone";
  throw new PawlError("invalid", `nothing was changed, because Pawl can't tell whether this cluster should run jobs. ${choice}`);
}

function warnOfRows({ io }: Context): void {
  io.stderr.write(`warning: rows are missing, extra or stale, so ${PRICE_OF_DAMAGE}\n`);
}

function checkJson({ rowsDiffer, isUnchecked, aside }: Partial<RecoveryCheck>): object {
  const rows = { ...(rowsDiffer && { rows_match: false }), ...(isUnchecked && { rows_checked: false }) };
  return { ...rows, ...(aside !== undefined && { kept_in: aside }) };
}

function restoredJson({ node }: Config, done: RestoreReport & { readonly location: string }): unknown {
  const { backup, outlook, location, secrets, hasKey, aside } = done;
  const { header, end } = backup;
  const from = { cluster: header.cluster, cluster_id: header.clusterId, index: end.index, taken_at: iso(header.takenAtMs) };
  const more = { file: location, secrets, has_cluster_key: hasKey, kept_in: aside ?? null, ...(header.withoutBodies && { bodies: false }) };
  const lost = done.missingBodies > 0 && { missing_bodies: done.missingBodies };
  return { node_id: node.id, data_dir: node.dataDir, ...from, ...outlookJson(outlook), ...more, ...lost, ...checkJson(backup) };
}

function outlookJson(outlook: Outlook): Readonly<Record<string, unknown>> {
  const { jobs, unsureJobs, unsureFromMs, goOn, unknown, cancelled } = outlook;
  const unsure = { unsure_jobs: unsureJobs, unsure_from: unsureFromMs === undefined ? null : iso(unsureFromMs) };
  return { jobs, ...unsure, executions: { go_on: goOn, unknown, cancelled }, tokens_above: tokenText(outlook.tokenCounter, SHARD) };
}

function tellOutlook(outlook: Outlook, reason: string, { out }: Context): void {
  const { jobs, unsureJobs, unsureFromMs, goOn, unknown, cancelled } = outlook;
  out.line(`jobs: ${jobs}${outlook.finishedJobs === 0 ? "" : ` unfinished, ${outlook.finishedJobs} finished`}`);
  if (unsureFromMs !== undefined) {
    const from = timeText(unsureFromMs, { out });
    out.line(`runs due from ${from} until now, in ${counted(unsureJobs, "job")}: recorded as unknown (${reason}) and not started`);
  }
  const ended = `${unknown} end as unknown, ${cancelled} as cancelled`;
  out.line(`unfinished runs: ${goOn} continue (with a new fencing token if they had started); ${ended}`);
  out.line(`new fencing tokens will be above ${tokenText(outlook.tokenCounter, SHARD)}`);
  if (outlook.principals === 0) return;
  out.line("All users must log in again. Later deletions of users and tokens, and changes to passwords or grants, are lost:");
  out.line("check `pawl user ls` and `pawl token ls`, and make those changes again");
}

/** Names no other member, because both the settings and the data may be older than the last change of members. */
function tellNext({ node }: Config, { out }: Context): void {
  out.line("next: if you use `pawl cluster deploy`, run it, naming all other machines of your cluster's folder with --resync.");
  out.line(`Otherwise, start ${node.id}, with its service or \`pawl start\`. Add any other member with`);
  out.line("`pawl cluster add --no-wait`, run `pawl resync` on its machine, and start it.");
}

async function recover(options: RecoverOptions, context: Context): Promise<void> {
  const config = configOf(options, context);
  const { io, out } = context;
  const offline = await import("../../offline.ts");
  const isWanted = options.yes === true && options.dryRun !== true;
  const carry = { tokenFloor: floorOf(options.tokenFloor), catchUp: false, acceptDamage: options.acceptDamage, isDryRun: !isWanted };
  const isDone = await offline.recover(config, carry, io.system, (remains, check) => {
    if (options.json) out.json({ ...remainsJson(config, remains), ...checkJson(check), done: isWanted });
    else tellRemains(config, remains, context);
    if (check.isUnchecked && !options.json) out.line("database: too large to check now; the node checks its rows after it has started");
    if (check.rowsDiffer) warnOfRows(context);
    if (check.aside !== undefined && !options.json) {
      out.line(`database: ${isWanted ? "rebuilt" : "can be rebuilt"}, ${check.rowsDiffer ? "with what is left" : "with every row"}`);
      if (isWanted) out.line(`old data: in ${config.node.dataDir}/${check.aside}; delete it when you no longer need it`);
    }
    return isWanted;
  });
  if (options.dryRun === true) return options.json ? undefined : out.line("nothing was changed");
  if (!isDone) throw new PawlError("conflict", "nothing was changed; to do this, run it again with --yes");
  if (options.json) return;
  out.line(`recovered: ${config.node.id} is now the only member`);
  tellNext(config, context);
}

function remainsJson({ node }: Config, remains: Remains): Readonly<Record<string, unknown>> {
  const { clusterId, voters, term, lastIndex, commit, checkpointIndex, newestMs, outlook } = remains;
  const log = { term, last_index: lastIndex, commit_index: commit, checkpoint_index: checkpointIndex, newest_entry_at: iso(newestMs) };
  const rest = { ...outlookJson(outlook), ...(remains.missingBodies > 0 && { missing_bodies: remains.missingBodies }) };
  return { node_id: node.id, data_dir: node.dataDir, cluster_id: clusterId, voters: voters ?? null, ...log, ...rest };
}

function tellRemains(config: Config, remains: Remains, context: Context): void {
  const { out } = context;
  const { lastIndex, commit, checkpointIndex, voters, newestMs } = remains;
  const newest = timeText(newestMs, context);
  const ids = voters ?? config.cluster.members.map(({ id }) => id);
  out.line(`${config.node.id} holds cluster ${remains.clusterId} (${ids.join(", ")}): term ${remains.term}, log up to index ${lastIndex}`);
  out.line(`known to be committed: up to index ${commit}; in a checkpoint: up to ${checkpointIndex}; newest entry: ${newest}`);
  out.line(`kept: the whole log, including ${lastIndex - commit} entries that aren't known to be committed`);
  out.line("may be lost: any later entries on the other nodes. This node can't see those, so choose the node with the highest log index");
  if (remains.missingBodies > 0) {
    const advice = "Prefer a node that has them all, or keep a copy of its data directory before you empty it";
    out.line(`lost with this node: the payloads and results of ${remains.missingBodies} finished jobs, which it hasn't fetched. ${advice}`);
  }
  tellOutlook(remains.outlook, "forced", context);
}

function timeText(ms: number, { out }: Pick<Context, "out">): string {
  return out.time(iso(ms));
}

function iso(ms: number): string {
  return new Date(ms).toISOString();
}
