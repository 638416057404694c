// Tables of job types: every type's counts and workers, and the types whose runs are retrying. Each count links to what it counts.

import type { JobTypeSummary } from "../../client/types.ts";
import { areStatsForbidden, nowMs } from "../app/live-stats.ts";
import { to } from "../app/router.ts";
import type { Query } from "../app/url.ts";
import { useQuery, type QueryResult } from "../app/use-query.ts";
import { duration } from "../../descriptions/humanize.ts";
import { DataTable } from "../ui/data-table.tsx";
import { Section } from "../ui/page-layout.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { useMemo } from "preact/hooks";
import { shownTypes, typeName } from "./type-rows.ts";

type Types = readonly JobTypeSummary[];

const POLL_MS = 2_000;
const RETRYING_MAX = 4;
const NUMBERS = ["Scheduled", "Waiting", "Longest wait", "Running", "Retrying", "Sleeping", "Failed", "Completed in 1 h"];
const DURATIONS = ["Median in 1 h", "p95 in 1 h"];

export function useJobTypes(filter: Query = {}, pollMs = POLL_MS): QueryResult<Types> {
  const result = useQuery<Types>(areStatsForbidden.value ? undefined : to(["job-types"], filter), pollMs);
  return { ...result, body: useMemo(() => result.body && shownTypes(result.body), [result.body]) };
}

export function TypeTable({ types }: { readonly types: Types }) {
  const hasPaused = types.some(({ paused }) => paused);
  const numbers = [...(hasPaused ? ["Paused"] : []), ...NUMBERS, ...DURATIONS];
  return (
    <DataTable class="stack types" ascending="Type" names={["Type", ...numbers, "Workers"]} numbers={numbers}>
      {types.map((each) => (
        <TypeRow key={each.job_type} summary={each} hasPaused={hasPaused} />
      ))}
    </DataTable>
  );
}

function TypeRow({ summary, hasPaused }: { readonly summary: JobTypeSummary; readonly hasPaused: boolean }) {
  const { job_type: type, workers, worker_ids: ids, oldest_waiting_at: oldest, completed_last_hour: completed } = summary;
  const [jobs, runs] = [(status: string) => to(["jobs"], { type, status }), (status: string) => to(["executions"], { type, status })];
  const cell = (word: string, number: number | undefined, address: string, suffix = "") => (
    <td class="num">
      {number ? (
        <a class={word} href={address}>
          {number.toLocaleString("en")}
          <span class="narrow"> {word + suffix}</span>
        </a>
      ) : null}
    </td>
  );
  const took = (word: string, ms: number | null) => (
    <td class="num age">
      {typeof ms === "number" ? (
        <a href={to(["executions"], { type, status: "completed", due: "day", by: "took" })} title="List the slowest runs">
          <span class="narrow">{word} </span>
          {duration(ms)}
        </a>
      ) : null}
    </td>
  );
  return (
    <tr>
      <td class="name">
        <a class={typeName(type) === type ? "job" : "job of-type"} href={to(["jobs"], { type })} title={type}>
          {typeName(type)}
        </a>
      </td>
      {hasPaused ? cell("paused", summary.paused, jobs("paused")) : null}
      {cell("scheduled", summary.scheduled, jobs("later"))}
      {cell("waiting", summary.due + summary.queued, jobs("due"))}
      <td class="num age">
        {oldest ? [<span class="narrow">for up to </span>, duration(Math.max(0, nowMs.value - Date.parse(oldest)))] : null}
      </td>
      {cell("running", summary.running, runs("running"))}
      {cell("retrying", summary.retrying, runs("retrying"))}
      {cell("sleeping", summary.sleeping, runs("sleeping"))}
      {cell("failed", summary.failed, to(["failures"], { type, children: "included" }))}
      {completed === null ? <td class="num soft">counting…</td> : cell("completed", completed, runs("completed"), " in 1 h")}
      {took("median", summary.median_duration_ms)}
      {took("p95", summary.p95_duration_ms)}
      <td class="cut">
        {workers === 0 ? <State state="down" word="No worker" /> : null}
        {ids.map((id) => (
          <a key={id} href={to(["nodes", id])}>
            {id}
          </a>
        ))}
        {workers > ids.length ? <a href={to(["nodes"])}>and {workers - ids.length} more</a> : null}
      </td>
    </tr>
  );
}

/** A run that still has attempts left is no dead letter, so without this an outage could go unseen for hours. */
export function Retrying({ types, namespace }: { readonly types: Types; readonly namespace?: string }) {
  const rows = types.filter(({ retrying }) => retrying > 0).sort((a, b) => b.retrying - a.retrying);
  if (rows.length === 0) return null;
  const more = rows.length > RETRYING_MAX && (
    <a class="soft" href={to(["types"])}>
      All {rows.length} types
    </a>
  );
  return (
    <Section title="Retrying" note="Waiting for their next attempt" more={more}>
      <DataTable class="stack errors" descending="Runs" names={["Runs", "Type", "Latest error", "Since"]} numbers={["Runs"]}>
        {rows.slice(0, RETRYING_MAX).map(({ job_type: type, retrying, retrying_since: since, last_retry: last }) => (
          <tr key={type}>
            <td class="fit num total">
              <b class="retrying">{retrying.toLocaleString("en")}</b>
            </td>
            <td class="name">
              <b>{typeName(type)}</b>
            </td>
            <td class="cut" title={last?.error ?? ""}>
              <a href={to(["jobs"], { type, namespace, status: "retrying" })}>{last?.error || "View the jobs"}</a>
            </td>
            <td class="fit when">
              <span class="narrow">since </span>
              <Time at={since} />
            </td>
          </tr>
        ))}
      </DataTable>
    </Section>
  );
}
