// Owns: one whole node: the core thread, and on this thread the face: executors, HTTP API, embedded handlers. Starting and stopping
// in order. What the core decides is in src/cluster; this file only passes on and waits.
// (N1) Nothing is changed before the data directory is held, nothing started before it is claimed, and nothing is left running when
//      start fails.
// (N2) Stopping hands leadership over, lets running work finish for a bounded time while its results still reach the log, then flushes.
//      The node serves until then, and for as long as the runs of other nodes need its vote (H7).
// (N3) A node that finds its data damaged while it runs notes it, durably: it may not show again at the next start.

import { dirname, join } from "node:path";
import type { Worker } from "node:worker_threads";
import { pino } from "pino";
import type { Logger } from "pino";
import type { Backend } from "./api/backend.ts";
import type { Door } from "./api/http/startup-server.ts";
import { embeddedAccess } from "./api/embedded.ts";
import { createApi } from "./api/server.ts";
import type { Api } from "./api/server.ts";
import type { Client, Transport } from "./client/index.ts";
import { giveBackFreed, withholdDescriptors } from "./base/children.ts";
import { PawlError } from "./base/errors.ts";
import { freeSpaceOf, scaleOf } from "./base/freespace.ts";
import { startThread } from "./base/packed.ts";
import { orElse } from "./base/values.ts";
import { version } from "./base/version.ts";
import { AdminTokenWatch } from "./threads/admintokenwatch.ts";
import { CertificateWatch } from "./threads/certificatewatch.ts";
import { ExposureWatch } from "./threads/exposurewatch.ts";
import { clusterKeyFile } from "./threads/clusterkeyfile.ts";
import { investigator } from "./threads/alertcontext.ts";
import { LogOutput } from "./threads/logoutput.ts";
import { CoreLink } from "./threads/corelink.ts";
import { FaceMetrics } from "./threads/facemetrics.ts";
import { expectDetachedBuffers, letHeapGrow } from "./threads/v8settings.ts";
import type { CoreOptions } from "./cluster/port.ts";
import type { Config } from "./config/config.ts";
import { readAuthorities } from "./config/authorities.ts";
import { exposures, exposureSamples, makePrivate, secretFilesOf } from "./config/exposure.ts";
import { claimIdentity, isClaimed, makeDataDir, noteStop } from "./config/identity.ts";
import type { Claim } from "./config/identity.ts";
import { advisedFor } from "./config/damage-advice.ts";
import { keys, type KeySpec } from "./config/keys.ts";
import { isSoleMember } from "./config/known-members.ts";
import { checkStandstill, writeStandstill } from "./config/standstill.ts";
import { checkLimits } from "./limitchecks.ts";
import { limits } from "./limits.ts";
import { loadTls } from "./net/certificates.ts";
import { someDataIn } from "./storage/copies/aside.ts";
import { holdDirectory } from "./storage/disk/hold.ts";
import type { Hold } from "./storage/disk/hold.ts";
import { quarantined } from "./storage/quarantine.ts";
import type { System } from "./system.ts";
import type { Investigate } from "./worker/alerts/context.ts";
import { openExecutors } from "./worker/executor-host.ts";
import type { Executor } from "./worker/executor.ts";
import { buildExecutors, offeredTypes } from "./worker/executors.ts";
import { openOutputFiles } from "./worker/output/files.ts";
import { OutputStore } from "./worker/outputs.ts";
import type { Handler } from "./worker/plugin.ts";
import { Runner } from "./worker/runner.ts";
import { Vault } from "./worker/secrets/vault.ts";
import { bootId } from "./base/bootid.ts";
import { checkAddressSpace } from "./base/machine.ts";
import { withBackupExecutor } from "./threads/backup-executor.ts";
import type { MemberSettings } from "./jobs/tables/nodes.ts";

export type NodeOptions = {
  readonly system: System;
  /** In-process handlers by job_type, for an embedding program. */
  readonly handlers?: Readonly<Record<string, Handler>> | undefined;
  readonly logger?: Logger | undefined;
  /** The file descriptor that the log is written to; 1 when absent. */
  readonly logFd?: number | undefined;
  /** Answers until the API listens. */
  readonly door?: Door | undefined;
  /** Started before this file was loaded, so that both take their time together. */
  readonly core?: Worker | undefined;
  /** False when the HTTP API is only spoken to through `client`. */
  readonly listen?: boolean | undefined;
  /** The admin token's file was missing, and has just been made. */
  readonly isTokenNew?: boolean | undefined;
  /** The process is this node and nothing else: V8 is set for it. */
  readonly isOfNodeAlone?: boolean | undefined;
};

