// Runs a simulation: sets up the cluster, advances time, and collects the results.

import { superseding } from "../api/access/later-copies.ts";
import { captureContext } from "../base/async-context.ts";
import { PawlError } from "../base/errors.ts";
import { formatInstant, parseDuration } from "../base/time.ts";
import { alertRoutes } from "../api/routes/alerts.ts";
import type { Backend, OutputPart } from "../api/backend.ts";
import { bulkRoutes } from "../api/bulk.ts";
import { calendarRoutes } from "../api/routes/calendars.ts";
import { deadLetterRoutes } from "../api/routes/dead-letters.ts";
import { executionRoutes } from "../api/executions.ts";
import { FollowedOutputs } from "../api/routes/follow-output.ts";
import { haltRoutes } from "../api/routes/pause-drain.ts";
import { jobRoutes } from "../api/jobs.ts";
import { jobTypeRoutes } from "../api/routes/job-types.ts";
import { namespaceRoutes } from "../api/routes/namespaces.ts";
import { occurrenceRoutes } from "../api/routes/occurrences.ts";
import { backfillRoutes, operationRoutes } from "../api/routes/operations.ts";
import { previewRoutes } from "../api/preview.ts";
import { progressRoutes } from "../api/routes/progress.ts";
import { queueRoutes } from "../api/routes/queues.ts";
import { callOf, type Route } from "../api/registry.ts";
import { resultRoutes } from "../api/results/routes.ts";
import { secretRoutes } from "../api/routes/secrets.ts";
import { surveyRoutes } from "../api/routes/surveys.ts";
import { whyRoutes } from "../api/why/routes.ts";
import {
  createClient,
  type Client,
  type NewJob,
  type Transport,
  type TransportRequest,
  type TransportResponse,
  type Upstream,
} from "../client/index.ts";
import { upstreamsFirst } from "../client/dependency-order.ts";
import { limits } from "../limits.ts";
import { testingLimits } from "../limits/testing.ts";
import { realSystem, type System } from "../system.ts";
import type { CallingWorker } from "../worker/remote/calls.ts";
import { Vault } from "../worker/secrets/vault.ts";
import { seeded, SimulatedClock } from "./clock.ts";
import { SimulatedCluster } from "./cluster.ts";
import type { MemberIo, SimulatedMachine } from "./member.ts";
import { collectResults, type SimulatedRun } from "./run.ts";
import { invalidOption, Script, spanOf, type Failure, type Lasting, type TimeSpan } from "./script.ts";
import { standIns, UserCodeRunner, type SimulatedHandler, type StandInParts } from "./standins.ts";
import { boundHandlers, type Supervisor } from "./handler-time.ts";
import { Readable } from "node:stream";
import type { TSchema } from "typebox";
import { admin } from "../api/access/authentication.ts";
import { BodyStream } from "../api/bodystream.ts";
import { parseBody } from "../api/json.ts";
import { problemOf } from "../api/problem.ts";
import { bodyValidator, validator, type Validator } from "../api/validation.ts";
import { version } from "../base/version.ts";
import { answerFor } from "../cluster/overview.ts";
import type { Answered, Change, ChangeOrigin, ChangeReply, Query } from "../jobs/views.ts";
import { actorOf, keyOf } from "../api/requester.ts";
import type { Executor } from "../worker/executor.ts";
import { checkReferences } from "../worker/secrets/references.ts";
import { ignoreErrors } from "../base/fallbacks.ts";

export type SimulatedNode = { readonly slots?: number | undefined; readonly tags?: readonly string[] | undefined };

export type SimulateOptions = {
  /** Job definitions, or a function that submits them. The function can also set up calendars, queues and secrets. */
  readonly jobs: readonly NewJob[] | ((client: Client) => unknown);
  /** Handlers by job_type, as in createNode() and createWorker(). An "http" or "shell" handler replaces the request or command. */
  readonly handlers?: Readonly<Record<string, SimulatedHandler>> | undefined;
  /** The start time, such as "2026-10-24T00:00:00Z". Runs due at exactly this time are included. */
  readonly from: string;
  /** How much time to simulate, such as "P3D". */
  readonly for: string;
  /** How long attempts take, by job id. Defaults to zero. */
  readonly takes?: Readonly<Record<string, Lasting>> | undefined;
  readonly failures?: readonly Failure[] | undefined;
  /** Seeds all randomness: jitter, placement and duration ranges. Defaults to 1. */
  readonly seed?: number | undefined;
  /** The number of nodes, or each node's slots and tags. Defaults to three nodes with 100 slots each. */
  readonly nodes?: number | readonly SimulatedNode[] | undefined;
  /** Called with epoch milliseconds whenever simulated time advances. Pass `vi.setSystemTime` to keep `new Date()` in sync. */
  readonly setTime?: ((nowMs: number) => unknown) | undefined;
  /** The real-time limit for a handler call, and for the time between two API writes in the `jobs` function. Defaults to PT4S. */
  readonly patience?: string | undefined;
};

