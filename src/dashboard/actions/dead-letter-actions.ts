// The actions on dead letters: running them again, and setting them aside.

import { operand } from "../../base/values.ts";
import { change, fetchApi } from "../app/api.ts";
import { fetchJobs, nameOf, withNames } from "../app/job-names.ts";
import { redriveMany, redriveParams, setAsideParams, type SeenFailures } from "../runs/dead-letters.ts";
import { reasonIn, startedRun, type Action } from "./actions.ts";
import { asideText, bulkRedriveText, mayUndoTwice, redriveText, runsInBulk } from "../../descriptions/consequences.ts";
import { cancelPermanently, predictDeletion, timeText } from "./cancellation.ts";
import { count } from "../../descriptions/humanize.ts";
import type { DeadLetter } from "../app/types.ts";

const deadLetterPath = (id: string): string => `/dead-letters/${encodeURIComponent(id)}`;

/** `retry` names a step whose stored failure a resumed run would otherwise throw again. */
export function redriveAction(seen: SeenFailures, steps?: "resume" | "fresh", retry?: string): Action {
  const isUnknown = [...seen.values()].some(({ status }) => status === "unknown");
  // A redrive of several forces only if the user ticks a box.
  const only = seen.size === 1 ? [...seen.values()][0] : undefined;
  const doubt = steps === "fresh" ? only?.restart_warning : only?.needs_retry ? undefined : only?.redrive_warning;
  const undone = steps === "fresh" ? doubt : (only?.needs_force ?? doubt);
  const caution = only && redriveText(only, steps, timeText);
  const names = retry ? [retry] : steps === "resume" ? only?.needs_retry : undefined;
  const flags = [...(names?.flatMap((name) => ["--retry", name]) ?? (steps ? [`--${steps}`] : [])), ...(undone ? ["--force"] : [])];
  return {
    name: "redrive",
    label: steps === undefined ? "Run again" : steps === "resume" ? "Resume" : "Restart",
    permission: "jobs:trigger",
    ...(isUnknown && { warning: "A run with an unknown outcome may have done its work. Check that first, or the work may happen twice." }),
    ...(steps === "fresh" && { warning: "Every step runs again with a new key, including those that already succeeded." }),
    ...(caution && { asks: [], describe: ([id]) => withNames(caution, id) }),
    ...(seen.size > 1 && questionsForMany(seen, steps)),
    command: (id) => ["pawl", "dead-letter", "redrive", operand(id), ...flags],
    call: async (id) => {
      const path = `${deadLetterPath(id)}/redrive`;
      const body = { ...redriveParams(id, seen), steps, retry: names, force: undone ? true : undefined };
      const { execution_id: started } = await change<{ execution_id: string }>(`Running ${nameOf(id)} again`, "POST", path, body);
      const next = only?.aside_warning === undefined ? "Jobs waiting for it will follow." : "Its parent stays failed until you resume it.";
      const skipped = steps === "resume" && only?.final_failure;
      return startedRun(id, started, `${nameOf(id)} is running again${skipped ? `, but ${skipped} isn't retried.` : `. ${next}`}`);
    },
    callMany: async (ids, onProgress, values) => {
      const isForced = values?.["force"] === "on";
      const runs = (id: string): boolean => runsInBulk(seen.get(id) ?? {}, steps, isForced);
      const refusals = await redriveMany(ids.filter(runs), seen, onProgress, steps, isForced);
      return [...refusals, ...ids.flatMap((id) => (runs(id) ? [] : `${nameOf(id)} was left out`))];
    },
  };
}

function questionsForMany(seen: SeenFailures, steps: "resume" | "fresh" | undefined): Pick<Action, "asks" | "describe" | "isBulk"> {
  const force = { name: "force", label: "I have checked. Include those that may have been undone", isCheckbox: true };
  const lettersOf = (ids: readonly string[]): Partial<DeadLetter>[] => ids.flatMap((id) => seen.get(id) ?? []);
  return {
    isBulk: true,
    ...([...seen.values()].some((letter) => runsInBulk(letter, steps, true) && !runsInBulk(letter, steps, false)) && { asks: [force] }),
    describe: (ids, values) => withNames(bulkRedriveText(lettersOf(ids), steps, values["force"] === "on")),
  };
}

/** Returns the redrive actions to offer. A failed run that has stored steps or got a hook can also start over. */
export function redriveChoices(seen: SeenFailures, retry?: string): readonly Action[] {
  return [...seen.values()].some(({ steps, workflow, on_failure: hook }) => steps ?? workflow ?? hook)
    ? [redriveAction(seen, "resume", retry), redriveAction(seen, "fresh")]
    : [redriveAction(seen)];
}

/** Gives up on failed workflows, which runs their onCancel hooks. It isn't offered for a schedule, which it would delete. */
export function giveUpActions(seen: SeenFailures): readonly Action[] {
  const letters = [...seen.values()];
  if (!letters.some(({ workflow }) => workflow) || letters.some(({ expires_at: at }) => at === undefined)) return [];
  return [
    {
      name: "give-up",
      label: "Cancel permanently",
      title: "Permanently cancel",
      permission: "jobs:write",
      ...sparingUndone(letters),
      about: "This gives up on the failed run, which can't be resumed afterward.",
      predict: (ids) => predictDeletion(ids, true, ids.length > 1 ? seen : undefined),
      command: (id) => ["pawl", "job", "rm", operand(id), "--final"],
      call: async (id) => {
        // Somebody may have resumed or cancelled it while the dialog was open.
        const [letter] = (await fetchApi<DeadLetter[]>(`/dead-letters?prefix=${encodeURIComponent(id)}&limit=1`, { isDecisive: true }))
          .body;
        if (letter?.job_id === id && letter.execution_id === seen.get(id)?.execution_id) return cancelPermanently(id);
        const [job] = await fetchJobs([id]);
        if (job?.status === "cancelled") return { text: `${nameOf(id)} was already cancelled.` };
        throw new Error(`${nameOf(id)} was redriven or set aside in the meantime, so it wasn't cancelled`);
      },
    },
  ];
}

/** Like a resume of several, a cancellation of several takes work that may have been undone only if the user includes it. */
function sparingUndone(letters: readonly Partial<DeadLetter>[]): Pick<Action, "asks" | "leavesOut"> {
  const undone = new Set(letters.filter(mayUndoTwice).map(({ job_id: id }) => id));
  if (letters.length === 1 || undone.size === 0) return { asks: [] };
  const label = `I have checked. Include ${count(undone.size, "job")} whose work may have been undone already`;
  return { asks: [{ name: "force", label, isCheckbox: true }], leavesOut: (id, { force }) => force !== "on" && undone.has(id) };
}

/** Actions on dead letters. They only apply to the failures that the user saw on the page. */
export function deadLetterActions(seen: SeenFailures): { readonly redrive: Action; readonly putAside: Action } {
  return {
    redrive: redriveAction(seen),
    putAside: {
      name: "put-aside",
      label: "Set aside",
      permission: "jobs:trigger",
      asks: [
        { name: "reason", label: "Reason", hint: "the supplier sent the prices again", note: "Shown on the failed run", isNeeded: true },
      ],
      about: asideText([...seen.values()]),
      command: (id, values) => ["pawl", "dead-letter", "aside", operand(id), "--reason", values?.["reason"]?.trim() || "..."],
      call: async (id, values) => {
        const query = new URLSearchParams({ ...reasonIn(values).body, ...setAsideParams(id, seen) }).toString();
        await change(`Setting ${nameOf(id)} aside`, "DELETE", `${deadLetterPath(id)}${query === "" ? "" : `?${query}`}`);
        return { text: `The failure of ${nameOf(id)} was set aside.` };
      },
    },
  };
}
