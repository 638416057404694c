// The Types page: each job type's jobs and runs by state, and its workers.

import { Commands } from "../actions/buttons.tsx";
import { areStatsForbidden } from "../app/live-stats.ts";
import { count } from "../../descriptions/humanize.ts";
import { TypeTable, useJobTypes } from "../jobs/type-table.tsx";
import { Empty, Head, QueryStatus } from "../ui/page-layout.tsx";
import { splitAbilityType } from "../../base/abilities.ts";

export function JobTypes() {
  const result = useJobTypes();
  const { body: types = [] } = result;
  const own = types.filter(({ job_type: type }) => splitAbilityType(type) === undefined);
  const withoutWorker = types.filter(({ workers }) => workers === 0);
  const unserved = new Set(withoutWorker.map(({ job_type: type }) => splitAbilityType(type)?.jobType ?? type)).size;
  return (
    <>
      <Head small title="Job types">
        {result.body === undefined ? "Job types" : `${count(own.length, "job type")}. `}
        {unserved === 0 ? null : <b class="failed">{count(unserved, "has", "have")} no worker.</b>}
      </Head>
      {areStatsForbidden.value ? (
        <Empty>This page needs the permission cluster:read.</Empty>
      ) : (
        <QueryStatus asked={result} what="Job types" />
      )}
      {result.body?.length === 0 ? <Empty>A type appears here when you add a job or start a worker.</Empty> : null}
      {types.length === 0 ? null : <TypeTable types={types} />}
      <Commands id="" actions={[]} others={["pawl job types --wide"]} />
    </>
  );
}
