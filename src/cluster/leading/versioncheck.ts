// Owns: which changes are refused while some members run an older Pawl, and where. What needs which version is src/jobs/versions.ts's.
// - The node that is asked refuses: an older leader that is handed what it does not know would end, or drop it without a word.
// - A state that is blank has no version yet. Then a change goes on as far as everybody on its way understands it, and who leads
//   judges it once the cluster has begun.
// (G3) What nobody asked for is left out instead: that a job is in the queue of its namespace. A cluster with an older member gets the
//      very bytes that such a member writes.

import { Bulk, BulkWriter } from "../../jobs/bulk.ts";
import type { State } from "../../jobs/state.ts";
import { upgradePending } from "../../jobs/versions.ts";
import type { Capabilities } from "../../net/identity.ts";
import type { PawlError } from "../../base/errors.ts";
import type { JobSpec } from "../../definition/spec.ts";
import type { Change } from "../../jobs/views.ts";
import { oldLeaderRefusal } from "../members/jobcapacity.ts";
import type { Order } from "./proposals.ts";

export class VersionCheck {
  private readonly state: Pick<State, "clusterId" | "version">;
  private readonly capabilitiesOf: (id: string) => Capabilities | undefined;

  constructor(state: Pick<State, "clusterId" | "version">, capabilitiesOf: (id: string) => Capabilities | undefined) {
    this.state = state;
    this.capabilitiesOf = capabilitiesOf;
  }

  /** Why a change is not taken here, be it a caller's or another node's. */
  refusal(change: Change | Order): PawlError | undefined {
    return this.state.clusterId === "" ? undefined : upgradePending(this.state.version, change);
  }

  /** The change as those members know it that are older (G3). */
  fitted(change: Change | Order): Change | Order {
    const isOld = this.state.version === 1 && this.state.clusterId !== "";
    return isOld ? withoutAsker(withoutQueues(change)) : change;
  }

  /** Why a change is not passed on to this leader. */
  refusalFor(leader: string, change: Change | Order): PawlError | undefined {
    if (change.kind === "grow") return oldLeaderRefusal(leader, this.capabilitiesOf(leader), change.jobs);
    const { clusterId, version } = this.state;
    return upgradePending(clusterId === "" ? (this.capabilitiesOf(leader)?.stateVersion ?? 1) : version, change);
  }
}

/** Who asked for it is written down from the second version on. */
function withoutAsker(change: Change | Order): Change | Order {
  return "by" in change ? { ...change, by: undefined } : change;
}

function withoutQueues(change: Change | Order): Change | Order {
  if (change.kind === "create") return { ...change, spec: withoutQueue(change.spec) };
  if (change.kind !== "create_many") return change;
  const bulk = new Bulk(change.batch);
  if (!bulk.classes.some((text) => text.includes('"queue":'))) return change;
  const writer = new BulkWriter();
  for (let i = 0; i < bulk.count; i++) writer.add(bulk.jobId(i), withoutQueue(bulk.spec(i)));
  return { kind: "create_many", batch: writer.take() };
}

function withoutQueue(spec: JobSpec): JobSpec {
  return { ...spec, class: { ...spec.class, queue: undefined, namespace: undefined } };
}
