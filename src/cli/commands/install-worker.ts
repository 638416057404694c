// `pawl worker install`: installs and starts a worker service, and waits for it to attach. It never prompts, so it works over ssh.

import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { serviceLimits } from "../../limits/services.ts";
import { tryWorker, usualSocket, type WorkerOptions } from "../../workernode.ts";
import { findConnection, tokenVariable } from "../connection.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { managers, places, type ManagerKind } from "../install/service.ts";
import type { Machine } from "../install/machine.ts";
import { commandStep, detectManager, installedRole, serviceFileFor, UNUSABLE_PATH, type InstallStep } from "../install/plan.ts";
import { lastLoggedError, start } from "./install-from.ts";
import { statSync } from "node:fs";
import { dirname } from "node:path";
import { keys } from "../../config/keys.ts";
import { pathFrom } from "../../config/paths.ts";
import {
  accountSteps,
  CERTIFICATE,
  executableSteps,
  fileSteps,
  hashOf,
  readReceipt,
  writeStep,
  type WantedFile,
} from "../install/from-folder.ts";

export async function installWorker(
  options: GlobalOptions,
  own: Omit<WorkerOptions, "servers">,
  { io, out }: Pick<Context, "io" | "out">,
  machine: Machine,
): Promise<void> {
  if (own.exitWhenIdleMs !== undefined) {
    throw new PawlError("invalid", "--exit-when-idle doesn't work with a service; remove it, or run `pawl worker` without `install`");
  }
  if (!machine.isRoot) throw new PawlError("forbidden", "this needs root; run it again with sudo");
  const kind = detectManager(machine);
  if (kind === undefined) {
    throw new PawlError("config", "this machine runs neither systemd nor OpenRC; run `pawl worker` with your own supervisor");
  }
  refuseNode(machine);
  // Require an explicit token, so the service never picks up a user's login or the admin token.
  if (options.tokenFile === undefined && tokenVariable(io.env) === undefined) {
    const create = "create one with `pawl token add pool --grant 'worker:run@*' --out worker.token`";
    const hint = machine.has(places.workerToken) ? `the installed token is in ${places.workerToken}` : create;
    throw new PawlError("config", `--token-file is required; ${hint}`);
  }
  if (options.server === undefined && !io.env["PAWL_SERVER"]) throw new PawlError("config", "--join is required");
  const { servers, token, ca } = findConnection(options, io.env);
  const worker = { ...own, name: own.name ?? machine.nodeId, servers, token, ca };
  const plan = planWorker(kind, worker, machine);
  await tryWorker(worker);
  for (const step of plan.steps) step.run();
  if (plan.starts) start(kind, "start", machine);
  await waitForAttach(kind, worker.name, io, machine);
  const done = [...plan.steps.map(({ what }) => what), ...(plan.starts ? ["start the service"] : [])];
  if (options.json === true) return out.json({ worker: worker.name, done, left: plan.left });
  for (const line of [...changesOf(plan, worker.name), ...plan.left, `${worker.name} has joined the cluster.`]) out.line(line);
}

async function waitForAttach(kind: ManagerKind, name: string, { system }: Context["io"], machine: Machine): Promise<void> {
  for (let waitedMs = 0; !machine.has(places.attached); waitedMs += limits.memberPollMs) {
    if (waitedMs >= serviceLimits.installWaitMs || machine.ask(managers[kind].isRunning) === undefined) {
      const reason = lastLoggedError(kind, machine);
      const log = `To read its log: ${managers[kind].log.join(" ")}`;
      throw new PawlError("unavailable", `${name} is installed, but hasn't joined the cluster${reason ? `: ${reason}` : ""}. ${log}`);
    }
    await new Promise<void>((resolve) => system.after(limits.memberPollMs, resolve));
  }
}

function changesOf({ isFirst, starts, jobsUser }: WorkerPlan, name: string): string[] {
  if (!starts) return [`The worker ${name} is already installed.`];
  const jobs = jobsUser === undefined ? [] : [`Shell jobs run as the user ${jobsUser}.`];
  return [`${isFirst ? "Installed and started" : "Restarted"} the worker ${name}. Its options are in ${places.workerOptions}.`, ...jobs];
}

// Plans `pawl worker install`. R1 and R2 in from-folder.ts apply here too, except that the options file is always replaced.
// (K1) The service is stopped before its files change, so that running jobs keep their original grace period. This also helps after an
//      interrupted install: the next install sees that the service is stopped, and starts it.

export type ServiceWorker = WorkerOptions & { readonly name: string; readonly token: string };

export type WorkerPlan = {
  readonly steps: readonly InstallStep[];
  readonly left: readonly string[];
  readonly jobsUser: string | undefined;
  readonly isFirst: boolean;
  readonly starts: boolean;
};

export function refuseNode(machine: Machine): void {
  const hasData = [places.settings, `${places.data}/identity.json`].some((path) => machine.has(path));
  if (installedRole(machine) !== "node" && !hasData) return;
  const purge = "To replace it and delete its data, run `sudo pawl uninstall --purge` first";
  throw new PawlError("conflict", `a node is installed on this machine, and runs jobs itself. ${purge}`);
}

