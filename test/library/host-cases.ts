// The handlers that hosts.test.ts runs on every host, and how each must end. clients/python/tests/host_cases.py has the same handlers.

import { once } from "node:events";
import { pause } from "../../src/base/pause.ts";
import type { Client } from "../../src/client/index.ts";
import { GiveUp, JobFailed, Retry, defineJob, defineWorkflow, toHandlers } from "../../src/library/index.ts";
import type { JobContext, JobDefinition, JobSettings } from "../../src/library/index.ts";
import { realSystem } from "../../src/system.ts";

export type HostName = "work" | "strict" | "testPawl" | "embedded" | "createWorker" | "plugin" | "python";
/** `error` matches the status and error of a run that didn't complete. */
export type CaseEnding = { readonly result?: unknown; readonly error?: RegExp; readonly warning?: RegExp; readonly attempt?: number };

type Case = {
  readonly settings?: JobSettings;
  /** Runs as the summary of a group, whose one item is this other case. */
  readonly after?: string;
  run(ctx: JobContext): unknown;
  readonly ends: CaseEnding;
  /** Where hosts differ. */
  readonly except?: Partial<Record<HostName, CaseEnding>>;
};

const HALF_EMOJI = "a😀".slice(0, 2);
const [DEEP, TOO_DEEP] = [100, 300].map((depth): unknown => JSON.parse("[".repeat(depth) + "]".repeat(depth)));
const RESERVED: unknown = JSON.parse('{"__proto__":1,"constructor":2}');

/** What the handlers need from their test. Under testPawl, `delay` lets the clock reach a timeout. */
export const current: { client?: Client; delay?: ((duration: string) => Promise<void>) | undefined } = {};

function raise(error: unknown): never {
  throw error;
}

function resumesFrom(value: unknown): Case["run"] {
  return ({ attempt, checkpoint, save }) => (attempt > 1 ? checkpoint : raise(save(value)));
}

function aborted({ signal }: JobContext): Promise<unknown> {
  void current.delay?.("1s");
  return once(signal, "abort");
}

const omitted = { warning: /omitted|left out/ };

export const cases: Readonly<Record<string, Case>> = {
  nothing: { run: () => undefined, ends: {} },
  context: {
    settings: { labels: { team: "shop" } },
    run: ({ attempt, namespace, labels, inputs, upstream }) => [attempt, namespace, labels, inputs, upstream],
    ends: { result: [1, "default", { team: "shop" }, {}, []] },
  },
  half_emoji: { run: () => HALF_EMOJI, ends: { result: HALF_EMOJI } },
  deep: { run: () => DEEP, ends: { result: DEEP } },
  too_deep: { run: () => TOO_DEEP, ends: { result: TOO_DEEP }, except: { work: omitted, strict: omitted, python: omitted } },
  reserved_keys: { run: () => RESERVED, ends: { result: RESERVED } },
  page: { run: () => "x".repeat(200_000), ends: { result: "x".repeat(200_000) } },
  large: { run: () => "x".repeat(300_000), ends: { warning: /300002 bytes/ } },
  not_json: { run: () => 1n, ends: omitted },
  map: {
    run: () => ({ totals: new Map([[1, 2]]) }),
    ends: { warning: /omitted: JSON can't hold the type Map/ },
    except: { python: { result: { totals: { 1: 2 } } } },
  },
  nan: { run: () => [Number.NaN], ends: omitted },
  throws: { run: () => raise(new Error(HALF_EMOJI)), ends: { error: /a\ufffd$/, attempt: 2 } },
  several_errors: {
    run: () => raise(new AggregateError([new Error("refused by a"), new Error("refused by b")])),
    ends: { error: /refused by a; .*refused by b$/, attempt: 2 },
  },
  gives_up: { run: () => raise(new GiveUp("no")), ends: { error: /^failed: no$/ } },
  uncounted: { run: ({ attempt }) => attempt > 2 || raise(new Retry({ after: 1, count: false })), ends: { result: true, attempt: 3 } },
  checkpoint: { run: resumesFrom([HALF_EMOJI, RESERVED, DEEP]), ends: { result: [HALF_EMOJI, RESERVED, DEEP], attempt: 2 } },
  large_progress: { run: ({ progress }) => progress("x".repeat(5_000)) ?? true, ends: { result: true } },
  steps: {
    async run({ step, sleep, attempt }) {
      const first = await step("first", () => attempt);
      await sleep("rest", 1);
      return first;
    },
    ends: { result: 1, attempt: 2 },
  },
  ends_at_timeout: { settings: { timeout: "1s", retry: { attempts: 1 } }, run: aborted, ends: { error: /timed out/ } },
  timeout_reason: {
    settings: { timeout: "1s" },
    run: (ctx) => ctx.checkpoint ?? aborted(ctx).then(() => raise(ctx.save((ctx.signal.reason as Error).name))),
    ends: { result: "TimeoutError", attempt: 2 },
    except: { python: { result: "Cancelled", attempt: 2 } },
  },
  returns_when_cancelled: {
    run: async (ctx) => void (await Promise.all([aborted(ctx), current.client?.executions.cancel(ctx.executionId)])),
    ends: { error: /^cancelled: / },
  },
  finishes_late: {
    settings: { timeout: "1s" },
    run: ({ signal }) => signal.aborted || (current.delay?.("1500ms") ?? pause(realSystem, 1_500)).then(() => "done"),
    ends: { result: "done" },
  },
  logs_omitted: {
    after: "large",
    run: ({ upstream }) => JSON.stringify([upstream, structuredClone(upstream)]).includes("300002"),
    ends: { result: true },
  },
  reads_omitted: { after: "large", run: ({ upstream }) => upstream[0]?.result ?? 0, ends: { error: /was omitted/, attempt: 2 } },
};

export function jobOf(host: HostName): JobDefinition<string> {
  return defineJob(`on-${host}`, { retry: { attempts: 2, delay: 10 }, run: (name: string, ctx) => cases[name]?.run(ctx) });
}

/** Waits for a signal that came early, for one that comes late, and for two children. */
export function workflowOf(host: HostName): JobDefinition<void> {
  return defineWorkflow(`flow-on-${host}`, {
    async run(_: void, { waitFor, call }) {
      const [early, late] = [await waitFor("early", { timeout: "1h" }), await waitFor("late", { timeout: "1h" })];
      const result = await call("good", jobOf(host), "half_emoji");
      const failure = await call("bad", jobOf(host), "gives_up").catch((error: unknown) => error instanceof JobFailed && error.status);
      return [early?.value, late?.value, result, failure];
    },
  });
}

export const plugin = { type: "on-plugin", run: toHandlers([jobOf("plugin")])["on-plugin"] };
