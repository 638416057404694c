// The "Did it run at ...?" form. The user enters or picks a time, and the server explains why the job did or didn't run.

import { useRef, useState } from "preact/hooks";
import { fetchApi, errorMessage } from "../app/api.ts";
import { useQuery } from "../app/use-query.ts";
import { parseLocalTime, moment } from "../format/timestamps.ts";
import { nowMs } from "../app/live-stats.ts";
import { to } from "../app/router.ts";
import { zone, zoneLabel } from "../app/preferences.ts";
import type { Occurrences, Why } from "../app/types.ts";
import { Section } from "../ui/page-layout.tsx";
import { State } from "../ui/status-badge.tsx";

const PAST_TIMES_MAX = 20;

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
    <Section title="Did it run at …">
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
      <PastTimes path={path} pick={(at) => void check(Date.parse(at))} />
      {result === undefined ? null : <Explanation {...result} />}
    </Section>
  );
}

async function whyAt(path: string, atMs: number): Promise<WhyResult> {
  const timezone = zone.value === "local" ? Intl.DateTimeFormat().resolvedOptions().timeZone : zone.value;
  const query = new URLSearchParams({ at: new Date(atMs).toISOString(), timezone });
  const { body } = await fetchApi<Why>(`${path}/why?${query.toString()}`);
  return { why: body, text: body.text };
}

function PastTimes({ path, pick }: { readonly path: string; readonly pick: (at: string) => void }) {
  const { body } = useQuery<Occurrences>(`${path}/occurrences?limit=${PAST_TIMES_MAX}`, 30_000);
  const past = (body?.occurrences ?? []).filter(({ status }) => status !== "scheduled").toReversed();
  if (past.length === 0) return null;
  return (
    <label class="ask">
      or at{" "}
      <select value="" onChange={(event) => pick(event.currentTarget.value)}>
        <option value="" disabled>
          a past scheduled time
        </option>
        {past.map(({ at, status }) => (
          <option key={at} value={at}>{`${moment(Date.parse(at), nowMs.value, zone.value, true)}: ${status}`}</option>
        ))}
      </select>
    </label>
  );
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
