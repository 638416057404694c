// The "Did it run at ...?" form. The user enters a time, and the server explains why the job did or didn't run.

import { useRef, useState } from "preact/hooks";
import { fetchApi, errorMessage } from "../app/api.ts";
import { parseLocalTime } from "../format/timestamps.ts";
import { to } from "../app/router.ts";
import { zone, zoneLabel } from "../app/preferences.ts";
import type { Why } from "../app/types.ts";
import { State } from "../ui/status-badge.tsx";

type WhyResult = { readonly why?: Why; readonly text: string };

export function DidItRun({ id }: { readonly id: string }) {
  const [when, setWhen] = useState("");
  const [result, setResult] = useState<WhyResult>();
  const newest = useRef(0);
  const path = `/jobs/${encodeURIComponent(id)}`;
  const check = async (atMs: number | undefined): Promise<void> => {
    const number = ++newest.current;
    if (atMs === undefined) return setResult({ text: "Choose a date and time." });
    const found = await whyAt(path, atMs).catch((error: unknown) => ({ text: errorMessage(error) }));
    if (number === newest.current) setResult(found);
  };
  return (
    <details class="commands">
      <summary>Did it run at …?</summary>
      <form
        class="ask"
        onSubmit={(event) => {
          event.preventDefault();
          void check(parseLocalTime(when, zone.value));
        }}
      >
        <label class="ask">
          At <input type="datetime-local" value={when} onInput={(event) => setWhen(event.currentTarget.value)} />
        </label>
        <span class="soft">{zoneLabel.value}</span>
        <button>Check</button>
      </form>
      {result === undefined ? null : <Explanation {...result} />}
    </details>
  );
}

async function whyAt(path: string, atMs: number): Promise<WhyResult> {
  const timezone = zone.value === "local" ? Intl.DateTimeFormat().resolvedOptions().timeZone : zone.value;
  const query = new URLSearchParams({ at: new Date(atMs).toISOString(), timezone });
  const { body } = await fetchApi<Why>(`${path}/why?${query.toString()}`);
  return { why: body, text: body.text };
}

function Explanation({ why, text }: WhyResult) {
  const run = why?.execution;
  return (
    <p class="answer" role="status">
      {run === undefined || run === null ? null : (
        <>
          <State state={run.status} />{" "}
        </>
      )}
      {text}
      {run === undefined || run === null || run.execution_id === null ? null : (
        <>
          {" "}
          <a href={to(["executions", run.execution_id])}>View run</a>
        </>
      )}
      {why === undefined ? null : (
        <>
          <br />
          <span class="soft">{why.next_step.split("`").map((part, at) => (at % 2 === 1 ? <code key={part}>{part}</code> : part))}</span>
        </>
      )}
    </p>
  );
}