const TOKEN = "simulation";
/** Any key will do, because the ciphertext never leaves the simulation. */
const CLUSTER_KEY = "simulation".padEnd(43, "k");
const CLIENT_SEED_SALT = 0x5bd1e995;
const SLOTS = 100;
const CRASH_MS = 60_000;

/** Runs jobs on the real scheduler in simulated time. Rejects with a PawlError for anything a real cluster would refuse. */
export async function simulate(options: SimulateOptions): Promise<SimulatedRun> {
  const { seed = 1 } = options;
  if (!Number.isSafeInteger(seed)) throw invalidOption("seed", "expected a whole number");
  try {
    checkNames(options);
    return await new Simulation(options, seed).run();
  } catch (error) {
    if (error instanceof PawlError) error.message += ` (seed ${seed})`;
    throw error;
  }
}

// oxfmt-ignore
const names: Readonly<Record<keyof SimulateOptions, true>> = {
  jobs: true, handlers: true, from: true, for: true, takes: true, failures: true, seed: true, nodes: true, setTime: true, patience: true,
};

/** Rejects unknown options. Otherwise a misspelled one would be ignored, and the test could pass for the wrong reason. */
function checkNames(options: SimulateOptions): void {
  const other = Object.keys(options).find((name) => !Object.hasOwn(names, name));
  if (other !== undefined) throw invalidOption(other, `unknown option; the options are ${Object.keys(names).join(", ")}`);
  if (!Array.isArray(options.jobs) && typeof options.jobs !== "function") {
    throw invalidOption("jobs", "expected a list of definitions, or a function that submits them");
  }
}

/** What `testPawl` adds to a simulation. */
type Harness = {
  readonly remote?: StandInParts["remote"] | undefined;
  readonly supervisor?: Supervisor;
  readonly checksBodies?: boolean;
  /** What to do about a handler that doesn't finish. */
  readonly advice?: string;
};

export class Simulation {
  readonly workerTypes = new Set<string>();
  private readonly executorsWith: (handlers: StandInParts["handlers"]) => MemberIo["executorsOf"];
  private readonly options: SimulateOptions;
  private readonly seed: number;
  private readonly span: TimeSpan;
  readonly clock: SimulatedClock;
  private readonly script: Script;
  private readonly userCode: UserCodeRunner;
  private readonly cluster: SimulatedCluster;
  readonly client: Client;
  readonly transport: Transport;
  private isOver = false;
  private starts = 0;
  private failure: PawlError | undefined;

  constructor(options: SimulateOptions, seed: number, jobsMore: number = testingLimits.simulatedJobsMore, harness: Harness = {}) {
    const { remote = new Map(), supervisor } = harness;
    const { handlers = {}, takes = {}, failures = [], patience } = options;
    this.options = options;
    this.seed = seed;
    this.span = spanOf(options.from, options.for, { from: "from", for: "for" });
    if (this.span.toMs - this.span.fromMs > testingLimits.simulatedSpanMaxMs) throw invalidOption("for", "expected at most ten years");
    // Start 1 ms early, so that the jobs already exist when runs fall due at `from`. The user's clock never shows that millisecond.
    this.clock = new SimulatedClock(this.span.fromMs - 1, seed, (nowMs) => options.setTime?.(Math.max(nowMs, this.span.fromMs)));
    this.script = new Script(this.span, takes, failures, this.clock.random);
    this.userCode = new UserCodeRunner(
      patience === undefined ? testingLimits.simulatedPatienceMs : parseDuration(patience, "patience"),
      harness.advice,
    );
    const vault = new Vault();
    vault.take([CLUSTER_KEY]);
    const parts = { remote, supervisor, script: this.script, userCode: this.userCode };
    this.executorsWith = (own) => (node, system) =>
      standIns({ ...parts, system, handlers: own, begun: ({ jobId }) => this.begun(node, jobId) });
    const executorsOf = this.executorsWith(boundHandlers(handlers, captureContext()));
    const executors = executorsOf("", this.clock);
    const machines = machinesOf(options.nodes);
    const jobsMax = Math.min(testingLimits.simulatedJobsMax, options.jobs.length + jobsMore);
    this.cluster = new SimulatedCluster({ clock: this.clock, machines, jobsMax, vault, types: [...executors.keys()], executorsOf });
    const backend = simulatedBackend({ cluster: this.cluster, executors, workerTypes: this.workerTypes, vault, isOver: () => this.isOver });
    const reading = { ...this.clock.reading(), random: seeded(seed ^ CLIENT_SEED_SALT) };
    const direct = routeTransport(
      routesOf(backend, reading).map((row) => superseding(row, backend)),
      harness.checksBodies,
    );
    const transport: Transport = {
      ...direct,
      send: async (request) => {
        this.userCode.noteRequest(request.method !== "GET");
        return direct.send(request);
      },
    };
    this.transport = transport;
    const wallMs = (): number => Math.max(reading.wallMs(), this.span.fromMs);
    this.client = createClient({ transport, server: "http://simulation", token: TOKEN, system: { ...reading, wallMs } });
  }

