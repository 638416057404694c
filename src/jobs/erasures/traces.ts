// A trace lets an erasure find a job by a label that the job doesn't show (H50): its `keep` has passed, or it is the relative of a job that
// was erased. It is an index entry whose details are digests. The index's 32 bits would select strangers, so 128 bits confirm each match.
// Traces are stored, so their form can never change.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { digest } from "../../base/checksum.ts";
import { supports } from "../../base/state-versions.ts";
import type { SpecSettings } from "../../definition/spec.ts";
import { hasData, indexEntry, rowTerms, termOf, type Body } from "../finished/bodies.ts";
import { decodeDefinition, settingsOf } from "../definition.ts";

type Cluster = { readonly idSpace: string; readonly version: number };

/** A trace as a command carries it. */
export type Trace = { readonly jobId: string; readonly terms: readonly number[]; readonly digests: string };

const DIGEST_CHARS = 32;

/** `label` is a name and a value, like "user=42". */
export function traceTerm({ idSpace }: Cluster, label: string): number {
  return termOf("trace", `${idSpace} ${label}`);
}

/** The key is the cluster's id space, which outlasts a restore, and the job's id. */
export function traceDigest({ idSpace }: Cluster, jobId: string, text: string): string {
  return digest(`${idSpace} ${jobId} ${text}`).slice(0, DIGEST_CHARS);
}

/** `terms` are those that the entry has anyway. */
export function traceOf(cluster: Cluster, jobId: string, spec: SpecSettings, terms: readonly number[] = rowTerms(spec)): Trace {
  const labels = Object.entries(spec.labels).map(([key, value]) => `${key}=${value}`);
  const digests = labels.map((label) => traceDigest(cluster, jobId, label)).join(" ");
  return { jobId, terms: [...terms, ...labels.map((label) => traceTerm(cluster, label))], digests };
}

export function entryOf({ jobId, terms, digests }: Trace): Body {
  return digests === "" ? indexEntry(jobId, terms) : { ...indexEntry(jobId, terms), details: utf8Bytes(digests) };
}

/** The index entry of a job that will outlast its body. */
export function tracedEntry(cluster: Cluster, jobId: string, spec: SpecSettings, terms: readonly number[] = rowTerms(spec)): Body {
  return supports(cluster, "oneRemoval") ? entryOf(traceOf(cluster, jobId, spec, terms)) : indexEntry(jobId, terms);
}

/** An index entry stays as it is, because it may be a trace already. */
export function leftOfDropped(cluster: Cluster, body: Body): Body {
  if (body.definition.length === 0) return hasData(body) ? indexEntry(body.jobId, []) : body;
  return tracedEntry(cluster, body.jobId, settingsOf(decodeDefinition(body.definition)));
}

export function digestsIn({ definition, details }: Body): string[] {
  return definition.length === 0 ? utf8Text(details).split(" ") : [];
}
