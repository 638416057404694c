// The names that people see for jobs. A generated id says nothing, and an id that the library derived from a key (base/derived-ids.ts)
// escapes that key. Such a job goes by its type, followed by its key or the end of its id.

import { hookedJobId, splitAbilityType } from "../base/abilities.ts";

const GENERATED_ID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/;
/** A namespace, a type and a key, then an item's number or a summary's item type. */
const DERIVED_ID = /^[^:]+:([^:]+):([^:]+)(?::(\d+)|:of:[^:]+)?$/;
/** An id that was too long. It can be cut anywhere, even inside an escape. */
const TRUNCATED_ID = /^[^:]+:([^:]+):([^:]*?)(?:_[\da-f]?|:.*)?::([\da-f]+)$/;
/** The first run of a child's parent, and then the name of its call, or a hash of that. */
const CHILD_ID = /^([a-z\d]{1,16}-[a-z\d]{1,11}):([\w.-]+|:[\da-f]{32})$/;
/** A child's id in a sentence. One in brackets or in a command is there to be copied. */
const MENTIONS = /`[^`]*`|(?<![(\w])([a-z\d]{8}-[a-z\d]+::?[\w.-]*\w)(?![\w.-]*~)/g;
const ESCAPES = /(?:_[\da-f]{2})+/g;
const END_CHARS = 8;
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Like "welcome ann@example.com", "resize album-7 #3" or "sync-contact …b23424f9". An id that a person chose is its own name. */
export function jobName(jobId: string, jobType: string): string {
  const hooked = hookedJobId(jobId);
  const hook = hooked === undefined ? undefined : splitAbilityType(jobType);
  const [id, type] = [hooked ?? jobId, hook?.jobType ?? jobType];
  const name = GENERATED_ID.test(id) ? `${type} …${id.slice(-END_CHARS)}` : keyedName(id, type);
  return name === undefined ? jobId : hook === undefined ? name : `${name} ${hook.ability}`;
}

type Typed = { readonly job_id: string; readonly job_type: string };
export type NamedJob = Typed & { readonly ancestors?: readonly (Typed & { readonly call: string })[] | undefined };

/** Like "order 1009 / parcel / label". */
export function fullJobName({ ancestors = [], ...job }: NamedJob): string {
  const first = ancestors.at(-1) ?? job;
  return [jobName(first.job_id, first.job_type), ...ancestors.map(({ call }) => call).reverse()].join(" / ");
}

/** Like "order 1009 / label onCancel". `ownerName` is the name of the hook's job. */
export function hookName(hookId: string, ownerName: string): string {
  return `${ownerName} ${hookId.slice(hookId.lastIndexOf("~") + 1, hookId.lastIndexOf("."))}`;
}

/** For a text that has no links. */
export function nameWithId(name: string, jobId = name): string {
  return name === jobId ? name : `${name} (${jobId})`;
}

/** The children that a message names by id, such as the error of a failed call. */
export function childIdsIn(text: string): string[] {
  return [...text.matchAll(MENTIONS)].flatMap(([, id]) => id ?? []);
}

export function withChildNames(text: string, nameOf: (jobId: string) => string | undefined): string {
  return text.replace(MENTIONS, (found, id: string | undefined) => (id && nameOf(id)) || found);
}

/** Whether a job with this id can have another name, depending on its type. */
export function mayHaveName(jobId: string): boolean {
  const id = hookedJobId(jobId) ?? jobId;
  return [GENERATED_ID, DERIVED_ID, TRUNCATED_ID].some((pattern) => pattern.test(id));
}

/** If the call's name `isHashed`, `call` is the end of the hash. */
export function splitChildId(jobId: string): { readonly runId: string; readonly call: string; readonly isHashed: boolean } | undefined {
  const [, runId, call = ""] = CHILD_ID.exec(jobId) ?? [];
  const isHashed = call.startsWith(":");
  return runId === undefined ? undefined : { runId, call: isHashed ? `…${call.slice(-END_CHARS)}` : call, isHashed };
}

function keyedName(id: string, jobType: string): string | undefined {
  const isTruncated = id.includes("::");
  const [, type, key = "", end] = (isTruncated ? TRUNCATED_ID : DERIVED_ID).exec(id) ?? [];
  if (type === undefined || unescaped(type) !== jobType) return undefined;
  if (isTruncated) return `${jobType} ${unescaped(key).replace(/\uFFFD$/, "")}…${end?.slice(-END_CHARS)}`;
  return `${jobType} ${unescaped(key)}${end === undefined ? "" : ` #${end}`}`;
}

/** Reads one part of a derived id. */
export function unescaped(part: string): string {
  return part.replace(ESCAPES, (run) => decoder.decode(Uint8Array.from(run.slice(1).split("_"), (byte) => Number.parseInt(byte, 16))));
}
