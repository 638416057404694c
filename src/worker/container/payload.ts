// Parses and validates the payload of a "container" job.
// (O1) A payload can't get more host access than the node's settings allow: there are no fields for networks, devices or
//      capabilities, and mounts are checked after resolving symlinks.

import { realpathSync } from "node:fs";
import { isAbsolute, normalize, relative } from "node:path";
import { orElse } from "../../base/values.ts";
import { TEMPLATE_NAME } from "../../definition/pod-templates.ts";
import { limits } from "../../limits.ts";
import { payloadFields, recordOf, textOf, unprocessable } from "../payload.ts";
import { revealed, uncheckedSecret, type SecretOf } from "../secrets/references.ts";
import { parseEnvironment, parseArgument } from "../shell/command.ts";
import type { Environment } from "../shell/environment.ts";
import { firstPlaceholder } from "../alerts/templates.ts";
import { SettingRefusal } from "../../base/errors.ts";

export type Mount = { readonly source: string; readonly target: string; readonly isReadOnly: boolean };
export type RegistryLogin = { readonly user: string; readonly password: string };

export type ContainerSpec = {
  readonly image: string;
  /** Defaults to the image's command. */
  readonly command: readonly string[] | undefined;
  readonly entrypoint: readonly string[] | undefined;
  readonly cwd: string | undefined;
  /** A name or id, with an optional group after a colon. */
  readonly user: string | undefined;
  /** The name of a Kubernetes worker's pod template. */
  readonly template: string | undefined;
  readonly env: Environment;
  readonly mounts: readonly Mount[];
  readonly memoryMib: number | undefined;
  readonly cpu: number | undefined;
  /** Undefined when the payload is only being validated. */
  readonly login: RegistryLogin | undefined;
};

const PART = "[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*";
const HOST = "[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?(?::[0-9]{1,5})?";
const IMAGE = new RegExp(`^(?:${HOST}/)?${PART}(?:/${PART})*(?::[A-Za-z0-9_][A-Za-z0-9_.-]{0,127})?(?:@sha256:[a-f0-9]{64})?$`);
const VOLUME = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,127}$/;
const USER = /^\w[\w.-]{0,31}(?::\w[\w.-]{0,31})?$/;

/** Runs the checks that don't depend on a node's settings. */
export function checkOrder(payload: unknown, isAlert = false): void {
  parseContainerSpec(payload);
  if (isAlert) rejectPlaceholders(payload);
}

export function parseContainerSpec(payload: unknown, secretOf?: SecretOf): ContainerSpec {
  const fields = payloadFields(payload, "container");
  const { image, entrypoint, command, cwd, user, template, env = {}, mounts = [], memory_mb, cpu, registry } = fields;
  if (image === undefined) throw unprocessable("payload.image", "is required: an image like ghcr.io/acme/resize:3");
  return {
    image: parseImage(image),
    command: command === undefined ? undefined : parseArgv(command, "payload.command"),
    entrypoint: entrypoint === undefined ? undefined : parseArgv(entrypoint, "payload.entrypoint"),
    cwd: cwd === undefined ? undefined : parseCwd(cwd),
    user: matching(user, "payload.user", USER, 'a user or user:group, like "app" or "1000:1000"'),
    template: matching(template, "payload.template", TEMPLATE_NAME, "a pod template's name: up to 53 letters, digits or . _ -"),
    env: parseEnvironment(env, secretOf ?? uncheckedSecret),
    mounts: parseMounts(mounts),
    memoryMib: numberIn(memory_mb, "payload.memory_mb", limits.containerMemoryMinMib, limits.memoryMaxMib, 1),
    cpu: numberIn(cpu, "payload.cpu", 0.001, 1_024, 0.001),
    login: registry === undefined ? undefined : parseLogin(registry, secretOf),
  };
}

/** Rejects an alert's placeholders, such as {{title}}. A container gets these values as environment variables instead. */
function rejectPlaceholders(payload: unknown): void {
  const placeholder = firstPlaceholder(JSON.stringify(payload) ?? "");
  if (placeholder === undefined) return;
  throw unprocessable("payload", `{{${placeholder}}} isn't substituted here: read $PAWL_${placeholder.toUpperCase()} in the container`);
}

function parseImage(value: unknown): string {
  const image = textOf(value, "payload.image");
  if (image.length <= limits.imageMaxChars && IMAGE.test(image)) return image;
  const got = JSON.stringify(image.slice(0, 80));
  throw unprocessable("payload.image", `expected an image name, like ghcr.io/acme/resize:3, got ${got}`);
}

