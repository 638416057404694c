// Shows who paused something, when and why. The cluster-wide banner overlays the page, so the layout doesn't shift.

import { clusterActions } from "../actions/actions.ts";
import { leaderStatus } from "../app/live-stats.ts";
import { me } from "../app/session.ts";
import type { Halt } from "../app/types.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { Time } from "../ui/timestamp.tsx";

export function PauseDetails({ halt: { by, at, reason } }: { readonly halt: Halt }) {
  return (
    <>
      by {by} <Time at={at} worded />
      {reason === "" ? "" : `: ${reason}`}
    </>
  );
}

export function ClusterPause() {
  const halt = leaderStatus.value?.paused ?? undefined;
  return (
    <div class="pauses" role="status">
      {halt === undefined ? null : (
        <div class="pause">
          <p title={halt.reason}>
            <b>No runs are starting.</b> The cluster was paused <PauseDetails halt={halt} />
          </p>
          <ActionButton action={clusterActions.resume} ids={[me.value?.cluster.name ?? ""]} label="Resume" />
        </div>
      )}
    </div>
  );
}
