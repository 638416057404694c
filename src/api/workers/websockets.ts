// Accepts WebSocket connections from remote workers, and relays their messages to and from the core.
// (S1) Connecting requires cluster-wide worker:run, and browsers are rejected. The connection closes when its credential ends.
// (S2) A worker may report only on attempts that it received on this connection or already held when it connected.
// (S3) A slow or silent worker is disconnected. When it reconnects to any member, it gets everything it missed.
// (S4) Heartbeats are forwarded in batches, a few times a second. Other messages go at the end of the event loop turn.
// (S5) A worker behind a proxy isn't given the members' addresses. If a firewall hides them, trying each would outlast the worker's lease.

import { unescape } from "node:querystring";
import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { WebSocketServer, type WebSocket } from "ws";
import { messageOf, PawlError } from "../../base/errors.ts";
import { parseExecutionId } from "../../base/token.ts";
import { limits } from "../../limits.ts";
import type { System, Timer } from "../../system.ts";
import type { OutputSink } from "../../worker/executor.ts";
import type { WorkerDoor } from "../../worker/remote/backend.ts";
import type { AttachRefusal, FromWorker, MemberFrame, ToWorker, WorkerFrame, WorkerHello } from "../../worker/remote/messages.ts";
import { OFFER_HEADER, SHELL_USER_HEADER, siftForOlder, STATE_VERSION_HEADER } from "../../worker/remote/older-workers.ts";
import { requests, type ReplyFields, type RequestFields, type RequestKind } from "../../worker/remote/requests.ts";
import { decodeWorkerFrame, encodeMemberFrame } from "../../worker/remote/wire.ts";
import { withOpenSecrets } from "../../worker/startdetails.ts";
import type { ResultBatch, StartBatch } from "../../worker/types.ts";
import type { Access } from "../access/access.ts";
import { need } from "../access/authentication.ts";
import type { Backend } from "../backend.ts";
import type { Connections } from "../../net/connections.ts";
import { FORWARDED_FOR } from "../http/proxies.ts";
import { PREFIX } from "../registry.ts";
import { BOOT_ID_FORM } from "../../base/bootid.ts";
import { OLDEST_SERVED_RELEASE, OLDEST_SERVED_STATE_VERSION } from "../../base/state-versions.ts";
import { jsonOrText } from "../../handler/values.ts";
import { Type, type TProperties } from "typebox";
import { resultOutcome } from "../../jobs/items.ts";
import { splitWarned, warnedText } from "../../jobs/warnings.ts";
import { unowned } from "../../definition/steps.ts";
import { waitKinds } from "../../definition/workflows.ts";
import { targetLimits } from "../../limits/targets.ts";
import { isValidStep, validReport } from "./reports.ts";
import { withChild } from "./children.ts";
import { stoppedCalls } from "../../protocol/waits.ts";
import type { WorkerOffer } from "../../jobs/attach.ts";
import { NAMESPACE } from "../../definition/fields.ts";
import { MEMBER_ID } from "../schemas.ts";
import type { UnsentResponses } from "../stream/unsent-responses.ts";
import { validator } from "../validation.ts";
import { OFFERED_TYPE } from "../../base/abilities.ts";

// Validates what a worker says about itself when it connects, since that ends up in the Raft log.

const closed = { additionalProperties: false };
export const number = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
export const texts = (max: number, pattern?: string): ReturnType<typeof Type.Array> =>
  Type.Array(Type.String({ minLength: 1, maxLength: 64, ...(pattern === undefined ? {} : { pattern }) }), { maxItems: max });

const hello = Type.Object(
  {
    node: Type.String({ pattern: MEMBER_ID }),
    cluster: Type.Optional(Type.String({ minLength: 1, maxLength: 64 })),
    birth: Type.Integer({ minimum: 1, maximum: 2 ** 48 - 1 }),
    turn: Type.Integer({ minimum: 0, maximum: 2 ** 32 - 1 }),
    newest: number,
    slots: Type.Integer({ minimum: 1, maximum: limits.slotsMax }),
    lostAfterMs: Type.Integer({ minimum: limits.workerLostMinMs, maximum: limits.workerLostMaxMs }),
    tags: texts(limits.workerTagsMax + limits.podTemplatesMax),
    offer: Type.Object(
      {
        types: Type.Array(Type.String({ pattern: OFFERED_TYPE }), { maxItems: limits.offeredTypesMax }),
        namespaces: texts(limits.workerTypesMax, NAMESPACE),
        version: Type.String({ maxLength: 64 }),
        leavesIdle: Type.Optional(Type.Boolean()),
        cpuMilli: number,
        memoryMib: number,
      },
      { additionalProperties: false },
    ),
    held: Type.Array(
      Type.Object({ sequence: Type.Integer({ minimum: 1, maximum: 2 ** 48 - 1 }), token: number }, { additionalProperties: false }),
      { maxItems: 2 * limits.slotsMax },
    ),
  },
  { additionalProperties: false },
);