export type RunningNode = {
  stop(): Promise<void>;
  /** URL of the API, "" when it does not listen. */
  readonly apiAddress: string;
  /** A client that speaks to this node without a socket. */
  readonly client: Client;
  readonly transport: Transport;
  /** Settles only when the node cannot go on, with the reason. */
  readonly failed: Promise<unknown>;
  /** Whether its core thread has answered lately. */
  isAnswering(): boolean;
  /** For a process that ends without a stop: ends at once what runs here. Touches no disk, as that may be what failed. */
  abandon(): void;
  /** After a failure: ends what runs without a grace and lets go of ports and data, so that this process can start a node again. */
  discard(): Promise<void>;
  /** After `discard`: whether a job has ignored its abort signal, and would run beside its own retry. */
  isBusy(): boolean;
  /** Whether nobody takes the log's last lines, so that the process cannot end by itself. */
  isLogStuck(): boolean;
};

/** Starts a node; resolves when its data is open and its API listens. Rejects with a PawlError that says what to do. */
export async function startNode(config: Config, options: NodeOptions): Promise<RunningNode> {
  checkLimits();
  checkAddressSpace();
  makePrivate(secretFilesOf(config), config.shell.account?.name);
  const { dataDir, id } = config.node;
  makeDataDir(dataDir, config.cluster.name, id);
  withholdDescriptors();
  const hold = await holdDirectory(dataDir);
  try {
    checkStandstill(dataDir);
    if (isClaimed(dataDir)) return await startHeld(config, options, hold);
    const data = someDataIn(dataDir);
    if (data !== undefined) throw quarantined(join(dataDir, "identity.json"), `the file is missing, although the directory has ${data}`);
    return await startHeld(config, { ...options, isTokenNew: false }, hold);
  } catch (error) {
    await hold.release();
    throw advisedFor(config, error);
  }
}

async function startHeld(config: Config, options: NodeOptions, hold: Hold): Promise<RunningNode> {
  const { system, isOfNodeAlone } = options;
  const logOutput = new LogOutput(options.logFd);
  const logger = options.logger ?? pino({ level: config.log.level, base: { node: config.node.id } }, logOutput.stream);
  const certificates = new CertificateWatch(config, system, logger, isSoleMember(config));
  const claim = claimIdentity(config.node.dataDir, config.cluster.name, config.node.id, config.cluster.join ? system.wallMs() : undefined);
  const admin = new AdminTokenWatch(config.auth.adminTokenFile, system, logger);
  clusterKeyFile(config.node.dataDir).read();
  const files = openOutputFiles({ folder: join(config.node.dataDir, "output"), maxBytes: config.worker.outputMib * MIB, system, logger });
  warnOfLosses(config, options, claim, files?.size ?? Infinity, logger);
  const outputs = new OutputStore(undefined, undefined, files, system);
  const executors = await executorsOf(config, options, logger);
  const vault = new Vault();
  const core = { ...(await coreOptions(config, claim, executors)), certificateEnd: certificates.end, isOfNodeAlone };
  const link = new CoreLink(begun(options.core ?? startThread("core"), core), system, logger);
  const investigate = investigator(link.outputSources(config.node.id), config.alerts, system);
  const runner = new Runner({
    executors: withBackupExecutor(executors, { config, system, backend: () => backend }), system: link.time.asSystem(), outputs, vault,
    investigate, slots: config.worker.slots, report: (batch) => link.results(batch), reportProgress: (report) => link.progress(report),
    saveCheckpoint: (...sent) => link.saveCheckpoint(...sent), storeSteps: (writes) => link.storeSteps(writes), logger, shard: 0,
  });
  link.serve(runner, outputs, vault);
  openExecutors(executors, link);
  const metrics = faceMetricsOf(config, options, { logOutput, certificates, executors, runner, files, outputs });
  const exposed = new ExposureWatch(() => exposures(config), system, logger);
  const watches = [metrics, certificates, exposed, admin];
  const backend: Backend = backendOf(config, link, executors, metrics, investigate);
  let api: Api | undefined;
  // Waited for below, when the API listens.
  link.opened.catch(() => undefined);
  try {
    api = await openApi(config, options, backend, admin, logger);
    options.door?.close();
    const apiAddress = options.listen === false ? "" : await api.listen();
    await link.opened;
    metrics.start();
    files?.start();
    void link.failed.then((error) => noteDamage(error, config.node.dataDir, system, logger));
    admin.begin(() => noteNewToken(backend, config.node.id, logger));
    certificates.begin((tls, end) => {
      api?.renew(tls);
      link.renew(tls, end);
    });
    logger.info({ api: apiAddress, incarnation: claim.incarnation, maxStateVersion: config.cluster.heldVersion }, "node started");
    const local = embeddedAccess(api, admin.own);
    const running = api;
    const end = async (how: "in_order" | "at_once"): Promise<void> => {
      await stopNode(how, running, link, runner, watches, logger, config.worker.graceMs, system);
      await files?.stop();
      if (how === "in_order") noteLeft(config, files?.size ?? 0);
      await hold.release();
      await logOutput.close(system);
    };
    const ends = { stop: () => end("in_order"), discard: () => end("at_once"), abandon: () => executors.forEach((each) => each.close?.()) };
    const probes = { isAnswering: () => link.isAnswering, isLogStuck: () => logOutput.isStuck, isBusy: () => runner.isBusy };
    return { apiAddress, ...local, failed: link.failed.then((error) => advisedFor(config, error)), ...probes, ...ends };
  } catch (error) {
    for (const watch of watches) watch.stop();
    await runner.close();
    await api?.close();
    await link.terminate();
    throw error;
  }
}

