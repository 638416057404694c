// Says that the page isn't live, or that a change is unconfirmed. The banner overlays the page, so the layout doesn't shift.

import { unconfirmedChange } from "./api.ts";
import { useQuery } from "./use-query.ts";
import { moment } from "../format/timestamps.ts";
import { catchUp, staleness, type Staleness } from "./freshness.ts";
import { lostSinceMs, nowMs } from "./live-stats.ts";
import { currentRoute, to } from "./router.ts";
import { me, loginError } from "./session.ts";
import { zone } from "./preferences.ts";
import type { Cluster } from "./types.ts";

const MEMBERS_POLL_MS = 60_000;

const timeOf = (atMs: number): string =>
  Number.isFinite(atMs) ? moment(atMs, nowMs.value, zone.value, true) : "the node last had a leader";

export function notLiveText({ sinceMs }: Staleness): string {
  return sinceMs === undefined ? "Not live." : `Not live since ${timeOf(sinceMs)}.`;
}

export function FreshnessBanner() {
  const { body: cluster } = useQuery<Cluster>("/cluster", MEMBERS_POLL_MS);
  const stale = staleness.value;
  const text = troubleText(stale);
  return (
    <div class="troubles">
      <div role="alert">
        {text === undefined ? null : (
          <p class="trouble">
            {text} {lostSinceMs.value === undefined ? null : <OtherNodeLinks cluster={cluster} />}
          </p>
        )}
      </div>
      {text === undefined && stale !== undefined ? <PartlyLive {...stale} /> : null}
    </div>
  );
}

function troubleText(stale: Staleness | undefined): string | undefined {
  const pending = unconfirmedChange.value;
  if (pending?.isLost === true) return `${pending.what}: not confirmed yet. Retrying…`;
  if (stale?.fault !== undefined) return `${notLiveText(stale)} ${stale.fault}`;
  return pending === undefined ? loginError.value : `${pending.what}: no response yet.`;
}

function PartlyLive({ sinceMs = -Infinity, newRows, goneRows }: Staleness) {
  const rows = [newRows && `${newRows} new`, goneRows && `${goneRows} out of date`].filter(Boolean);
  return (
    <aside class="partly-live" aria-label="Updates">
      Part of this page hasn't been updated since {timeOf(sinceMs)}.{" "}
      <button type="button" onClick={catchUp}>
        {rows.join(", ") || "Update"}
      </button>
    </aside>
  );
}

/** Links to the current page on the other nodes. */
function OtherNodeLinks({ cluster }: { readonly cluster: Cluster | undefined }) {
  const others = cluster?.members.filter(({ id, api }) => id !== me.value?.node_id && api !== "") ?? [];
  if (others.length === 0) return null;
  const { parts, query } = currentRoute.value;
  const address = to(parts, Object.fromEntries(query));
  return (
    <>
      Open this page on{" "}
      {others.map(({ id, api }, i) => (
        <span key={id}>
          {i === 0 ? "" : ", "}
          <a href={`${/^https?:/.test(api) ? api : `${location.protocol}//${api}`}${address}`}>{id}</a>
        </span>
      ))}
    </>
  );
}
