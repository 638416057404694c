// Shows the alerts whose messages were late or haven't been delivered. They are shown here because a broken alert can't report its own
// failure.

import { to } from "../app/router.ts";
import type { Alert } from "../app/types.ts";
import { count, duration } from "../../descriptions/humanize.ts";
import { Time } from "../ui/timestamp.tsx";

export function Undelivered({ alerts }: { readonly alerts: readonly Alert[] }) {
  return (
    <>{alerts.map((alert) => (alert.error === null ? <Late key={alert.job_id} {...alert} /> : <Stuck key={alert.job_id} {...alert} />))}</>
  );
}

function Stuck({ job_id: id, error, undelivered }: Alert) {
  // Link to the alert's own page while its message is being retried, because the failures page doesn't list the message yet.
  const address = undelivered === undefined ? to(["failures"], { q: id, job: id }) : to(["jobs", id]);
  return (
    <p class="why">
      <b>
        The alert <a href={address}>{id}</a> couldn't be delivered:
      </b>{" "}
      <code>{error}</code>
      {undelivered === undefined ? null : (
        <>
          {count(undelivered.count, "event")} waiting since <Time at={undelivered.since} />. Pawl keeps retrying.
        </>
      )}
    </p>
  );
}

function Late({ job_id: id, late }: Alert) {
  if (late === undefined) return null;
  return (
    <p class="why odd">
      <b>
        The alert <a href={to(["jobs", id])}>{id}</a> was delivered {duration(late.waited_ms)} late
      </b>
      , <Time at={late.delivered_at} relative />. {late.error === null ? null : <code>{late.error}</code>}
    </p>
  );
}
