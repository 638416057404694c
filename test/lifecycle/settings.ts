// Each setting of a definition with each way to create a job. A setting takes effect, is refused, or gives a warning that names it.

import { DatabaseSync } from "node:sqlite";
import { isDeepStrictEqual } from "node:util";
import { isObject } from "../../src/base/values.ts";
import { policyRows, propertyRows, type FieldRows } from "../../src/definition/fields.ts";
import type { JobContext, JobDefinition, JobOutbox, JobReference } from "../../src/library/index.ts";
import { Application, fromCheckout, library } from "./application.ts";

export type Settings = Readonly<Record<string, unknown>>;
/** A value for a setting, and the fields with which the API then shows the job. */
type Sample = { readonly value: unknown; readonly shown: Settings };

const { SETTINGS } = await fromCheckout<{ SETTINGS: string[] }>("library/fields.ts");
export const settingNames: readonly string[] = [...SETTINGS, "unique"];

const rows: FieldRows = { ...policyRows, ...propertyRows };
const byKind: Settings = { duration: "PT20M", integer: 2, boolean: true, text: "sample", labels: { customer: "7" } };
/** The settings whose value doesn't follow from their row in the table of fields. */
const irregular: Readonly<Record<string, Sample>> = {
  retry: { value: { attempts: 5 }, shown: { retry: { max_attempts: 5 } } },
  misfire: { value: "fire_all", shown: { misfire: { policy: "fire_all" } } },
  tags: { value: ["gpu"], shown: { placement: { tags: ["gpu"] } } },
  rate: { value: "100/1s", shown: { rate: "100/1s" } },
  keep: { value: { completed: "5m" }, shown: { keep: { completed: "PT5M" } } },
  unique: { value: "unfinished", shown: {} },
};
const needs: Readonly<Record<string, string>> = { maxConcurrent: "concurrencyKey", rate: "concurrencyKey", burst: "rate" };

function sampleOf(name: string): Sample {
  const field = name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  const row = rows[field];
  const value = row?.kind === "word" ? row.words?.at(-1) : byKind[String(row?.kind)];
  if (value === undefined && irregular[name] === undefined) throw new Error(`add a sample of ${name}`);
  return irregular[name] ?? { value, shown: { [field]: value } };
}

export const samplesOf = (names: readonly string[]): Settings => Object.fromEntries(names.map((name) => [name, sampleOf(name).value]));
export const withNeeds = (name: string): string[] => [name, ...(needs[name] === undefined ? [] : withNeeds(needs[name]))];

export async function throughOutbox<T>({ pawl }: Application, write: (outbox: JobOutbox) => Promise<T>): Promise<T> {
  using database = new DatabaseSync(":memory:");
  database.exec("CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY, job_id TEXT, job TEXT, error TEXT)");
  const written = await write(pawl.outbox(database));
  if ((await pawl.sendOutbox(database, { once: true })).refused === 0) return written;
  throw new Error(String(database.prepare("SELECT error FROM pawl_outbox").get()?.["error"]));
}

type Cast = Pick<Application, "pawl"> & Record<"job" | "plain" | "caller", JobDefinition> & { readonly app: Application };
type Way = {
  readonly isRecurring?: boolean;
  /** Resolves with the job that finishes last, if the way has one that waits for the others. */
  create(cast: Cast): Promise<unknown>;
};

const [key, cron] = ["key", "1 * * * *"];
const SLOW = "slow";
// oxlint-disable-next-line unicorn/no-thenable
const groupWith = (then: JobDefinition) => ({ key, then });

export const ways = {
  enqueue: { create: ({ pawl, job }) => pawl.enqueue(job, 1, { key }) },
  "enqueue a schedule": { isRecurring: true, create: ({ pawl, job }) => pawl.enqueue(job, 1, { key, cron }) },
  enqueueMany: { create: ({ pawl, job }) => pawl.enqueueMany(job, [1, 2], { key }) },
  "a group's items": {
    create: async ({ app, pawl, job, plain }) => (await app.slowly(() => pawl.enqueueMany(job, [1, SLOW], groupWith(plain)))).summary,
  },
  "a group's summary": { create: async ({ pawl, job, plain }) => (await pawl.enqueueMany(plain, [1, 2], groupWith(job))).summary },
  set: { create: ({ pawl, job }) => pawl.set(job, 1, { key }) },
  "set a schedule": { isRecurring: true, create: ({ pawl, job }) => pawl.set(job, 1, { key, cron }) },
  setSchedules: { isRecurring: true, create: ({ pawl, job }) => pawl.setSchedules(key, [{ job, payload: 1, cron }]) },
  "set, then setSchedules": {
    isRecurring: true,
    create: ({ pawl, job }) => pawl.set(job, 1, { key, cron }).then(() => pawl.setSchedules(key, [{ job, payload: 1, cron }])),
  },
  "enqueue in the outbox": { create: ({ app, job }) => throughOutbox(app, (outbox) => outbox.enqueue(job, 1, { key })) },
  "set in the outbox": { create: ({ app, job }) => throughOutbox(app, (outbox) => outbox.set(job, 1, { key })) },
  call: { create: ({ pawl, caller }) => pawl.enqueue(caller, 1, { key }) },
} as const satisfies Record<string, Way>;
export type WayName = keyof typeof ways;

