// Parts that the job, run and failure lists share.

import { Fragment, type ComponentChildren } from "preact";
import { currentRoute, to } from "../app/router.ts";
import type { List } from "../app/use-list.ts";
import { labelsIn, searchIn } from "./facets.ts";
import { punctuationAfter, type ListHeadline } from "./list-headlines.ts";
import { Empty, Head } from "./page-layout.tsx";
import { nameOf } from "../app/job-names.ts";

function urlWith(name: string, value: string): string {
  const { parts, query } = currentRoute.value;
  return to(parts, { ...Object.fromEntries(query), cursor: undefined, [name]: value });
}

type ListHeadProps = Readonly<{ title: string; says: ListHeadline | undefined; actions?: ComponentChildren }>;

export function ListHead({ says, ...head }: ListHeadProps) {
  const notes = says?.notes.map(({ text, filter, page }, i, all) => (
    <Fragment key={i}>
      <span class="clause">
        {filter || page ? (
          <a class={filter?.[1] ?? "failed"} href={filter ? urlWith(...filter) : to([page ?? ""])}>
            {text}
          </a>
        ) : (
          text
        )}
        {punctuationAfter(all, i)}
      </span>
      {i === all.length - 1 ? "" : " "}
    </Fragment>
  ));
  return (
    <Head small {...head}>
      {says?.text ?? head.title} <span>{notes}</span>
    </Head>
  );
}

export function JobName(job: Readonly<{ job_id: string; job_type: string; description?: string }>) {
  return (
    <a class="job" href={to(["jobs", job.job_id])} title={job.description || job.job_id}>
      {nameOf(job)}
    </a>
  );
}

export function NoMatch({ what }: { readonly what: string }) {
  const { parts, query } = currentRoute.value;
  const { search, label } = searchIn(query);
  const [parent] = search.split(" / ");
  const asText = urlWith("q", [search, ...labelsIn(label).map((each) => `"${each}"`)].join(" ").trim());
  return (
    <Empty>
      No {what} match. {search === "" || parent !== search ? null : "Payloads aren't searched, except for a URL, a command or an image. "}
      {parent === search ? null : (
        <>
          To find a child, <a href={to(["jobs"], { q: parent })}>search for {parent}</a>.{" "}
        </>
      )}
      {label === "" || query.has("label") ? <a href={to(parts)}>Show all</a> : <a href={asText}>Search for {label} as text</a>}
    </Empty>
  );
}

export function ShowMore({ list: { rows, next, isLoading, more } }: { readonly list: List<unknown> }) {
  if (rows === undefined || (next === undefined && !isLoading)) return null;
  return (
    <p class="more">
      <button type="button" aria-disabled={isLoading} onClick={() => isLoading || more()}>
        {isLoading ? "Searching…" : rows.length === 0 ? "Keep searching" : "Show more"}
      </button>
    </p>
  );
}