const parseHello = parser<WorkerHello>(hello);

function parser<T>(schema: Parameters<typeof validator>[0]): (value: unknown) => T {
  let checkValue: ReturnType<typeof validator> | undefined;
  return (value) => {
    const checked = (checkValue ??= validator(schema, true))(value);
    if ("error" in checked) throw checked.error;
    return checked.value as T;
  };
}

export const name = Type.String({ pattern: "^[ -~]+$", maxLength: limits.podNameMaxChars });

const parseOffer = parser<Pick<WorkerOffer, "pool" | "withdrawn">>(
  Type.Object({ pool: Type.Optional(name), withdrawn: Type.Optional(texts(limits.workerTypesMax)) }, closed),
);

export const WORKERS_PATH = `${PREFIX}/workers/connect`;
const TOO_OLD = `this worker is older than ${OLDEST_SERVED_RELEASE}, which the cluster no longer works with; upgrade Pawl on the worker`;
const CONNECTIONS = 2 ** 48 - 1;
/** RFC 6455 close codes: "going away" and "policy violation". */
const code = { leaving: 1001, refused: 1008 } as const;

type Attempt = { readonly token: number; readonly sinks: Map<number, OutputSink>; readonly isCommand?: boolean };

function sequenceOf(executionId: string): number {
  return parseExecutionId(executionId.split("-")[0] ?? "", executionId) ?? 0;
}

class WorkerConnection {
  readonly id: number;
  readonly socket: WebSocket;
  readonly noteSent: () => void;
  /** The attempts that this worker may report on, by execution sequence number (S2). */
  readonly attempts = new Map<number, Attempt>();
  /** Its latest commands that have ended, oldest first. Their background processes can still write output. */
  readonly endedCommands = new Map<number, Attempt>();
  isAttached = false;
  /** The highest state version that its build understands. */
  stateVersion = 0;
  /** The number of its token. */
  by = 0;
  isProxied = false;
  /** Whether to tell the worker when the members change. */
  followsMembers = false;
  offer: unknown;
  shellUser: string | undefined;
  worker = "";
  bootId: string | undefined;
  heardAtMs: number;

  constructor(id: number, socket: WebSocket, noteSent: () => void, nowMs: number) {
    this.id = id;
    this.socket = socket;
    this.noteSent = noteSent;
    this.heardAtMs = nowMs;
  }
}

export class WorkerSockets {
  private readonly backend: Pick<Backend, "query">;
  private readonly door: WorkerDoor;
  private readonly system: System;
  private readonly access: Pick<Access, "ofHeaders" | "holdOpen">;
  private readonly connections: Pick<Connections, "attached">;
  private readonly unsent: Pick<UnsentResponses, "watch">;
  private readonly sockets = new WebSocketServer({ noServer: true, perMessageDeflate: false, maxPayload: limits.workerFrameMaxBytes });
  private readonly lines = new Map<number, WorkerConnection>();
  private outgoing: FromWorker[] = [];
  private beats = new Map<number, FromWorker>();
  private timer: Timer | undefined;
  private looking: Timer | undefined;
  private servers: readonly string[] = [];
  private serversAtMs = Number.NEGATIVE_INFINITY;
  private isClosing = false;

  constructor(
    backend: WorkerSockets["backend"],
    door: WorkerDoor,
    system: System,
    access: WorkerSockets["access"],
    connections: WorkerSockets["connections"],
    unsent: WorkerSockets["unsent"],
  ) {
    this.backend = backend;
    this.door = door;
    this.system = system;
    this.access = access;
    this.connections = connections;
    this.unsent = unsent;
    door.listen(
      (messages) => messages.forEach((message) => this.pass(message)),
      (executionId, token) => this.heard(executionId, token),
    );
  }

