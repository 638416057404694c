// `pawl worker`: runs a remote worker in the foreground.
// (W1) The first SIGTERM or SIGINT starts a graceful shutdown, and a second signal makes the worker exit immediately.
// (W2) A worker that joins the user's own `pawl dev` cluster gets the same permissions as that cluster's nodes. The worker stops when the
//      cluster stops. Otherwise it could end up trusting another process that later listens on the same ports.

import { writeFileSync } from "node:fs";
import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { Config } from "../../config/config.ts";
import { UNLIMITED_OFFER } from "../../definition/offers.ts";
import { limits } from "../../limits.ts";
import type { KubernetesSettings } from "../../worker/kubernetes/executor.ts";
import type { WorkerEnd, WorkerOptions } from "../../workernode.ts";
import { isInContainer } from "../connect/local-clusters.ts";
import { findConnection } from "../connection.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { connectedDev, whenGone } from "../dev/attached.ts";
import { typedDuration } from "../durations.ts";
import { exitCodeOf, exitCodes } from "../exitcodes.ts";
import { places } from "../install/service.ts";
import { onStopSignal } from "../daemon/stop-signals.ts";

const IDLE = "5m";
const POD_FLAGS = ["kubernetesTemplates", "kubernetesPool", "kubernetesStartTimeout", "kubeconfig"] as const;

type Flags = GlobalOptions & {
  readonly join?: string;
  readonly membersFile?: string;
  readonly name?: string;
  readonly slots?: string;
  readonly tags?: string;
  readonly cpu?: string;
  readonly memory?: string;
  readonly namespaces?: string;
  readonly shell?: boolean | undefined;
  readonly shellUser?: string;
  readonly container?: boolean | undefined;
  readonly containerSocket?: string;
  readonly containerMounts?: string;
  readonly containerCapabilities?: string;
  readonly kubernetes?: boolean | undefined;
  readonly kubernetesTemplates?: string;
  readonly kubernetesPool?: string;
  readonly kubernetesStartTimeout?: string;
  readonly kubeconfig?: string;
  readonly plugins?: string;
  readonly http?: boolean | undefined;
  readonly httpAllowAddresses?: string;
  readonly grace?: string;
  readonly lostAfter?: string;
  readonly exitWhenIdle?: string | true;
};

function withFlags(command: Command, defaultName: string): Command {
  return command
    .option("--join <urls>", "the cluster's servers, comma separated; one is enough (same as --server)")
    .option("--name <name>", `the worker's name; ${defaultName} by default (PAWL_WORKER_NAME)`)
    .option("--slots <count>", "maximum number of concurrent runs; 100 by default (PAWL_WORKER_SLOTS)")
    .option("--tags <tags>", "tags that jobs can require, comma separated (PAWL_WORKER_TAGS)")
    .option("--cpu <count>", "CPUs that jobs can reserve; all of the machine's by default (PAWL_WORKER_CPU)")
    .option("--memory <mb>", "memory that jobs can reserve, in MiB; 80% of the machine's by default (PAWL_WORKER_MEMORY)")
    .option("--namespaces <names>", "only run jobs from these namespaces, comma separated (PAWL_WORKER_NAMESPACES)")
    .option("--shell", "allow shell jobs; the default when joining `pawl dev` (PAWL_WORKER_SHELL)")
    .option("--no-shell", "don't allow shell jobs, even when joining `pawl dev`")
    .option("--shell-user <user>", "run shell jobs as this user; implies --shell (PAWL_WORKER_SHELL_USER)")
    .option("--container", "allow container jobs (PAWL_WORKER_CONTAINER)")
    .option("--container-socket <path>", "Docker or Podman socket, if not the standard one (PAWL_WORKER_CONTAINER_SOCKET)")
    .option("--container-mounts <folders>", "folders or /volume:NAME that jobs can mount, comma separated (PAWL_WORKER_CONTAINER_MOUNTS)")
    .option("--container-capabilities <names>", "capabilities that containers get, like CHOWN,SETUID (PAWL_WORKER_CONTAINER_CAPABILITIES)")
    .option("--plugins <list>", "plugin modules by job type, like resize=./resize.js,crop=./crop.js (PAWL_WORKER_PLUGINS)")
    .option("--no-http", "don't run HTTP jobs (PAWL_WORKER_HTTP=false)")
    .option("--http-allow-addresses <networks>", "private networks that HTTP jobs may call (PAWL_WORKER_HTTP_ALLOW_ADDRESSES)")
    .option("--grace <duration>", "how long runs get to finish at shutdown; 20s by default (PAWL_WORKER_GRACE)")
    .option("--lost-after <duration>", "reassign its runs if it's silent this long, 15s (the default) to 1h (PAWL_WORKER_LOST_AFTER)");
}