export function planWorker(kind: ManagerKind, worker: ServiceWorker, machine: Machine): WorkerPlan {
  const { container = false, graceMs, ca } = worker;
  const { program } = machine;
  const jobsUser = jobsUserOf(worker, machine);
  const socket = container === false ? undefined : pathFrom(".", (container === true ? undefined : container.socket) ?? usualSocket({}));
  const socketGroup = socket === undefined ? undefined : findSocketGroup(socket, kind, machine);
  const argv = program.isPacked ? [places.program] : program.argv;
  const form = serviceFileFor(kind, { ...program, argv, jobsUser, graceMs, worker: { socketGroup } });
  const receipt = readReceipt(machine, places.workerReceipt);
  const wanted: readonly WantedFile[] = [
    { file: places.workerToken, text: `${worker.token}\n`, mode: 0o600 },
    ...(ca === undefined ? [] : [{ file: places.authority, text: ca.match(CERTIFICATE)?.join("") ?? "", mode: 0o644 }]),
    { file: places.workerOptions, text: optionsText({ ...worker, shellUser: jobsUser }, socket, machine), mode: 0o644 },
  ];
  const writeSteps = (all: readonly WantedFile[]): InstallStep[] =>
    all.filter(({ file, text }) => machine.read(file) !== text).map((each) => writeStep(machine, each));
  const left: string[] = [];
  const changes = [
    ...executableSteps(machine, receipt, left),
    ...accountSteps(jobsUser, machine, "--shell-user"),
    ...writeSteps(wanted),
    ...fileSteps(form, receipt, machine, left),
    ...writeSteps([{ file: places.workerReceipt, text: `${JSON.stringify({ [form.file]: hashOf(form.text) })}\n`, mode: 0o600 }]),
  ];
  const isFirst = !machine.has(form.file);
  const starts = changes.length > 0 || machine.ask(managers[kind].isRunning) === undefined;
  const stop = starts && !isFirst ? [commandStep(machine, managers[kind].stop, limits.workerGraceMaxMs)] : []; // Stop first (K1).
  return { steps: [...stop, ...changes], left, jobsUser, isFirst, starts };
}

function jobsUserOf({ shell, shellUser: user = places.jobsUser }: ServiceWorker, machine: Machine): string | undefined {
  if (shell !== true) return undefined;
  if (!keys.shellUser.accepts(user)) throw new PawlError("config", `--shell-user: expected a user name, got ${JSON.stringify(user)}`);
  if (user !== places.user && machine.ask(["id", "-u", user])?.trim() !== "0") return user;
  throw new PawlError("config", `--shell-user: ${user} can read the worker's token; use a dedicated user like ${places.jobsUser}`);
}

/** Returns the id of the group that may use the container socket. Under OpenRC, the service gets access by running as root. */
function findSocketGroup(socket: string, kind: ManagerKind, machine: Machine): number {
  const stats = machine.has(socket) ? statSync(machine.at(socket)) : undefined;
  if (stats?.isSocket() !== true) {
    throw new PawlError("config", `--container: there is no socket at ${socket}; start Docker or Podman, or set --container-socket`);
  }
  const { gid, mode } = stats;
  const isOpen = (folder: string): boolean => {
    const above = statSync(machine.at(folder));
    return (above.mode & (above.gid === gid ? 0o010 : 0o001)) !== 0 && (folder === "/" || isOpen(dirname(folder)));
  };
  const isHidden = UNUSABLE_PATH.test(socket) && !/^\/run\/(?!user\/)/.test(socket);
  if (kind === "openrc" || (gid !== 0 && (mode & 0o060) === 0o060 && isOpen(dirname(socket)) && !isHidden)) return gid;
  const how = "Put it under /run, and give a group other than root access to it and its folder (for Podman, SocketGroup= in podman.socket)";
  throw new PawlError("config", `--container: the service can't use ${socket}. ${how}`);
}

/** Makes a plugin's path absolute, as the service runs in another folder. Rejects paths that the service can't read. */
function resolvePluginPath(module: string, machine: Machine): string {
  if (!/^[./]/.test(module)) return module;
  const path = pathFrom(".", module);
  if (!machine.has(path)) throw new PawlError("config", `--plugins: ${path} not found`);
  if (UNUSABLE_PATH.test(path)) throw new PawlError("config", `--plugins: a service can't use ${path}; move it to a folder like /opt/pawl`);
  return path;
}

function optionsText(worker: ServiceWorker, socket: string | undefined, machine: Machine): string {
  const { container, plugins = [] } = worker;
  const duration = (ms: number | undefined): string | undefined => (ms === undefined ? undefined : `${ms / 1_000}s`);
  const mounts = typeof container === "object" ? container.mounts : undefined;
  const own = {
    NAME: worker.name,
    SLOTS: worker.slots,
    TAGS: worker.tags,
    CPU: worker.cpu,
    MEMORY: worker.memoryMb,
    NAMESPACES: worker.namespaces,
    SHELL_USER: worker.shellUser,
    CONTAINER: socket && "true",
    CONTAINER_SOCKET: socket,
    CONTAINER_CAPABILITIES: typeof container === "object" ? container.capabilities : undefined,
    CONTAINER_MOUNTS: mounts?.map((path) => pathFrom(".", path)),
    HTTP: worker.http === false ? "false" : undefined,
    HTTP_ALLOW_ADDRESSES: worker.httpAllowAddresses,
    PLUGINS: plugins.map(({ type, module }) => `${type}=${resolvePluginPath(module, machine)}`),
    GRACE: duration(worker.graceMs),
    LOST_AFTER: duration(worker.lostAfterMs),
  };
  const all = [
    ["PAWL_SERVER", worker.servers],
    ["PAWL_CA_FILE", worker.ca && places.authority],
    ...Object.entries(own).map(([name, value]) => [`PAWL_WORKER_${name}`, value] as const),
  ] as const;
  const lines = all.map(([name, value = ""]) => {
    const text = String(value);
    if (/['\p{Cc}]/u.test(text)) throw new PawlError("config", `${JSON.stringify(text)} can't contain quotes or control characters`);
    return text === "" ? "" : `${name}='${text}'\n`;
  });
  return `# The worker's options. To change them, run \`pawl worker install\` again, which replaces this file.\n${lines.join("")}`;
}
