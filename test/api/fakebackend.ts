// A backend in memory with the contract of src/api/backend.ts, so small that its answers are plain to see. It keeps the jobs that
// it was given, records every change, and fails as a test tells it to.

import type { BackupStream } from "../../src/base/backup-address.ts";
import { PawlError } from "../../src/base/errors.ts";
import { isTimed, patched } from "../../src/definition/spec.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import type {
  Answer, Answered, Change, ChangeOrigin, ChangeReply, ClusterView, Consistency, EventPosition, EventView, ExecutionView, JobView,
  ActivityView, AlertView, DeadLetterView, DueTimesView, FailureView, ForecastView, MembershipRequest, NodeView,
  OperationView, Page, Query, SecretView, Usage, Waits,
} from "../../src/jobs/views.ts";
import type { GraphView } from "../../src/jobs/views/chainviews.ts";
import type { BulkReply, Backend, Health, Member, OutputPart } from "../../src/api/backend.ts";
import { Bulk } from "../../src/jobs/bulk.ts";
import type { RefusedJob } from "../../src/jobs/reply.ts";
import { Groups } from "../../src/jobs/tables/groups.ts";
import type { StoredHalt } from "../../src/jobs/tables/groups.ts";
import type { Principal } from "../../src/jobs/access/principals.ts";
import type { DemandView } from "../../src/jobs/views/demand.ts";
import { NodeRegistry } from "../../src/jobs/tables/nodes.ts";
import { settingNames, Settings } from "../../src/jobs/tables/settings.ts";
import { queueNames, queuesIn } from "../../src/jobs/views/queues.ts";
import { Vault } from "../../src/worker/secrets/vault.ts";
import type { SpaceView } from "../../src/jobs/finished/space.ts";
import { refusal } from "../../src/jobs/refusals.ts";

const NOW_MS = 1_700_000_000_000;

export type Asked = { readonly query: Query; readonly consistency: Consistency };
export type Made = { readonly change: Change; readonly origin: ChangeOrigin };

export class FakeBackend implements Backend {
  readonly jobs = new Map<string, JobView>();
  readonly executions = new Map<string, ExecutionView>();
  /** Node, execution and token of each. */
  readonly beats: string[] = [];
  readonly outputs = new Map<string, OutputPart[]>();
  readonly changes: Made[] = [];
  readonly queries: Asked[] = [];
  readonly nodes: NodeView[] = [];
  demand: DemandView = { wanted: 7, running: 4, waiting: 2, coming: 1, members: 0, workers: 1, runTimeMs: 90_000 };
  usage: Usage | undefined;
  events: EventView[] = [];
  /** Events before this one were dropped. */
  oldest: EventPosition = { index: 0, at: 0 };
  healthNow: Health = { live: true, ready: true };
  /** Runs before each change is made, as if somebody else had been a moment quicker. */
  before: (() => void) | undefined;
  /** Thrown by the next changes or queries instead of an answer. */
  failure: Error | undefined;
  private readonly seenKeys = new Map<string, { bodyHash: string | undefined; reply: ChangeReply }>();
  private readonly wakers = new Set<() => void>();

  /** Users and tokens, and who is told of their changes. */
  principals: Principal[] = [];
  private readonly principalWatchers: ((rows: readonly Principal[]) => void)[] = [];

  watchPrincipals(changed: (rows: readonly Principal[]) => void): void {
    this.principalWatchers.push(changed);
    changed(this.principals);
  }

  epoch = "";

  loginState(): ReturnType<Backend["loginState"]> {
    return { epoch: this.epoch, adminLogouts: this.settings.get(settingNames.adminLogouts) };
  }

  tellPrincipals(rows: Principal[]): void {
    this.principals = rows;
    for (const changed of this.principalWatchers) changed(rows);
  }

  private applyPrincipal({ name, number, from, value }: Extract<Change, { kind: "principal" }>, index: number): ChangeReply {
    const present = this.principals.find((row) => row.number === number);
    if (number !== 0 && present?.index !== from) throw new PawlError("conflict", "it has changed meanwhile");
    if (number === 0 && this.principals.some((row) => row.name === name)) throw new PawlError("exists", `there is ${name} already`);
    const others = this.principals.filter((row) => row !== present && (value !== undefined || row.owner !== number));
    const made = present ?? { number: index, madeAtMs: NOW_MS, madeBy: "admin" };
    const { madeAtMs, madeBy } = made;
    this.tellPrincipals(value === undefined ? others : [...others, { ...value, number: made.number, index, madeAtMs, madeBy }]);
    return { status: "changed", index };
  }

