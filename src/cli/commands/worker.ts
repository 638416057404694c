// Owns: `pawl worker`: a worker that is no member, for as long as its process lives. What it does is src/workernode.ts's.
// (W1) The first SIGTERM or SIGINT leaves in order; the second ends at once.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { WorkerEnd, WorkerOptions } from "../../workernode.ts";
import { findConnection } from "../connection.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { typedDuration } from "../durations.ts";
import { exitCodeOf, exitCodes } from "../exitcodes.ts";
import { onStopSignal } from "../signals.ts";

const IDLE = "5m";

type Given = GlobalOptions & {
  readonly join?: string;
  readonly name?: string;
  readonly slots?: string;
  readonly tags?: string;
  readonly cpu?: string;
  readonly memory?: string;
  readonly namespaces?: string;
  readonly shell?: boolean;
  readonly container?: boolean;
  readonly containerSocket?: string;
  readonly containerMounts?: string;
  readonly plugins?: string;
  readonly httpAllowAddresses?: string;
  readonly grace?: string;
  readonly lostAfter?: string;
  readonly exitWhenIdle?: string | true;
};

export function addWorker(program: Command, context: Context): void {
  program
    .command("worker")
    .description("run jobs on this machine, without storing any data")
    .option("--join <urls>", "servers of the cluster, comma separated; one is enough (--server)")
    .option("--name <name>", "by which it is known; that of the machine and four digits by default (PAWL_WORKER_NAME)")
    .option("--slots <count>", "executions at the same time; 100 by default (PAWL_WORKER_SLOTS)")
    .option("--tags <tags>", "for placement, comma separated (PAWL_WORKER_TAGS)")
    .option("--cpu <count>", "processors for jobs that say what they need; those of the machine by default (PAWL_WORKER_CPU)")
    .option("--memory <mb>", "memory for these, in MiB; 80 % of the machine's by default (PAWL_WORKER_MEMORY)")
    .option("--namespaces <names>", "takes jobs of these only, comma separated (PAWL_WORKER_NAMESPACES)")
    .option("--shell", "runs commands too (PAWL_WORKER_SHELL)")
    .option("--container", "runs containers too (PAWL_WORKER_CONTAINER)")
    .option("--container-socket <path>", "of Docker or Podman, where it is not the usual one (PAWL_WORKER_CONTAINER_SOCKET)")
    .option("--container-mounts <folders>", "that jobs may mount, or one inside, comma separated (PAWL_WORKER_CONTAINER_MOUNTS)")
    .option("--plugins <list>", "modules by job type, like resize=./resize.js,crop=./crop.js (PAWL_WORKER_PLUGINS)")
    .option("--http-allow-addresses <networks>", "beyond public ones that http jobs may reach (PAWL_WORKER_HTTP_ALLOW_ADDRESSES)")
    .option("--grace <duration>", "how long what runs may go on when it is stopped; 20s by default (PAWL_WORKER_GRACE)")
    .option("--lost-after <duration>", "how long its silence leaves alone what it runs, 15s to 1h; 15s by default (PAWL_WORKER_LOST_AFTER)")
    .option("--exit-when-idle [duration]", `leave when there was nothing to do for so long, ${IDLE} by itself (PAWL_WORKER_EXIT_WHEN_IDLE)`)
    .action(async (_: unknown, command: Command) => {
      const given = withVariables(command.optsWithGlobals<Given>(), context.io.env);
      const { startWorker } = await import("../../workernode.ts");
      const { pino } = await import("pino");
      const { LogOutput } = await import("../../threads/logoutput.ts");
      const log = new LogOutput();
      context.outliveOutput?.();
      const worker = await startWorker({ ...optionsOf(given, context), logger: pino({ base: null }, log.stream) });
      let asked = 0;
      onStopSignal(context, () => {
        if (++asked === 1) return void worker.stop();
        worker.abandon();
        context.exitNow(exitCodes.refused);
      });
      const code = codeOf(await worker.ended, context);
      await log.close(context.io.system);
      if (log.isStuck) context.exitNow(code);
      else context.exit(code);
    });
}

function codeOf({ error, unsettled }: WorkerEnd, context: Context): (typeof exitCodes)[keyof typeof exitCodes] {
  const unheard = unsettled === 0 ? undefined
    : new PawlError("unavailable", `no member has acknowledged ${unsettled} results: these jobs may run again`, { outcome: "unknown" });
  const failure = error ?? unheard;
  if (failure === undefined) return exitCodes.ok;
  context.complain(failure);
  return exitCodeOf(failure);
}

/** A flag comes before its variable. */
function withVariables(given: Given, env: Readonly<Record<string, string | undefined>>): Given {
  const names = [
    "name", "slots", "tags", "cpu", "memory", "namespaces", "plugins", "httpAllowAddresses", "grace", "lostAfter", "exitWhenIdle",
    "containerSocket", "containerMounts",
  ] as const;
  const variable = (name: string): string | undefined => env[`PAWL_WORKER_${name.replaceAll(/[A-Z]/g, "_$&").toUpperCase()}`] || undefined;
  const found = Object.fromEntries(names.flatMap((name) => {
    const value = given[name] ?? variable(name);
    return value === undefined ? [] : [[name, value]];
  }));
  const isOn = (name: "shell" | "container"): boolean => given[name] ?? ["1", "true"].includes(variable(name) ?? "");
  return { ...given, ...found, shell: isOn("shell"), container: isOn("container") };
}

function optionsOf(given: Given, { io: { env } }: Context): WorkerOptions {
  const { join, server = join, tokenFile, caFile, name, tags, namespaces, httpAllowAddresses, grace, lostAfter, exitWhenIdle } = given;
  const idle = exitWhenIdle === true ? IDLE : exitWhenIdle;
  const own = {
    name, shell: given.shell,
    container: given.container === true && { socket: given.containerSocket, mounts: listed(given.containerMounts) },
    slots: counted(given.slots, "--slots"), cpu: counted(given.cpu, "--cpu"), memoryMb: counted(given.memory, "--memory"),
    tags: listed(tags), namespaces: listed(namespaces), httpAllowAddresses: listed(httpAllowAddresses),
    plugins: listed(given.plugins).map(pluginOf),
    graceMs: grace === undefined ? undefined : typedDuration(grace, "--grace"),
    lostAfterMs: lostAfter === undefined ? undefined : typedDuration(lostAfter, "--lost-after"),
    exitWhenIdleMs: idle === undefined ? undefined : typedDuration(idle, "--exit-when-idle"),
  };
  const { servers, token, ca } = findConnection({ server, tokenFile, caFile }, env);
  return { ...own, servers, token, tokenFile, ca };
}

function listed(text = ""): string[] {
  return text.split(",").map((each) => each.trim()).filter((each) => each !== "");
}

function counted(text: string | undefined, what: string): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d{1,9}$/.test(text) && Number(text) > 0) return Number(text);
  throw new PawlError("config", `${what}: expected a whole number above 0, got ${JSON.stringify(text)}`);
}

function pluginOf(text: string): { readonly type: string; readonly module: string } {
  const [type = "", ...module] = text.split("=");
  if (type !== "" && module.length > 0) return { type, module: module.join("=") };
  throw new PawlError("config", `--plugins: expected a job type and a module, like resize=./resize.js, got ${JSON.stringify(text)}`);
}