  get count(): number {
    return this.lines.size;
  }

  admit(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const { headers, socket: peer } = request;
    const caller = this.access.ofHeaders(headers, peer.remoteAddress ?? "");
    if (headers.origin !== undefined || caller.isBrowser) throw new PawlError("forbidden", "a browser can't be a worker");
    need(caller, "worker:run", "*");
    // With this code, the worker logs the message and tries other members, which lets it finish its runs during an upgrade.
    if (!(Number(headers[STATE_VERSION_HEADER]) >= OLDEST_SERVED_STATE_VERSION)) throw new PawlError("upgrade_pending", TOO_OLD);
    if (this.isClosing) throw new PawlError("unavailable", "this node is stopping; try another node");
    this.door.needReady();
    if (!this.connections.attached(peer)) throw new PawlError("overloaded", "this node is at its worker limit; use another node");
    this.sockets.handleUpgrade(request, socket, head, (opened) => {
      this.begin(opened, headers, caller.number, this.unsent.watch(caller.name, opened));
      this.access.holdOpen(opened, headers, caller, () => opened.close(code.refused, "the credential is no longer valid"));
    });
  }

  private begin(socket: WebSocket, headers: IncomingMessage["headers"], by: number, noteSent: () => void): void {
    const conn = new WorkerConnection(1 + Math.floor(this.system.random() * CONNECTIONS), socket, noteSent, this.system.monotonicMs());
    conn.stateVersion = Number(headers[STATE_VERSION_HEADER]);
    conn.by = by;
    conn.isProxied = FORWARDED_FOR in headers;
    conn.offer = jsonOrText(String(headers[OFFER_HEADER] ?? "{}"));
    const shellUser = String(headers[SHELL_USER_HEADER] ?? "");
    if (/^[\w.%-]{1,128}$/.test(shellUser)) conn.shellUser = unescape(shellUser);
    const bootId = String(headers["pawl-boot-id"] ?? "");
    if (BOOT_ID_FORM.test(bootId)) conn.bootId = bootId;
    this.lines.set(conn.id, conn);
    void this.learnServers();
    this.looking ??= this.system.after(limits.workerBeatMs, () => this.look());
    socket.binaryType = "nodebuffer";
    socket.on("message", (data: Buffer) => this.take(conn, data));
    socket.on("error", () => socket.terminate());
    socket.on("close", () => this.gone(conn, false));
  }

  private look(): void {
    this.looking = this.lines.size === 0 ? undefined : this.system.after(limits.workerBeatMs, () => this.look());
    const beforeMs = this.system.monotonicMs() - limits.leaseLeaderMs;
    for (const conn of this.lines.values()) if (conn.heardAtMs < beforeMs) conn.socket.terminate();
    void this.learnServers();
  }

  private gone(conn: WorkerConnection, isOver: boolean): void {
    if (!this.lines.delete(conn.id) || !conn.isAttached) return;
    this.beats.delete(conn.id);
    this.tell({ kind: "gone", connection: conn.id, isOver });
  }

  private take(conn: WorkerConnection, data: Buffer): void {
    conn.heardAtMs = this.system.monotonicMs();
    try {
      this.hear(conn, decodeWorkerFrame(data));
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      this.refuse(conn, { code: "invalid", text: error.message });
    }
  }