  async change(change: Change, origin: ChangeOrigin): Promise<ChangeReply> {
    this.changes.push({ change, origin });
    if (this.failure !== undefined) throw this.failure;
    const scope = origin.key === undefined ? undefined : `${origin.principal} ${origin.route} ${origin.key}`;
    const seen = scope === undefined ? undefined : this.seenKeys.get(scope);
    if (seen !== undefined) {
      if (seen.bodyHash !== origin.bodyHash) throw new PawlError("key_reused", "another request had this key");
      return seen.reply;
    }
    this.before?.();
    const reply = this.apply(change);
    if (scope !== undefined) this.seenKeys.set(scope, { bodyHash: origin.bodyHash, reply });
    return reply;
  }

  /** Each job as `change` would make it; what it refuses is refused alone. */
  async bulk(batch: Uint8Array<ArrayBuffer>, origin: ChangeOrigin): Promise<BulkReply> {
    const { index, refused = [], status } = await this.change({ kind: "create_many", batch }, origin);
    return { index, refused, status };
  }

  private applyMany(batch: Uint8Array): ChangeReply {
    const bulk = new Bulk(batch);
    const refused: RefusedJob[] = [];
    for (let at = 0; at < bulk.count; at++) {
      const jobId = bulk.jobId(at);
      if (this.jobs.has(jobId)) refused.push({ at, ...refusal("job_exists", { jobId }) });
      else this.jobs.set(jobId, this.view(jobId, bulk.spec(at)));
    }
    return { status: "submitted", index: this.changes.length, refused };
  }

  private apply(change: Change): ChangeReply {
    const index = this.changes.length;
    if (change.kind === "create") {
      if (this.jobs.has(change.jobId)) throw new PawlError("exists", `there is a job ${change.jobId} already`, { field: "job_id" });
      this.jobs.set(change.jobId, this.view(change.jobId, change.spec));
      return { status: "submitted", jobId: change.jobId, index };
    }
    if (change.kind === "create_many") return this.applyMany(change.batch);
    if (change.kind === "cancel_execution") return { status: "cancelling", executionId: change.executionId, index };
    if (change.kind === "release") return { status: "changed", index };
    if (change.kind === "wake" || change.kind === "wake_job") return { status: "woken", index };
    if (change.kind === "summarize") return { status: "summarizing", index };
    if (change.kind === "save" || change.kind === "store_steps" || change.kind === "pod") return { status: "saved", index };
    if (change.kind === "free_space") return { status: "changed", index };
    if (change.kind === "lower_clock") return { status: "lowered", index };
    if (change.kind === "manage_begin" || change.kind === "manage_step") return { status: "changed", index };
    if (change.kind === "grow" || change.kind === "give_up_bodies" || change.kind === "erase") return { status: "changed", index };
    if (change.kind === "set") {
      const isOther = change.from !== undefined && this.settings.get(change.name) !== change.from;
      if (isOther) throw new PawlError("conflict", "others have changed it meanwhile; look at it again");
      this.settings.put(change.name, change.value === undefined ? "" : JSON.stringify(change.value));
      return { status: "changed", index };
    }
    if (change.kind === "confirm_clock") return { status: "confirmed", index };
    if (change.kind === "secret") this.keepSecret(change);
    if (change.kind === "calendar") return this.keepCalendar(change, index);
    if (change.kind === "principal") return this.applyPrincipal(change, index);
    if (change.kind === "record" || change.kind === "secret" || change.kind === "supersede") return { status: "changed", index };
    if (change.kind === "operate" || change.kind === "backfill" || change.kind === "end_operation") return this.operate(change, index);
    const { jobId } = change;
    const job = this.jobs.get(jobId);
    const from = (change.kind === "update" ? change.from : undefined) ?? job;
    const isFrom = from?.uid === job?.uid && from?.revision === job?.revision;
    if (job === undefined || job.endedAtMs !== undefined || !isFrom) throw new PawlError("not_found", "no such job");
    if (change.kind === "trigger") return { status: "triggered", jobId, executionId: "fake-1", index };
    if (change.kind === "redrive" || change.kind === "put_aside") return this.decide(change);
    if (change.kind === "mute") this.mutedUntilMs.set(jobId, change.untilMs);
    if (change.kind === "cancel" && this.steps-- > 0) return { status: "cancelling", jobId, index };
    if (change.kind === "update") {
      const { uid, revision } = job;
      this.jobs.set(jobId, { ...this.view(jobId, patched(job.spec, change.patch)), uid, revision: revision + 1 });
    }
    const words = { update: "updated", cancel: "cancelled", pause: "paused", resume: "resumed", mute: "muted", skip: "changed" } as const;
    return { status: change.kind === "replace" ? "submitted" : words[change.kind], jobId, index };
  }

