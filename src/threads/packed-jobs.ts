// Packs a response that has jobs for its way to the main thread. A port would unpack every waiting message in one turn. Large payloads
// travel as the JSON that is stored, because copying their values one by one takes tens of milliseconds on each side.

import { deserialize, serialize } from "node:v8";
import type { CoreToFace } from "../cluster/port.ts";
import { settingsIn, unparsedPayloadOf, withUnparsedPayload } from "../definition/stored.ts";
import type { Answered, JobView } from "../jobs/views.ts";

type PackedJob = JobView & { readonly payloadJson?: string };

export function withJobsPacked(message: CoreToFace): CoreToFace {
  if (message.kind !== "answered" || message.answered === undefined) return message;
  const packed = mapJobs(message.answered, (job): PackedJob => {
    const payloadJson = unparsedPayloadOf(job.spec);
    return payloadJson === undefined ? job : { ...job, spec: { ...settingsIn(job.spec), payload: null }, payloadJson };
  });
  return packed === undefined ? message : { kind: "answered", id: message.id, packed: new Uint8Array(serialize(packed)) };
}

export function unpackJobs(packed: Uint8Array): Answered | undefined {
  return mapJobs(deserialize(packed) as Answered, ({ payloadJson, ...job }) =>
    payloadJson === undefined ? job : { ...job, spec: withUnparsedPayload(job.spec, payloadJson) },
  );
}

/** Returns undefined for a response of another kind. */
function mapJobs(answered: Answered, map: (job: PackedJob) => PackedJob): Answered | undefined {
  const { answer } = answered;
  if (answer.kind === "job") return { ...answered, answer: { ...answer, job: answer.job && map(answer.job) } };
  if (answer.kind !== "jobs") return undefined;
  return { ...answered, answer: { ...answer, page: { ...answer.page, items: answer.page.items.map(map) } } };
}
