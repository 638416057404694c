// Owns: `pawl alert`: jobs that tell of others. What is sent where is src/client/alertforms.ts's business.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { alertForms } from "../../client/alertforms.ts";
import type { AlertForm } from "../../client/alertforms.ts";
import type { Alert, AlertEvent, Changed, Client, Execution, NewJob } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { isoOfTyped, typedDuration } from "../durations.ts";
import { exitCodes } from "../exitcodes.ts";
import { pairs } from "../jobwork.ts";
import { plain } from "../output.ts";
import { alertTable } from "../views.ts";
import { collect } from "../fieldflags.ts";
import { showDone } from "./showing.ts";

type FormName = keyof typeof alertForms;
type AddOptions = GlobalOptions & { readonly [Name in FormName]?: string } & {
  readonly on?: string;
  readonly after?: string;
  readonly match?: string;
  readonly namespace?: string;
  readonly label?: readonly string[];
  readonly every?: string;
};

const examples = `
Examples:
  pawl alert add --on failed,missed --email ops@example.com
  pawl alert add nightly --on failed,recovered --match 'etl-*' --slack https://hooks.slack.com/services/...
  pawl alert add late --on overdue --after 30m --label tier=1 --pagerduty KEY`;

const ways: readonly (readonly [FormName, string, string])[] = [
  ["email", "<addresses>", "by email, with commas between several"],
  ["slack", "<url>", "to an incoming webhook of Slack"],
  ["teams", "<url>", "to a workflow of Microsoft Teams"],
  ["discord", "<url>", "to a webhook of Discord"],
  ["pagerduty", "<key>", "to PagerDuty, by the key of an Events API v2 integration"],
  ["webhook", "<url>", "to any other address, as JSON"],
  ["command", "<command>", "by a command, which reads $PAWL_TEXT and $PAWL_EVENTS"],
];

export function addAlert(program: Command, context: Context): void {
  const alert = program.command("alert").description("be told when jobs fail, are missed or late");
  addAdd(alert, context);
  alert.command("ls").description("list alerts, and whether they get through").action(async (_: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    const alerts = await context.connect(options).alerts.list();
    if (options.json) return context.out.json(alerts);
    if (alerts.length === 0) return context.out.line("none");
    const { head, rows } = alertTable(alerts, context.io.system.wallMs(), context.out);
    context.out.table(head, rows);
  });
  alert
    .command("test")
    .argument("<job>")
    .description("send a message that says that it is a test, and wait until the receiver has accepted it")
    .option("--wait <duration>", "how long at most", "1m")
    .action((id: string, _: unknown, command: Command) => {
      return tryOut(id, command.optsWithGlobals<GlobalOptions & { readonly wait: string }>(), context);
    });
  const mute = alert.command("mute").argument("<job>").argument("<duration>", "like 1h");
  mute.description("let it forget what happens meanwhile");
  mute.action((id: string, time: string, _: unknown, command: Command) => {
    const iso = isoOfTyped(time, "the duration");
    return silence(id, iso, command.optsWithGlobals<GlobalOptions>(), context);
  });
  const unmute = alert.command("unmute").argument("<job>").description("let it tell again");
  unmute.action((id: string, _: unknown, command: Command) => silence(id, null, command.optsWithGlobals<GlobalOptions>(), context));
  alert.command("rm").argument("<job>").description("delete an alert").action(async (id: string, _: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    const client = context.connect(options);
    const job = await client.jobs.get(id);
    if (job.alert === undefined) throw new PawlError("conflict", `${id} is no alert; \`pawl job rm ${id}\` deletes it`);
    showDone(await client.jobs.cancel(id), options, context);
  });
}

function addAdd(alert: Command, context: Context): void {
  const add = alert
    .command("add")
    .argument("[name]", "its id; made of the way when absent")
    .description("tell of jobs in one of these ways")
    .option("--on <events>", "failed, recovered, missed, overdue, cluster; with commas between several; failed when absent", joined);
  for (const [name, value, text] of ways) {
    if (name === "email") add.option(`--${name} ${value}`, text, joined);
    else add.option(`--${name} ${value}`, text);
  }
  add
    .option("--match <pattern>", "only jobs whose id is like it, as 'etl-*'")
    .option("--namespace <name>", "only jobs of this namespace")
    .option("--label <name=value>", "only jobs with this label", collect)
    .option("--after <duration>", "with overdue: how long after its due time a job should have completed")
    .option("--every <duration>", "tell what happens within this time together, 5m when absent")
    .addHelpText("after", examples)
    .action((name: string | undefined, _: unknown, command: Command) => submit(name, command.optsWithGlobals<AddOptions>(), context));
}

/** `--on failed --on missed` says the same as `--on failed,missed`. */
function joined(value: string, before?: string): string {
  return before === undefined ? value : `${before},${value}`;
}