  readonly operations: OperationView[] = [];
  dueTimes: DueTimesView | undefined;

  /** It is over at once, but for one with a rate. */
  private operate(change: Extract<Change, { kind: "operate" | "backfill" | "end_operation" }>, index: number): ChangeReply {
    if (change.kind === "end_operation") {
      const at = this.operations.findIndex(({ number }) => number === change.number);
      const found = this.operations[at];
      if (found === undefined) throw new PawlError("not_found", `there is no operation ${change.number}`);
      this.operations[at] = { ...found, endedAtMs: 2, reason: "cancelled by admin", left: 0 };
      return { status: "cancelled", jobId: String(change.number), index };
    }
    const asked = change.kind === "operate" ? change : { action: "backfill" as const, select: {}, rate: undefined };
    const { kind: _, by: __, ...fields } = { kind: "", by: undefined, ...asked };
    const ended = { done: this.jobs.size, endedAtMs: 2, left: 0 };
    const going = { done: 0, endedAtMs: 0, left: this.jobs.size };
    const by = { number: 0, principal: "admin" };
    const rest = { by, end: 0, at: "1", number: index, index, beganAtMs: 1, refused: 0, refusals: [] };
    this.operations.unshift({ ...fields, ...rest, ...(asked.rate === undefined ? ended : going) });
    return { status: "begun", jobId: String(index), index };
  }

  private keepCalendar({ name, value }: Extract<Change, { kind: "calendar" }>, index: number): ChangeReply {
    if (value === undefined && !this.calendars.delete(name)) throw new PawlError("not_found", `there is no calendar ${name}`);
    const days = value?.dates.length ?? 0;
    const jobs = { isRefreshing: false, stopped: this.stopped, stoppedCount: this.stopped.length };
    if (value !== undefined) this.calendars.set(name, { ...value, name, index, atMs: 0, by: "admin", days, ...jobs });
    return { status: "changed", index };
  }

  private keepSecret({ namespace, name, sealed, from }: Extract<Change, { kind: "secret" }>): void {
    const at = this.secrets.findIndex((each) => each.namespace === namespace && each.name === name);
    if (sealed === undefined && at < 0) throw new PawlError("not_found", `there is no secret ${name} in ${namespace}`);
    if (from !== undefined && this.secrets[at]?.sealed !== from) throw new PawlError("conflict", "it has changed meanwhile");
    const [before] = at < 0 ? [] : this.secrets.splice(at, 1);
    const revision = (before?.revision ?? 0) + (from === undefined ? 1 : 0);
    if (sealed !== undefined) this.secrets.push({ namespace, name, revision, atMs: 0, by: "admin", sealed });
  }

  /** What failed can be decided about once. */
  private decide({ kind, jobId, executionId }: Extract<Change, { kind: "redrive" | "put_aside" }>): ChangeReply {
    const at = this.deadLetters.findIndex((each) => each.jobId === jobId);
    const letter = this.deadLetters[at];
    if (letter === undefined) throw new PawlError("conflict", `the newest execution of ${jobId} did not fail`);
    if ((executionId ?? letter.executionId) !== letter.executionId) throw new PawlError("superseded", "a newer one has failed");
    this.deadLetters.splice(at, 1);
    const index = this.changes.length;
    return kind === "redrive" ? { status: "redriven", jobId, executionId: "fake-2", index } : { status: "put_aside", jobId, index };
  }