  private hear(conn: WorkerConnection, frame: WorkerFrame): void {
    const connection = conn.id;
    if (frame.kind === "hello") {
      if (conn.isAttached) throw new PawlError("invalid", "a connection can serve only one worker");
      const hello = parseHello(frame.hello);
      conn.isAttached = true;
      conn.worker = hello.node;
      for (const { sequence, token } of hello.held) conn.attempts.set(sequence, { token, sinks: new Map() });
      const offer = { ...hello.offer, ...parseOffer(conn.offer), bootId: conn.bootId, steps: true, largeValues: true } as const;
      const newer = { shellUser: conn.shellUser, freesSlots: true } as const;
      return this.tell({ kind: "hello", connection, hello: { ...hello, offer: { ...offer, ...newer } } });
    }
    if (!conn.isAttached) throw new PawlError("invalid", "the worker must identify itself first");
    if (frame.kind === "beat") return this.beat({ ...frame, connection });
    if (frame.kind === "results") return this.tell({ kind: "results", connection, batch: validResults(frame.batch) });
    if (frame.kind === "targets") return this.tell({ kind: "targets", connection, targets: parseTargets(frame).targets });
    if (frame.kind === "output") return this.write(conn, frame);
    if (frame.kind === "bye") {
      this.gone(conn, true);
      return conn.socket.close();
    }
    const { kind, id } = frame;
    const serving = serveRequest[kind](frame, this.door, (execution) => this.attemptOf(conn, execution)?.token, conn.by);
    void serving?.then((fields) => this.send(conn, { kind: requests[kind].reply?.kind, id, ...fields } as MemberFrame));
  }

  /** Returns undefined if the execution wasn't assigned to this worker (S2). */
  private attemptOf({ attempts }: WorkerConnection, execution: string | number): Attempt | undefined {
    return attempts.get(typeof execution === "number" ? execution : sequenceOf(execution));
  }

  private write(conn: WorkerConnection, { executionId, attempt, stream, data, keepMs }: Extract<WorkerFrame, { kind: "output" }>): void {
    const assigned = this.attemptOf(conn, executionId) ?? conn.endedCommands.get(sequenceOf(executionId));
    if (assigned === undefined) return;
    const sink = assigned.sinks.get(attempt) ?? this.door.output(executionId, attempt, keepMs);
    assigned.sinks.set(attempt, sink);
    sink.write(stream, data);
  }

  private beat(message: FromWorker): void {
    this.beats.set(message.connection, message);
    this.timer ??= this.system.after(limits.workerBeatsMs, () => this.leave());
  }

  private tell(message: FromWorker): void {
    this.outgoing.push(message);
    if (this.outgoing.length === 1) this.system.soon(() => this.leave());
  }

  private leave(): void {
    const messages = [...this.outgoing, ...this.beats.values()];
    this.outgoing = [];
    this.beats = new Map();
    this.timer?.cancel();
    this.timer = undefined;
    if (messages.length > 0) this.door.tell(messages);
  }

  private pass(message: ToWorker): void {
    const conn = this.lines.get(message.connection);
    if (conn === undefined) return;
    if (message.kind === "refused") return this.refuse(conn, message.refusal);
    if (message.kind === "welcome") {
      conn.followsMembers = !conn.isProxied;
      const servers = conn.isProxied ? [] : this.servers; // (S5)
      return this.send(conn, { kind: "welcome", clusterId: message.clusterId, servers, takesTargets: true, takesCauses: true });
    }
    if (message.kind === "start") return this.start(conn, message.batch);
    if (message.kind === "forget") this.forget(conn, new Set(message.tokens));
    this.send(conn, message);
  }

  private start(conn: WorkerConnection, assigned: StartBatch): void {
    const { starts: batch, givenBack } = siftForOlder(assigned, conn, this.system.wallMs());
    if (givenBack !== undefined) this.tell({ kind: "results", connection: conn.id, batch: givenBack });
    if (batch.count === 0) return;
    for (let i = 0; i < batch.count; i++) {
      const isCommand = batch.typeNames[batch.types[i] as number] === "shell";
      conn.attempts.set(batch.sequences[i] as number, { token: batch.tokens[i] as number, sinks: new Map(), isCommand });
    }
    const details = withOpenSecrets(batch.details, (...secret) => this.door.openSecret(...secret));
    const leftMs = Math.max(0, batch.notAfterMs - this.system.monotonicMs());
    this.send(conn, { kind: "start", batch: { ...batch, details, notAfterMs: Math.min(leftMs, limits.leaseNodeMs) } });
  }

  private forget({ attempts, endedCommands }: WorkerConnection, tokens: ReadonlySet<number>): void {
    for (const [sequence, attempt] of attempts) {
      if (!tokens.has(attempt.token)) continue;
      attempts.delete(sequence);
      if (attempt.isCommand === true) endedCommands.set(sequence, attempt);
      if (endedCommands.size > limits.backgroundRunsMax) endedCommands.delete(endedCommands.keys().next().value as number);
    }
  }