function contains(whole: unknown, part: unknown): boolean {
  if (!isObject(whole) || !isObject(part)) return isDeepStrictEqual(whole, part);
  return Object.entries(part).every(([name, value]) => contains(whole[name], value));
}

async function castOf(settings: Settings, onRun: (context: JobContext) => void): Promise<Cast> {
  const run = async (payload: unknown, { upstream }: JobContext): Promise<unknown> => {
    // Longer than `keep`, and shorter than the timeouts.
    if (payload === SLOW) await app.pawl.delay("12m");
    return upstream.map(({ result }) => result);
  };
  const plain = library.defineJob("plain", { run });
  const job = library.defineJob("job", { ...settings, run: (payload: unknown, context) => (onRun(context), run(payload, context)) });
  const caller = library.defineWorkflow("caller", { run: (_: unknown, { call }) => call("child", job, 1) });
  const app = await Application.start([job, plain, caller], ["gpu"]);
  return { app, pawl: app.pawl, job, plain, caller };
}

/** Creates the job, lets it finish, and creates it again. Returns what went wrong. */
export async function settingFaults(settings: Settings, wayName: WayName, isAged: boolean): Promise<string[]> {
  const { isRecurring = false }: Way = ways[wayName];
  const lacks = (name: string): boolean => name in needs && !(String(needs[name]) in settings);
  const canOverlap = isRecurring || wayName === "a group's summary";
  const isRefused = Object.keys(settings).some((name) => lacks(name) && !(canOverlap && name === "maxConcurrent"));
  const isLost = Object.values(settings).some((value) => typeof value === "function");
  try {
    const dropped = await droppedSettings(settings, wayName, isAged);
    return isRefused && !isLost ? ["it isn't refused"] : dropped.map((name) => `${name} is dropped silently`);
  } catch (error) {
    const { message } = error as Error;
    const isNamed = Object.keys(settings).some((name) => message.replaceAll("_", "").toLowerCase().includes(name.toLowerCase()));
    return (isRefused || isLost) && isNamed ? [] : [message];
  }
}

async function droppedSettings(settings: Settings, wayName: WayName, isAged: boolean): Promise<string[]> {
  const way: Way = ways[wayName];
  const runs: JobContext[] = [];
  const cast = await castOf(settings, (context) => runs.push(context));
  await using app = cast.app;
  const advance = (minutes: number): Promise<void> => app.passMinutes(minutes).then(() => void (isAged && app.restart()));
  if (isAged) await app.occupyRows(1_000).then(() => app.pawl.advance("3s"));
  const last = (await way.create(cast)) as Partial<JobReference>;
  await advance(2);
  const shown = await app.send("GET", `/jobs/${runs[0]?.jobId}`);
  await advance(22);
  const outcome = last.id === undefined || way.isRecurring ? undefined : await app.pawl.status(last.id);
  if (outcome !== undefined && outcome.status !== "completed") throw new Error(`it is ${outcome.status}: ${outcome.error}`);
  const isResultKept = (await app.send("GET", `/executions/${runs[0]?.executionId}`))["result"] !== undefined;
  const count = runs.length;
  await way.create(cast);
  await advance(1);
  const isRepeated = runs.length > count;
  if (isRepeated && !("unique" in settings) && !wayName.startsWith("set")) throw new Error("repeating the call repeats the job");
  // A child runs once for its call, and a summary once for its group, however late.
  const isSummary = wayName === "a group's summary";
  const effects: Settings = { keep: !isResultKept, unique: isRepeated || way.isRecurring === true || isSummary || wayName === "call" };
  const output = await Promise.all(
    (await app.pawl.runs(cast.caller)).map((run) => app.pawl.client.executions.logs(String(run.execution_id))),
  );
  const said = JSON.stringify([app.warnings, output]);
  const hasEffect = (name: string): boolean => contains(shown, sampleOf(name).shown) && effects[name] !== false;
  const expected = Object.keys(settings).filter((name) => !isSummary || name !== "misfire");
  return expected.filter((name) => !hasEffect(name) && !said.includes(`\`${name}\``));
}
