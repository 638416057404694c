// The "Did it run at ...?" form. The user enters or picks a time, and the server explains why the job did or didn't run.

import { useRef, useState } from "preact/hooks";
import { ask, textOf } from "../app/api.ts";
import { useAnswer } from "../app/use-query.ts";
import { instantIn, moment } from "../format/timestamps.ts";
import { nowMs } from "../app/live-stats.ts";
import { to } from "../app/router.ts";
import { zone, zoneWord } from "../app/preferences.ts";
import type { Occurrences, Why } from "../app/types.ts";
import { Section } from "../ui/page-layout.tsx";
import { State } from "../ui/status-badge.tsx";

const PICKED_FROM = 20;

type Answered = { readonly why?: Why; readonly text: string };

export function DidItRun({ id }: { readonly id: string }) {
  const [when, type] = useState("");
  const [answer, say] = useState<Answered>();
  const newest = useRef(0);
  const path = `/jobs/${encodeURIComponent(id)}`;
  const look = async (atMs: number | undefined): Promise<void> => {
    const number = ++newest.current;
    if (atMs === undefined) return say({ text: "Choose a date and time." });
    const found = await whyAt(path, atMs).catch((error: unknown) => ({ text: textOf(error) }));
    if (number === newest.current) say(found);
  };
  return (
    <Section title="Did it run at …">
      <form
        class="ask"
        onSubmit={(event) => {
          event.preventDefault();
          void look(instantIn(when, zone.value));
        }}
      >
        <label class="ask">
          At <input type="datetime-local" value={when} onInput={(event) => type(event.currentTarget.value)} />
        </label>
        <span class="soft">{zoneWord.value}</span>
        <button>Check</button>
      </form>
      <PastTimes path={path} pick={(at) => void look(Date.parse(at))} />
      {answer === undefined ? null : <Told {...answer} />}
    </Section>
  );
}

async function whyAt(path: string, atMs: number): Promise<Answered> {
  const timezone = zone.value === "local" ? Intl.DateTimeFormat().resolvedOptions().timeZone : zone.value;
  const query = new URLSearchParams({ at: new Date(atMs).toISOString(), timezone });
  const { body } = await ask<Why>(`${path}/why?${query.toString()}`);
  return { why: body, text: body.text };
}

function PastTimes({ path, pick }: { readonly path: string; readonly pick: (at: string) => void }) {
  const { body } = useAnswer<Occurrences>(`${path}/occurrences?limit=${PICKED_FROM}`, 30_000);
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

function Told({ why, text }: Answered) {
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
