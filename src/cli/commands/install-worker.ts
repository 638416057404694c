// `pawl worker install`: installs and starts a worker service, and waits for it to attach. It never prompts, so it works over ssh.

import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { serviceLimits } from "../../limits/services.ts";
import { tryWorker, type WorkerOptions } from "../../workernode.ts";
import { findConnection, tokenVariable } from "../connection.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { places } from "../install/service.ts";
import type { Machine } from "../install/machine.ts";
import { managers, type ManagerKind } from "../install/service-managers.ts";
import { detectManager } from "../install/plan.ts";
import { planWorker, refuseNode, type WorkerPlan } from "../install/worker-plan.ts";
import { lastLoggedError, start } from "./install-from.ts";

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