  /** Submits the jobs and starts the nodes. */
  async start(): Promise<void> {
    const { cluster, clock, script, span } = this;
    await cluster.open();
    await this.submit();
    clock.moveTo(span.fromMs);
    cluster.up();
    for (const { fromMs, toMs } of script.downs) {
      clock.after(fromMs - clock.nowMs, () => cluster.crashAll());
      clock.after(toMs - clock.nowMs, () => cluster.up());
    }
  }

  attach(worker: CallingWorker, handlers: StandInParts["handlers"], graceMs: number): () => Promise<void> {
    for (const type of worker.offer.types) this.workerTypes.add(type);
    return this.cluster.attach(worker, this.executorsWith(handlers), graceMs);
  }

  async run(): Promise<SimulatedRun> {
    const { cluster, client, script, span } = this;
    await this.start();
    await this.pass(span.toMs);
    this.isOver = true;
    const run = await collectResults(client, span, this.seed);
    script.check((jobId) => cluster.has(jobId), run.jobs);
    return run;
  }

  private async submit(): Promise<void> {
    const {
      client,
      options: { jobs },
    } = this;
    if (typeof jobs === "function") return this.userCode.setUp(() => jobs(client));
    // Send the definitions without the client's defaults. A job that has no schedule is then refused, as it would be in a job file.
    for (const body of inDependencyOrder(jobs)) await client.request({ method: "POST", path: "/api/v1/jobs", body, change: true });
  }

  /** Finishes all work at the current instant, then jumps to the next event, until `toMs`. Calls `beforeJump` after each instant. */
  async pass(toMs: number, beforeJump?: () => Promise<void>): Promise<void> {
    const { clock, cluster, userCode } = this;
    for (;;) {
      cluster.turn();
      const hasRun = clock.runDue();
      await userCode.settle();
      if (this.failure !== undefined) throw this.failure;
      if (hasRun || clock.nextMs <= clock.nowMs) continue;
      if (beforeJump !== undefined) await beforeJump();
      if (clock.nextMs <= clock.nowMs) continue;
      const nextMs = Math.min(clock.nextMs, cluster.nextLookMs());
      if (nextMs >= toMs) return clock.moveTo(toMs);
      clock.moveTo(Math.max(nextMs, clock.nowMs + 1));
    }
  }

  private begun(node: string, jobId: string): void {
    const { clock, cluster, script } = this;
    if (++this.starts > testingLimits.simulatedStartsMax) {
      const many = `more than ${testingLimits.simulatedStartsMax} attempts by ${formatInstant(clock.nowMs)}`;
      this.failure = new PawlError("too_large", `${many}: simulate a shorter period or fewer jobs`);
    }
    const afterMs = script.diesAfterMs(jobId, clock.nowMs);
    if (afterMs === undefined) return;
    clock.after(afterMs, () => cluster.crash(node));
    clock.after(afterMs + CRASH_MS, () => cluster.restart(node));
  }
}

/** Orders jobs so that each comes after its dependencies. Duplicate ids are left in for the cluster to reject. */
function inDependencyOrder(jobs: readonly NewJob[]): NewJob[] {
  const seen = new Set<string | undefined>([undefined]);
  const named = jobs.map((job, i) => {
    const isFirst = !seen.has(job.job_id);
    seen.add(job.job_id);
    return { job, name: isFirst ? `=${job.job_id}` : `#${i}` };
  });
  return upstreamsFirst(
    named,
    ({ name }) => name,
    ({ job }) => upstreamsOf(job),
  ).map(({ job }) => job);
}

function upstreamsOf({ depends_on: upstreams = [] }: NewJob): readonly string[] {
  // Malformed values are left for the cluster to reject.
  return Array.isArray(upstreams) ? upstreams.map((upstream: Partial<Upstream> | null) => `=${upstream?.job_id}`) : [];
}

