// Owns: `pawl backup`: a backup of a running cluster in a file, and the check of such a file. Its form is src/storage/copies/backup.ts's.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { BackupSummary } from "../../offline.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { output } from "../output.ts";
import type { Sink } from "../output.ts";
import { warnIfOutputIsPublic } from "../auth/private-file.ts";
import { inWords, progress } from "../progress.ts";

export function addBackup(program: Command, context: Context): void {
  const backup = program
    .command("backup [file]")
    .description("write a backup, without history, to a new file or to - (standard output)")
    .action((file: string | undefined, _: unknown, command: Command) => save(file, command.optsWithGlobals<GlobalOptions>(), context));
  backup
    .command("verify <file>")
    .description("check a backup for damage, without a server; - for standard input")
    .action((file: string, _: unknown, command: Command) => verify(file, command.optsWithGlobals<GlobalOptions>(), context));
}

async function save(file: string | undefined, options: GlobalOptions, context: Context): Promise<void> {
  if (file === undefined) throw new PawlError("config", "name the file to write: pawl backup FILE");
  const { passBackup, saveBackup } = await import("../../offline.ts");
  if (file === "-") {
    const { io } = context;
    if (io.stdout.isTTY === true) throw new PawlError("config", "can't write a backup to a terminal; use pawl backup - > FILE");
    if (options.json !== true) warnIfOutputIsPublic(io);
    const source = await context.connect(options).cluster.backup();
    const summary = await passBackup(source, (bytes) => written(io.stdout, bytes), () => undefined);
    // Standard output is the backup.
    return tell("the backup", summary, options, { ...context, out: output({ ...io, stdout: io.stderr }) });
  }
  const shown = progress(context.io, "backup");
  const source = await context.connect(options).cluster.backup();
  tell(file, await saveBackup(file, source, shown.at).finally(shown.end), options, context);
}

async function verify(file: string, options: GlobalOptions, context: Context): Promise<void> {
  const { verifyBackup, verifyPassing } = await import("../../offline.ts");
  const shown = progress(context.io, "verifying");
  const verified = file === "-" ? verifyPassing("on standard input", context.io.input(), shown.at) : verifyBackup(file, shown.at);
  tell(file === "-" ? "the backup" : file, await verified.finally(shown.end), options, context);
}

function written(sink: Sink, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => void sink.write(bytes, (error) => (error ? reject(error) : resolve())));
}

function tell(file: string, { header, end, fileBytes }: BackupSummary, { json }: GlobalOptions, { out }: Context): void {
  const { cluster, clusterId, version } = header;
  const taken = new Date(header.takenAtMs).toISOString();
  if (json) return out.json({ file, bytes: fileBytes, cluster, cluster_id: clusterId, index: end.index, taken_at: taken, version });
  const at = out.time(taken, taken);
  out.line(`${file} is intact: ${inWords(fileBytes)}, cluster ${cluster} (${clusterId}) as of index ${end.index}, ${at}`);
}
