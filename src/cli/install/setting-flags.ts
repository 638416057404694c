// Handles `--set`, `--unset` and `--only` for `pawl cluster init`. Values are validated the same way as on a node.

import { isAbsolute } from "node:path";
import { PawlError } from "../../base/errors.ts";
import { allKeys, keys, type KeySpec } from "../../config/keys.ts";
import { loginOf } from "../../config/login.ts";
import { flagOf, shown } from "../../config/place.ts";
import { settingOf } from "../../config/settings.ts";
import { promptHidden } from "../auth/password-prompt.ts";
import type { Io } from "../output.ts";
import { machineNamed, type ClusterPlan, type SettingValue, type PlannedSettings } from "./cluster-plan.ts";

export type SettingFlags = { readonly set?: readonly string[]; readonly unset?: readonly string[]; readonly only?: string };

// oxfmt-ignore
/** Settings that must be changed with a dedicated flag instead of --set. */
const DEDICATED_FLAGS: ReadonlyMap<KeySpec, string> = new Map([
  [keys.clusterName, "--name"], [keys.apiListen, "--api-port"], [keys.peerListen, "--peer-port"], [keys.join, "--add"],
  [keys.members, "--add"], [keys.shellEnabled, "--shell or --no-shell"], [keys.shellUser, "--shell-user"],
  [keys.allowAddresses, "--http-allow-addresses"], [keys.emailUrl, "--email-url"], [keys.emailFrom, "--email-from"],
]);
const FIXED: readonly KeySpec[] = [keys.nodeId, keys.dataDir, keys.adminTokenFile, keys.shards, keys.plugins];

/** Without `--only`, a change also clears per-machine overrides, so it applies everywhere. */
export async function withSettings(plan: ClusterPlan, { set = [], unset = [], only }: SettingFlags, io: Io): Promise<ClusterPlan> {
  const chosen = only?.split(",").map((id) => machineNamed(id.trim(), plan.machines));
  if (chosen !== undefined && set.length + unset.length === 0) throw new PawlError("invalid", "--only needs --set or --unset");
  const given: Record<string, SettingValue> = {};
  for (const word of set) {
    const [, path = "", typed] = /^([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    const key = findKey(path, "--set");
    const text = typed ?? (key.isSecret === true ? await promptHidden(io, `${path}: `) : undefined);
    if (text === undefined) throw new PawlError("invalid", `--set ${path} needs a value, like ${path}=${key.example}`);
    given[path] = valueOf(key, text);
  }
  const both = unset.find((path) => Object.hasOwn(given, path));
  if (both !== undefined) throw new PawlError("invalid", `${both} is in both --set and --unset; give only one`);
  const paths = [...unset.map((path) => findKey(path, "--unset").path), ...Object.keys(given)];
  const changed = (before: PlannedSettings = {}, added: PlannedSettings = {}): PlannedSettings | undefined => {
    const kept = Object.entries(before).filter(([path]) => path in added || !paths.includes(path));
    const after = { ...Object.fromEntries(kept), ...added };
    return Object.keys(after).length === 0 ? undefined : after;
  };
  if (chosen === undefined) {
    const machines = plan.machines.map((each) => ({ ...each, settings: changed(each.settings) }));
    return validateOidc({ ...plan, machines, settings: changed(plan.settings, given) }, paths);
  }
  const shared = unset.find((path) => plan.settings?.[path] !== undefined && chosen.some((each) => each.settings?.[path] === undefined));
  if (shared !== undefined) {
    throw new PawlError("invalid", `${shared} is set for all machines; unset it without --only, or use --set to give these another value`);
  }
  const machines = plan.machines.map((each) => (chosen.includes(each) ? { ...each, settings: changed(each.settings, given) } : each));
  return validateOidc({ ...plan, machines }, paths);
}

/** The OIDC settings depend on each other, so they are validated together. */
function validateOidc(plan: ClusterPlan, changed: readonly string[]): ClusterPlan {
  const together = [keys.loginIssuer, keys.loginClientId, keys.loginDashboardUrl, keys.alertsDashboardUrl].map(({ path }) => path);
  if (!together.some((path) => changed.includes(path))) return plan;
  for (const { settings } of plan.machines) {
    const all = { ...plan.settings, ...settings };
    const flags = Object.fromEntries(together.map((path) => [flagOf(path).slice(2), all[path]?.toString()]));
    try {
      loginOf({ toml: undefined, env: {}, flags }, ({ value }) => value);
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      throw new PawlError("invalid", `${error.field} is required for company login; set it with --set in the same command`);
    }
  }
  return plan;
}

function findKey(path: string, flag: string): KeySpec {
  const key = allKeys.find((each) => each.path === path);
  if (key === undefined) {
    // Print only the name: if the equals sign was forgotten, the rest may be a password.
    const name = shown(/^[\w.-]*/.exec(path)?.[0]);
    throw new PawlError("invalid", `${flag}: expected a setting like worker.slots, got ${name}; docs/settings.md lists them`);
  }
  if (DEDICATED_FLAGS.has(key)) throw new PawlError("invalid", `${flag}: for ${path}, use ${DEDICATED_FLAGS.get(key)}`);
  if (FIXED.includes(key)) throw new PawlError("invalid", `${flag} can't change ${path}; edit pawl.toml in each machine's folder`);
  return key;
}

function valueOf(key: KeySpec, text: string): SettingValue {
  const invalidValue = (why: string): PawlError => new PawlError("invalid", `--set ${key.path}: ${why}`);
  // Neither our TOML writer nor the environment file supports these characters.
  if (/\p{Cc}/u.test(text)) throw invalidValue("the value contains a control character");
  if (key.isSecret === true && text.includes("'")) throw invalidValue("the value can't contain a single quote");
  if (key.expected === "a path" && !isAbsolute(text)) throw invalidValue(`expected an absolute path on the machines, got ${shown(text)}`);
  const flag = flagOf(key.path);
  try {
    const flags = { [flag.slice(2)]: text };
    return settingOf<SettingValue>({ toml: undefined, env: {}, flags }, { ...key, isEnvOnly: undefined })?.value ?? text;
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    throw invalidValue(error.message.replace(`${flag}: `, "").replace(`use ${flag} `, `use ${key.path}=`));
  }
}