function machinesOf(nodes: SimulateOptions["nodes"] = 3): SimulatedMachine[] {
  const requested: readonly SimulatedNode[] = typeof nodes === "number" ? Array.from({ length: nodes }, () => ({})) : nodes;
  if (requested.length < 1 || requested.length > testingLimits.simulatedNodesMax) {
    throw invalidOption("nodes", `expected 1 to ${testingLimits.simulatedNodesMax}`);
  }
  return requested.map(({ slots = SLOTS, tags = [] }, i) => {
    const isCount = Number.isSafeInteger(slots) && slots > 0 && slots <= limits.slotsMax;
    if (!isCount) throw invalidOption(`nodes[${i}].slots`, `expected 1 to ${limits.slotsMax}`);
    return { id: `node-${i + 1}`, slots, tags };
  });
}

function routesOf(backend: Backend, system: System): readonly Route[] {
  return [
    ...jobRoutes(backend, system),
    ...bulkRoutes(backend, system),
    ...executionRoutes(backend, new FollowedOutputs(backend, system)),
    ...resultRoutes({ backend, system }).routes,
    ...progressRoutes(backend, system),
    ...deadLetterRoutes(backend),
    ...jobTypeRoutes(backend),
    ...surveyRoutes(backend),
    ...alertRoutes(backend, system),
    ...occurrenceRoutes(backend),
    ...whyRoutes(backend, system),
    ...previewRoutes(backend, system),
    ...queueRoutes(backend, system),
    ...namespaceRoutes(backend),
    ...operationRoutes(backend),
    ...backfillRoutes(backend, system),
    ...haltRoutes(backend, system),
    ...secretRoutes(backend),
    ...calendarRoutes(backend, system),
  ];
}

// An in-process transport that calls the API's routes directly, with the same validation and errors as the server.

/** Cached, because compiling a validator takes longer than most simulations. */
const validators = new WeakMap<TSchema, Validator>();

function validate(schema: TSchema, value: unknown, make: () => Validator): unknown {
  const check = validators.get(schema) ?? make();
  validators.set(schema, check);
  const found = check(value);
  if ("error" in found) throw found.error;
  return found.value;
}

/** With `checksBodies`, it refuses what the server's parser would. */
export function routeTransport(routes: readonly Route[], checksBodies = false): Transport {
  const table = routes.map((row) => ({ row, pattern: patternOf(row.path) }));
  return {
    close: async () => undefined,
    send: async (request) => {
      const [path = "", search] = request.path.split("?", 2);
      for (const { row, pattern } of table) {
        const params = row.method === request.method ? pattern.exec(path)?.groups : undefined;
        if (params !== undefined || (row.method === request.method && row.path === path))
          return callRoute(row, request, params ?? {}, checksBodies, search);
      }
      throw new PawlError("unprocessable", `a simulated cluster doesn't support ${request.method} ${path}`);
    },
  };
}

function patternOf(path: string): RegExp {
  return new RegExp(`^${path.replaceAll(/\{(\w+)\}/g, "(?<$1>[^/]+)")}$`);
}

async function callRoute(
  row: Route,
  { path: url, headers, body }: TransportRequest,
  found: Readonly<Record<string, string>>,
  checksBodies: boolean,
  search = "",
): Promise<TransportResponse> {
  try {
    if (checksBodies && body !== undefined && !row.isList) checkBody(row, Buffer.from(body));
    const params = Object.fromEntries(Object.entries(found).map(([name, value]) => [name, decodeURIComponent(value)]));
    const query = validate(row.query, Object.fromEntries(new URLSearchParams(search)), () => validator(row.query, false));
    const call = callOf(row, { params, headers, body: bodyOf(row, body), query, url }, admin, "");
    const { status = 200, headers: replyHeaders, body: result } = await row.handle(call);
    return toResponse(status, result, replyHeaders);
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    const { problem } = problemOf(error, row.change);
    return toResponse(problem.status, problem);
  }
}

function checkBody(row: Route, body: Uint8Array): void {
  if (body.length > limits.bodyMaxBytes) throw new PawlError("too_large", `the body is larger than ${limits.bodyMaxBytes} bytes`);
  parseBody(body, row.isSecret, row.opaqueFields);
}

function bodyOf({ body: schema, revised, isList }: Route, text: string | Uint8Array | undefined): unknown {
  if (schema === undefined) return undefined;
  if (isList) return new BodyStream(Readable.from([Buffer.from(text ?? "")]), realSystem);
  const sent: unknown = text === undefined ? undefined : JSON.parse(String(text));
  return validate(schema, sent, () => (revised === undefined ? validator(schema, true) : bodyValidator(schema, revised)));
}