function withPoolFlags(command: Command): Command {
  return command
    .option("--kubernetes-templates <file>", "the pod templates that jobs can use (PAWL_WORKER_KUBERNETES_TEMPLATES)")
    .option("--kubernetes-pool <name>", "workers in a pool share their pods; kubernetes by default (PAWL_WORKER_KUBERNETES_POOL)")
    .option("--kubeconfig <file>", "how to reach Kubernetes from outside a pod (PAWL_WORKER_KUBECONFIG)");
}

const cases = `
Cases:
  result         twenty jobs; each call goes to another member
  failure        a job with two attempts fails
  idle           no work for a while
  lost-answer    a response with an attempt is lost
  lost-result    a call with a result is lost, then the next response
  repeated-call  every call arrives twice
  unavailable    calls get 503 and 429 for a while
  cancel         a running attempt is cancelled
  timeout        an attempt times out
  checkpoint     the worker is killed and restarted after a checkpoint
  killed-worker  the worker is killed and restarted during a job
  at-most-once   the same, with an at-most-once job
  same-name      a second process uses the name
  late-result    a result arrives after lost_after
  drain          the worker is drained, then resumed
  stop           SIGTERM during a short job
  steps          the worker is killed between storing two steps *
  lost-step      a call with a step is lost, then the next response *
  refused-step   a step arrives after its attempt has ended *
  failed-step    the handler catches a step's error, then sleeps *
  sleep          a run sleeps between two steps *
  ask-first      a run must ask before its first step, and is refused once *
  on-failure     a run fails, and its hook follows *
  on-cancel      a running job is cancelled, and its hook follows *
  step-retry     a workflow's step fails on every try *
  race           a workflow resumes after both signals of a race have come *
  child          a workflow calls a job *
  killed-member  the leader is killed during a job

* Skipped if the worker doesn't declare steps, that hook or the workflow, unless you name it in --only.`;

