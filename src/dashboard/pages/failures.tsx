// The Failures page: unhandled dead letters, grouped by type and error and listed by job, and the runs that are retrying.

import { Fragment } from "preact";
import { useEffect, useState, type Dispatch, type StateUpdater } from "preact/hooks";
import { splitLabels } from "../../base/label-lists.ts";
import { typeable } from "../../base/values.ts";
import { deadLetterActions, giveUpActions, redriveChoices } from "../actions/dead-letter-actions.ts";
import { errorMessage } from "../app/api.ts";
import { useQuery } from "../app/use-query.ts";
import { failurePlace, fetchDeadLetters, HANDLED, type LetterFilters, type SeenFailures } from "../runs/dead-letters.ts";
import { notice } from "../actions/run-action.ts";
import { useList } from "../app/use-list.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { Command } from "../ui/copy-command.tsx";
import { Errors } from "../runs/error-groups.tsx";
import { Empty, Section, QueryStatus } from "../ui/page-layout.tsx";
import { LastLine } from "../runs/last-line.tsx";
import { DeadLetterDetails } from "../runs/dead-letter-details.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { currentRoute, updateQuery, to } from "../app/router.ts";
import type { DeadErrors, DeadLetter } from "../app/types.ts";
import { SelectAllHeader } from "../ui/data-table.tsx";
import { SHARED, sharedFilters, type Facet } from "../ui/facets.ts";
import { FilterBar } from "../ui/filter-bar.tsx";
import { failuresHeadline, hasFilters } from "../ui/list-headlines.ts";
import { JobName, ListHead, NoMatch, ShowMore } from "../ui/list-parts.tsx";
import { nameOf, withNames } from "../app/job-names.ts";
import { Retrying, useJobTypes } from "../jobs/type-table.tsx";
import { splitChildId } from "../../definition/job-names.ts";
import { RunsAtRisk } from "../runs/runs-at-risk.tsx";
import { catchUp } from "../app/freshness.ts";

const FACETS: readonly Facet[] = [
  { name: "error", label: "Error contains" },
  { name: "like", label: "Error like", fromLink: "text" },
  { name: "pattern", label: "Error", fromLink: "text" },
  { name: "children", label: "Children", values: { included: "included", only: "only" } },
  ...SHARED,
];
const SHOWN_ERRORS = 5;
const idOf = ({ job_id: id }: DeadLetter): string => id;

export function Failures() {
  const { query } = currentRoute.value;
  const isChildId = splitChildId(query.get("q") ?? "") !== undefined;
  const { error = "", like = "", pattern = "", children = isChildId ? "included" : "" } = Object.fromEntries(query);
  const chosen = { ...sharedFilters(query), error, error_like: like, error_pattern: pattern };
  const filters = { ...chosen, child: children === "included" ? "" : String(children === "only") };
  const folded = useQuery<DeadErrors>(
    children === "" ? to(["dead-letters", "errors"], { ...chosen, child: "true", by: "type" }) : undefined,
  );
  const key = to(["dead-letters", "errors"], { ...filters, by: "type" });
  const errors = useQuery<DeadErrors>(key);
  const { body: types = [] } = useJobTypes({ namespace: chosen.namespace, job_type: chosen.job_type });
  // Retrying runs are counted only by namespace and type, so any other filter hides them.
  const retrying = hasFilters({ ...chosen, namespace: "", job_type: "" }) ? [] : types.filter((each) => each.retrying > 0);
  const list = useList(key, (paging) => to(["dead-letters"], { ...filters, ...paging }), idOf);
  // A link can open a failure that isn't on the first page.
  const open = query.get("job");
  const isBeyond = open && list.next !== undefined && !list.rows?.some((row) => idOf(row) === open);
  const linked = useQuery<DeadLetter[]>(isBeyond ? to(["dead-letters"], { ...filters, prefix: open, limit: 1 }) : undefined).body ?? [];
  const rows = [...linked.filter((row) => idOf(row) === open), ...(list.rows ?? [])];
  const [picked, pick] = useState<SeenFailures>(new Map());
  useEffect(() => pick(new Map()), [key, list.isStale]);
  useEffect(() => pick((was) => new Map([...was].filter(([id]) => !list.gone.has(id)))), [list.gone.size]);
  const groups = errors.body;
  const all = groups?.matching ?? 0;
  const isGrouped = groups !== undefined && groups.errors.length > 1 && groups.errors.some((group) => group.count > 1);
  return (
    <div class="list" aria-busy={list.isStale && list.isLoading}>
      <ListHead
        title="Failures"
        says={
          groups?.matching === undefined
            ? undefined
            : failuresHeadline(all, groups.paused ?? 0, { ...chosen, children }, retrying.length > 0, folded.body?.matching)
        }
      />
      <FilterBar facets={FACETS} isStale={list.isStale} />
      <QueryStatus asked={list} what="Failures" />
      <RunsAtRisk errors={groups?.errors ?? []} types={types} />
      <Retrying types={retrying} namespace={filters.namespace} />
      {isGrouped ? <ByError errors={groups} /> : null}
      {list.isEmpty ? <None isFiltered={hasFilters({ ...chosen, children })} /> : null}
      {rows.length === 0 ? null : <h2 class={isGrouped || retrying.length > 0 ? "after" : "unseen"}>By job</h2>}
      {rows.length === 0 ? null : <Table letters={rows} gone={list.gone} picked={picked} pick={pick} />}
      <ShowMore list={list} />
      {picked.size === 0 || list.isStale ? null : <Bulk picked={picked} all={all} filters={filters} pick={pick} />}
      <Commands filters={filters} />
    </div>
  );
}

