// Runs each attempt of a "container" job as a Kubernetes pod. The pod is created with a scheduling gate, which keeps it from starting. The
// gate is removed only after the pod's UID has been committed to the Raft log (H31).

import { setMaxListeners } from "node:events";
import { readFileSync } from "node:fs";
import { assert, messageOf, PawlError } from "../../base/errors.ts";
import { textOfFile } from "../../base/textfile.ts";
import { templateTag } from "../../definition/pod-templates.ts";
import { requestFailure } from "../../kubernetes/client.ts";
import type { System } from "../../system.ts";
import { checkOrder } from "../container/payload.ts";
import { failedWith, type Executor, type ExecutorHost, type Logger, type RunContext, type RunOutcome } from "../executor.ts";
import { KubernetesApi } from "./api.ts";
import { createPod, handedBack, planFor, type CreateOptions } from "./create.ts";
import { fromKubeconfig, inCluster } from "../../kubernetes/credentials.ts";
import { PodFollower } from "./follower.ts";
import { removePod, Sweeper } from "./sweep.ts";
import { kubernetesNamespacesOf, parseTemplates, type PodTemplates } from "../../kubernetes/templates.ts";
import { PodWatch, type PodWatchOptions } from "./watch.ts";

export type KubernetesSettings = {
  readonly templatesFile: string;
  readonly pool: string;
  /** The path of a kubeconfig file. If it is undefined, the worker must be running in a pod, and finds the API server through `env`. */
  readonly kubeconfig: string | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly startTimeoutMs: number;
};

type PoolOptions = CreateOptions & PodWatchOptions & { readonly logger: Logger; readonly startTimeoutMs: number };

/** Creates the executor. Also returns one worker tag per pod template, so that jobs that use a template are routed to this worker. */
export function podExecutor(settings: KubernetesSettings, system: System, logger: Logger): { executor: Executor; tags: string[] } {
  const { pool, startTimeoutMs } = settings;
  const { api, templates } = load(settings);
  const closing = new AbortController();
  setMaxListeners(0, closing.signal);
  const pods = new Pods({ api, templates, pool, startTimeoutMs, system, logger, closed: closing.signal });
  const executor: Executor = {
    type: "container",
    pool,
    validate: checkOrder,
    open: (host) => pods.open(host),
    run: (context) => pods.run(context),
    close() {
      closing.abort();
      api.close();
    },
  };
  return { executor, tags: [...templates.keys()].map(templateTag) };
}

/** Removes all of a pool's pods, even running ones, and returns their names. A dry run only lists them. */
export async function removeAllPods(settings: KubernetesSettings, isDryRun: boolean): Promise<string[]> {
  const { api, templates } = load(settings);
  const problems: string[] = [];
  const names: string[] = [];
  for (const namespace of kubernetesNamespacesOf(templates)) {
    try {
      const { pods } = await api.list(namespace, settings.pool);
      for (const pod of pods) {
        if (!isDryRun) await removePod(api, pod);
        names.push(`${namespace}/${pod.metadata.name}`);
      }
    } catch (error) {
      problems.push(`pods may be left in ${namespace}: ${requestFailure(error).message}`);
    }
  }
  api.close();
  if (problems.length > 0) throw new PawlError("io", problems.join("; "));
  return names;
}

function load({ kubeconfig, env, templatesFile }: KubernetesSettings): { api: KubernetesApi; templates: PodTemplates } {
  const credentials = kubeconfig === undefined ? inCluster(env) : fromKubeconfig(kubeconfig);
  const templates = parseTemplates(readTemplates(templatesFile), templatesFile, credentials.ownNamespace);
  return { api: new KubernetesApi(credentials), templates };
}

function readTemplates(file: string): string {
  try {
    return textOfFile(readFileSync(file), file);
  } catch (error) {
    throw new PawlError("config", `--kubernetes-templates: ${messageOf(error)}`, { cause: error });
  }
}

class Pods {
  private readonly options: PoolOptions;
  /** By Kubernetes namespace. */
  private readonly watches = new Map<string, PodWatch>();
  private readonly sweeper: Sweeper;
  private host: ExecutorHost | undefined;

  constructor(options: PoolOptions) {
    this.options = options;
    this.sweeper = new Sweeper(this.watches, options);
  }

  open(host: ExecutorHost): void {
    this.host = host;
    host.setOffered(false);
    for (const namespace of kubernetesNamespacesOf(this.options.templates)) this.watchOf(namespace);
    void this.sweeper.run(host);
  }

  async run(context: RunContext): Promise<RunOutcome> {
    const { pod: host, signal } = context;
    assert(host !== undefined, "a worker with a pool can bind pods");
    try {
      let ref = host.adopted;
      if (ref === undefined) {
        const plan = planFor(context, this.options);
        const { problem } = this.watchOf(plan.namespace);
        const created = problem === undefined ? await createPod(plan, context, this.options) : handedBack(problem, context);
        if ("ok" in created) return created;
        if (!(await host.bind(created))) return failedWith(messageOf(signal.reason));
        ref = created;
      }
      return await new PodFollower(ref, context, { ...this.options, host, watch: this.watchOf(ref.namespace) }).run();
    } finally {
      this.sweeper.hurry();
    }
  }

  /**
   * Returns the watch for a Kubernetes namespace, starting it if necessary. Watches can start on demand because an adopted pod may be in a
   * namespace that this worker's templates no longer use.
   */
  private watchOf(namespace: string): PodWatch {
    const known = this.watches.get(namespace);
    if (known !== undefined) return known;
    const { logger } = this.options;
    const watch: PodWatch = new PodWatch(namespace, this.options, () => {
      if (watch.problem === undefined) logger.info({ namespace }, "watching pods");
      else logger.warn({ namespace, reason: watch.problem }, "can't watch pods, so none will start in this Kubernetes namespace");
      // Stop taking jobs only if every watch is failing. A missing Role in one team's namespace mustn't stop other teams' jobs.
      if ([...this.watches.values()].every(({ problem }) => problem !== undefined)) this.host?.setOffered(false);
      this.sweeper.hurry();
    });
    this.watches.set(namespace, watch);
    void watch.run();
    return watch;
  }
}