function toResponse(status: number, body: unknown, headers: Readonly<Record<string, string | string[]>> = {}): TransportResponse {
  return { status, header: (name) => [headers[name]].flat()[0], body: bytesOf(body) };
}

async function* bytesOf(body: unknown): AsyncGenerator<Uint8Array> {
  if (body instanceof Uint8Array) yield body;
  else if (body instanceof Readable) for await (const piece of body) yield Buffer.from(piece as string | Uint8Array);
  else yield Buffer.from(typeof body === "string" ? body : JSON.stringify(body));
}

// Implements the API's Backend interface on a simulated cluster.

const NAME = "simulation";
const NONCE = new Uint8Array(12);

export type SimulatedBackendParts = {
  readonly cluster: SimulatedCluster;
  readonly executors: ReadonlyMap<string, Executor>;
  /** The job types that only workers run. */
  readonly workerTypes: ReadonlySet<string>;
  readonly vault: Vault;
  isOver(): boolean;
};

function unsupported(what: string): PawlError {
  return new PawlError("unprocessable", `a simulated cluster doesn't support ${what}`);
}

export function simulatedBackend({ cluster, executors, workerTypes, vault, isOver }: SimulatedBackendParts): Backend {
  const leader = { now: async () => cluster.waits() };
  const refuse = async (): Promise<never> => {
    throw unsupported("membership changes or backups");
  };
  return {
    change: (change, origin) => submitChange(cluster, isOver(), change, origin),
    bulk: async (batch, origin) => {
      const { index, refused = [], existing, status } = await submitChange(cluster, isOver(), { kind: "create_many", batch }, origin);
      return { index, refused, existing, status };
    },
    query: async (query: Query): Promise<Answered> => {
      if (query.kind === "cluster" || query.kind === "bodies" || query.kind === "space") throw unsupported("cluster status");
      // There is no disk to wipe.
      if (query.kind === "erasures")
        return { answer: { kind: "erasures", erasures: [] }, appliedIndex: cluster.state.appliedIndex, ageMs: 0 };
      // An operation goes on while somebody polls it, even if the clock stands still.
      if (query.kind === "operations" && !isOver()) cluster.turn();
      const core = { queries: cluster.queries, replica: cluster, wheel: cluster.wheel };
      return { answer: await answerFor(query, core, leader, () => version), appliedIndex: cluster.state.appliedIndex, ageMs: 0 };
    },
    cluster: { change: refuse, checkRemoval: () => undefined, transfer: refuse, renewKey: refuse },
    backup: refuse,
    heartbeat: async (node, executionId, token) => cluster.heard(node, executionId, token),
    logs: async (executionId): Promise<readonly OutputPart[]> => {
      const found = await cluster.queries.answer({ kind: "execution", executionId }).catch(ignoreErrors());
      const kept = found?.kind === "execution" && found.execution?.removal !== undefined ? [] : await cluster.outputs.readAll(executionId);
      return kept.map(({ attempt, stream, text, omittedBytes }) => ({ attempt, stream, text, truncated: omittedBytes > 0 }));
    },
    usageOf: () => undefined,
    subscribe: () => () => undefined,
    loginState: () => ({ epoch: "", adminLogouts: "" }),
    watchPrincipals: (changed) => changed([]),
    health: () => ({ live: true, ready: true }),
    metrics: refuse,
    jobTypes: () => [...executors.keys(), ...workerTypes],
    validatePayload: (jobType, payload, isAlert) => {
      checkReferences(jobType, payload);
      executors.get(jobType)?.validate(payload, isAlert);
    },
    // A fixed nonce is safe, because the ciphertext never leaves the simulation.
    encrypt: async (namespace, name, value) => vault.encrypt(namespace, name, value, NONCE),
    reencrypted: () => undefined,
    canDecrypt: (namespace, name, ciphertext) => vault.decrypt(namespace, name, ciphertext) !== undefined,
    clusterKeys: () => vault.clusterKeys,
    memberApi: () => ({ selfId: NAME, clusterName: NAME, version }),
  };
}

async function submitChange(cluster: SimulatedCluster, isOver: boolean, change: Change, origin: ChangeOrigin): Promise<ChangeReply> {
  if (isOver) throw new PawlError("conflict", "the simulation is over: it is now read-only");
  return cluster.change({ ...change, by: actorOf(origin, NAME) }, keyOf(origin));
}
