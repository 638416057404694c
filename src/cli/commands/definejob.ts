// Owns: `pawl job add` and `pawl job update`. What a body is made from is src/cli/jobbody.ts.
// (D1) A change is made from the job as it is. Was somebody quicker, it is made anew from that; who brought a revision in --file is told.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { Client, JobUpdate, NewJob, Submitted } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { collect, fieldOptions } from "../fieldflags.ts";
import { jobBody, needsJob, newJobBody, typedJob } from "../jobbody.ts";
import type { BodyInputs, JobFlags, Typed } from "../jobbody.ts";
import { commandOf } from "../words.ts";
import { blockersOf, showDone, tellBlockers, tellNextRun, tellPlaces, whyNow } from "./showing.ts";

type Flags = GlobalOptions & JobFlags & { readonly key?: string };

const addExamples = `
Examples:
  pawl job add --every 5s --url https://example.com/ping
  pawl job add --cron "0 9 * * 1-5" --tz Europe/Berlin --type noop
  pawl job add --in 10s -- echo hello
  pawl job add --image ghcr.io/acme/resize:3 -- resize --all
  pawl job add --id load --after extract --after cleanup:completion --url https://example.com/load
  pawl job add --cron "0 3 * * *" --stdin @clean.sql -- psql shop
  pawl job add --file job.json`;

const updateExamples = `
Examples:
  pawl job update report --cron "0 7 * * *"                  its time zone stays
  pawl job update report --header "X-Team: a" --unset retry.jitter
  pawl job get report --json > job.json; pawl job update report --file job.json`;

export function addDefine(job: Command, context: Context): void {
  withBody(job.command("add").argument("[command...]", "after --: what a shell job or a container runs"), true)
    .description("submit a job; without a time it runs once, now")
    .option("--id <id>", "its id; made by the server when absent")
    .option("--type <type>", "http, shell, container, noop or a plugin's; http with --url, shell with a command")
    .option("--key <key>", "Idempotency-Key: submitting again with the same one does nothing twice")
    .addHelpText("after", addExamples)
    .action((words: string[], _: unknown, command: Command) => add(words, command.optsWithGlobals<Flags>(), context));
  withBody(job.command("update").argument("<job>").argument("[command...]", "after --: what a shell job or a container runs"), false)
    .description("change what is named; all else stays")
    .option("--unset <field>", "take a field back, like description, retry.jitter or labels.team", collect)
    .addHelpText("after", updateExamples)
    .action((id: string, words: string[], _: unknown, command: Command) => {
      return update(id, words, command.optsWithGlobals<Flags>(), context);
    });
}

async function add(words: readonly string[], flags: Flags, context: Context): Promise<void> {
  const inputs = inputsOf(words, context);
  const body = newJobBody(await typedJob(flags, inputs), inputs.nowMs) as NewJob;
  const client = context.connect(flags);
  const done: Submitted = await client.jobs.submit(body, flags.key === undefined ? {} : { idempotencyKey: flags.key });
  showDone(done, flags, context);
  if (flags.json) return;
  const why = await whyNow(done.job_id, client);
  tellNextRun(done, why, context);
  tellBlockers(why?.blocked_by, context);
  if (why?.blocked_by === undefined) await tellPlaces(body.placement, client, context);
}

async function update(id: string, words: readonly string[], flags: Flags, context: Context): Promise<void> {
  const typed = await typedJob(flags, inputsOf(words, context));
  const client = context.connect(flags);
  showDone(await changed(client, id, typed), flags, context);
  if (flags.json) return;
  const blockers = await blockersOf(id, client);
  tellBlockers(blockers, context);
  if (blockers === undefined && "placement" in typed.fields) await tellPlaces((await client.jobs.get(id)).placement, client, context);
}

/** (D1) */
async function changed(client: Client, id: string, typed: Typed): Promise<object> {
  for (let tries = 1; ; tries++) {
    const job = needsJob(typed) ? await client.jobs.get(id) : undefined;
    const body = jobBody(typed, job ?? {}) as JobUpdate;
    const isOurs = job !== undefined && typed.file["revision"] === undefined;
    try {
      return await client.jobs.update(id, body, isOurs ? { revision: job.revision } : {});
    } catch (error) {
      const isMoved = error instanceof PawlError && error.code === "conflict" && error.outcome === "rejected";
      if (!isOurs || !isMoved || tries >= limits.changeMergesMax) throw error;
    }
  }
}

function inputsOf(words: readonly string[], { io, argv }: Context): BodyInputs {
  return { argv: commandOf(words, argv), nowMs: io.system.wallMs(), readInput: () => whole(io.input()) };
}

async function whole(input: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const pieces: Uint8Array[] = [];
  for await (const piece of input) pieces.push(piece);
  return Buffer.concat(pieces);
}

/** The flags that submitting and changing share. */
function withBody(command: Command, isNewJob: boolean): Command {
  command
    .option("--file <file>", "JSON of the fields, as in the API or as `pawl job get --json` shows them; - for standard input")
    .option("--cron <expression>", "cron expression of 5 fields, or 6 with seconds; several times for several", collect)
    .option("--tz <zone>", "its IANA time zone; UTC when absent")
    .option("--dst-gap <policy>", "run_at_gap_end or skip")
    .option("--dst-overlap <policy>", "first, second or both")
    .option("--every <duration>", "interval, like 10s, 1h30m, 2w or PT10S")
    .option("--anchor <instant>", "where the interval is counted from; with --tz the first local time, like 2026-01-05T09:00")
    .option("--start-at <instant>", "nothing is due before it")
    .option("--end-at <instant>", "nothing is due after it, and then the job ends")
    .option("--jitter <duration>", "always the same time later, up to this, so that many jobs are not due at once")
    .option("--max-executions <n>", "so many its schedule makes, then the job ends")
    .option("--calendar <name>", "not on its holidays: `pawl calendar`")
    .option("--on-holiday <policy>", "next or previous: on the nearest working day instead; else skip")
    .option("--at <instant>", "once, like 2026-11-21T09:30:00Z")
    .option("--in <duration>", "once, this long from now")
    .option("--after <job>", "after each run of this job that succeeds; job:failure or job:completion for others", collect)
    .option("--payload <json>", "JSON, or @file")
    .option("--url <url>", "what an http job calls")
    .option("--method <method>", "its method")
    .option("--header <name:value>", "one of its headers", collect)
    .option("--body <text>", "its body, or @file")
    .option("--image <image>", "what a container job runs, with the command after -- if there is one")
    .option("--stdin <text>", "what a command reads from its standard input, or @file");
  for (const option of fieldOptions(isNewJob)) command.addOption(option);
  return command;
}
