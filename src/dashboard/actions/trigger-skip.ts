// Actions on a single run: running a job with custom inputs, skipping a run, and undoing a skip.

import { operand } from "../../base/values.ts";
import { startedRun, jobPath, type Action } from "./actions.ts";
import { timeText } from "./cancellation.ts";
import { change } from "../app/api.ts";
import type { DialogValues } from "../cluster/queues.ts";
import type { Job } from "../app/types.ts";
import { formatIsoDuration } from "../../descriptions/humanize.ts";
import { nameOf } from "../app/job-names.ts";

export function setOptions(values: readonly (readonly [string, string])[]): readonly string[] {
  return values.flatMap((pair) => ["--set", pair.join("=")]);
}

/** Builds the "Run with…" action if the job has inputs. `earlier` has a previous run's values, which prefill the form. */
export function runWith({ inputs = {} }: Pick<Job, "inputs">, earlier: Job["inputs"] = {}): Action | undefined {
  const declared = Object.entries(inputs);
  if (declared.length === 0) return undefined;
  const offered = Object.fromEntries(
    declared.map(([name, fallback]) => [name, Object.hasOwn(earlier, name) ? (earlier[name] ?? "") : fallback]),
  );
  // Omit an empty field if its input has no default. If there is a default, send the empty value to override it.
  const valuesIn = (typed: DialogValues = offered): (readonly [string, string])[] =>
    declared.flatMap(([name, fallback]) => (fallback === "" && !typed[name] ? [] : [[name, typed[name] ?? ""] as const]));
  return {
    name: "run-with",
    label: "Run with…",
    title: "Run",
    permission: "jobs:trigger",
    about: "These values apply to this run only.",
    asks: Object.entries(offered).map(([name, value]) => ({ name, label: name, value })),
    command: (id, typed) => ["pawl", "job", "trigger", operand(id), ...setOptions(valuesIn(typed))],
    call: async (id, typed) => {
      const body = { inputs: Object.fromEntries(valuesIn(typed)) };
      const { execution_id: started } = await change<{ execution_id: string }>(
        `Running ${nameOf(id)}`,
        "POST",
        `${jobPath(id)}/trigger`,
        body,
      );
      return startedRun(id, started);
    },
  };
}

/** Skips the next run unless `at` is given. `dueAt` is that run's time, if it is known. */
export function skipRun(at?: string, dueAt = at): Action {
  const reasonIn = ({ reason = "" }: DialogValues = {}): string => reason.trim();
  return {
    name: `skip ${at ?? "next"}`,
    label: at === undefined ? "Skip next run" : "Skip",
    title: at === undefined ? "Skip the next run of" : "Skip this run of",
    permission: "jobs:write",
    about: `The run ${dueAt === undefined ? "" : `${timeText(dueAt)} `}will be recorded as skipped. You can undo this until it is due.`,
    asks: [{ name: "reason", label: "Reason", hint: "disk swap", note: "Shown with the job and kept in its history" }],
    command: (id, typed) => [
      "pawl",
      "job",
      "skip",
      operand(id),
      ...atOption(at),
      ...(reasonIn(typed) === "" ? [] : ["--reason", reasonIn(typed)]),
    ],
    call: async (id, typed) => {
      await change(`Skipping a run of ${nameOf(id)}`, "POST", `${jobPath(id)}/skip`, { at, reason: reasonIn(typed) });
      return { text: `${nameOf(id)} will skip that run.` };
    },
  };
}

/** Undoes the earliest skip unless `at` is given. */
export function undoSkip(at?: string): Action {
  return {
    name: `undo-skip ${at ?? "next"}`,
    label: "Undo skip",
    permission: "jobs:write",
    command: (id) => ["pawl", "job", "skip", operand(id), "--undo", ...atOption(at)],
    call: async (id) => {
      await change(
        `Undoing a skip of ${nameOf(id)}`,
        "DELETE",
        `${jobPath(id)}/skip${at === undefined ? "" : `?at=${encodeURIComponent(at)}`}`,
      );
      return { text: `${nameOf(id)} no longer skips that run.` };
    },
  };
}

function atOption(at: string | undefined): readonly string[] {
  return at === undefined ? [] : ["--at", at];
}

/** The text shown after a job's headline when it has no next run. */
export function noNextRunText({ schedule, running, skips, executions_made: made = 0 }: Job): string {
  const willRepeat = schedule?.after_end === true && running > 0 && made < (schedule.max_executions ?? Infinity);
  if (willRepeat) return `It is due again ${formatIsoDuration(schedule.every ?? "")} after this run ends.`;
  if (skips !== undefined) return "Its last run will be skipped.";
  return running > 0 ? "This is its last run." : "It won't run again.";
}

/** Returns one line per input, like "month", or "region=eu" if it has a default. */
export function inputLines(inputs: Job["inputs"] = {}): readonly string[] {
  return Object.entries(inputs).map(([name, value]) => (value === "" ? name : `${name}=${value}`));
}

export function parseInputs(text: string): Readonly<Record<string, string>> | undefined {
  const found = text
    .split("\n")
    .filter((line) => line.trim() !== "")
    .map((line) => /^\s*([A-Za-z]\w*)\s*(?:=(.*))?$/.exec(line));
  return found.includes(null) ? undefined : Object.fromEntries(found.map((pair) => [pair?.[1], pair?.[2] ?? ""]));
}
