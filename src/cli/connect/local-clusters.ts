// Discovers local clusters: those from `pawl dev`, `pawl cluster init` and `pawl start`, and the installed service.

import { accessSync, constants, existsSync, lstatSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { formatAddress, isLoopback, isUnspecified } from "../../base/address.ts";
import { PawlError } from "../../base/errors.ts";
import { parseAddress } from "../../config/address.ts";
import { apiUrlsOf } from "../../config/config.ts";
import { readClusterNotes, readDevNotes, readNodeNotes } from "../devfile.ts";
import { places, parseEnvFile } from "../install/service.ts";

type Env = Readonly<Record<string, string | undefined>>;

/** Symlinks that systemd and OpenRC create. They exist only while the service is running. */
const RUNNING = ["/run/systemd/units/invocation:pawl.service", "/run/openrc/started/pawl"];

export type Nearby = {
  readonly kind: "dev" | "cluster" | "node" | "service";
  readonly title: string;
  readonly servers: readonly string[];
  readonly members?: readonly string[];
  readonly tokenFile: string;
  readonly caFile?: string | undefined;
};

/** Returns every cluster known on this machine. The same cluster may be listed several times: see `distinct`. */
export function allNearby(env: Env): readonly Nearby[] {
  const clusters = readClusterNotes(env).filter(({ tokenFile }) => existsSync(tokenFile));
  const found = [
    ...readDevNotes(env).map((note): Nearby => ({ ...note, kind: "dev", title: "the running `pawl dev`" })),
    ...clusters.map((note): Nearby => ({ ...note, kind: "cluster", title: `the cluster ${note.name} in ${note.folder}` })),
    ...readNodeNotes(env).map((note): Nearby => ({ ...note, kind: "node", title: `the running node ${note.id}` })),
    ...service(env["PAWL_SERVICE_ROOT"] || "/"),
  ];
  return found.length === 0 && isInContainer(env) ? [containerNode(env)] : found;
}

/** Whether this process runs in Pawl's container image, which sets PAWL_IN_CONTAINER. */
export function isInContainer(env: Env): boolean {
  return env["PAWL_IN_CONTAINER"] === "1";
}

/**
 * Returns PAWL_SERVER, unless it has the default value that Pawl's container image sets for plugins and scripts. The CLI ignores that
 * default, because the node may use TLS or another port.
 */
export function serverVariable(env: Env): string | undefined {
  const named = env["PAWL_SERVER"] || undefined;
  return isInContainer(env) && named === "http://127.0.0.1:7500" ? undefined : named;
}

/**
 * Finds the node in this container from environment variables, which `docker exec` and health checks share with the node. Elsewhere, a node
 * records its address in a file in the home directory, but a node in a container has no home directory.
 */
function containerNode(env: Env): Nearby {
  const dataDir = env["PAWL_NODE_DATA_DIR"] || places.data;
  const caFile = [join(dataDir, "tls", "ca.pem")].find(isReadable);
  const { host = "127.0.0.1", port = 7500 } = parseAddress(env["PAWL_API_LISTEN"] ?? "") ?? {};
  const address = formatAddress({ host: isUnspecified(host) ? "127.0.0.1" : host, port });
  const servers = [`${caFile === undefined && isLoopback(host) ? "http" : "https"}://${address}`];
  return { kind: "node", title: "the node in this container", servers, tokenFile: join(dataDir, "admin.token"), caFile };
}

export function distinct<T extends Pick<Nearby, "servers" | "members">>(all: readonly T[]): readonly T[] {
  const urlsOf = ({ servers, members = [] }: T): readonly string[] => [...servers, ...members];
  return all.filter((each, at) => !all.slice(0, at).some((before) => urlsOf(before).some((url) => urlsOf(each).includes(url))));
}

export function isReadable(file: string): boolean {
  try {
    accessSync(file, constants.R_OK);
    return true;
  } catch {
    return false;
  }
}

/** Finds the service through its config file, so any installed version works. An invalid config counts as no service. */
function service(root: string): readonly Nearby[] {
  const at = (path: string): string => join(root, path);
  if (![places.unit, places.initScript].some((path) => existsSync(at(path)))) return [];
  const env = isReadable(at(places.environment)) ? parseEnvFile(readFileSync(at(places.environment), "utf8")) : {};
  const caFile = [places.authority, `${places.data}/tls/ca.pem`].map(at).findLast(isReadable);
  try {
    const { own, members } = apiUrlsOf({ file: at(places.settings), flags: {}, env }, caFile !== undefined);
    // Skip a stopped service unless it uses TLS. Another process may have taken its port, and would receive our token.
    if (own.startsWith("http:") && !RUNNING.some((path) => lstatSync(at(path), { throwIfNoEntry: false }) !== undefined)) return [];
    return [{ kind: "service", title: "the service on this machine", servers: [own], members, tokenFile: at(places.token), caFile }];
  } catch (error) {
    if (error instanceof PawlError) return [];
    throw error;
  }
}
