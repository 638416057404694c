// Starts a node again in the same process, since LevelDB can't continue after a failed write. `pawl start` does that after a full disk, and
// leaves other failures to its service manager. An embedded node has none.
// (F1) No in-memory state of the failed node is reused, and none of its handlers runs beside the next node.

import { doorOf, type Door } from "../api/http/startup-server.ts";
import { backoffMs } from "../base/backoff.ts";
import { messageOf, PawlError } from "../base/errors.ts";
import { freeSpaceOf, scaleOf, shortageOf, unlimitedSpace, type FreeSpace } from "../base/freespace.ts";
import { pause } from "../base/pause.ts";
import { diskReserve, limits } from "../limits.ts";
import { serviceLimits } from "../limits/services.ts";
import type { RunningNode } from "../node.ts";
import type { System } from "../system.ts";
import { Readable } from "node:stream";
import { problemOf } from "../api/problem.ts";
import { createClient, type Transport, type TransportRequest, type TransportResponse } from "../client/index.ts";
import type { Config } from "../config/config.ts";

export type Life = Omit<RunningNode, "client" | "transport">;

export type RestartParts<T extends Life = Life> = {
  readonly system: System;
  readonly after: "full_disk" | "any_failure";
  readonly freeSpace: () => Promise<FreeSpace>;
  readonly start: (placeholder: Door | undefined) => Promise<T>;
  /** Starts a placeholder server that responds while the node is down. */
  readonly openDoor: (refusal: PawlError) => Promise<Door | undefined>;
  readonly complain: (error: PawlError) => void;
};

/** Why no node is running. */
type Outage = { readonly cause: unknown; readonly refusal: PawlError; readonly isDiskFull: boolean };

/** The share of the disk reserve that must be free before restarting. It doubles each time a restart runs out of space. */
const FIRST_SHARE = 1 / 8;
// These match messages, because LevelDB doesn't report error codes.
const NO_SPACE = /ENOSPC|No space left on device/;
const OTHER_SHORTAGE = /\b(?:EIO|EDQUOT|EMFILE|ENFILE|ENOMEM)\b|Input\/output error|quota exceeded|Too many open files/;

/** Returns a "disk is full" error if `error` was caused by a full disk. Quota errors are excluded, as free space says nothing of them. */
export async function fullDiskError(error: unknown, freeSpace: RestartParts["freeSpace"]): Promise<PawlError | undefined> {
  const shortage = NO_SPACE.test(messageOf(error)) ? await shortageNow(freeSpace, 1) : undefined;
  return shortage === undefined ? undefined : new PawlError("io", `the data directory's disk is full (${shortage})`, { cause: error });
}

async function shortageNow(freeSpace: RestartParts["freeSpace"], share: number): Promise<string | undefined> {
  const free = await freeSpace().catch(() => unlimitedSpace);
  return shortageOf(free, diskReserve, share * scaleOf(free));
}

/** Until a node has started once, an unknown error is more likely a mistake in its setup. */
function mayPass(error: unknown, hasStarted: boolean): boolean {
  const code = error instanceof PawlError ? error.code : undefined;
  if (code === "quarantined" || code === "too_new") return false;
  if (NO_SPACE.test(messageOf(error)) || OTHER_SHORTAGE.test(messageOf(error))) return true;
  return hasStarted && (code !== "config" || /EADDRINUSE|EADDRNOTAVAIL/.test(messageOf(error)));
}

/** Wraps a running node so that it restarts after each full-disk failure. */
export function outlastingFullDisks(first: Life, parts: RestartParts): Omit<Life, "discard" | "isBusy"> {
  const restarter = new Restarter(parts, first);
  return {
    apiAddress: first.apiAddress,
    failed: restarter.lastFailure(),
    stop: () => restarter.stop(),
    abandon: () => restarter.current?.abandon(),
    isAnswering: () => restarter.current?.isAnswering() ?? true,
    isLogStuck: () => (restarter.current ?? first).isLogStuck(),
  };
}

export class Restarter<T extends Life> {
  /** Undefined between two nodes. */
  current: T | undefined;
  /** Set from a failure until the next node has started. */
  outage: Outage | undefined;
  private readonly parts: RestartParts<T>;
  private readonly stopping = new AbortController();
  private restart: Promise<void> | undefined;
  private startedAtMs: number | undefined;
  private retries = 0;

  constructor(parts: RestartParts<T>, first?: T) {
    this.parts = parts;
    this.current = first;
  }

  /** Starts the first node, and waits for its disk if needed. */
  async start(): Promise<void> {
    await this.tryStart(undefined);
    await this.untilStarted();
  }

  /** Waits for a failure that a restart can't fix, and returns the error. */
  async lastFailure(): Promise<unknown> {
    try {
      while (this.current !== undefined) await (this.restart = this.replace(this.current, await this.current.failed));
    } catch (error) {
      return error;
    }
    return new Promise(() => undefined);
  }

  async stop(): Promise<void> {
    this.stopping.abort();
    // `lastFailure` reports the error.
    await this.restart?.catch(() => undefined);
    if (this.outage === undefined) await this.current?.stop();
  }

  private get isStopping(): boolean {
    return this.stopping.signal.aborted;
  }

  private async replace(failed: T, error: unknown): Promise<void> {
    if (this.isStopping) throw error;
    const { system } = this.parts;
    const { cause } = await this.noteOutage(error);
    if (system.monotonicMs() - (this.startedAtMs ?? 0) > serviceLimits.restartMaxMs) this.retries = 0;
    // Give in-flight requests time to report that their outcome is unknown.
    await pause(system, limits.lastAnswersMs);
    failed.abandon();
    await this.discard(failed, cause);
    await this.untilStarted();
  }

