// Lists what an edit changes, including what follows from a new schedule.

import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { capitalize, isObject } from "../../base/values.ts";
import { count } from "../../descriptions/humanize.ts";
import type { Job } from "../app/types.ts";
import { abortableAfter } from "../app/use-query.ts";
import { fieldLabel, valueText } from "../format/api-words.ts";
import { DataTable } from "../ui/data-table.tsx";
import { Section } from "../ui/page-layout.tsx";
import { instantText } from "../ui/timestamp.tsx";
import { differences, isSame, textIn, type Fields } from "./draft.ts";
import { lapsingSkips, settle, type Schedule, type Settled } from "./previews.ts";

/** The job as it was loaded. */
export type Base = { readonly job: Job; readonly was: Fields; readonly etag: string | undefined };
/** `lapsing` has the times of the skips that no longer apply. */
type Outcome = Pick<Settled, "text" | "refusals"> & { readonly saved: Fields; readonly lapsing: readonly string[] };

const DEBOUNCE_MS = 200;
const SET_BY_WORDS = new Set(["cron", "every", "anchor", "after_end", "rrule", "any_of", "at"]);

export async function outcomeOf({ job, was }: Base, fields: Fields, signal?: AbortSignal): Promise<Outcome> {
  if (["schedule", "schedule_time"].every((name) => isSame(was[name], fields[name]))) return { saved: fields, lapsing: [] };
  const typed = (fields["schedule"] ?? { at: textIn(fields, "schedule_time") }) as Schedule;
  if (typed.when === undefined) return { saved: fields, lapsing: await lapsingSkips(job, typed, signal) };
  const { schedule, ...preview } = await settle(typed, job.job_id, signal);
  return { ...preview, saved: { ...fields, schedule }, lapsing: preview.refusals ? [] : await lapsingSkips(job, schedule, signal) };
}

/** One row with the whole schedule in words says more than a row for each field that the words replace. */
function inWords({ schedule, ...others }: Fields, when: string | null | undefined): Fields {
  const kept = Object.entries(isObject(schedule) ? schedule : {}).filter(([name]) => !SET_BY_WORDS.has(name));
  return { ...others, schedule: { ...Object.fromEntries(kept), when: when ?? undefined } };
}

export function PlannedChanges({ base, fields }: { readonly base: Base; readonly fields: Fields }): ComponentChildren {
  const key = JSON.stringify([base.etag, fields["schedule"], fields["schedule_time"]]);
  const [found, setFound] = useState<Outcome & { readonly key: string }>();
  useEffect(() => {
    // The preview and the banner report a failure.
    return abortableAfter(
      DEBOUNCE_MS,
      (signal) =>
        void outcomeOf(base, fields, signal).then(
          (outcome) => setFound({ ...outcome, key }),
          () => undefined,
        ),
    );
  }, [key]);
  const words = textIn(fields["schedule"], "when");
  const { text = words, lapsing = [] } = found?.key === key ? found : {};
  const [was, now] = words === "" ? [base.was, fields] : [inWords(base.was, base.job.schedule_text), inWords(fields, text)];
  const skips = lapsing.length > 0 && { planned_skip: lapsing.map(instantText).join(", ") };
  return <Changes title="What will change" was={{ ...was, ...skips }} now={now} />;
}

export function Changes({ title, was, now }: { readonly title: string; readonly was: Fields; readonly now: Fields }): ComponentChildren {
  const rows = differences(was, now).flatMap(({ field, was: from, now: to }) => {
    const [before = "not set", after = "not set"] = [from, to].map((value) => valueText(field, value, instantText));
    return before === "not set" && after === before ? [] : { field, before, after };
  });
  if (rows.length === 0) return null;
  return (
    <Section title={title} note={count(rows.length, "field")}>
      <DataTable class="stack changes" names={["Field", "Before", "After"]}>
        {rows.map(({ field, before, after }) => (
          <tr key={field}>
            <td class="fit">
              <b>{capitalize(fieldLabel(field))}</b>
            </td>
            <td>
              <del>{before}</del>
            </td>
            <td>
              <ins>{after}</ins>
            </td>
          </tr>
        ))}
      </DataTable>
    </Section>
  );
}