type Picking = { readonly picked: SeenFailures; readonly pick: Dispatch<StateUpdater<SeenFailures>> };

function ByError({ errors: { errors } }: { readonly errors: DeadErrors }) {
  const [isExpanded, showAll] = useState(false);
  const hidden = isExpanded ? 0 : Math.max(0, errors.length - SHOWN_ERRORS);
  return (
    <Section title="By error" note="Addresses, URLs, ids and numbers are masked">
      <Errors errors={errors.slice(0, errors.length - hidden)} within={Object.fromEntries(currentRoute.value.query)} />
      {hidden === 0 ? null : (
        <p class="more">
          <button type="button" class="link soft" onClick={() => showAll(true)}>
            {hidden} more
          </button>
        </p>
      )}
    </Section>
  );
}

function None({ isFiltered }: { readonly isFiltered: boolean }) {
  if (isFiltered) return <NoMatch what="failures" />;
  return (
    <Empty>
      A job appears here when its latest run fails with no retries left. It stays until it succeeds, or you rerun it or set it aside.{" "}
      <a href={to(["alerts"])}>Get notified of failures</a>
    </Empty>
  );
}

type TableProps = Picking & { readonly letters: readonly DeadLetter[]; readonly gone: ReadonlySet<string> };

function Table({ letters, gone, picked, pick }: TableProps) {
  const open = currentRoute.value.query.get("job");
  const isAll = letters.every(({ job_id: id }) => picked.has(id));
  const [hasStreaks, hasExpiry] = [letters.some(({ failures }) => failures > 1), letters.some(({ expires_at: at }) => at)];
  const shared = { hasStreaks, hasExpiry, picked, pick };
  return (
    <table class="stack letters">
      <thead>
        <tr>
          <SelectAllHeader isAll={isAll} toggle={() => pick(new Map(isAll ? [] : letters.map((each) => [each.job_id, each])))} />
          <th aria-sort="ascending">Job</th>
          <th>What happened</th>
          {hasStreaks ? <th class="num">Unhandled</th> : null}
          <th>Since</th>
          {hasExpiry ? <th>Expires</th> : null}
          <th>
            <span class="unseen">Actions</span>
          </th>
        </tr>
      </thead>
      <tbody>
        {letters.map((letter) => {
          const isOpen = letter.job_id === open;
          return (
            <Fragment key={letter.job_id}>
              <Row letter={letter} isGone={gone.has(letter.job_id)} isOpen={isOpen} {...shared} />
              {isOpen ? (
                <tr class="opened">
                  <td colSpan={5 + Number(hasStreaks) + Number(hasExpiry)}>
                    <DeadLetterDetails key={letter.execution_id} letter={letter} />
                  </td>
                </tr>
              ) : null}
            </Fragment>
          );
        })}
      </tbody>
    </table>
  );
}

type RowProps = Picking & { readonly letter: DeadLetter } & Readonly<Record<"isGone" | "isOpen" | "hasStreaks" | "hasExpiry", boolean>>;