type MeasuredParts = {
  readonly logOutput: LogOutput; readonly certificates: CertificateWatch; readonly executors: ReadonlyMap<string, Executor>;
  readonly runner: Runner; readonly files: ReturnType<typeof openOutputFiles>; readonly outputs: OutputStore;
};

function faceMetricsOf(config: Config, { system, isOfNodeAlone }: NodeOptions, parts: MeasuredParts): FaceMetrics {
  const { logOutput, certificates, executors, runner, files, outputs } = parts;
  return new FaceMetrics(system, runner.lateness, config.node.dataDir, {
    droppedLogLines: () => logOutput.dropped,
    certificateExpiresAtMs: () => certificates.end?.expiresAtMs,
    warnings: () => [...exposureSamples(config), ["unused_certificate", Number(certificates.unused !== undefined)] as const],
    openCircuits: () => executors.get("http")?.restingCount?.() ?? 0,
    missedHeartbeats: () => runner.silenced,
    outputs: () => ({ keptBytes: files?.size ?? outputs.size, droppedBytes: files?.droppedBytes ?? 0 }), isOfNodeAlone,
  });
}

/** A full disk may refuse the note, which only costs the next start its warning. */
function noteLeft({ node, tls }: Config, outputBytes: number): void {
  orElse(() => noteStop(node.dataDir, { outputBytes, hasTls: tls !== undefined }), undefined);
}

/** A node can start without these files, and an operator may have deleted them on purpose (H8). */
function warnOfLosses({ node, auth, tls }: Config, options: NodeOptions, { left }: Claim, outputBytes: number, logger: Logger): void {
  const lostBytes = (left?.outputBytes ?? 0) - outputBytes;
  const warn = (file: string, what: string): void => logger.warn({ file }, what);
  if (lostBytes > 0) warn(join(node.dataDir, "output"), `${lostBytes} bytes of run output were deleted while the node was stopped`);
  if (left?.hasTls === true && tls === undefined) warn(join(node.dataDir, "tls"), "the certificates are gone, so this node has no TLS");
  if (options.isTokenNew === true) warn(auth.adminTokenFile, "the admin token's file was missing, so Pawl made a new token");
}

function begun(thread: Worker, options: CoreOptions): Worker {
  thread.postMessage(options);
  return thread;
}

function executorsOf(config: Config, { system, handlers }: NodeOptions, logger: Logger): ReturnType<typeof buildExecutors> {
  return buildExecutors({
    system,
    logger,
    handlers,
    httpAllow: config.http.allowAddresses,
    httpRefuse: config.http.refuseAddresses,
    httpCa: config.http.caFile === undefined ? undefined : readAuthorities(config.http.caFile),
    shellEnabled: config.shell.enabled,
    shellAccount: config.shell.account,
    container: config.container && { ...config.container, needsGuardian: true },
    email: config.email,
    inbox: config.inbox,
    dataDir: config.node.dataDir,
    plugins: config.plugins,
    baseDir: process.cwd(),
  });
}

const MIB = 1024 * 1024;

/** (N3) */
function noteDamage(error: unknown, dataDir: string, system: System, logger: Logger): void {
  if (!(error instanceof PawlError) || error.code !== "quarantined") return;
  try {
    writeStandstill(dataDir, { atMs: system.wallMs(), reason: error.message, by: "damage" });
  } catch (failure) {
    logger.error({ err: failure }, "can't mark the data directory as damaged: do not restart this node on it");
  }
}

