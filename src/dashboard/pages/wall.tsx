// The wall display: a large version of the overview. It runs unattended, so stale data is replaced with a warning.

import { signedOut } from "../app/api.ts";
import { areStatsForbidden, live } from "../app/live-stats.ts";
import { Head } from "../ui/page-layout.tsx";
import { LastNight } from "../overview/last-night.tsx";
import { ActivityChart, useActivityChart } from "../overview/activity-chart.tsx";
import { Time } from "../ui/timestamp.tsx";
import { headlineOf } from "../overview/headline.ts";
import { Sentences } from "../overview/health-headline.tsx";
import { to } from "../app/router.ts";
import { me } from "../app/session.ts";
import { zoneLabel } from "../app/preferences.ts";
import { staleness } from "../app/freshness.ts";
import { notLiveText } from "../app/freshness-banner.tsx";
import { nameOf } from "../app/job-names.ts";
import { BUILT_IN_TYPES } from "../../definition/job-types.ts";
import { useJobTypes } from "../jobs/type-table.tsx";
import { failureCount, JOBS_MAX, useFailing } from "../overview/failing-jobs.ts";
import { typeName } from "../jobs/type-rows.ts";

export function Wall() {
  const ribbon = useActivityChart("24h");
  const { body: found } = useFailing();
  const { body: types } = useJobTypes();
  // Ten jobs with generated ids say less than their types do.
  const failed = types?.filter((each) => each.failed > 0).sort((a, b) => b.failed - a.failed) ?? [];
  const isByType = failureCount(live.value) > JOBS_MAX && failed.some(({ job_type: type }) => !BUILT_IN_TYPES.has(type));
  const names = isByType ? failed.map((each) => `${typeName(each.job_type)} (${each.failed.toLocaleString("en")})`) : found?.map(nameOf);
  const cut = staleness.value?.isCutOff ? staleness.value : undefined;
  const stale = cut && (
    <>
      <b class="failed">{notLiveText(cut)}</b> <span>{cut.fault}</span>
    </>
  );
  const now = live.value;
  const waiting = areStatsForbidden.value ? "The wall needs the permission cluster:read." : "Loading…";
  const ends = me.value?.expires_at;
  return (
    <div class={stale === undefined ? "wall" : "wall stale"}>
      <Head title="Wall" trail={me.value?.cluster.name}>
        {stale ?? (now === undefined ? waiting : <Sentences of={headlineOf(now, types)} />)}
      </Head>
      {stale === undefined ? <LastNight /> : null}
      {stale === undefined && names?.length ? (
        <p class="night names">
          <b>Failures include:</b>
          {names.map((name) => (
            <span key={name}> {name}</span>
          ))}
        </p>
      ) : null}
      {stale === undefined && !areStatsForbidden.value ? <ActivityChart {...ribbon} running={[]} /> : null}
      <p class="acts soft">
        <a href={to([])}>Leave the wall</a>
        {document.fullscreenEnabled && document.fullscreenElement === null ? (
          <button type="button" class="link" onClick={() => void document.documentElement.requestFullscreen().catch(() => undefined)}>
            Full screen
          </button>
        ) : null}
        <span>{zoneLabel.value}</span>
        {ends && !signedOut.value ? (
          <span>
            This session ends <Time at={ends} worded />
          </span>
        ) : null}
      </p>
    </div>
  );
}
