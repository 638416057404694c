// Shows a field-by-field diff between two definitions of a job.

import type { ComponentChildren } from "preact";
import { typeable } from "../../base/values.ts";
import { fieldLabel, valueText } from "../format/api-words.ts";
import { instantText } from "../ui/timestamp.tsx";
import { visibleChanges, type Differences } from "./timeline-entries.ts";

function Value({ of, field }: { readonly of: unknown; readonly field: string }): ComponentChildren {
  const text = valueText(field, of, instantText);
  if (text === undefined) return <span class="soft">nothing</span>;
  if (field === "payload.argv" && Array.isArray(of)) return <code>{typeable(of.map(String))}</code>;
  return <code>{text}</code>;
}

export function Changes({ changes, more }: Differences): ComponentChildren {
  if (changes.length === 0) return null;
  return (
    <ul class="changes">
      {visibleChanges(changes).map(({ field, from, to, hidden }) => (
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