export function addWorker(program: Command, context: Context): void {
  const worker = withFlags(program.command("worker"), "the host name plus four digits")
    .description("run this machine as a worker, which runs jobs but stores no data")
    .option("--exit-when-idle [duration]", `exit after being idle this long; ${IDLE} if no value is given (PAWL_WORKER_EXIT_WHEN_IDLE)`)
    .option("--members-file <file>", "remember the cluster's members across restarts in this file (PAWL_WORKER_MEMBERS_FILE)")
    .option("--kubernetes", "run container jobs as Kubernetes pods (PAWL_WORKER_KUBERNETES)");
  withPoolFlags(worker)
    .option("--kubernetes-start-timeout <time>", "how long a pod may wait to start; 10m by default (PAWL_WORKER_KUBERNETES_START_TIMEOUT)")
    .action((options: Flags) => work(withEnv(options, context.io), context));
  withFlags(worker.command("install"), "the host name")
    .description(`install and start a worker as a service, without asking; shell jobs run as ${places.jobsUser} by default`)
    .action(async (options: Flags) => {
      const flags = withEnv(options, context.io);
      if (flags.kubernetes === true)
        throw new PawlError("config", "`pawl worker install` can't install a Kubernetes worker: see docs/pods.md");
      const { join, server = join, tokenFile, caFile, json } = flags;
      const [{ installWorker }, { Machine }] = await Promise.all([import("./install-worker.ts"), import("../install/machine.ts")]);
      await installWorker({ server, tokenFile, caFile, json }, optionsOf(flags), context, new Machine());
    });
  withPoolFlags(worker.command("remove-pods"))
    .description("delete all of a pool's Kubernetes pods, even running ones, after you have uninstalled its workers")
    .option("--dry-run", "list the pods without deleting them")
    .action((_: unknown, command: Command) => removePods(command.optsWithGlobals(), context));
  worker
    .command("check")
    .description("test your own HTTP worker against a temporary cluster")
    .argument("<command...>", "the command that starts your worker, after --")
    .option("--only <cases>", "run only these cases, comma separated")
    .option("--skip <cases>", "skip these cases, comma separated")
    .addHelpText("after", cases)
    .action(async (words: string[], _: unknown, command: Command) => {
      await (await import("../worker-check/run.ts")).checkWorker(words, command.optsWithGlobals(), context);
    });
}

async function removePods({ dryRun = false, ...flags }: Flags & { readonly dryRun?: boolean }, { io, out }: Context): Promise<void> {
  const settings = podSettingsOf(withEnv(flags, io), io);
  const pods = await (await import("../../worker/kubernetes/executor.ts")).removeAllPods(settings, dryRun);
  if (flags.json === true) return out.json(dryRun ? { would_remove: pods.length, pods } : { removed: pods.length });
  const count = `${pods.length} ${pods.length === 1 ? "pod" : "pods"}`;
  if (!dryRun) return out.line(`removed ${count}`);
  for (const pod of pods) out.line(pod);
  io.stderr.write(`found ${count} to remove\n`);
}

async function work(flags: Flags, context: Context): Promise<void> {
  const { io } = context;
  const own = optionsOf(flags);
  const podSettings = usesPods(flags) ? podSettingsOf(flags, io) : undefined;
  const { join, server = join, tokenFile, caFile } = flags;
  const connection = findConnection({ server, tokenFile, caFile }, io.env);
  const dev = connectedDev(connection, io.env);
  const nodes = dev && (await import("../dev/plan.ts")).devSettings(dev.folder);
  const { startWorker } = await import("../../workernode.ts");
  const { pino } = await import("pino");
  const { LogOutput } = await import("../../threads/logoutput.ts");
  const log = new LogOutput();
  const logger = pino({ base: null }, log.stream);
  context.outliveOutput?.();
  const { servers, token, ca } = connection;
  const pods = podSettings && (await import("../../worker/kubernetes/executor.ts")).podExecutor(podSettings, io.system, logger);
  const forPods = pods && {
    container: false,
    shell: false,
    http: false,
    containerExecutor: pods.executor,
    tags: [...new Set([...parseList(flags.tags), ...pods.tags])],
    // The pods run elsewhere, so the worker's default capacity doesn't depend on this machine's CPUs and memory.
    cpu: own.cpu ?? UNLIMITED_OFFER.cpu,
    memoryMb: own.memoryMb ?? UNLIMITED_OFFER.memory_mb,
  };
  // With `pawl dev`, never reread the token file, because it could later hold another cluster's token (W2).
  const worker = await startWorker({
    ...own,
    ...(nodes ? devDefaults(nodes, flags) : { tokenFile, membersFile: flags.membersFile }),
    ...forPods,
    servers,
    token,
    ca,
    logger,
  });
  if (isInContainer(io.env)) (await import("../daemon/worker-health.ts")).serveWorkerHealth(worker.attached, (text) => logger.warn(text));
  // `pawl worker install` waits for this file. A failure to attach is ignored here, because `worker.ended` reports it.
  if (io.env["RUNTIME_DIRECTORY"] === places.runtime) worker.attached.then(() => writeFileSync(places.attached, "")).catch(() => undefined);
  if (dev !== undefined) logger.info("this worker joins `pawl dev`, runs what its nodes run, and stops when it stops");
  const orphaned = new Promise<WorkerEnd>(
    (resolve) =>
      dev &&
      whenGone(dev, io.system, () => {
        logger.info("`pawl dev` has stopped");
        // Skip the graceful shutdown, since there is no cluster left to report to.
        worker.abandon();
        resolve({ unsettled: 0 });
      }),
  );
  let signals = 0;
  onStopSignal(context, () => {
    if (++signals === 1) return void worker.stop();
    worker.abandon();
    context.exitNow(exitCodes.refused);
  });
  const code = codeOf(await Promise.race([worker.ended, orphaned]), context);
  await log.close(io.system);
  if (log.isStuck) context.exitNow(code);
  else context.exit(code);
}