  /** Throws the error if no restart follows it. */
  private async noteOutage(error: unknown): Promise<Outage> {
    const { after, freeSpace, complain } = this.parts;
    const full = await fullDiskError(error, freeSpace);
    if (full === undefined && !(after === "any_failure" && mayPass(error, this.startedAtMs !== undefined))) throw error;
    const cause = full ?? error;
    const when = full === undefined ? "" : " when you free some space";
    const refusal = new PawlError("unavailable", `${withoutAdvice(cause)}. This node restarts automatically${when}`);
    const isDiskFull = full !== undefined;
    if (this.outage?.isDiskFull !== isDiskFull) complain(refusal);
    return (this.outage = { cause, refusal, isDiskFull });
  }

  /** Releases the failed node (F1). If that times out, only the end of the process helps. */
  private async discard(failed: T, cause: unknown): Promise<void> {
    const { system, after } = this.parts;
    const patienceMs = after === "any_failure" ? serviceLimits.discardMaxMs : 0;
    const untilMs = system.monotonicMs() + patienceMs;
    await new Promise<void>((resolve, reject) => {
      const timer = system.after(Math.max(limits.stopMaxMs, patienceMs), () => reject(cause));
      failed
        .discard()
        .finally(() => timer.cancel())
        .then(resolve, reject);
    });
    this.current = undefined;
    while (failed.isBusy()) {
      if (system.monotonicMs() >= untilMs) throw new PawlError("io", "forced to exit: a job ignored its abort signal");
      if (this.isStopping) return;
      await pause(system, serviceLimits.restartMinMs, this.stopping.signal);
    }
  }

  private async untilStarted(): Promise<void> {
    const { system, openDoor } = this.parts;
    for (let share = FIRST_SHARE; this.outage !== undefined; share = Math.min(1, 2 * share)) {
      const placeholder = await openDoor(this.outage.refusal);
      if (this.outage.isDiskFull) await this.untilFree(share);
      else await pause(system, backoffMs(this.retries++, serviceLimits.restartMinMs, serviceLimits.restartMaxMs), this.stopping.signal);
      if (this.isStopping) return placeholder?.close();
      await this.tryStart(placeholder);
    }
  }

  private async tryStart(placeholder: Door | undefined): Promise<void> {
    try {
      this.current = await this.parts.start(placeholder);
      this.startedAtMs = this.parts.system.monotonicMs();
      this.outage = undefined;
    } catch (error) {
      placeholder?.close();
      await this.noteOutage(error);
    }
  }

  private async untilFree(share: number): Promise<void> {
    do await pause(this.parts.system, limits.diskCheckMs, this.stopping.signal);
    while (!this.isStopping && (await shortageNow(this.parts.freeSpace, share)) !== undefined);
  }
}

/** Drops a stack trace, and the advice to restart the node by hand. */
function withoutAdvice(error: unknown): string {
  return messageOf(error).replace(/(?:\n|[;.] [Cc]heck ).*/s, "");
}

// An embedded node that starts again after a failure, behind one client, transport and address.

type RestartingParts = {
  readonly system: System;
  readonly listens: boolean;
  readonly start: (config: Config, placeholder: Door | undefined) => Promise<RunningNode>;
  readonly report: (message: string) => void;
};

type RestartingNode = Pick<RunningNode, "client" | "transport" | "apiAddress" | "failed" | "stop">;

export async function startRestarting(given: Config, { system, listens, start, report }: RestartingParts): Promise<RestartingNode> {
  let config = given;
  const restarter: Restarter<RunningNode> = new Restarter({
    system,
    after: "any_failure",
    freeSpace: () => freeSpaceOf(config.node.dataDir),
    openDoor: async (refusal) => (listens ? doorOf(config, refusal) : undefined),
    complain: ({ message }) => report(message),
    start: async (placeholder) => {
      const node = await start(config, placeholder);
      if (restarter.outage !== undefined) report("the embedded node has restarted");
      return node;
    },
  });
  await restarter.start();
  const { apiAddress } = restarter.current as RunningNode;
  if (listens && config.api.port === 0) config = { ...config, api: { ...config.api, port: Number(new URL(apiAddress).port) } };
  let ended: PawlError | undefined;
  const failed = restarter.lastFailure();
  void failed.then((reason) => (ended = new PawlError("unavailable", `this node has stopped permanently: ${messageOf(reason)}`)));
  const transport: Transport = {
    send: async (request) => {
      const refusal = ended ?? (restarter.outage && refusalOf(restarter.outage, request));
      return refusal === undefined ? (restarter.current as RunningNode).transport.send(request) : responseOf(refusal, request);
    },
    close: async () => undefined,
  };
  const stop = async (): Promise<void> => {
    await restarter.stop();
    ended ??= new PawlError("unavailable", "this node has stopped");
  };
  // Each node's transport adds its own token.
  return { client: createClient({ transport, server: "http://embedded", token: "embedded" }), transport, apiAddress, failed, stop };
}

/** Clients retry `unavailable`, which suits workers and waits. A new job is refused at once, as it is on a disk that is nearly full. */
function refusalOf({ refusal, isDiskFull }: Outage, { method, path }: TransportRequest): PawlError {
  const addsJobs = method === "POST" && /^\/api\/v1\/jobs(?:\/batch)?(?:\?|$)/.test(path);
  return isDiskFull && addsJobs ? new PawlError("disk_full", refusal.message) : refusal;
}

function responseOf(refusal: PawlError, { method }: TransportRequest): TransportResponse {
  const { problem } = problemOf(refusal, method !== "GET");
  return {
    status: problem.status,
    header: (name) => (name === "content-type" ? "application/problem+json" : undefined),
    body: Readable.from([Buffer.from(JSON.stringify(problem))]),
  };
}
