// Shows a field-by-field diff between two definitions of a job.

import type { ComponentChildren } from "preact";
import { typeable } from "../../base/values.ts";
import { fieldLabel, type Differences } from "./timeline-entries.ts";

function Value({ of, field }: { readonly of: unknown; readonly field: string }): ComponentChildren {
  if (of === undefined || of === "") return <span class="soft">nothing</span>;
  if (field === "payload.argv" && Array.isArray(of)) return <code>{typeable(of.map(String))}</code>;
  return <code>{typeof of === "string" ? of : JSON.stringify(of)}</code>;
}

export function Changes({ changes, more }: Differences): ComponentChildren {
  if (changes.length === 0) return null;
  return (
    <ul class="changes">
      {changes.map(({ field, from, to, hidden }) => (
        <li key={field}>
          {hidden === true ? (
            "the payload, which you can't view"
          ) : (
            <>
              {fieldLabel(field)} <Value of={from} field={field} /> to <Value of={to} field={field} />
            </>
          )}
        </li>
      ))}
      {more === undefined ? null : <li class="soft">and {more} more</li>}
    </ul>
  );
}