  private view(jobId: string, spec: JobSpec): JobView {
    const nextDueAtMs = spec.schedule.kind === "at" ? spec.schedule.atMs : undefined;
    const status = spec.paused ? "paused" : isTimed(spec.schedule) ? "scheduled" : "waiting";
    return { jobId, uid: this.changes.length, createdAtMs: NOW_MS, spec, status, nextDueAtMs, revision: 1, runningCount: 0 };
  }

  async query(query: Query, consistency: Consistency): Promise<Answered> {
    this.queries.push({ query, consistency });
    if (this.failure !== undefined) throw this.failure;
    return { answer: this.answer(query), appliedIndex: 42, ageMs: 7.4 };
  }

  /** Queues, with what is set of them. */
  readonly groups = new Groups();
  readonly settings = new Settings(this.groups, new NodeRegistry());
  readonly calendars = new Map<string, Extract<Answer, { kind: "calendars" }>["calendars"][number]>();
  /** By the next calendar that is set. */
  stopped: readonly { readonly jobId: string }[] = [];
  waits: Waits | undefined;
  activity: ActivityView = { sinceMs: 0, steps: [] };
  forecast: ForecastView = { fromMs: 0, counts: new Float64Array(0), isWhole: true, asOfMs: 0, busiest: [], slots: 0 };

  readonly deadLetters: DeadLetterView[] = [];
  failures: FailureView[] = [];
  graph: GraphView | undefined;
  delivery: Partial<AlertView> = {};
  /** How often a deletion says that it is not done yet. */
  steps = 0;
  private readonly mutedUntilMs = new Map<string, number>();
  private get alerts(): AlertView[] {
    const alerts = [...this.jobs.values()].filter(({ spec }) => spec.schedule.kind === "alert");
    const muted = (jobId: string): number | undefined => this.mutedUntilMs.get(jobId) || undefined;
    return alerts.map(({ jobId, spec }) => ({ jobId, spec, pending: 0, mutedUntilMs: muted(jobId), ...this.delivery }));
  }

  private answer(query: Query): Answer {
    if (query.kind === "job") return { kind: "job", job: this.jobs.get(query.jobId) };
    if (query.kind === "execution") return { kind: "execution", execution: this.executions.get(query.executionId) };
    if (query.kind === "jobs") {
      const { jobIds } = query.filter;
      return { kind: "jobs", page: pageOf([...this.jobs.values()].filter(({ jobId }) => jobIds?.includes(jobId) ?? true), query) };
    }
    if (query.kind === "executions") return { kind: "executions", page: pageOf([...this.executions.values()], query) };
    if (query.kind === "nodes") return { kind: "nodes", nodes: this.nodes.map((node) => ({ ...node, halt: this.haltOf(node.nodeId) })) };
    if (query.kind === "queues") {
      const names = [...new Set(queueNames(this, query))].filter((name) => name !== undefined);
      return { kind: "queues", page: queuesIn(this, this.waits, query, names.sort()) };
    }
    if (query.kind === "cluster") return { kind: "cluster", cluster: { ...fakeCluster, halt: this.settings.halt } };
    if (query.kind === "activity") return { kind: "activity", activity: this.activity };
    if (query.kind === "demand") return { kind: "demand", demand: this.demand };
    if (query.kind === "forecast") return { kind: "forecast", forecast: this.forecast };
    if (query.kind === "graph") return { kind: "graph", graph: this.graph };
    const count = this.deadLetters.length;
    if (query.kind === "dead_letters") return { kind: "dead_letters", page: pageOf(this.deadLetters, query), count };
    if (query.kind === "failures") return { kind: "failures", failures: this.failures, count, matching: count, paused: 0 };
    const counts = { total: 0, finished: 0, paused: 0, failed: 0, unknown: 0, refused: 0, managed: 0 };
    if (query.kind === "job_counts" || query.kind === "execution_counts") return { kind: query.kind, counts };
    if (query.kind === "operation_preview") return { kind: query.kind, counts, sample: [] };
    if (query.kind === "suggestions") return { kind: query.kind, values: [], isMore: false };
    if (query.kind === "secrets") {
      const { namespace, name } = query;
      const fits = (each: SecretView): boolean => each.namespace === (namespace ?? each.namespace) && each.name === (name ?? each.name);
      return { kind: "secrets", page: { items: this.secrets.filter(fits) } };
    }
    if (query.kind === "operations") {
      return { kind: "operations", operations: this.operations.filter(({ number }) => number === (query.number ?? number)) };
    }
    if (query.kind === "managed_set") return { kind: query.kind, row: undefined, stateVersion: 4, items: [], cursor: undefined };
    if (query.kind === "managed_room") throw new Error("all items are the same here, so no plan needs room");
    if (query.kind === "managed_items") return { kind: query.kind, looks: query.items.map(() => "same") };
    if (query.kind === "due_times") return { kind: "due_times", found: this.dueTimes };
    if (query.kind === "calendars") {
      return { kind: "calendars", calendars: [...this.calendars.values()].filter(({ name }) => name === (query.name ?? name)) };
    }
    if (query.kind === "results") {
      const pending = { done: false, status: "scheduled", seen: "" } as const;
      return { kind: "results", outcomes: query.jobs.map(({ jobId }, index) => ({ index, jobId, ...pending })) };
    }
    if (query.kind === "holds") return { kind: "holds", jobIds: [] };
    if (query.kind === "stop_waiting") return { kind: "stop_waiting" };
    if (query.kind === "ended_tokens") return { kind: "ended_tokens", idSpace: "c", ended: [] };
    if (query.kind === "audit") return { kind: "audit", page: { items: [] } };
    const holders = { members: [], scarce: undefined, lost: undefined, givenUp: undefined };
    if (query.kind === "erasures") return { kind: "erasures", erasures: [] };
    if (query.kind === "erasure_plans") return { kind: "erasure_plans", plans: [] };
    if (query.kind === "bodies") return { kind: "bodies", holders };
    if (query.kind === "space") return { kind: "space", space: fakeSpace };
    if (query.kind === "type_names") return { kind: "type_names", names: [] };
    if (query.kind === "job_types") return { kind: "job_types", types: [] };
    if (query.kind === "backups") return { kind: "backups", status: undefined };
    if (query.kind === "alerts") return { kind: "alerts", alerts: this.alerts };
    if (query.kind === "namespaces") return { kind: "namespaces", namespaces: this.groups.spacesInUse() };
    const newest = this.events.at(-1)?.position ?? { index: 0, at: 0 };
    const after = query.after ?? { index: 0, at: 0 };
    const dropped = this.oldest.index > 0 && before(after, this.oldest);
    const events = dropped ? [] : this.events.filter(({ position }) => before(after, position)).slice(0, query.limit);
    return { kind: "events", events, oldest: this.oldest, newest };
  }

