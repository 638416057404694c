// The form field where the user says what a job's exit codes or HTTP statuses mean. This file also displays those rules, and shows how long
// the job's output is kept.

import { codeFields } from "../../definition/codes.ts";
import { textIn, type Fields } from "./draft.ts";
import type { Job } from "../app/types.ts";
import { formatIsoDuration } from "../../descriptions/humanize.ts";
import type { FactRow } from "../ui/description-list.tsx";
import { Text, type Change } from "./text-field.tsx";

const labels = { exit_codes: "Exit codes", status_codes: "HTTP statuses" } as const;

export function Codes({ fields, change }: { readonly fields: Fields; readonly change: Change }) {
  const field = codeFields.find(({ jobTypes }) => jobTypes.includes(textIn(fields, "job_type")));
  if (field === undefined) return null;
  const { name, example } = field;
  const set = (text: string): void => change({ [name]: text.trim() === "" ? undefined : text });
  return <Text label={labels[name]} field={name} hint={example} value={textIn(fields, name)} set={set} />;
}

/** Returns a patch that removes the exit codes, HTTP statuses and wait for a target that don't apply to this job type. */
export function clearInvalidCodes(jobType: string): Fields {
  const codes = codeFields.filter(({ jobTypes }) => !jobTypes.includes(jobType)).map(({ name }) => name);
  return Object.fromEntries([...codes, ...(jobType === "http" ? [] : ["wait_for_target"])].map((name) => [name, undefined]));
}

export function outcomeRows(job: Job): readonly FactRow[] {
  const codes = codeFields.flatMap(({ name }): FactRow[] => {
    return job[name] === undefined ? [] : [[labels[name], <code key={name}>{job[name]}</code>]];
  });
  const kept = { "Output is kept for": job.keep_output, "Kept if completed": job.keep?.completed, "Kept if failed": job.keep?.failed };
  return [
    ...codes,
    ...(job.give_up_on_timeout ? [["After a timeout", "give up"] as const] : []),
    ...(job.wait_for_target ? [["Waits for its target", `up to ${formatIsoDuration(job.wait_for_target)}`] as const] : []),
    ...Object.entries(kept).flatMap(([label, iso]): FactRow[] => (iso === undefined ? [] : [[label, formatIsoDuration(iso)]])),
  ];
}
