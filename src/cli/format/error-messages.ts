// Rewords server errors in terms of the CLI's flags and commands. The code, field, outcome and any quoted text are unchanged.

import type { Command } from "commander";
import { operand, typeable, type CommandWord } from "../../base/values.ts";
import { PawlError, type ErrorCode, type ErrorReason, type CodedError } from "../../base/errors.ts";
import { allFields, leavesOf } from "../../definition/table.ts";

export type Invocation = { readonly command: Command; readonly argv: readonly string[] };

type Reword = (message: string, field?: string) => string;

/** Puts the command line's advice in place of the API's, or after the message if a server words it differently. */
function advise(ofApi: RegExp, advice: string, rewrite = (_subject: string): string => advice): Reword {
  return (message) => (ofApi.test(message) ? message.replace(ofApi, (_, subject: string) => rewrite(subject)) : `${message}; ${advice}`);
}

const byReason: Readonly<Record<string, Reword>> = {
  job_exists: advise(
    /^job (\S+) exists;.*/,
    `to change it, use ${line("job", "update")}`,
    (id) => `${id} already exists. To change it: ${line("job", "update", operand(id))}`,
  ),
  no_such_job: (message) => message.replace("no job_id ", "no job "),
  nothing_to_redrive: (message) => message.replace(/^the newest execution of (\S+) .*/, (_, id: string) => nothingToRedrive(id)),
  malformed_execution_id: (message) =>
    `${message.replace(/execution_id "(.+)"$/, "run $1")}. To list a job's runs: ${line("job", "history")}`,
  needs_steps: advise(/say whether to resume or to start fresh$/, "redrive it with --resume to continue, or with --fresh to start over"),
  needs_fresh: advise(/start fresh$/, "start over with --fresh"),
  needs_retry: advise(/(with retry: .+)$/, "name the step or child with --retry", withRetryFlags),
  needs_force: (message) =>
    advise(
      /(redrive it with|use) force$/,
      "--force redrives it anyway",
      (verb) => `${verb} --force`,
    )(message)
      .replace("key, start fresh.", "key, use --fresh.")
      .replace("retry that step by name", "name that step with --retry"),
  needs_restart: (message, field) =>
    field === "schedule_time"
      ? message.replace("use restart", `use ${line("job", "trigger", "--restart")}`)
      : advise(/use restart to run every step again$/, "use --restart to run every step again")(message),
  needs_adoption: advise(/adopt it(?=,)/, "add --adopt to take it over"),
  needs_deletion: advise(/DELETE ends the job/, `to delete the job, use ${line("job", "rm")}`),
  bodies_missing: advise(/leave bodies out of the backup$/, "back up the rest with `pawl backup --without-bodies FILE`"),
  empty_update: () => "specify what to change, for example with --cron, --timeout or a command after --",
} satisfies Partial<Record<ErrorReason, Reword>>;

/** These name a parameter of the API, which is stable. */
const byCode: Readonly<Record<string, Reword>> = {
  has_dependants: (message) => message.replace("dependants=cancel", "--dependants"),
  unprocessable: (message) => message.replace(/ with "only": "all"$/, " with --rerun"),
  no_quorum: (message) => message.replace(/,[^,]*\?consistency=stale/, ""),
} satisfies Partial<Record<ErrorCode, Reword>>;

function line(...words: readonly CommandWord[]): string {
  return `\`${typeable(["pawl", ...words])}\``;
}

export function withRetryFlags(text: string): string {
  return text.replace(/with retry: (.+)$/, (_, names: string) => {
    return `with ${typeable(names.split(", ").flatMap((name) => (name === "..." ? name : ["--retry", name])))}`;
  });
}

export function nothingToRedrive(id: string): string {
  return `${id} has nothing to redrive: its last run didn't fail, or it was already handled`;
}