function usesPods(flags: Flags): boolean {
  if (flags.kubernetes === true && flags.container === true) throw new PawlError("config", "use either --kubernetes or --container");
  if (flags.kubernetes === true && flags.shell === true) {
    throw new PawlError("config", "a Kubernetes worker can't run shell jobs, because they could read its credentials: use a second worker");
  }
  const stray = flags.kubernetes === undefined && POD_FLAGS.find((name) => flags[name] !== undefined);
  if (stray) throw new PawlError("config", `--${stray.replaceAll(/[A-Z]/g, "-$&").toLowerCase()} needs --kubernetes`);
  return flags.kubernetes === true;
}

function podSettingsOf(flags: Flags, { env }: Context["io"]): KubernetesSettings {
  const { kubernetesTemplates: templatesFile, kubernetesPool: pool = "kubernetes", kubernetesStartTimeout: timeout, kubeconfig } = flags;
  if (templatesFile === undefined) throw new PawlError("config", "--kubernetes-templates is required: see docs/pod-templates.md");
  if (!/^[a-z0-9](?:[\w.-]{0,61}[a-z0-9])?$/i.test(pool)) {
    throw new PawlError("config", `--kubernetes-pool: expected 1 to 63 letters, digits or inner . _ -, got ${JSON.stringify(pool)}`);
  }
  const startTimeoutMs = timeout === undefined ? limits.podStartMs : typedDuration(timeout, "--kubernetes-start-timeout");
  if (startTimeoutMs < 1_000) throw new PawlError("config", "--kubernetes-start-timeout: expected at least 1s");
  return { templatesFile, pool, kubeconfig, env, startTimeoutMs };
}

/** Copies the dev nodes' permissions, unless a flag or environment variable overrides them (W2). */
function devDefaults({ shell, container, http, inbox }: Config, flags: Flags): Partial<WorkerOptions> & Pick<Config, "inbox"> {
  const mounts = flags.containerMounts === undefined ? container?.mounts : parseList(flags.containerMounts);
  const capabilities = flags.containerCapabilities === undefined ? container?.capabilities : parseList(flags.containerCapabilities);
  return {
    shell: flags.shell ?? shell.enabled,
    container: (flags.container ?? container !== undefined) && { socket: flags.containerSocket ?? container?.socket, mounts, capabilities },
    httpAllowAddresses: flags.httpAllowAddresses === undefined ? http.allowAddresses : parseList(flags.httpAllowAddresses),
    inbox,
  };
}

function codeOf({ error, unsettled }: WorkerEnd, context: Context): (typeof exitCodes)[keyof typeof exitCodes] {
  const unacked =
    unsettled === 0
      ? undefined
      : new PawlError("unavailable", `no member acknowledged ${unsettled} results, so those jobs may run again`, { outcome: "unknown" });
  const failure = error ?? unacked;
  if (failure === undefined) return exitCodes.ok;
  context.complain(failure);
  return exitCodeOf(failure);
}

