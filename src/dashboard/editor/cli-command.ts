// Formats a definition or change as a `pawl job add` or `pawl job update` command, using JSON if flags can't express it.

import { isObject, typeable, type CommandWord } from "../../base/values.ts";
import { allFields, groupNames, leavesOf } from "../../definition/table.ts";
import { shellScriptOf, containerArgs, type Fields } from "./draft.ts";

type Upstreams = readonly { readonly job_id: string; readonly on?: string }[];

const OPTIONS: Readonly<Record<string, string>> = {
  job_id: "--id",
  job_type: "--type",
  schedule_time: "--at",
  "schedule.when": "--when",
  "schedule.cron": "--cron",
  "schedule.rrule": "--rrule",
  "schedule.at": "--at",
  "schedule.before": "--before",
  "schedule.timezone": "--tz",
  "schedule.every": "--every",
  "schedule.after_end": "--after-end",
  "schedule.anchor": "--anchor",
  "schedule.at_boot": "--at-boot",
  "schedule.start_at": "--start-at",
  "schedule.end_at": "--end-at",
  "schedule.jitter": "--jitter",
  "schedule.max_executions": "--max-executions",
  "schedule.calendar.name": "--calendar",
  "schedule.calendar.on_holiday": "--on-holiday",
  "payload.url": "--url",
  "payload.method": "--method",
  "payload.image": "--image",
  "payload.user": "--container-user",
  "payload.template": "--template",
  ...Object.fromEntries(leavesOf(allFields).flatMap(({ path, flag, sets }) => (flag && !sets ? [[path, flag.replace(/ .*/, "")]] : []))),
};
const NESTED = ["schedule", "payload", ...groupNames];
const SWITCHES = ["schedule.after_end", "schedule.at_boot"];

/** `words` is the start of the command, like ["pawl", "job", "add"]. */
export function definitionCommand(words: readonly CommandWord[], fields: Fields): string {
  const options = toFlags(fields);
  if (options !== undefined) return typeable([...words, ...options]);
  return `${typeable(["printf", "%s", JSON.stringify(fields)])} | ${typeable([...words, "--file", "-"])}`;
}

/** Returns undefined if any field has no matching flag. */
function toFlags({ payload: whole, labels, depends_on: upstreams = [], job_type: type, ...others }: Fields): readonly string[] | undefined {
  const { argv, payload } = splitPayload(type, whole);
  const isRequest = payload !== undefined;
  // An empty `labels` object can't be expressed with flags, because no flag clears all labels.
  const pairs = labels === undefined ? [] : isObject(labels) && Object.keys(labels).length > 0 ? Object.entries(labels) : undefined;
  if (pairs === undefined || (isRequest && !["http", "container", undefined].includes(type as string | undefined))) return undefined;
  // A command or URL implies the job type.
  const hasType = argv !== undefined || isRequest || type === undefined;
  const named = flatten({ ...(hasType ? {} : { job_type: type }), ...others, ...(isRequest ? { payload } : {}) });
  const options: string[] = [];
  for (const [name, value] of named) {
    const option = OPTIONS[name];
    const isBoolean = SWITCHES.includes(name) || allFields.some(({ path, kind }) => path === name && kind === "boolean");
    const isSwitch = value === true && isBoolean;
    if (option === undefined || (typeof value !== "string" && typeof value !== "number" && !isSwitch)) return undefined;
    options.push(option, ...(isSwitch ? [] : [String(value)]));
  }
  for (const [name, value] of pairs) options.push("--label", `${name}=${String(value)}`);
  for (const { job_id: id, on = "success" } of upstreams as Upstreams) options.push("--after", on === "success" ? id : `${id}:${on}`);
  return argv === undefined || argv.length === 0 ? options : [...options, "--", ...argv];
}

/** Splits the payload into the arguments after `--` and the fields that become flags. */
function splitPayload(type: unknown, payload: unknown): { readonly argv?: readonly string[]; readonly payload?: unknown } {
  const line = isObject(payload) && Object.keys(payload).length === 1 ? shellScriptOf(payload) : undefined;
  if (line !== undefined) return { argv: ["sh", "-c", line] };
  if (type !== "container" || !isObject(payload)) return { payload };
  const { command: _, ...others } = payload;
  return { argv: containerArgs(payload), payload: others };
}

function flatten(fields: Fields): readonly (readonly [string, unknown])[] {
  return Object.entries(fields).flatMap(([name, value]): (readonly [string, unknown])[] => {
    if (!NESTED.includes(name) || !isObject(value)) return [[name, value]];
    return Object.entries(value).flatMap(([part, each]) =>
      (part === "rrule" ? [each].flat() : [each]).map((one) => [`${name}.${part}`, one] as const),
    );
  });
}
