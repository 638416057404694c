// Links between relatives: the breadcrumb of a child, a hook or an item, and the children of a job that a search has found.

import { Fragment } from "preact";
import { to } from "../app/router.ts";
import type { Execution, Job, ListedJob } from "../app/types.ts";
import { useQuery } from "../app/use-query.ts";
import { stepRows } from "../../descriptions/step-rows.ts";
import { JobLink, Link } from "../ui/page-layout.tsx";

const NAMED_MAX = 5;

export function Trail({ job: { job_type: type, belongs_to: parent, ancestors = [] } }: { readonly job: Job }) {
  const first = (ancestors.at(-1) ?? parent)?.job_id;
  const between = ancestors.slice(0, -1).map(({ job_id: each }, at) => (
    <Fragment key={each}>
      {" / "}
      <a href={to(["jobs", each])}>{ancestors[at + 1]?.call}</a>
    </Fragment>
  ));
  return (
    <>
      <Link path={["jobs"]}>Jobs</Link> /{" "}
      {first === undefined ? (
        <a class="bare" href={to(["jobs"], { type })}>
          {type}
        </a>
      ) : (
        <JobLink id={first} look="" />
      )}
      {between.reverse()}
    </>
  );
}

/** A child's row doesn't contain its parent's key, so the search itself can't find it. */
export function FoundChildren({ job: { execution_id: id } }: { readonly job: ListedJob }) {
  const { body: run } = useQuery<Execution>(id === null ? undefined : to(["executions", id]));
  const children = (run ? stepRows(run) : []).flatMap(({ jobId, mark }) => (jobId && mark !== "hook" ? jobId : []));
  return children.length === 0 ? null : (
    <p class="about">
      <span class="soft">Children: </span>
      {children.slice(0, NAMED_MAX).map((child, at) => [at === 0 ? "" : ", ", <JobLink key={child} id={child} look="" />])}
      {children.length > NAMED_MAX ? ` and ${children.length - NAMED_MAX} more` : ""}
    </p>
  );
}
