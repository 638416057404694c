// The banner for a lost connection, a lost majority or an unconfirmed change. It overlays the page, so the layout doesn't shift.

import { asOfMs, doubtful } from "./api.ts";
import { useAnswer } from "./use-query.ts";
import { clock } from "../format/timestamps.ts";
import { lostSinceMs, standing } from "./live-stats.ts";
import { place, to } from "./router.ts";
import { me, refusal } from "./session.ts";
import { zone } from "./preferences.ts";
import type { Cluster } from "./types.ts";

const MEMBERS_EVERY_MS = 60_000;

export function Trouble() {
  const { body: cluster } = useAnswer<Cluster>("/cluster", MEMBERS_EVERY_MS);
  const text = told(cluster);
  return (
    <div class="troubles" role="alert">
      {text === undefined ? null : <p class="trouble">{text}</p>}
    </div>
  );
}

function told(cluster: Cluster | undefined) {
  const lost = lostSinceMs.value;
  const doubt = doubtful.value;
  if (doubt?.isLost === true) return `${doubt.what}: not confirmed yet. Retrying…`;
  if (lost !== undefined)
    return (
      <>
        No connection since {clock(lost, zone.value, true)}. This page may be out of date. <Elsewhere cluster={cluster} />
      </>
    );
  if (standing.value?.leaderId === null) {
    const since = asOfMs.value === undefined ? "" : ` since ${clock(asOfMs.value, zone.value, true)}`;
    const why = standing.value.hasMajority ? "The cluster has had no leader" : "The cluster has had no majority";
    return `${why}${since}. This page may be out of date, and you can't make changes.`;
  }
  if (doubt !== undefined) return `${doubt.what}: no response yet.`;
  return refusal.value;
}

/** Links to the current page on the other nodes. */
function Elsewhere({ cluster }: { readonly cluster: Cluster | undefined }) {
  const others = cluster?.members.filter(({ id, api }) => id !== me.value?.node_id && api !== "") ?? [];
  if (others.length === 0) return null;
  const { parts, query } = place.value;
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