function Row({ letter, isGone, isOpen, hasStreaks, hasExpiry, picked, pick }: RowProps) {
  const { job_id: id, status, error, attempts, failures, failing_since: since } = letter;
  const seen = new Map([[id, letter]]);
  const actions = [...redriveChoices(seen).slice(letter.payload_changed ? -1 : 0), deadLetterActions(seen).putAside];
  const over = isGone ? HANDLED : undefined;
  const toggle = (): void =>
    pick((was) => {
      const now = new Map(was);
      if (!now.delete(id)) now.set(id, letter);
      return now;
    });
  return (
    <tr class={isGone ? "gone" : ""}>
      <td class="fit pick">
        <input type="checkbox" aria-label={`Select ${nameOf(letter)}`} checked={picked.has(id)} onChange={toggle} />
      </td>
      <td class="name">
        <JobName {...letter} /> {status === "failed" ? null : <State state={status} />} {letter.paused ? <State state="paused" /> : null}
      </td>
      <td class="cut" title={error}>
        <button type="button" class="link opens" aria-expanded={isOpen} onClick={() => updateQuery({ job: isOpen ? undefined : id })}>
          {failurePlace(letter)}
          {error === "" ? "no reason given" : withNames(error)}
          <LastLine id={letter.execution_id} error={error} attempt={attempts} />
        </button>
      </td>
      {hasStreaks ? <td class="fit num later">{failures.toLocaleString("en")}</td> : null}
      <td class="fit when">
        <Time at={since} />
      </td>
      {hasExpiry ? (
        <td class="fit soft later">
          <Time at={letter.expires_at} relative />
        </td>
      ) : null}
      <td class="fit num">
        <span class="row-actions">
          {actions.map((action) => (
            <Fragment key={action.label}>
              {" "}
              <ActionButton action={action} ids={[id]} spaces={letter.namespace} look="small" over={over} />
            </Fragment>
          ))}
        </span>
      </td>
    </tr>
  );
}

type BulkProps = Picking & { readonly all: number; readonly filters: LetterFilters };

function Bulk({ picked, all, filters, pick }: BulkProps) {
  const [isLoading, setLoading] = useState(false);
  const ids = [...picked.keys()];
  const spaces = [...picked.values()].flatMap(({ namespace = [] }) => namespace);
  const { putAside } = deadLetterActions(picked);
  // Only bulk actions reset the list. After an action on one job the rows stay put, so the user can work through them.
  const after = (): void => {
    pick(new Map());
    catchUp();
  };
  const more = async (): Promise<void> => {
    setLoading(true);
    try {
      const found = new Map((await fetchDeadLetters(filters)).map((each) => [each.job_id, each]));
      // The user may have changed the filters or the selection meanwhile.
      pick((now) => (now === picked ? found : now));
    } catch (error) {
      notice.value = { text: errorMessage(error), isBad: true };
    }
    setLoading(false);
  };
  return (
    <div class="bulk" role="region" aria-label="Selected failures">
      <p>
        <b role="status">{ids.length.toLocaleString("en")} selected</b>
        {ids.length >= all ? null : (
          <button type="button" class="plain link" onClick={() => void more()}>
            {isLoading ? "Loading…" : `Select all ${all.toLocaleString("en")} that match`}
          </button>
        )}
      </p>
      {redriveChoices(picked).map((redrive) => (
        <ActionButton key={redrive.label} action={redrive} ids={ids} spaces={spaces} after={after} look="small" />
      ))}
      {[putAside, ...giveUpActions(picked)].map((action) => (
        <ActionButton key={action.name} action={action} ids={ids} spaces={spaces} after={after} look="small" />
      ))}
      <button type="button" class="plain" data-key="Escape" onClick={() => pick(new Map())}>
        Clear
      </button>
    </div>
  );
}

function Commands({ filters: { job_type: type = "", child, labels = "", ...others } }: { readonly filters: LetterFilters }) {
  const options = Object.entries({ ...others, type }).flatMap(([name, value]) =>
    value === "" ? [] : [`--${name.replace("_", "-")}`, value],
  );
  if (labels) options.push(...splitLabels(labels).flatMap((label) => ["--label", label]));
  if (child) options.push(child === "true" ? "--only-children" : "--skip-children");
  return (
    <details class="commands">
      <summary>CLI commands</summary>
      <Command text={typeable(["pawl", "dead-letter", "ls", ...options])} />
      <Command text={typeable(["pawl", "dead-letter", "redrive", "--all", ...options])} />
    </details>
  );
}
