// Makes world-readable tokens and keys private, and detects the exposed secrets that remain.

import { chmodSync, statSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { dirname, join } from "node:path";
import { AddressSet } from "../base/address-set.ts";
import { isLoopback } from "../base/address.ts";
import { PawlError } from "../base/errors.ts";
import { orElse } from "../base/values.ts";
import { unlessRefused } from "../base/fallbacks.ts";
import { limits } from "../limits.ts";
import { readAdminToken } from "./admin-token.ts";
import type { Config } from "./config.ts";
import { implicitTlsWarning } from "./mailserver.ts";
import { whyUnreadable } from "./paths.ts";

export type Exposure = { readonly about: "admin_token" | "node_key" | "tls" | "trusted_proxies" | "email"; readonly text: string };

const OTHERS_READ = 0o004;
const OTHERS_ENTER = 0o001;

type Settings = Pick<Config, "auth" | "tls" | "shell" | "trustedProxies"> & Partial<Pick<Config, "node" | "email">>;

export function exposures({ auth: { adminTokenFile }, tls, shell, node, email, trustedProxies = [] }: Settings): readonly Exposure[] {
  const found: Exposure[] = [];
  const note = (about: Exposure["about"], text: string): void => void found.push({ about, text });
  if (isWorldReadable(adminTokenFile)) {
    note("admin_token", `${adminTokenFile} is readable by every user of this machine, which gives them admin access: chmod 600 it`);
  }
  if (isWeak(adminTokenFile)) {
    note("admin_token", `the token in ${adminTokenFile} is easy to guess: create a longer one with openssl rand -hex 32`);
  }
  if (tls !== undefined && isWorldReadable(tls.key)) {
    note("node_key", `${tls.key} is readable by every user of this machine, which lets them join the cluster: chmod 600 it`);
  }
  const denied = tls === undefined && node !== undefined ? whyUnreadable(join(node.dataDir, "tls", "ca.pem")) : undefined;
  if (denied !== undefined) note("tls", `TLS is off, because ${denied}`);
  const local = shell.enabled ? trustedProxies.find(includesThisMachine) : undefined;
  if (local !== undefined) {
    const risk = "so shell jobs can fake their address in the audit log and evade login limits";
    note("trusted_proxies", `api.trusted_proxies includes this machine (${local}), ${risk}: trust only proxies on other machines`);
  }
  const mailWarning = implicitTlsWarning(email?.server);
  if (mailWarning !== undefined) note("email", mailWarning);
  return found;
}

function includesThisMachine(range: string): boolean {
  const trusted = new AddressSet([range], "api.trusted_proxies");
  const own = orElse(() => Object.values(networkInterfaces()).flatMap((each) => each ?? []), []);
  return isLoopback(range.replace(/\/.*/, "")) || own.some(({ address }) => trusted.has(address));
}

export function exposureSamples(config: Settings): readonly (readonly [Exposure["about"], number])[] {
  const found = exposures(config).map(({ about }) => about);
  return (["admin_token", "node_key"] as const).map((about) => [about, found.includes(about) ? 1 : 0]);
}

/** The files that let their reader act as this node or its admin. */
export function secretFilesOf({ auth, tls }: Pick<Config, "auth" | "tls">): readonly string[] {
  return tls === undefined ? [auth.adminTokenFile] : [auth.adminTokenFile, tls.key];
}

/**
 * Sets the mode of each world-readable file to 600. A container's secrets can't be changed, but usually nobody else runs there. So such a
 * file is refused only if commands run as another user.
 */
export function makePrivate(files: readonly string[], shellUser?: string): void {
  for (const file of files.filter(isWorldReadable)) {
    const isOwn = statSync(file).uid === process.geteuid?.();
    if (isOwn) orElse(() => chmodSync(file, 0o600), undefined);
    if (shellUser === undefined || !isWorldReadable(file)) continue;
    throw new PawlError("config", `${file} is readable by every user, including ${shellUser}, who runs commands; give it mode 600 or 440`);
  }
}

/** Whether the file is world-readable and all its parent folders are world-searchable. */
function isWorldReadable(file: string): boolean {
  if (process.platform === "win32") return false;
  const mode = modeOf(file);
  if (mode === undefined || (mode & OTHERS_READ) === 0) return false;
  for (let folder = dirname(file); ; folder = dirname(folder)) {
    if (((modeOf(folder) ?? 0) & OTHERS_ENTER) === 0) return false;
    if (folder === dirname(folder)) return true;
  }
}

function modeOf(path: string): number | undefined {
  // Ignore every error, so that a folder that has become inaccessible can't crash a running node.
  return orElse(() => statSync(path).mode, undefined);
}

function isWeak(file: string): boolean {
  const token = unlessRefused(() => readAdminToken(file)); // A missing or invalid token is handled elsewhere.
  return token !== undefined && token.length * Math.log2(new Set(token).size) < limits.tokenStrongBits;
}
