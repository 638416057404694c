// Routes for secrets, and the check that a job's secrets exist. Values are encrypted on arrival.
// (S1) No response or log entry reveals a value, not even through the body hash stored with an Idempotency-Key.

import { hash } from "node:crypto";
import { PawlError } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import { everything, type Rights } from "../../jobs/access.ts";
import { BulkWriter, Bulk } from "../../jobs/bulk.ts";
import type { ChangeOrigin, SecretView } from "../../jobs/views.ts";
import { secretNamesIn } from "../../jobs/run-secrets.ts";
import type { JobSpec } from "../../definition/spec.ts";
import { limits } from "../../limits.ts";
import { supportsSecrets } from "../../worker/secrets/references.ts";
import { defaultNamespace } from "../access/new-jobs.ts";
import * as answers from "../answers.ts";
import type { Backend } from "../backend.ts";
import type { ReadChunk } from "../bulkchunk.ts";
import type { Json } from "../present.ts";
import { nextLink, pageLimit, pagesSummary, read, type Reader } from "../reading.ts";
import { changes, reads } from "../endpoint.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { refusalOf } from "../responses/change-result.ts";
import { newSecret, secretQuery, secretsQuery } from "../schemas.ts";
import { SYSTEM_NAMESPACE } from "../../definition/backup-job.ts";

export function secretRoutes(backend: Backend): readonly Route[] {
  const path = `${PREFIX}/secrets`;
  const itemPath = `${path}/{secret}`;
  return [
    route({
      ...reads("GET", path, "secrets:write", "list"),
      summary: `Lists secrets by namespace and name, without their values. ${pagesSummary}`,
      query: secretsQuery,
      answers: { 200: answers.secrets },
      handle: async ({ query, url, origin }) => {
        const { namespace, cursor } = query;
        const request = { kind: "secrets", namespace, limit: pageLimit(query.limit), cursor } as const;
        const { answer, headers } = await read(backend, origin, request, query.consistency);
        const body = answer.page.items.filter((each) => each.namespace !== SYSTEM_NAMESPACE).map((each) => presentSecret(backend, each));
        return { body, headers: { ...headers, ...nextLink(url, answer.page.cursor) } };
      },
    }),
    route({
      ...reads("GET", itemPath, "secrets:write", "list"),
      summary: "Returns a secret, without its value",
      query: secretQuery,
      answers: { 200: answers.secret },
      handle: async ({ param, query, origin, caller }) => {
        const [namespace, name] = [query.namespace ?? defaultNamespace(caller, "secrets:write"), param("secret")];
        const { answer, headers } = await read(backend, origin, { kind: "secrets", namespace, name, limit: 1 }, query.consistency);
        const [secret] = answer.page.items;
        if (secret === undefined) throw missing(namespace, name);
        return { body: presentSecret(backend, secret), headers };
      },
    }),
    route({
      ...changes("PUT", itemPath, "secrets:write", "body"),
      isSecret: true,
      summary: "Sets a secret. Jobs in its namespace use it from their next start. The API never returns the value",
      body: newSecret,
      query: secretQuery,
      answers: { 200: answers.secretSet },
      handle: async ({ param, query, body, origin, caller }) => {
        const { namespace = query.namespace ?? defaultNamespace(caller, "secrets:write"), value } = body;
        const name = param("secret");
        checkValue(value);
        const sealed = await backend.encrypt(namespace, name, value);
        const { index } = await backend.change({ kind: "secret", namespace, name, sealed }, withKeyedHash(backend, origin));
        const revision = (await findSecret(backend, origin, namespace, name))?.revision ?? 0;
        return { body: { name, namespace, revision }, headers: { "pawl-applied-index": String(index) } };
      },
    }),
    route({
      ...changes("DELETE", itemPath, "secrets:write", "body"),
      summary: "Deletes a secret; jobs that refer to it fail until it is set again",
      query: secretQuery,
      answers: { 200: answers.secretDeleted },
      handle: async ({ param, query, origin, caller }) => {
        const { namespace = defaultNamespace(caller, "secrets:write") } = query;
        const name = param("secret");
        const { index } = await backend.change({ kind: "secret", namespace, name, sealed: undefined }, origin);
        return { body: { status: "deleted", name, namespace }, headers: { "pawl-applied-index": String(index) } };
      },
    }),
  ];
}