/** Fills in options from environment variables. Flags take precedence. */
function withEnv(flags: Flags, { env }: Context["io"]): Flags {
  const executors = ["plugins", "httpAllowAddresses", "containerSocket", "containerMounts", "containerCapabilities", "shellUser"] as const;
  const names = ["name", "slots", "tags", "cpu", "memory", "namespaces", "grace", "lostAfter", "exitWhenIdle", ...executors] as const;
  const variable = (name: string): string | undefined => env[`PAWL_WORKER_${name.replaceAll(/[A-Z]/g, "_$&").toUpperCase()}`] || undefined;
  const found = Object.fromEntries(
    [...names, "membersFile" as const, ...POD_FLAGS].flatMap((name) => {
      const value = flags[name] ?? variable(name);
      return value === undefined ? [] : [[name, value]];
    }),
  );
  const isOn = (name: "shell" | "container" | "kubernetes" | "http"): boolean | undefined => {
    // Commander sets `http` to true without `--no-http`.
    const [given, text] = [name === "http" && flags.http ? undefined : flags[name], variable(name)];
    if (given === undefined && text !== undefined && !["1", "true", "0", "false"].includes(text)) {
      throw new PawlError("config", `PAWL_WORKER_${name.toUpperCase()}: expected true or false, got ${JSON.stringify(text)}`);
    }
    return given ?? (text === undefined ? undefined : ["1", "true"].includes(text));
  };
  const implied = (user: string | undefined): true | undefined => (user === undefined ? undefined : true);
  const shell = flags.shell ?? implied(flags.shellUser) ?? isOn("shell") ?? implied(variable("shellUser"));
  return { ...flags, ...found, shell, http: isOn("http"), container: isOn("container"), kubernetes: isOn("kubernetes") };
}

function optionsOf(flags: Flags): Omit<WorkerOptions, "servers"> {
  const { name, tags, namespaces, httpAllowAddresses, grace, lostAfter, exitWhenIdle } = flags;
  const idle = exitWhenIdle === true ? IDLE : exitWhenIdle;
  return {
    name,
    shell: flags.shell,
    shellUser: flags.shellUser,
    container: flags.container === true && {
      socket: flags.containerSocket,
      mounts: parseList(flags.containerMounts),
      capabilities: parseList(flags.containerCapabilities),
    },
    slots: parseCount(flags.slots, "--slots"),
    cpu: parseCount(flags.cpu, "--cpu"),
    memoryMb: parseCount(flags.memory, "--memory"),
    tags: parseList(tags),
    namespaces: parseList(namespaces),
    http: flags.http,
    httpAllowAddresses: parseList(httpAllowAddresses),
    plugins: parseList(flags.plugins).map(parsePlugin),
    graceMs: grace === undefined ? undefined : typedDuration(grace, "--grace"),
    lostAfterMs: lostAfter === undefined ? undefined : typedDuration(lostAfter, "--lost-after"),
    exitWhenIdleMs: idle === undefined ? undefined : typedDuration(idle, "--exit-when-idle"),
  };
}

function parseList(text = ""): string[] {
  return text
    .split(",")
    .map((each) => each.trim())
    .filter((each) => each !== "");
}

function parseCount(text: string | undefined, what: string): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d{1,9}$/.test(text) && Number(text) > 0) return Number(text);
  throw new PawlError("config", `${what}: expected a whole number above 0, got ${JSON.stringify(text)}`);
}

function parsePlugin(text: string): { readonly type: string; readonly module: string } {
  const [type = "", ...module] = text.split("=");
  if (type !== "" && module.length > 0) return { type, module: module.join("=") };
  throw new PawlError("config", `--plugins: expected a job type and a module, like resize=./resize.js, got ${JSON.stringify(text)}`);
}
