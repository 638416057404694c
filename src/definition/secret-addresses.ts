// A webhook's URL and a PagerDuty key are credentials, so an HTTP job can refer to a secret for either.

import { isObject } from "../base/values.ts";

/** Returns the name of the secret that holds this payload's URL. */
export function urlSecretOf(payload: unknown): string | undefined {
  const name = isObject(payload) && isObject(payload["url"]) ? payload["url"]["$secret"] : undefined;
  return typeof name === "string" ? name : undefined;
}

export function hasSecretAddress(payload: unknown): boolean {
  let isSecret = false;
  mapAddresses(payload, (value) => (isSecret ||= isReference(value)));
  return isSecret;
}

export function isReference(value: unknown): boolean {
  return isObject(value) && Object.hasOwn(value, "$secret");
}

/** Returns a copy of an HTTP job's payload with its URL and its PagerDuty key replaced. */
export function mapAddresses(payload: unknown, replace: (value: unknown, field: string) => unknown): unknown {
  if (!isObject(payload)) return payload;
  const { url, body } = payload;
  const key = isObject(body) && "routing_key" in body && { ...body, routing_key: replace(body["routing_key"], "payload.body.routing_key") };
  return { ...payload, ...(url !== undefined && { url: replace(url, "payload.url") }), ...(key && { body: key }) };
}
