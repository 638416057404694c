// `pawl queue`: lists, configures and pauses queues.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { Client, Queue, QueueChange } from "../../client/index.ts";
import { ownerOf } from "../../definition/queues.ts";
import { plain } from "../output.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { isoOfTyped } from "../durations.ts";
import { numberOf } from "../flags/job-fields.ts";
import { queueTable } from "../views.ts";
import { showDone, showOne } from "../format/results.ts";
import { howToHold } from "../format/key-hints.ts";

type ChangeOptions = GlobalOptions & { readonly asOwner?: boolean };
type SetOptions = ChangeOptions & {
  readonly weight?: string;
  readonly maxConcurrent?: string;
  readonly rate?: string;
  readonly burst?: string;
  readonly fair?: boolean;
};

const AS_OWNER = ["--as-owner", "change what the queue's namespace has set, not what operators have"] as const;

const examples = `
Examples:
  pawl queue set etl --weight 3                    three times the usual share
  pawl queue set emails --rate 100/1m --burst 10
  pawl queue set exports --fair                    concurrency keys take turns
  pawl queue set etl --max-concurrent none         remove the limit`;

export function addQueue(program: Command, context: Context): void {
  const queue = program.command("queue").description("list, limit and pause queues");
  queue
    .command("ls")
    .description("list queues with their running and waiting runs")
    .action(async (options: GlobalOptions) => {
      const queues: Queue[] = [];
      for await (const each of context.connect(options).queues.list()) queues.push(each);
      if (options.json) return context.out.json(queues);
      const { head, rows } = queueTable(queues, context.out);
      context.out.table(head, rows);
    });
  queue
    .command("get")
    .argument("<name>")
    .description("show a queue")
    .action(async (name: string, options: GlobalOptions) => {
      showQueue(await context.connect(options).queues.get(name), options, context);
    });
  addChanges(queue, context);
}

function addChanges(queue: Command, context: Context): void {
  queue
    .command("set")
    .argument("<name>")
    .description("change a queue's limits; `none` resets a value")
    .option("--weight <n>", "queue weight: its share of run starts when queues compete, 1 to 100")
    .option("--max-concurrent <n>", "concurrency limit: how many run at once")
    .option("--rate <count/time>", "rate limit, like 100/1m")
    .option("--burst <n>", "how many extra runs can start after an idle period")
    .option("--fair", "let concurrency keys take turns, however long their backlogs")
    .option("--no-fair", "start runs in the order in which they were due")
    .option(...AS_OWNER)
    .addHelpText("after", examples)
    .action(async (name: string, options: SetOptions) => {
      showQueue(await context.connect(options).queues.set(name, changeOf(options), actingAs(name, options)), options, context);
    });
  queue
    .command("pause")
    .argument("<name>")
    .description("hold back new runs until you resume it; current runs continue")
    .option("--reason <text>", "a note for others")
    .option(...AS_OWNER)
    .action(async (name: string, options: ChangeOptions & { readonly reason?: string }) => {
      const client = context.connect(options);
      const paused = client.queues.pause(name, options.reason, actingAs(name, options));
      showDone(await paused.catch((error: unknown) => explainIfType(error, name, client)), options, context);
    });
  const others = [
    ["resume", "resume", "let a paused queue start runs again"],
    ["rm", "remove", "reset a queue's settings; its jobs stay in it"],
  ] as const;
  for (const [word, call, text] of others) {
    queue
      .command(word)
      .argument("<name>")
      .description(text)
      .option(...AS_OWNER)
      .action(async (name: string, options: ChangeOptions) => {
        const done = await context.connect(options).queues[call](name, actingAs(name, options));
        showDone(done, options, context);
        if (!("still_paused_by" in done)) return;
        context.io.stderr.write(`note: ${plain(done.still_paused_by)} has paused it too; resume again to end that\n`);
      });
  }
}

async function explainIfType(error: unknown, name: string, client: Client): Promise<never> {
  const way = error instanceof PawlError && error.code === "not_found" ? await howToHold(name, undefined, client) : undefined;
  if (way === undefined) throw error;
  throw new PawlError("not_found", `there is no queue ${name}, but there is a job type. ${way}`, { field: "queue", cause: error });
}

function showQueue(queue: Queue, options: GlobalOptions, context: Context): void {
  const { operator, owner } = queue;
  if (options.json || operator === undefined || owner === undefined) return showOne(queue, options, context);
  const withoutNulls = (controls: object): object => Object.fromEntries(Object.entries(controls).filter(([, value]) => value !== null));
  showOne({ ...queue, operator: withoutNulls(operator), owner: withoutNulls(owner) }, options, context);
}

function actingAs(queue: string, { asOwner }: ChangeOptions): { readonly asNamespace?: string } {
  if (asOwner !== true) return {};
  const namespace = ownerOf(queue);
  if (namespace === undefined) throw new PawlError("invalid", `--as-owner: no namespace owns ${queue}`);
  return { asNamespace: namespace };
}

function changeOf({ weight, maxConcurrent, rate, burst, fair }: SetOptions): QueueChange {
  const max = orNone(maxConcurrent, "--max-concurrent");
  const given = { weight: orNone(weight, "--weight"), max_concurrent: max, rate_limit: parseRate(rate, burst), fair };
  const change = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
  if (Object.keys(change).length > 0) return change;
  throw new PawlError("invalid", "nothing to change: give --weight, --max-concurrent, --rate, --burst or --fair");
}

function orNone(text: string | undefined, flag: string): number | null | undefined {
  return text === "none" ? null : numberOf(text, flag);
}

function parseRate(rate: string | undefined, burst: string | undefined): QueueChange["rate_limit"] {
  const more = burst === undefined ? {} : { burst: orNone(burst, "--burst") ?? null };
  if (rate === undefined) return burst === undefined ? undefined : more;
  if (rate === "none") return null;
  const [, count, time] = /^(\d{1,9})\/(.+)$/.exec(rate) ?? [];
  if (count === undefined || time === undefined) {
    throw new PawlError("invalid", `--rate: expected a count and a duration, like 100/1m, got ${JSON.stringify(rate)}`);
  }
  // "100/m" is short for "100/1m".
  return { count: Number(count), per: isoOfTyped(/^\d|^[Pp]/.test(time) ? time : `1${time}`, "--rate"), ...more };
}