function parseArgv(value: unknown, field: string): string[] {
  if (!Array.isArray(value) || value.length === 0 || value.length > limits.argvMax) {
    throw unprocessable(field, `expected a list of 1 to ${limits.argvMax} strings, like ["resize", "--all"]`);
  }
  return value.map((word: unknown, at) => parseArgument(word, `${field}.${at}`));
}

function parseCwd(value: unknown): string {
  const cwd = parseArgument(value, "payload.cwd");
  if (isAbsolute(cwd)) return cwd;
  throw unprocessable("payload.cwd", "expected an absolute path in the container, like /app");
}

function matching(value: unknown, field: string, pattern: RegExp, expected: string): string | undefined {
  if (value === undefined || (typeof value === "string" && pattern.test(value))) return value;
  throw unprocessable(field, `expected ${expected}`);
}

function parseMounts(value: unknown): Mount[] {
  if (!Array.isArray(value) || value.length > limits.containerMountsMax) {
    const example = '[{"source": "cache", "target": "/cache"}]';
    throw unprocessable("payload.mounts", `expected a list of at most ${limits.containerMountsMax} mounts, like ${example}`);
  }
  return value.map((each: unknown, at) => {
    const field = `payload.mounts.${at}`;
    const { source, target, read_only: isReadOnly = false, ...others } = recordOf(each, field);
    const [wrong] = Object.keys(others);
    if (wrong !== undefined) throw unprocessable(`${field}.${wrong}`, "unknown field; the fields are source, target, read_only");
    if (typeof isReadOnly !== "boolean") throw unprocessable(`${field}.read_only`, "expected true or false");
    return { source: parseSource(source, `${field}.source`), target: parseTarget(target, `${field}.target`), isReadOnly };
  });
}

function parseSource(value: unknown, field: string): string {
  const source = parseArgument(value, field);
  if (VOLUME.test(source) || isAbsolute(source)) return source;
  throw unprocessable(field, "expected a volume name or the absolute path of a directory");
}

function parseTarget(value: unknown, field: string): string {
  const target = parseArgument(value, field);
  if (isAbsolute(target) && normalize(target) !== "/") return target;
  throw unprocessable(field, "expected an absolute path in the container, like /cache");
}

function numberIn(value: unknown, field: string, low: number, high: number, step: number): number | undefined {
  if (value === undefined) return undefined;
  const isValid = typeof value === "number" && value >= low && value <= high && (step !== 1 || Number.isInteger(value));
  if (!isValid) throw unprocessable(field, `expected ${step === 1 ? "an integer" : "a number"} from ${low} to ${high}`);
  return value;
}

/** The login must be a secret, so that the password never appears in a payload. */
function parseLogin(value: unknown, secretOf: SecretOf | undefined): RegistryLogin | undefined {
  const field = "payload.registry";
  if (typeof value !== "object") throw unprocessable(field, 'expected a secret with user:password, like {"$secret": "ghcr"}');
  const text = textOf(revealed(value, field, secretOf ?? uncheckedSecret), field);
  if (secretOf === undefined) return undefined;
  const at = text.indexOf(":");
  if (at < 1) throw unprocessable(field, "the secret must have the form user:password");
  return { user: text.slice(0, at), password: text.slice(at + 1) };
}

/** How container.mounts lists a named volume. */
const LISTED_VOLUME = "/volume:";

/** Resolves each directory to its real path (O1). Throws if this node doesn't allow mounting a directory or a volume. */
export function resolveMounts(mounts: readonly Mount[], folders: readonly string[]): Mount[] {
  const allowed = folders.flatMap((folder) => realPathOf(folder) ?? []);
  return mounts.map((mount, at) => {
    const field = `payload.mounts.${at}.source`;
    if (!isAbsolute(mount.source)) {
      const listed = LISTED_VOLUME + mount.source;
      if (folders.includes(listed)) return mount;
      const why = `the volume ${mount.source} isn't one that container.mounts allows on this node; add ${listed} there`;
      throw new SettingRefusal("mounts", why, field);
    }
    const source = realPathOf(mount.source);
    if (source !== undefined && allowed.some((folder) => isWithin(source, folder))) return { ...mount, source };
    // Report a missing path only if it is inside an allowed directory. Otherwise a job could find out which other paths exist.
    const name = normalize(mount.source);
    if (source === undefined && folders.some((folder) => isWithin(name, normalize(folder)))) {
      throw unprocessable(field, `${mount.source} doesn't exist on this node`);
    }
    throw new SettingRefusal("mounts", `${mount.source} is outside the directories that container.mounts allows on this node`, field);
  });
}

function isWithin(path: string, folder: string): boolean {
  const subpath = relative(folder, path);
  return subpath === "" || (subpath !== ".." && !subpath.startsWith("../") && !isAbsolute(subpath));
}

function realPathOf(path: string): string | undefined {
  return orElse(() => realpathSync(path), undefined);
}