  private heard(executionId: string, token: number): void {
    for (const conn of this.lines.values()) {
      if (this.attemptOf(conn, executionId)?.token === token) this.send(conn, { kind: "heard", executionId, token });
    }
  }

  /**
   * Fetches the members' addresses for the welcome message. If they were fetched on demand, a job could overtake the welcome. A
   * burst of connections shares one fetch. Connected workers are told of any change.
   */
  private async learnServers(): Promise<void> {
    const nowMs = this.system.monotonicMs();
    if (nowMs - this.serversAtMs < limits.workerWelcomeMs) return;
    this.serversAtMs = nowMs;
    const found = await this.backend.query({ kind: "cluster" }, "stale").catch(() => undefined);
    if (found?.answer.kind !== "cluster") return;
    const servers = found.answer.cluster.members.map(({ api }) => api).filter((api) => api !== "");
    if (servers.length === 0 || servers.join() === this.servers.join()) return;
    this.servers = servers;
    for (const conn of this.lines.values()) if (conn.followsMembers) this.send(conn, { kind: "members", servers });
  }

  private refuse(conn: WorkerConnection, refusal: AttachRefusal): void {
    this.send(conn, { kind: "refused", refusal });
    conn.socket.close(code.refused);
  }

  private send({ socket, noteSent }: WorkerConnection, frame: MemberFrame): void {
    if (socket.readyState !== socket.OPEN) return;
    for (const bytes of encodeMemberFrame(frame)) socket.send(bytes);
    noteSent();
  }

  /** Closes all connections. The workers then reconnect to other members and keep their running attempts. */
  close(): void {
    this.isClosing = true;
    for (const { socket } of this.lines.values()) socket.close(code.leaving, "this node is stopping");
    this.looking?.cancel();
  }
}

// Decodes and serves what a remote worker sends about its attempts (worker/remote/requests.ts).

/** The token of the worker's attempt at an execution, given by its id or sequence number. It may report on no other attempt. */
type TokenOf = (execution: string | number) => number | undefined;
/** Throws at once if the request is malformed. `by` is the number of the worker's token. */
type Serve<Kind extends RequestKind, Request> = (
  request: Request,
  door: WorkerDoor,
  tokenOf: TokenOf,
  by: number,
) => Promise<ReplyFields<Kind>> | void;

const text = Type.String();
const value = { executionId: text, token: number, text };
const warning = Type.Optional(Type.String({ maxLength: limits.errorTextMaxBytes }));
const [count, time] = [Type.Optional(number), Type.Optional(Type.Number())];
const wait = {
  forMs: time,
  untilMs: time,
  tries: count,
  isUnknown: Type.Optional(Type.Boolean()),
  topics: Type.Optional(Type.Array(text)),
  stops: stoppedCalls,
};
const sync = { seen: count, timeoutMs: count, stopsOnFailure: Type.Optional(Type.Boolean()) };
const kind = Type.Enum(["step", "failure", "fault", "stray", ...waitKinds]);
const step = Type.Object({ name: text, kind, value: text, durationMs: number, warning, after: count, ...wait }, closed);
const stepWrite = Type.Object({ sequence: number, token: number, step: Type.Optional(step), ...sync }, closed);
const inProgress = Type.Object({ name: text, startedAtMs: Type.Integer({ minimum: 0, maximum: Date.UTC(9999, 0) }) }, closed);
const stepReport = { executionId: text, token: number, step: Type.Union([inProgress, Type.Null()]) };
const pod = Type.Optional(Type.Object({ namespace: name, name, uid: name }, closed));
const waiting = Type.String({ maxLength: limits.errorTextMaxBytes });
const podWrite = Type.Object({ sequence: number, token: number, adoptions: number, serial: number, pod, waiting }, closed);

const target = Type.String({ maxLength: targetLimits.nameMaxChars });
/** This report is about the worker rather than an attempt, so it goes to the worker's session. */
const parseTargets = parser<RequestFields<"targets">>(Type.Object({ targets: Type.Array(target, { maxItems: targetLimits.targetsMax }) }));

