// A Pawl cluster whose workers run pods in a Kubernetes namespace of their own, with only the Role in docs/pods.md.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { Execution, NewJob } from "../../../src/client/index.ts";
import type { Pod } from "../../../src/worker/kubernetes/pod.ts";
import { layOut, Pawl, root, until, type RealCluster } from "../../support/processes.ts";
import { busyboxImage, control, run } from "../engines.ts";

const WAIT_MS = 90_000;
const POLL_MS = 300;

/** A script that records its start in the ledger, and then runs until `release` is called. */
export const HOLD = `trap 'exit 143' TERM; echo "$PAWL_JOB_ID" >> /shared/ledger; until [ -e "/shared/$PAWL_JOB_ID" ]; do sleep 0.3; done`;

export type JobFields = Partial<Omit<NewJob, "payload">> & { readonly payload?: object };
/** The pod spec of a template. Any `containers` listed here are added after the job's own container. */
type TemplateSpec = Readonly<Record<string, unknown>> & { readonly containers?: readonly object[] };

/** Like until(), but polls slowly, because kubectl is expensive. */
export function eventually<T>(what: string, look: () => Promise<T | undefined | false> | T | undefined | false): Promise<T> {
  return until(what, WAIT_MS, async () => (await look()) || undefined, POLL_MS);
}

/** Restarts any Kubernetes daemon that a test has killed, and waits until the API server can reach the kubelet. */
export async function reviveKubernetes(): Promise<void> {
  await control("start", "apiserver");
  await control("start", "kubelet");
  const health = async (): Promise<string> => {
    const node = await run("kubectl", ["get", "nodes", "-o", "jsonpath={.items[0].metadata.name}"]);
    await run("kubectl", ["get", "--raw", "/readyz"]);
    return run("kubectl", ["get", "--raw", `/api/v1/nodes/${node}/proxy/healthz`]);
  };
  await eventually("Kubernetes is back", () => health().catch(() => undefined));
}

export class PodRig {
  readonly namespace = `pods-${crypto.randomUUID().slice(0, 8)}`;
  readonly cluster: RealCluster;
  readonly workers: Pawl[] = [];

  private constructor(cluster: RealCluster) {
    this.cluster = cluster;
  }

  static async start(t: TestContext, members: readonly string[], specs: Readonly<Record<string, TemplateSpec>> = {}): Promise<PodRig> {
    let rig: PodRig | undefined;
    // Register this hook first, so that the rig stops before another hook removes the cluster's folder.
    t.after(() => rig?.stop());
    rig = new PodRig(await layOut(t, members));
    for (const node of rig.cluster.nodes) node.start();
    rig.writeTemplates({ default: {}, ...specs });
    await rig.grantRole();
    await Promise.all(rig.cluster.nodes.map((node) => node.ready()));
    return rig;
  }

  get poolFlags(): string[] {
    return ["--kubernetes-templates", this.file("templates.json"), "--kubeconfig", this.file("kubeconfig")];
  }

  file(name: string): string {
    return join(this.cluster.folder, name);
  }

  kubectl(command: string, input?: object | string): Promise<string> {
    const options = input === undefined ? {} : { input: typeof input === "string" ? input : JSON.stringify(input) };
    return run("kubectl", ["-n", this.namespace, ...command.split(" ")], options);
  }

  async startWorker(...flags: string[]): Promise<Pawl> {
    const cluster = ["--join", this.cluster.nodes.map(({ api }) => api).join(","), "--token-file", this.file("admin.token")];
    const worker = new Pawl(["worker", ...cluster, "--kubernetes", ...this.poolFlags, ...flags]);
    this.workers.push(worker);
    return eventually("the worker has attached", () => {
      if (!worker.isRunning) throw new Error(worker.tail);
      return `${worker.stdout}${worker.stderr}`.includes('"attached"') && worker;
    });
  }

  /**
   * Submits a container job that runs `script`. By default the job allows no retries. So if a test sees a second attempt, Pawl didn't count
   * the first attempt against `max_attempts`.
   */
  async submit(id: string, script: string, fields: JobFields = {}): Promise<void> {
    const payload = { image: busyboxImage.value, command: ["sh", "-c", script], env: { IN_SECRET: "yes" }, ...fields.payload };
    const job = { job_id: id, job_type: "container", schedule_time: new Date().toISOString(), retry: { max_attempts: 1 } };
    const { jobs } = this.cluster.client;
    await eventually(`${id} is submitted`, () => jobs.submit({ ...job, ...fields, payload } as NewJob, { idempotencyKey: id }));
  }

  /** Submits a job whose script contains `HOLD`, and waits until the script reaches `HOLD`. */
  async hold(id: string, script = HOLD, fields: JobFields = {}): Promise<void> {
    await this.submit(id, script, fields);
    await eventually(`${id} has started`, () => this.starts(id) > 0);
  }

  release(id: string): void {
    writeFileSync(this.file(id), "");
  }

  ledger(): string[] {
    return existsSync(this.file("ledger")) ? readFileSync(this.file("ledger"), "utf8").split("\n").slice(0, -1) : [];
  }

  starts(id: string): number {
    return this.ledger().filter((line) => line === id).length;
  }