async function coreOptions(config: Config, claim: Claim, executors: ReadonlyMap<string, Executor>): Promise<CoreOptions> {
  const [types, shellUser] = [offeredTypes(executors), executors.get("shell")?.shellUser];
  const diskScale = await freeSpaceOf(config.node.dataDir).then(scaleOf, () => 1);
  // By default, the log and LevelDB's buffers fit on a small disk too. The size of the log's files follows from `logMemoryBytes`.
  const logMaxMib = diskScale < 1 ? Math.ceil(diskScale * limits.logKeepDefaultMib) : Infinity;
  const fitted = (key: KeySpec, mib: number): number =>
    (config.listing?.given.some(({ name }) => name === key.path) === true ? mib : Math.min(mib, logMaxMib)) * MIB;
  const { incarnation, joined, joinedClusterId, isNew, contacts = [] } = claim;
  const published: MemberSettings = {
    sharesUser: config.shell.account === undefined,
    retentionDays: config.history.retentionDays,
    hidesAlertOutput: !config.alerts.includesOutput,
  };
  const listed = config.cluster.members.map(({ id, peer, api }) => ({ id, host: peer.host, port: peer.port, api }));
  return {
    node: config.node.id,
    incarnation,
    dataDir: config.node.dataDir,
    cluster: config.cluster.name,
    version,
    joining: joined,
    joinedClusterId,
    isNew,
    members: [...listed, ...contacts.filter(({ id }) => !listed.some((each) => each.id === id))],
    listen: config.peer,
    place: placeOf(config),
    tlsDir: config.tls === undefined ? undefined : dirname(config.tls.ca),
    tokenFile: config.auth.adminTokenFile,
    retentionDays: config.history.retentionDays,
    heldVersion: config.cluster.heldVersion,
    settings: config.listing,
    slots: config.worker.slots,
    tags: config.worker.tags,
    offer: { cpuMilli: 1_000 * config.worker.cpu, memoryMib: config.worker.memoryMb, types, bootId: bootId(), shellUser, ...published },
    jobRoom: config.storage.jobCapacity,
    writeBufferMaxBytes: (logMaxMib * MIB) / 2,
    logKeepBytes: fitted(keys.logKeepMib, config.storage.logKeepMib),
    logMemoryBytes: fitted(keys.logMemoryMib, config.storage.logMemoryMib),
  };
}

function placeOf({ node, cluster }: Config): CoreOptions["place"] {
  const own = cluster.members.find(({ id, isImplied }) => id === node.id && isImplied !== true);
  return own && { address: own.peer, api: own.api };
}

function backendOf(
  config: Config, link: CoreLink, executors: Awaited<ReturnType<typeof buildExecutors>>, metrics: FaceMetrics, investigate: Investigate,
): Backend {
  const { node: { id: self }, cluster: { name: clusterName } } = config;
  return link.backend({ executors, self, clusterName, version, investigate, faceMetrics: () => metrics.text() });
}

/** Who may write that file is admin: the audit log says when and where one became it. */
function noteNewToken(backend: Backend, node: string, logger: Logger): void {
  const change = { kind: "record", action: "cluster.admin_file", target: node, permission: "cluster:admin" } as const;
  backend.change(change, { principal: "admin", via: "file", route: "admin_token_file" }).catch((error: unknown) => {
    logger.warn({ err: error }, "can't record the new admin token in the audit log");
  });
}

async function openApi(
  config: Config, { system, isOfNodeAlone }: NodeOptions, backend: Backend, admin: AdminTokenWatch, logger: Logger,
): Promise<Api> {
  const material = config.tls === undefined ? undefined : loadTls(dirname(config.tls.ca));
  const inbox = config.inbox && new (await import("./worker/email/inbox.ts")).Inbox(config.inbox.folder);
  const api = await createApi({
    backend: inbox === undefined ? backend : { ...backend, inbox },
    token: admin.now()[0] as string,
    tokens: () => admin.now(),
    listen: config.api,
    tls: material,
    dashboard: config.dashboard,
    trustedProxies: config.trustedProxies,
    login: config.login,
    system,
    logger,
  });
  // By now all is loaded, and a large state mostly is not.
  if (isOfNodeAlone) letHeapGrow();
  expectDetachedBuffers();
  return api;
}

async function stopNode(
  how: "in_order" | "at_once", api: Api, link: CoreLink, runner: Runner, watches: readonly { stop(): void }[], logger: Logger,
  graceMs: number, system: System,
): Promise<void> {
  if (how === "in_order") {
    logger.info("stopping: handing over leadership, letting running work finish");
    const graceEndMs = system.monotonicMs() + graceMs;
    link.drain();
    await runner.drain(graceMs);
    await runner.giveBack();
    await link.stayWhileNeeded(graceEndMs - system.monotonicMs());
    link.leave();
  }
  await runner.close();
  await api.close();
  await link.stop();
  if (how === "at_once") await giveBackFreed();
  for (const watch of watches) watch.stop();
  logger.info("stopped");
}
