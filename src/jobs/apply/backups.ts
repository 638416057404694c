// Keeps the backup record and the credentials in step with the backup job (H32). That job can't exist before state version 4.

import { BACKUP_SECRET, SYSTEM_NAMESPACE } from "../../definition/backup-job.ts";
import { decodeAbout } from "../about.ts";
import { backupRecord, destinationOf, putBackupRecord } from "../backups.ts";
import { endings } from "../history.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { isFailure, jobFlags } from "../tables/jobtable.ts";
import { settingNames } from "../tables/settings.ts";
import { specOf, type Definition } from "../definition.ts";
import { findDefinition } from "../tables/definitionrows.ts";

/** Called when a run of the backup type ends. Reads the outcome from `state.record`. */
export function noteBackup(state: State, job: number): void {
  const { settings, record, live, jobs } = state;
  if (state.classOf(job).spec.namespace !== SYSTEM_NAMESPACE || jobs.has(job, jobFlags.deleted)) return;
  if (isFailure(record.ending)) putBackupRecord(settings, { ...backupRecord(settings), error: record.note });
  if (endings[record.ending] !== "completed") return;
  const slot = live.find(record.sequence);
  const revision = live.version[slot] as number;
  const about = state.cold.get(coldKeys.about(record.sequence));
  const last = {
    atMs: live.startedAtMs[slot] as number,
    tookMs: record.endAtMs - record.startAtMs,
    node: state.nodes.number(record.node)?.id ?? "",
    destination: destinationOf(specOf(findDefinition(state, job, revision) as Definition)),
    revision,
    result: about && decodeAbout(about).result,
    warning: record.note || undefined,
  };
  putBackupRecord(settings, { last });
}

/** Called when the backup job is deleted. */
export function forgetBackups(state: State): void {
  state.settings.put(settingNames.backup, "");
  const key = coldKeys.secret(SYSTEM_NAMESPACE, BACKUP_SECRET);
  if (state.cold.get(key) === undefined) return;
  state.cold.del(key);
  state.secrets--;
}