  private haltOf(node: string): StoredHalt | undefined {
    const text = this.settings.get(settingNames.nodeHalt(node));
    return text === "" ? undefined : (JSON.parse(text) as StoredHalt);
  }

  readonly membership: MembershipRequest[] = [];
  readonly transfers: (string | undefined)[] = [];
  readonly renewals: string[] = [];
  readonly cluster = {
    checkRemoval: (): void => undefined,
    change: async (request: MembershipRequest): Promise<void> => {
      this.membership.push(request);
      if (this.failure !== undefined) throw this.failure;
    },
    transfer: async (to: string | undefined): Promise<void> => {
      this.transfers.push(to);
      if (this.failure !== undefined) throw this.failure;
    },
    renewKey: async (step: "replace" | "drop_earlier"): Promise<void> => {
      this.renewals.push(step);
      if (step === "replace") this.vault.take([`${this.renewals.length}`.padEnd(43, "k"), ...this.vault.clusterKeys]);
      else this.vault.take(this.vault.clusterKeys.slice(0, 1));
    },
  };

  async backup(): Promise<BackupStream> {
    if (this.failure !== undefined) throw this.failure;
    return Object.assign((async function* () {
      for (const part of ["whole ", "backup"]) yield Buffer.from(part);
    })(), { index: 42 });
  }

  async logs(executionId: string): Promise<OutputPart[] | undefined> {
    return this.outputs.get(executionId);
  }

  async heartbeat(...beat: readonly (string | number)[]): Promise<void> {
    this.beats.push(beat.join(" "));
  }

  usageOf(): Usage | undefined {
    return this.usage;
  }

  subscribe(wake: () => void): () => void {
    this.wakers.add(wake);
    return () => void this.wakers.delete(wake);
  }

  get subscribers(): number {
    return this.wakers.size;
  }

