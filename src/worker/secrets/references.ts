// Owns: what stands for a secret in a payload, {"$secret": "stripe", "prefix": "Bearer "}: what it may say, and where it may stand.

import { limits } from "../../limits.ts";
import { unprocessable } from "../payload.ts";

/** The value of a secret that a payload refers to. Throws PawlError("unprocessable") that names it when it cannot be had. */
export type SecretOf = (name: string) => string;

/** For a payload that is only checked. */
export const uncheckedSecret: SecretOf = () => "";

/** For one that refers to nothing that is there. */
export const missingSecret: SecretOf = (name) => {
  throw unprocessable("payload", `the secret ${name} doesn't exist: create it with \`pawl secret set\``);
};

export const SECRET_NAME = "^[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$";
const IS_NAME = new RegExp(SECRET_NAME);

export function isSecretName(name: string): boolean {
  return IS_NAME.test(name);
}

type Reference = { readonly $secret: string; readonly prefix: string };

function referenceIn(value: object, field: string): Reference {
  const { $secret, prefix = "", ...others } = value as Readonly<Record<string, unknown>>;
  const isWhole = typeof $secret === "string" && isSecretName($secret) && typeof prefix === "string" && Object.keys(others).length === 0;
  if (!isWhole) throw unprocessable(field, 'expected a string, or a secret like {"$secret": "stripe", "prefix": "Bearer "}');
  return { $secret, prefix };
}

/** A text, or what a reference stands for; anything else is returned as it is, for others to refuse. */
export function revealed(value: unknown, field: string, secretOf: SecretOf): unknown {
  if (typeof value !== "object" || value === null) return value;
  const { $secret, prefix } = referenceIn(value, field);
  return prefix + secretOf($secret);
}

/** Fields of payloads by job type, in which executors look for references. */
const places: Readonly<Record<string, readonly string[]>> = { http: ["headers", "sign"], shell: ["env"], container: ["env", "registry"] };

/** What `$secret` means in payloads of other types is for their handlers to say. */
export function mayRefer(jobType: string): boolean {
  return Object.hasOwn(places, jobType);
}

/** Throws for a reference where none is looked for: it would be sent as it is. */
export function checkReferences(jobType: string, payload: unknown): void {
  if (typeof payload !== "object" || payload === null) return;
  if (!mayRefer(jobType)) return;
  const looked = places[jobType] ?? [];
  if (Object.hasOwn(payload, "$secret")) refuseReferences(payload, "payload");
  for (const [name, part] of Object.entries(payload)) if (!looked.includes(name)) refuseReferences(part, `payload.${name}`);
}

const whereAllowed = "headers and sign of an http job, env of a shell job, and env and registry of a container job";

function refuseReferences(value: unknown, field: string): void {
  if (typeof value !== "object" || value === null) return;
  if (Object.hasOwn(value, "$secret")) {
    throw unprocessable(field, `secrets are only allowed in ${whereAllowed}`);
  }
  for (const [name, part] of Object.entries(value)) refuseReferences(part, `${field}.${name}`);
}

/** What `sign` refers to: one secret, or several while one takes the place of another. */
export function signersIn(value: unknown): readonly string[] {
  if (value === undefined) return [];
  const field = "payload.sign";
  const all: readonly unknown[] = Array.isArray(value) ? value : [value];
  if (all.length === 0 || all.length > limits.signersMax) throw unprocessable(field, `expected 1 to ${limits.signersMax} secrets`);
  return all.map((each) => {
    const { $secret, prefix } = referenceIn(typeof each === "object" && each !== null ? each : {}, field);
    if (prefix !== "") throw unprocessable(field, "a signing secret can't have a prefix");
    return $secret;
  });
}
