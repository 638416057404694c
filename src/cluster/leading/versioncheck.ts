// Rejects changes that a member running an older version of Pawl couldn't handle.
// - The node that receives a change does the check, because an older leader would exit on an unknown change or silently drop it.
// - A cluster that hasn't started has no state version yet. Until it starts, a change is forwarded if the leader supports the change. The
//   change is then checked again once the cluster has started.
// (G3) A version 1 cluster accepts a job that names its default queue. The field is removed, so old and new members write the same bytes.

import { Bulk, BulkWriter } from "../../jobs/bulk.ts";
import { withParsedPayload } from "../../jobs/payload-text.ts";
import type { State } from "../../jobs/state.ts";
import { upgradePending } from "../../jobs/versions.ts";
import type { Capabilities } from "../../net/identity.ts";
import type { PawlError } from "../../base/errors.ts";
import { supports } from "../../base/state-versions.ts";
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

  /** Returns an error if the cluster's version doesn't support the change, whether it came from a client or a peer. */
  refusal(change: Change | Order): PawlError | undefined {
    return this.state.clusterId === "" ? undefined : upgradePending(this.state.version, this.withoutLargeChildren(change));
  }

  /** Strips the fields that older members don't know (G3). */
  fitted(asked: Change | Order): Change | Order {
    const change =
      asked.kind === "create" && !supports(this.state, "payloadTexts") ? withParsedPayload(asked) : this.withoutLargeChildren(asked);
    const isOld = !supports(this.state, "namespaces") && this.state.clusterId !== "";
    if (isOld) return withoutAuthor(withoutQueues(change));
    return supports(this.state, "callCopies") ? change : withoutCall(change);
  }

  /** Such a call fails only its own run. Refusing the change would hold up the steps of other runs. */
  private withoutLargeChildren(change: Change | Order): Change | Order {
    if (change.kind !== "store_steps" || supports(this.state, "largeValues")) return change;
    const child = { problem: "large_values requires every member to run the same newer version of Pawl" };
    const writes = change.writes.map(({ step, ...write }) => ({
      ...write,
      step: step?.kind === "call" && step.child?.spec?.class.hasLargeValues === true ? { ...step, child } : step,
    }));
    return { ...change, writes };
  }

  /** Returns an error if the change can't be forwarded to this leader. */
  refusalFor(leader: string, change: Change | Order): PawlError | undefined {
    if (change.kind === "grow") return oldLeaderRefusal(leader, this.capabilitiesOf(leader), change.jobs);
    const { clusterId, version } = this.state;
    return upgradePending(clusterId === "" ? (this.capabilitiesOf(leader)?.stateVersion ?? 1) : version, change);
  }
}

function withoutCall(change: Change | Order): Change | Order {
  if (!("by" in change) || change.by?.call === undefined || change.kind === "supersede") return change;
  const { call: _, ...by } = change.by;
  return { ...change, by };
}

/** Removes the change's author, which state version 1 doesn't record. */
function withoutAuthor(change: Change | Order): Change | Order {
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
