// The banner for a lost connection, a lost majority or an unconfirmed change. It overlays the page, so the layout doesn't shift.

import { asOfMs, unconfirmedChange } from "./api.ts";
import { useQuery } from "./use-query.ts";
import { clock } from "../format/timestamps.ts";
import { lostSinceMs, leaderStatus } from "./live-stats.ts";
import { currentRoute, to } from "./router.ts";
import { me, loginError } from "./session.ts";
import { zone } from "./preferences.ts";
import type { Cluster } from "./types.ts";

const MEMBERS_POLL_MS = 60_000;

export function ConnectionBanner() {
  const { body: cluster } = useQuery<Cluster>("/cluster", MEMBERS_POLL_MS);
  const text = bannerContent(cluster);
  return (
    <div class="troubles" role="alert">
      {text === undefined ? null : <p class="trouble">{text}</p>}
    </div>
  );
}

function bannerContent(cluster: Cluster | undefined) {
  const lost = lostSinceMs.value;
  const pending = unconfirmedChange.value;
  if (pending?.isLost === true) return `${pending.what}: not confirmed yet. Retrying…`;
  if (lost !== undefined)
    return (
      <>
        No connection since {clock(lost, zone.value, true)}. This page may be out of date. <OtherNodeLinks cluster={cluster} />
      </>
    );
  if (leaderStatus.value?.leaderId === null) {
    const since = asOfMs.value === undefined ? "" : ` since ${clock(asOfMs.value, zone.value, true)}`;
    const why = leaderStatus.value.hasMajority ? "The cluster has had no leader" : "The cluster has had no majority";
    return `${why}${since}. This page may be out of date, and you can't make changes.`;
  }
  if (pending !== undefined) return `${pending.what}: no response yet.`;
  return loginError.value;
}

/** Links to the current page on the other nodes. */
function OtherNodeLinks({ cluster }: { readonly cluster: Cluster | undefined }) {
  const others = cluster?.members.filter(({ id, api }) => id !== me.value?.node_id && api !== "") ?? [];
  if (others.length === 0) return null;
  const { parts, query } = currentRoute.value;
  const address = to(parts, Object.fromEntries(query));
  return (
    <>
      Open it on{" "}
      {others.map(({ id, api }, i) => (
        <span key={id}>
          {i === 0 ? "" : ", "}
          <a href={`${/^https?:/.test(api) ? api : `${location.protocol}//${api}`}${address}`}>{id}</a>
        </span>
      ))}
    </>
  );
}