function checkValue(value: string): void {
  const bytes = Buffer.byteLength(value);
  if (bytes >= limits.secretMinBytes && bytes <= limits.secretMaxBytes) return;
  const why = `must be ${limits.secretMinBytes} to ${limits.secretMaxBytes} bytes, not ${bytes}`;
  throw new PawlError("unprocessable", `value: ${why}; very short secrets can't be masked in output`, { field: "value" });
}

/** Mixes the cluster key into the body hash, so the hash can't be used to guess the value (S1). */
export function withKeyedHash(backend: Backend, origin: ChangeOrigin): ChangeOrigin {
  if (origin.bodyHash === undefined) return origin;
  return { ...origin, bodyHash: hash("sha256", `${backend.clusterKeys()[0]} ${origin.bodyHash}`) };
}

export async function findSecret(backend: Backend, reader: Reader, namespace: string, name: string): Promise<SecretView | undefined> {
  return (await read(backend, reader, { kind: "secrets", namespace, name, limit: 1 })).answer.page.items[0];
}

function missing(namespace: string, name: string): PawlError {
  return new PawlError("not_found", `there is no secret ${name} in ${namespace}; create it with \`pawl secret set\``, { field: "secret" });
}

function presentSecret(backend: Backend, { namespace, name, revision, atMs, by, sealed }: SecretView): Json {
  const readable = backend.canDecrypt(namespace, name, sealed);
  return { name, namespace, revision, readable, updated_at: formatInstant(atMs), updated_by: by };
}

/**
 * Throws if the payload uses a secret that doesn't exist. The check is skipped for callers without write access, so that they can't use it
 * to discover the names of secrets. The leader rejects their requests anyway.
 */
export async function checkSecrets(
  backend: Backend,
  rights: Rights,
  { namespace, class: { jobType } }: Pick<JobSpec, "namespace" | "class">,
  payload: unknown,
): Promise<void> {
  if (!supportsSecrets(jobType) || !rights.may("jobs:write", namespace)) return;
  for (const name of new Set(secretNamesIn(payload))) {
    if ((await findSecret(backend, "itself", namespace, name)) !== undefined) continue;
    const why = `there is no secret ${name} in ${namespace}; create it with \`pawl secret set ${name} --namespace ${namespace}\``;
    throw new PawlError("unprocessable", `payload: ${why}`, { field: "payload" });
  }
}

/** Rejects the lines of a batch that refer to missing secrets. The lines must already be authorized. */
export async function withKnownSecrets(backend: Backend, read: ReadChunk, lines: Buffer): Promise<ReadChunk> {
  if (read.batch === undefined || !read.mayUseSecrets || !lines.includes('$secret"')) return read;
  const bulk = new Bulk(read.batch);
  const writer = new BulkWriter();
  const refusals = new Map(read.refusals);
  const places: number[] = [];
  const cache = new Map<string, PawlError | undefined>();
  for (const [at, place] of read.places.entries()) {
    const spec = bulk.spec(at);
    const names = JSON.stringify([spec.namespace, spec.class.jobType, ...secretNamesIn(spec.payload)]);
    if (!cache.has(names)) cache.set(names, await refusalOf(checkSecrets(backend, everything, spec, spec.payload)));
    const refusal = cache.get(names);
    if (refusal !== undefined && refusal.code !== "unprocessable") throw refusal;
    if (refusal !== undefined) refusals.set(place, refusal);
    else {
      writer.add(bulk.jobId(at), spec);
      places.push(place);
    }
  }
  return { ...read, refusals, places, batch: places.length === 0 ? undefined : writer.take() };
}