  /** Appends an event in a log entry of its own and wakes the streams. */
  emit(type: EventView["type"], jobId: string): EventView {
    const index = (this.events.at(-1)?.position.index ?? 0) + 1;
    const event: EventView = { position: { index, at: 0 }, type, atMs: 1_700_000_000_000, jobId };
    this.events.push(event);
    for (const wake of this.wakers) wake();
    return event;
  }

  readonly vault = new Vault();
  readonly secrets: SecretView[] = [];
  private sealed = 0;

  health(): Health {
    return this.healthNow;
  }

  async metrics(): Promise<string> {
    return "# TYPE pawl_jobs gauge\npawl_jobs 3\n";
  }

  jobTypes(): readonly string[] {
    return ["http", "noop", "shell"];
  }

  /** A shell job's own payload is not looked at, but an alert's is refused. */
  validatePayload(jobType: string, payload: unknown, isAlert: boolean): void {
    if (jobType === "shell" && isAlert) throw new PawlError("unprocessable", "payload.command: refused", { field: "payload.command" });
    if (jobType !== "http") return;
    const url = typeof payload === "object" && payload !== null && "url" in payload ? payload.url : undefined;
    if (typeof url !== "string") throw new PawlError("unprocessable", "payload.url: is required", { field: "payload.url" });
  }

  async encrypt(namespace: string, name: string, value: string): Promise<string> {
    return this.seal(namespace, name, value);
  }

  private seal(namespace: string, name: string, value: string): string {
    return this.vault.encrypt(namespace, name, value, new Uint8Array(12).fill(++this.sealed));
  }

  reencrypted(namespace: string, name: string, sealed: string): string | undefined {
    const value = this.vault.isNewest(sealed) ? undefined : this.vault.decrypt(namespace, name, sealed);
    return value === undefined ? undefined : this.seal(namespace, name, value);
  }

  canDecrypt(namespace: string, name: string, sealed: string): boolean {
    return this.vault.decrypt(namespace, name, sealed) !== undefined;
  }

  clusterKeys(): readonly string[] {
    return this.vault.clusterKeys;
  }

  memberApi(): Member {
    return { selfId: "n1", clusterName: "test", version: "0.8.0" };
  }
}

export const fakeCluster: ClusterView = {
  clusterId: "c-1", name: "test", term: 4, leaderId: "n1",
  figures: { running: 2, slots: 8, queued: 1, retrying: 0, dueWaiting: 3, jobs: 4, failing: 1, deadLetters: 3, started: 100, lateMs: 12 },
  commitIndex: 42, jobsMax: 10_000_000, health: { judgedBy: "n1", members: [], findings: [] }, settings: [],
  members: [
    {
      id: "n1", role: "leader", state: "up", api: "127.0.0.1:7500", peer: "127.0.0.1:7501", healthy: true,
      appliedIndex: 42, matchIndex: 43, lag: 0, clockSkewMs: 0, version: "0.1.0", jobRoom: 50_000_000,
    },
    {
      id: "n2", role: "learner", state: "catching_up", api: "127.0.0.1:7502", peer: "127.0.0.1:7503", healthy: true,
      appliedIndex: undefined, matchIndex: undefined, lag: undefined, clockSkewMs: undefined, version: "0.1.0",
    },
  ],
};

function before(a: EventPosition, b: EventPosition): boolean {
  return a.index < b.index || (a.index === b.index && a.at < b.at);
}

function pageOf<T>(all: readonly T[], { limit, cursor }: { limit: number; cursor?: string | undefined }): Page<T> {
  const from = cursor === undefined ? 0 : Number(cursor);
  if (!Number.isInteger(from)) throw new PawlError("invalid", "cursor: not one of ours", { field: "cursor" });
  const items = all.slice(from, from + limit);
  return from + limit < all.length ? { items, cursor: String(from + limit) } : { items };
}

/** On 2026-10-04, with more ranges than one entry takes. */
const fakeSpace: SpaceView = {
  waiting: { jobs: 3, bytes: 300 }, deadLetters: { jobs: 2, bytes: 20 }, isMoving: false,
  today: 20_730, days: [], pendingBytes: 0, lag: { retentionDays: 30, throughDay: 20_699, overdueDays: 9 },
  plan: { jobs: 8_001, bytes: 1, kept: 8_000, ranges: Array.from({ length: 8_001 }, (_, at) => ({ from: 2 * at, to: 2 * at + 1 })) },
};