  runOf(id: string, isWanted: (run: Execution) => boolean = () => true): Promise<Execution> {
    const { executions } = this.cluster.client;
    let last: Execution | undefined;
    const look = async (): Promise<Execution | undefined> => {
      for await (last of executions.list({ job_id: id })) if (isWanted(last)) return executions.get(last.execution_id ?? "");
      return undefined;
    };
    return eventually(`the run of ${id}`, look).catch((cause: unknown) => {
      throw new Error([JSON.stringify(last), ...this.workers.map(({ tail }) => tail)].join("\n"), { cause });
    });
  }

  ended(id: string): Promise<Execution> {
    return this.runOf(id, ({ status }) => status !== "queued" && status !== "running");
  }

  /** The status and error of a job's run, once it has ended. */
  async outcome(id: string): Promise<string> {
    const { status, error, reason } = await this.ended(id);
    return status === "completed" ? status : `${status}: ${error ?? reason}`;
  }

  async cancel(id: string): Promise<void> {
    await this.cluster.client.executions.cancel((await this.runOf(id)).execution_id ?? "");
  }

  async printed(id: string, expected: string): Promise<void> {
    const runId = (await this.runOf(id)).execution_id ?? "";
    await this.shown(
      `${id} has printed ${JSON.stringify(expected.slice(-200))}`,
      (text) => text === expected,
      async () => {
        const outputs = await this.cluster.client.executions.logs(runId).catch(() => []);
        return outputs.map(({ stream, text }) => (stream === "stdout" ? text : "")).join("");
      },
    );
  }

  async explained(id: string, reason: RegExp): Promise<void> {
    const why = async (): Promise<string> => JSON.stringify(await this.cluster.client.jobs.why(id));
    await this.shown(`job why shows ${reason.source}`, (text) => reason.test(text), why);
  }

  async pods(): Promise<Pod[]> {
    return (JSON.parse(await this.kubectl("get pods -o json")) as { items: Pod[] }).items;
  }

  podOf(id: string, phase = "Running"): Promise<string> {
    const isWanted = ({ metadata, status }: Pod): boolean => metadata.annotations?.["pawl.dev/job"] === id && status.phase === phase;
    return eventually(`the pod of ${id} is ${phase}`, async () => (await this.pods()).find(isWanted)?.metadata.name);
  }

  async evict(name: string): Promise<void> {
    const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name } };
    await this.kubectl(`create --raw /api/v1/namespaces/${this.namespace}/pods/${name}/eviction -f -`, eviction);
  }

  async onlyLeft(expected: string, kinds = "pods,secrets"): Promise<void> {
    await this.shown(
      `the ${kinds} are removed`,
      (text) => text === expected,
      () => this.kubectl(`get ${kinds} -o name`),
    );
  }

  private async shown(what: string, isWanted: (text: string) => boolean, read: () => Promise<string>): Promise<void> {
    let last = "";
    await eventually(what, async () => isWanted((last = await read()))).catch((cause: unknown) => {
      throw new Error(`expected that ${what}, but got ${last.slice(-2_000)}`, { cause });
    });
  }

  writeTemplates(specs: Readonly<Record<string, TemplateSpec>>): void {
    const env = [{ name: "POD_UID", valueFrom: { fieldRef: { fieldPath: "metadata.uid" } } }];
    const main = { name: "job", env, volumeMounts: [{ name: "shared", mountPath: "/shared" }] };
    const volumes = [{ name: "shared", hostPath: { path: this.cluster.folder } }];
    const templates = Object.entries(specs).map(([name, own]): [string, object] => {
      const spec = { terminationGracePeriodSeconds: 2, volumes, ...own, containers: [main, ...(own.containers ?? [])] };
      return [name, { namespaces: ["default"], images: ["*"], pod: { metadata: { namespace: this.namespace }, spec } }];
    });
    writeFileSync(this.file("templates.json"), JSON.stringify({ templates: Object.fromEntries(templates) }));
  }

  async grantRole(): Promise<void> {
    const [, role] = /```yaml\n([^`]*kind: Role\n[^`]*)```/.exec(readFileSync(join(root, "docs/pods.md"), "utf8")) ?? [];
    await this.kubectl(`create namespace ${this.namespace}`);
    await this.kubectl("create -f -", role);
    await this.kubectl("create serviceaccount worker");
    await this.kubectl(`create rolebinding worker --role pawl-worker --serviceaccount ${this.namespace}:worker`);
    writeFileSync(this.file("kube.token"), await this.kubectl("create token worker"));
    const config = JSON.parse(await this.kubectl("config view --flatten --minify -o json")) as { users: { name: string }[] };
    const users = config.users.map(({ name }) => ({ name, user: { tokenFile: "kube.token" } }));
    writeFileSync(this.file("kubeconfig"), JSON.stringify({ ...config, users }));
    await eventually("the namespace takes pods", () => this.kubectl("get serviceaccount default --ignore-not-found"));
  }

  async stop(): Promise<void> {
    await Promise.all(this.workers.map((worker) => worker.kill("SIGKILL")));
    await reviveKubernetes();
    await new Pawl(["worker", "remove-pods", ...this.poolFlags]).ended;
    await this.kubectl(`delete namespace ${this.namespace} --wait=false`);
  }
}