async function submit(name: string | undefined, options: AddOptions, context: Context): Promise<void> {
  const [way, form] = formOf(options);
  const job = { ...form, alert: alertOf(options) };
  const done = await submitted(context.connect(options), name, way, job);
  showDone(done, options, context);
  if (!options.json) context.io.stderr.write(`\`pawl alert test ${plain(done.job_id)}\` sends a message to try it\n`);
}

/** One without a name is called after its way, with a number when there is one already. */
async function submitted(
  client: Client, name: string | undefined, way: FormName, job: Omit<NewJob, "job_id">,
): Promise<Changed<"submitted">> {
  for (let count = 1; ; count++) {
    try {
      return await client.jobs.submit({ job_id: name ?? `alert-${way}${count === 1 ? "" : `-${count}`}`, ...job } as NewJob);
    } catch (error) {
      const isTaken = error instanceof PawlError && error.code === "exists";
      if (name !== undefined || !isTaken || count > limits.alertsMax) throw error;
    }
  }
}

function formOf(options: AddOptions): readonly [FormName, AlertForm] {
  const [given, other] = ways.flatMap(([name]) => (options[name] === undefined ? [] : [name]));
  const all = ways.map(([name]) => `--${name}`).join(", ");
  if (given === undefined) throw new PawlError("invalid", `say how to tell: one of ${all}`);
  if (other !== undefined) throw new PawlError("invalid", `give one of --${given} and --${other}, and add another alert for the other`);
  return [given, alertForms[given](options[given] ?? "")];
}

function alertOf({ on = "failed", after, match, namespace, label, every }: AddOptions): Alert {
  const matched = {
    ...(namespace === undefined ? {} : { namespace }),
    ...(match === undefined ? {} : { job_id: match }),
    ...(label === undefined ? {} : { labels: pairs(label, "=", "--label") }),
  };
  return {
    // Which words there are is known to the server, which refuses others by name.
    on: on.split(",").map((event) => event.trim() as AlertEvent),
    ...(after === undefined ? {} : { after: isoOfTyped(after, "--after") }),
    ...(Object.keys(matched).length === 0 ? {} : { match: matched }),
    ...(every === undefined ? {} : { at_most_every: isoOfTyped(every, "--every") }),
  };
}

async function silence(id: string, time: string | null, options: GlobalOptions, context: Context): Promise<void> {
  const done = await context.connect(options).alerts.mute(id, time);
  if (options.json) return context.out.json(done);
  const { muted_until: until } = done;
  context.out.line(until === null ? `${plain(id)} tells again` : `${plain(id)} is muted until ${context.out.time(until, plain(until))}`);
}

const live: ReadonlySet<string> = new Set(["queued", "running"]);

/** By job type. A receiver may accept a message and drop it later: PagerDuty and Teams answer 202 before they look at it. */
const verdicts: ReadonlyMap<string, string> = new Map([
  ["http", "the receiver accepted the message; check that it shows up there"],
  ["email", "the mail server accepted the message; check that it arrives"],
]);

async function tryOut(id: string, options: GlobalOptions & { readonly wait: string }, context: Context): Promise<void> {
  const client = context.connect(options);
  const mostMs = typedDuration(options.wait, "--wait");
  const { execution_id: executionId } = await client.alerts.test(id);
  const run = await endOf(executionId, client, mostMs, context);
  const isDone = run.status === "completed";
  if (!isDone) context.exit(live.has(run.status) ? exitCodes.unknown : exitCodes.refused);
  if (options.json) return context.out.json(run);
  if (isDone) return context.out.line(`${plain(id)} works: ${verdicts.get(run.job_type) ?? "the message was delivered"}`);
  const why = plain(run.error ?? run.reason ?? run.waiting_for?.text ?? "it has not ended");
  if (!live.has(run.status)) return context.out.line(`${plain(id)} does not work: ${why}`);
  context.out.line(`not delivered after ${options.wait}: ${why}; \`pawl execution get ${executionId}\` tells what becomes of it`);
}

/** As it is in the end, or after so long. Why an attempt failed is told at once. */
async function endOf(executionId: string, client: Client, mostMs: number, { io }: Context): Promise<Execution> {
  let told = 0;
  for (let waitedMs = 0; ; waitedMs += limits.alertPollMs) {
    const run = await client.executions.get(executionId);
    if (!live.has(run.status) || waitedMs >= mostMs) return run;
    if (run.detail === "retrying" && run.attempt > told) {
      told = run.attempt;
      io.stderr.write(`attempt ${run.attempt} failed: ${plain(run.error)}; it is tried again\n`);
    }
    await new Promise<void>((resolve) => io.system.after(limits.alertPollMs, resolve));
  }
}
