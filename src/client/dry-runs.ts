// Keeps a call that is given a dry run from changing anything. Most calls pick the options that they know, and would drop it.

import { PawlError } from "../base/errors.ts";
import { isObject } from "../base/values.ts";
import { Caller, type CallerOptions, type ClientCall } from "./caller.ts";

type Calls = Readonly<Record<string, unknown>>;
type AnyCall = (...given: readonly unknown[]) => unknown;

/** The arguments of these calls include a value of the user's, so their options begin later. */
const OPTIONS_FROM: Readonly<Record<string, number>> = { saveCheckpoint: 3 };

/** Sends reads, and only those changes that tell the server that they are dry runs. */
class DryRunCaller extends Caller {
  override run<T>(...given: Parameters<typeof Caller.prototype.run<T>>): Promise<T> {
    if (!wouldChange(given[0])) return super.run(...given);
    const message = "dryRun: this call can't do a dry run that is given like this, so it changed nothing";
    return Promise.reject(new PawlError("invalid", message, { field: "dryRun" }));
  }
}

/** Takes the library's spelling and the API's. Options are often filled from the environment. */
function asksForDryRun(...given: readonly unknown[]): boolean {
  const isOn = (value: unknown): boolean => Boolean(value) && !(typeof value === "string" && /^(?:false|0|no|off)$/i.test(value));
  return given.some((each) => isObject(each) && (isOn(each["dryRun"]) || isOn(each["dry_run"])));
}

function wouldChange(call: ClientCall): boolean {
  const { method, path, body, change } = call;
  if (change !== true && (method === "GET" || !asksForDryRun(call))) return false;
  return !(isObject(body) && body["dry_run"] === true) && !/[?&]dry_run=true(?:&|$)/.test(path);
}

export function withDryRuns<All extends Calls>(options: CallerOptions, callsOf: (caller: Caller, options: CallerOptions) => All): All {
  return guard(callsOf(new Caller(options), options), () => callsOf(new DryRunCaller(options), options));
}

/** Hands each call that is given a dry run to its twin in `dryCalls`. */
function guard<All extends Calls>(calls: All, dryCalls: () => Calls): All {
  const guarded = Object.entries(calls).map(([name, member]) => {
    if (typeof member !== "function") return [name, guard(member as Calls, () => dryCalls()[name] as Calls)];
    const from = OPTIONS_FROM[name] ?? 0;
    const call: AnyCall = (...given) => ((asksForDryRun(...given.slice(from)) ? dryCalls()[name] : member) as AnyCall)(...given);
    return [name, call];
  });
  return Object.fromEntries(guarded) as All;
}