export const serveRequest: { readonly [Kind in Exclude<RequestKind, "targets">]: Serve<Kind, unknown> } = {
  save: serving<"save">({ ...value, serial: Type.Optional(number) }, ({ executionId, token, serial, ...sent }, door, tokenOf) =>
    confirmed(tokenOf(executionId) === token, () => {
      const { checkpoint } = validReport({ checkpoint: jsonOrText(sent.text) });
      if (checkpoint === undefined) throw new PawlError("too_large", `checkpoint: expected 1 to ${limits.progressMaxBytes} bytes`);
      return door.save(executionId, token, { text: checkpoint, serial: serial && serial >>> 0 });
    }),
  ),
  currentStep: serving<"currentStep">(stepReport, ({ executionId, token, step: current }, door, tokenOf) => {
    if (isValidStep(current) && tokenOf(executionId) === token) door.progress({ executionId, token, step: current });
  }),
  progress: serving<"progress">(value, ({ executionId, token, ...sent }, door, tokenOf) => {
    const { progress } = validReport({ progress: jsonOrText(sent.text) });
    if (progress !== undefined && tokenOf(executionId) === token) door.progress({ executionId, token, text: progress });
  }),
  steps: serving<"steps">({ writes: Type.Array(stepWrite, { maxItems: limits.takeBatchMax }) }, ({ writes }, door, tokenOf, by) => {
    // Pawl's own workers fail a run themselves instead of sending a bad step.
    for (const { refusal } of writes.map(validReport)) if (refusal !== undefined) throw refusal;
    const odd = writes.find(({ step: own }) => (own?.kind === "sleep" || own?.kind === "signal") && own.value !== "");
    if (odd !== undefined) throw new PawlError("invalid", `a wait of the kind ${odd.step?.kind} has no value`);
    if (Buffer.byteLength(JSON.stringify(writes)) > limits.bodyMaxBytes) {
      throw new PawlError("too_large", `writes: a batch of steps can have up to ${limits.bodyMaxBytes} bytes`);
    }
    const own = writes.map((write) => (tokenOf(write.sequence) === write.token ? withChild(write, by) : unowned(write)));
    return door.storeSteps(own).then(
      (refused) => ({ refused }),
      () => ({}),
    );
  }),
  pod: serving<"pod">({ write: podWrite }, ({ write }, door, tokenOf) =>
    confirmed(tokenOf(write.sequence) === write.token, () => door.writePod(write)),
  ),
  tokens: serving<"tokens">({ tokens: texts(limits.endedTokensMax) }, async ({ tokens }, door) => ({
    found: await door.endedTokens(tokens),
  })),
  investigate: serving<"investigate">({ executionId: text, withinMs: Type.Number() }, async ({ executionId, withinMs }, door, tokenOf) => {
    if (tokenOf(executionId) === undefined) return {};
    return { findings: await door.investigate(executionId, Math.max(0, Math.min(withinMs, limits.alertFetchMs))) };
  }),
};

function serving<Kind extends RequestKind>(fields: TProperties, serve: Serve<Kind, RequestFields<Kind>>): Serve<Kind, unknown> {
  const parse = parser<RequestFields<Kind>>(Type.Object({ id: Type.Optional(number), ...fields }));
  return (frame, door, tokenOf, by) => serve(parse(frame), door, tokenOf, by);
}

async function confirmed(isOwn: boolean, write: () => Promise<unknown>): Promise<ReplyFields<"save">> {
  try {
    if (!isOwn) throw new PawlError("stale_token", "this attempt is not the newest");
    await write();
    return {};
  } catch (error) {
    return { error: { code: error instanceof PawlError ? error.code : "io", message: messageOf(error) } };
  }
}

/** Most results have no text, and stay in their columns. The state machine reads and checks the text of a snooze. */
export function validResults(batch: ResultBatch): ResultBatch {
  const { completed, warned, snoozed } = resultOutcome;
  const { outcomes } = batch;
  const valid = batch.texts?.map((sent, i) => {
    if (!sent || outcomes[i] === snoozed) return sent;
    if (outcomes[i] !== completed && outcomes[i] !== warned) return validReport({ error: sent }).error;
    const parts = outcomes[i] === warned ? splitWarned(sent) : { result: sent };
    // Masking a secret can take a result past its limit, and a member keeps such a result too.
    const { result = parts.result, warning } = validReport({ ...parts, result: jsonOrText(parts.result) });
    return warning === undefined ? result : warnedText(warning, result);
  });
  return { ...batch, texts: valid };
}