// oxfmt-ignore
/** A flag is usually named after the last part of its field's path, with dashes. This map has the exceptions. */
const flagsByField: ReadonlyMap<string, readonly string[]> = new Map([
  ...leavesOf(allFields).map(({ path, flag }) => [path, flag?.split(" ", 1) ?? []] as const),
  ...Object.entries({
    "job_id": ["--id", "--job-id", "--job"], "job_type": ["--type"], "timezone": ["--tz"], "schedule_time": ["--at", "--in"],
    "schedule": ["--cron", "--every", "--when", "--rrule"], "schedule.any_of": ["--cron"], "schedule.at": ["--at", "--in"],
    "schedule.dst": ["--dst-gap", "--dst-overlap"],
    "gap": ["--dst-gap"], "schedule.dst.overlap": ["--dst-overlap"], "schedule.calendar.name": ["--calendar"],
    "depends_on": ["--after"], "misfire": ["--misfire"], "headers": ["--header"], "node_id": ["--node"], "principal": ["--by"],
    "at_most_every": ["--every"], "alert.match.job_id": ["--match"], "alert.match.labels": ["--label"], "payload.to": ["--email"],
    "alert.match.job_type": ["--type"],
    "rate_limit.count": ["--rate"], "rate_limit.per": ["--rate"], "grants": ["--grant"], "expires_in": ["--expires"],
    "select.labels": ["--select", "--label"], "label": ["--label", "--select"], "start_time": ["--next-run"],
    "inputs": ["--input", "--set"], "schedule.at_boot": ["--at-boot"],
  }),
]);

/** Lists candidate flags. For "payload.headers.X-A", tries the full path, "X-A", "payload.headers", "headers", and so on. */
function flagsOf(field: string): readonly string[] {
  const parts = field.replaceAll(/\[\d+\]/g, "").split(".");
  return parts.flatMap((_, dropped) => {
    const path = parts.slice(0, parts.length - dropped);
    const last = path.at(-1) ?? "";
    return flagsByField.get(path.join(".")) ?? flagsByField.get(last) ?? [`--${last.replaceAll("_", "-")}`];
  });
}

/** These names are also English words, so they only count in a pair, as in "use every or cron". */
const KIND = "(?:cron|every|rrule|before)";
/** Matches a quoted string, a leading "field:" prefix, a field name within a sentence, or one of those names. */
const QUOTED_OR_FIELD = new RegExp(
  String.raw`"(?:[^"\\]|\\.)*"|(?<=^|; )([a-z_]+(?:[.[][^:;"]*)?)(?=: )|(?<= )([a-z]+(?:_[a-z]+)+|timezone)(?=[ ,;]|$)` +
    String.raw`|\b(${KIND}(?= or ${KIND}\b)|(?<=\b${KIND} or )${KIND})\b`,
  "g",
);

/** Replaces field names in an error message with flags. If --file or --unset was given, it uses only flags that the user typed. */
function withFlags(message: string, { command, argv }: Invocation): string {
  const typed = argv.slice(0, argv.includes("--") ? argv.indexOf("--") : undefined).map((word) => word.split("=", 1)[0]);
  const has = (flag: string): boolean => command.options.some(({ long }) => long === flag);
  const namesFields = typed.includes("--file") || typed.includes("--unset");
  const isExpression = command.registeredArguments[0]?.name() === "expression";
  const subject = (field: string): string | undefined => {
    if (isExpression && /(?:^|\.)cron$/.test(field)) return "the expression";
    if (isExpression && /(?:^|\.)when$/.test(field)) return "the schedule";
    if (/^payload\.(?:argv|command)\b/.test(field) && argv.includes("--")) return "the command";
    const flags = flagsOf(field).filter(has);
    if (isExpression && flags[0] === "--rrule" && !typed.includes("--rrule")) return "the schedule";
    return flags.find((flag) => typed.includes(flag)) ?? (namesFields || field === "job_id" ? undefined : flags[0]);
  };
  const mention = (field: string): string | undefined => (namesFields ? undefined : flagsOf(field).slice(0, 1).find(has));
  // Drop the "job_type:" prefix unless the user set the type explicitly. Usually the type is inferred from the command or URL.
  const text = namesFields || typed.includes("--type") ? message : message.replace(/^job_type: /, "");
  return text.replace(QUOTED_OR_FIELD, (found, first?: string, later?: string, kind?: string) => {
    if (kind !== undefined) return namesFields ? found : `--${kind}`;
    return (first === undefined ? undefined : subject(first)) ?? (later === undefined ? undefined : mention(later)) ?? found;
  });
}

export function refusalText(refusal: CodedError): string {
  return (byReason[refusal.reason ?? ""] ?? byCode[refusal.code])?.(refusal.message, refusal.field) ?? refusal.message;
}

export function inOwnWords(error: unknown, invocation: Invocation | undefined): unknown {
  if (!(error instanceof PawlError)) return error;
  const { code, field, outcome, reason } = error;
  const text = refusalText(error);
  const isAboutInput = field !== undefined && ["invalid", "unprocessable", "too_large", "upgrade_pending"].includes(code);
  const message = isAboutInput && invocation !== undefined ? withFlags(text, invocation) : text;
  return new PawlError(code, message, { field, outcome, reason, cause: error });
}
