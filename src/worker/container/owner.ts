// Labels containers with their owner, and removes orphaned containers (H6h). Others may use the same engine, so a container is removed only
// if it is certainly an orphan. At startup, there are two such cases:
// - It is labeled with this data directory's id, but this process hasn't started any containers yet.
// - The process that created it is known to have exited.
// Later, a container is removed once its attempt has ended.

import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, readlinkSync, statSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { orElse } from "../../base/values.ts";
import type { System } from "../../system.ts";
import type { RunContext } from "../executor.ts";
import { processTable } from "../shell/processes.ts";
import { EngineError, type Engine } from "./engine.ts";

export type Labels = Readonly<Record<string, string>>;
/** `id` identifies the data directory. `maker` identifies the process by boot id, PID namespace, PID and start time. */
export type Owner = { readonly id: string; readonly maker: string };

const OWNER = "pawl.owner";
const MAKER = "pawl.process";
const JOB = "pawl.job";
const EXECUTION = "pawl.execution";

let bootSession: string | undefined;

function randomId(system: System): string {
  return Math.floor(system.random() * 2 ** 48)
    .toString(16)
    .padStart(12, "0");
}

/** Reads the owner id from the data directory. The id is generated on first use. */
export function ownerIn(dataDir: string, system: System): Owner {
  const file = join(dataDir, "containers");
  // A full disk may have left the file empty.
  const hasId = existsSync(file) && statSync(file).size > 0;
  if (!hasId) writeFileSync(file, randomId(system) + randomId(system), { mode: 0o600, flush: true });
  return { id: readFileSync(file, "utf8").trim(), maker: processIdentity(process.pid) ?? "" };
}

export function labelsOf({ id, maker }: Owner, { jobId, executionId }: Pick<RunContext, "jobId" | "executionId">): Labels {
  return { [OWNER]: id, [MAKER]: maker, [JOB]: jobId, [EXECUTION]: executionId };
}

/** Returns a string that identifies the process, "" if it has exited, or undefined if the OS can't tell. */
export function processIdentity(pid: number): string | undefined {
  return orElse(() => (process.platform === "linux" ? makerFromProc(pid) : makerFromPs(pid)), undefined);
}

function makerFromProc(pid: number): string | undefined {
  const boot = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  const found = processTable().read(pid);
  if (found === undefined && isHidden(pid)) return undefined;
  return found?.hasEnded === false ? [boot, readlinkSync("/proc/self/ns/pid"), pid, found.startedAt].join(" ") : "";
}

/** With hidepid, /proc omits other users' processes, but signal 0 still finds them. */
function isHidden(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

function makerFromPs(pid: number): string | undefined {
  // Use a fixed time zone and locale, so that `ps` prints the same start time no matter which process asks.
  const options = { encoding: "utf8", env: { PATH: "/bin:/usr/bin:/sbin:/usr/sbin", TZ: "UTC0" } } as const;
  const { status, stdout, stderr } = spawnSync("ps", ["-o", "stat=", "-o", "lstart=", "-p", String(pid)], options);
  if (status === null || stderr !== "") return undefined;
  const [state = "", ...startedAt] = stdout.trim().split(/\s+/);
  if (state === "" || state.startsWith("Z")) return "";
  // Prefer the boot session id to the host name, because a Mac's host name changes with its network.
  bootSession ??= spawnSync("sysctl", ["-n", "kern.bootsessionuuid"], options).stdout?.trim() || hostname();
  return [bootSession, process.platform, pid, ...startedAt].join(" ");
}

/** Whether the process that created the container is still running. Returns undefined if we can't see that process from here. */
export function isCreatorAlive(labels: Labels, own: Owner): boolean | undefined {
  const maker = labels[MAKER] ?? "";
  const [boot = "", space = "", pid] = maker.split(" ");
  if (boot === "" || !own.maker.startsWith(`${boot} ${space} `)) return undefined;
  const current = processIdentity(Number(pid));
  return current === undefined ? undefined : current === maker;
}

/**
 * Whether a container was left behind by an earlier process. Call this only while this process has no container running. Set `mayBeCopy`
 * if the data directory may have been copied from a running node, because a copy has the same id as the original.
 */
export function isOrphan(labels: Labels, own: Owner, mayBeCopy: boolean): boolean {
  const isAlive = isCreatorAlive(labels, own);
  if (labels[OWNER] !== own.id) return isAlive === false;
  return !(mayBeCopy && isAlive === true && labels[MAKER] !== own.maker);
}

export function isCreatedBy(labels: Labels, { id, maker }: Owner): boolean {
  return labels[OWNER] === id && labels[MAKER] === maker;
}

/** The suffix is random, because fencing tokens and owner ids aren't unique if two clusters share an engine. */
export function newContainerName(token: string, system: System): string {
  return `pawl-${token}-${randomId(system)}`;
}

type ContainerSummary = { readonly Id: string; readonly Names: readonly string[] | null; readonly Labels: Labels | null };

export type ListedContainer = {
  readonly id: string;
  readonly labels: Labels;
  readonly jobId: string | undefined;
  readonly executionId: string;
  /**
   * The attempt's fencing token, or "" if the container was renamed. It is read from the container's name, which also works for containers
   * created by older versions of Pawl.
   */
  readonly token: string;
};

/** Lists the containers that any Pawl process has created on this engine. */
export async function listContainers(engine: Engine): Promise<ListedContainer[]> {
  const filters = JSON.stringify({ label: [OWNER] });
  const all = (await engine.ask("/containers/json", { query: { all: "true", filters } })) as readonly ContainerSummary[];
  return all.map(({ Id: id, Names: names, Labels: labels }) => ({
    id,
    labels: labels ?? {},
    jobId: labels?.[JOB],
    executionId: labels?.[EXECUTION] ?? "",
    token: /^\/pawl-(\d+)-/.exec(names?.[0] ?? "")?.[1] ?? "",
  }));
}

/** Kills and removes the container. Returns false if it was already gone or being removed. */
export async function removeContainer(engine: Engine, name: string): Promise<boolean> {
  // Kill the container first. Otherwise Podman lets it run for ten more seconds, even if the removal is forced.
  await signalContainer(engine, name, "SIGKILL");
  try {
    await engine.ask(`/containers/${name}`, { method: "DELETE", query: { force: "true", v: "true" } });
    return true;
  } catch (error) {
    if (error instanceof EngineError && [404, 409].includes(error.status)) return false;
    throw error;
  }
}

/** Ignores errors, since the container may have exited already. */
export async function signalContainer(engine: Engine, name: string, signal: string): Promise<void> {
  await engine.ask(`/containers/${name}/kill`, { method: "POST", query: { signal } }).catch(() => undefined);
}
