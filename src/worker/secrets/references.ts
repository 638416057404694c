// Parses secret references such as {"$secret": "stripe", "prefix": "Bearer "}, and checks where a payload may use them.

import { hasSecretAddress, isReference, mapAddresses } from "../../definition/secret-addresses.ts";
import { limits } from "../../limits.ts";
import { unprocessable } from "../payload.ts";

/** Returns a secret's value. If the secret is unavailable, throws a PawlError("unprocessable") that names it. */
export type SecretOf = (name: string) => string;

/** A dummy secret lookup, used to validate a payload without reading its secrets. */
export const uncheckedSecret: SecretOf = () => "";

/** A stand-in that reports every secret as missing. It is used when a run has no secrets available. */
export const missingSecret: SecretOf = (name) => {
  throw unprocessable("payload", `the secret ${name} doesn't exist: create it with \`pawl secret set\``);
};

export const SECRET_NAME = "^[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$";
const IS_NAME = new RegExp(SECRET_NAME);

export function isSecretName(name: string): boolean {
  return IS_NAME.test(name);
}

type Reference = { readonly $secret: string; readonly prefix: string };

function parseReference(value: object, field: string): Reference {
  const { $secret, prefix = "", ...others } = value as Readonly<Record<string, unknown>>;
  const isValid = typeof $secret === "string" && isSecretName($secret) && typeof prefix === "string" && Object.keys(others).length === 0;
  if (!isValid) throw unprocessable(field, 'expected a string, or a secret like {"$secret": "stripe", "prefix": "Bearer "}');
  return { $secret, prefix };
}

/** Resolves a secret reference. A non-object is returned unchanged for the caller to validate. */
export function revealed(value: unknown, field: string, secretOf: SecretOf): unknown {
  if (typeof value !== "object" || value === null) return value;
  const { $secret, prefix } = parseReference(value, field);
  return prefix + secretOf($secret);
}

/** Resolves the references in an HTTP job's URL and PagerDuty key. */
export function withAddressesRevealed(payload: unknown, secretOf: SecretOf): unknown {
  if (!hasSecretAddress(payload)) return payload;
  return mapAddresses(payload, (value, field) => (isReference(value) ? revealed(value, field, secretOf) : value));
}

/** The payload fields that may contain secret references, by job type. */
const SECRET_FIELDS: Readonly<Record<string, readonly string[]>> = {
  http: ["headers", "sign"],
  shell: ["env"],
  container: ["env", "registry"],
};

/** Whether Pawl resolves secret references for this job type. If not, the job's handler decides what `$secret` means. */
export function supportsSecrets(jobType: string): boolean {
  return Object.hasOwn(SECRET_FIELDS, jobType);
}

/** Rejects references in unsupported fields, where they would be sent literally. */
export function checkReferences(jobType: string, payload: unknown): void {
  if (typeof payload !== "object" || payload === null) return;
  if (!supportsSecrets(jobType)) return;
  const allowed = SECRET_FIELDS[jobType] ?? [];
  if (Object.hasOwn(payload, "$secret")) refuseReferences(payload, "payload");
  const rest = jobType === "http" ? (withAddressesRevealed(payload, uncheckedSecret) as object) : payload;
  for (const [name, part] of Object.entries(rest)) if (!allowed.includes(name)) refuseReferences(part, `payload.${name}`);
}

const whereAllowed = "url, headers, sign and body.routing_key of an http job, env of a shell job, and env and registry of a container job";

function refuseReferences(value: unknown, field: string): void {
  if (typeof value !== "object" || value === null) return;
  if (Object.hasOwn(value, "$secret")) {
    throw unprocessable(field, `secrets are only allowed in ${whereAllowed}`);
  }
  for (const [name, part] of Object.entries(value)) refuseReferences(part, `${field}.${name}`);
}

/** Returns the secret names in `sign`: one, or several during a rotation. */
export function signersIn(value: unknown): readonly string[] {
  if (value === undefined) return [];
  const field = "payload.sign";
  const all: readonly unknown[] = Array.isArray(value) ? value : [value];
  if (all.length === 0 || all.length > limits.signersMax) throw unprocessable(field, `expected 1 to ${limits.signersMax} secrets`);
  return all.map((each) => {
    const { $secret, prefix } = parseReference(typeof each === "object" && each !== null ? each : {}, field);
    if (prefix !== "") throw unprocessable(field, "a signing secret can't have a prefix");
    return $secret;
  });
}
