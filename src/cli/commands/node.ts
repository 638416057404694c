// Owns: `pawl node`.
// (N1) Waiting until nothing runs any more is bounded by what was asked for; the node drains on after that.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { formatDuration } from "../../base/time.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { typedDuration } from "../durations.ts";
import { inProgressText, runsLeft } from "../operations/wait-for-runs.ts";
import { counted, plain } from "../output.ts";
import { nodeTable } from "../views.ts";
import { showDone } from "../format/results.ts";

type DemandOptions = GlobalOptions & {
  readonly tags?: string;
  readonly types?: string;
  readonly ahead: string;
  readonly per?: string;
};
type DrainOptions = GlobalOptions & { readonly wait?: string; readonly reason?: string };

export function addNode(program: Command, context: Context): void {
  const node = program.command("node").description("list and drain nodes, both members and workers");
  node.command("ls").description("list nodes").action(async (_: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    const nodes = await context.connect(options).nodes.list();
    if (options.json) return context.out.json(nodes);
    const { head, rows } = nodeTable(nodes, context.out.paint);
    context.out.table(head, rows);
  });
  node
    .command("drain")
    .argument("<id>")
    .description("stop giving a node new runs until you resume it, even after a restart; current runs continue")
    .option("--wait <duration>", "wait up to this long for its runs to finish, like 10m")
    .option("--reason <text>", "a note for others")
    .action((id: string, _: unknown, command: Command) => drain(id, command.optsWithGlobals<DrainOptions>(), context));
  node
    .command("demand")
    .description("show how many worker slots are needed, for autoscaling")
    .option("--tags <tags>", "the workers' tags, comma separated; by default, count jobs that require no tags")
    .option("--types <types>", "only these job types, comma separated")
    .option("--ahead <duration>", "how far to look ahead, up to 1h", "5m")
    .option("--per <slots>", "print only the number of machines needed, at this many slots each")
    .action((_: unknown, command: Command) => demand(command.optsWithGlobals<DemandOptions>(), context));
  const settings = node.command("settings").argument("<id>").description("show the settings that a member was started with");
  settings.action(async (id: string, _: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    const given = await context.connect(options).nodes.settings(id);
    if (options.json) return context.out.json(given);
    const rows = given.map(({ name, source, value }) => [plain(name), plain(source), plain(value ?? "(secret)")]);
    context.out.table(["SETTING", "FROM", "VALUE AT STARTUP"], rows);
  });
  const resume = node.command("resume").argument("<id>").description("let a drained node take new runs again");
  resume.action(async (id: string, _: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    showDone(await context.connect(options).nodes.resume(id), options, context);
  });
}

async function demand({ tags, types, ahead, per, ...options }: DemandOptions, context: Context): Promise<void> {
  const aheadMs = typedDuration(ahead, "--ahead");
  const slots = per === undefined ? undefined : /^[1-9]\d{0,5}$/.test(per) ? Number(per) : 0;
  if (slots === 0) throw new PawlError("invalid", `--per: expected the number of slots per machine, like 32, got ${JSON.stringify(per)}`);
  const names = (text: string | undefined): string[] | undefined => text?.split(",").map((name) => name.trim());
  const found = await context.connect(options).nodes.demand({ tags: names(tags), types: names(types), ahead: formatDuration(aheadMs) });
  if (slots !== undefined) return context.out.line(String(Math.ceil(found.wanted / slots)));
  if (options.json) return context.out.json(found);
  const { wanted, running, waiting, coming, members, workers } = found;
  const there = `the cluster has ${counted(workers, "worker")} and ${counted(members, "member slot")}`;
  context.out.line(`${counted(wanted, "slot")} needed: ${running} running, ${waiting} waiting, ${coming} due soon; ${there}`);
}

async function drain(id: string, options: DrainOptions, context: Context): Promise<void> {
  const waitMs = options.wait === undefined ? 0 : typedDuration(options.wait, "--wait");
  const client = context.connect(options);
  const done = await client.nodes.drain(id, options.reason);
  const left = await runsLeft(client, waitMs, context, id);
  if (left > 0 && options.wait !== undefined) {
    const next = "`pawl node ls` shows when it is idle";
    throw new PawlError("timeout", `${id} is draining, but ${inProgressText(left)} after ${options.wait}; ${next}`);
  }
  showDone(done, options, context);
  if (!options.json) context.io.stderr.write(left > 0 ? `${inProgressText(left)}\n` : "no runs are in progress on this node\n");
}
