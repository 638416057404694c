// Resolves host names for http jobs with getaddrinfo, so /etc/hosts, search domains and nsswitch apply. Such a call can't be cancelled, and
// it occupies a thread in the pool shared with LevelDB, file I/O and peer links.
// (N1) Concurrent requests for a name share one lookup, and none waits longer than limits.nameTimeoutMs.
// (N2) At most `ownMax` lookups run in this process. When slow ones hold up the queue, a helper process takes over all lookups.
// (N3) A helper with too many hung lookups is killed, and lookups that still have callers are retried.

import dns from "node:dns";
import type { LookupAddress, LookupAllOptions } from "node:dns";
import type { System, Timer } from "../../system.ts";
import { limits } from "../../limits.ts";
import { startDnsHelper, type DnsHelper, type ResolveCallback, type Resolver } from "./namehelper.ts";

/** The lookup got no answer in time, or wasn't made because so many others are waiting for one. */
export class SlowLookupError extends Error {}

export type NameResolverOptions = {
  readonly system: System;
  readonly resolve: Resolver;
  readonly ownMax: number;
  /** Starts a helper process, calling `ready` when it is up and `ended` when it exits. If absent, all lookups run in-process. */
  readonly startApart?: ((ready: () => void, ended: () => void) => DnsHelper) | undefined;
};

type Lookup = {
  readonly hostname: string;
  readonly options: LookupAllOptions;
  readonly waiting: ResolveCallback[];
  timer: Timer | undefined;
  isSlow: boolean;
  isHere: boolean;
  apart: Helper | undefined;
};
type Helper = { names: DnsHelper | undefined; isReady: boolean; hanging: number };

/** Lookups use at most this many libuv threads at once. The launcher sizes the pool so that one stays free for peer links. */
const IN_PROCESS_MAX = 4;
const POOL_THREADS_DEFAULT = 4;

export function systemNames(system: System): NameResolver {
  const threads = Number(process.env["UV_THREADPOOL_SIZE"]) || POOL_THREADS_DEFAULT;
  const ownMax = Math.min(IN_PROCESS_MAX, Math.floor((threads + 1) / 2));
  return new NameResolver({ system, resolve: dns.lookup, ownMax, startApart: startDnsHelper });
}

export class NameResolver {
  private readonly options: NameResolverOptions;
  private readonly pending = new Map<string, Lookup>();
  /** Lookups that haven't started, oldest first. Some may already have timed out. */
  private queue: Lookup[] = [];
  private ownCount = 0;
  /** The number of slow lookups running in this process. */
  private slowCount = 0;
  private apart: Helper | undefined;
  private idle: Timer | undefined;

  constructor(options: NameResolverOptions) {
    this.options = options;
  }

  readonly find: Resolver = (hostname, options, done) => {
    const same = this.pending.get(hostname);
    if (same !== undefined) return void same.waiting.push(done);
    if (this.pending.size >= limits.namesMax) {
      const full = new SlowLookupError(`${hostname} was not looked up: ${limits.namesMax} other DNS lookups are in progress`);
      return queueMicrotask(() => done(full, []));
    }
    this.idle?.cancel();
    const lookup: Lookup = { hostname, options, waiting: [done], timer: undefined, isSlow: false, isHere: false, apart: undefined };
    lookup.timer = this.options.system.after(limits.nameSlowMs, () => this.becomeSlow(lookup));
    this.pending.set(hostname, lookup);
    this.queue.push(lookup);
    this.handOut();
    this.getHelp();
  };

  close(): void {
    this.idle?.cancel();
    this.apart?.names?.close();
    this.apart = undefined;
    for (const lookup of this.pending.values()) this.end(lookup, new Error("the node is stopping"), []);
  }

  private handOut(): void {
    while (this.queue.length > 0 && (this.apart?.isReady === true || this.ownCount < this.options.ownMax)) {
      const lookup = this.queue.shift() as Lookup;
      if (!this.isPending(lookup)) continue;
      if (this.apart?.isReady === true) this.findApart(lookup, this.apart);
      else this.findHere(lookup);
    }
  }

  private findHere(lookup: Lookup): void {
    this.ownCount++;
    lookup.isHere = true;
    if (lookup.isSlow) this.slowCount++;
    this.options.resolve(lookup.hostname, lookup.options, (error, found) => {
      this.ownCount--;
      if (lookup.isSlow) this.slowCount--;
      this.end(lookup, error, found);
      this.handOut();
    });
  }

  private findApart(lookup: Lookup, helper: Helper): void {
    lookup.apart = helper;
    helper.names?.find(lookup.hostname, lookup.options, (error, found) => {
      if (!this.isPending(lookup)) helper.hanging--;
      this.end(lookup, error, found);
    });
  }

  private isPending(lookup: Lookup): boolean {
    return this.pending.get(lookup.hostname) === lookup;
  }

  private end(lookup: Lookup, error: Error | null, found: readonly LookupAddress[]): void {
    if (!this.isPending(lookup)) return;
    this.pending.delete(lookup.hostname);
    lookup.timer?.cancel();
    if (this.pending.size === 0 && this.apart !== undefined) {
      this.idle = this.options.system.after(limits.nameHelperIdleMs, () => this.leaveApart());
    }
    for (const done of lookup.waiting) done(error, found);
  }

  private becomeSlow(lookup: Lookup): void {
    const { system } = this.options;
    lookup.timer = system.after(limits.nameTimeoutMs - limits.nameSlowMs, () => {
      const { hostname, apart } = lookup;
      this.end(lookup, new SlowLookupError(`the name ${hostname} was not resolved within ${limits.nameTimeoutMs / 1_000} s`), []);
      if (apart === undefined || apart !== this.apart || ++apart.hanging < limits.namesHangingMax) return;
      this.leaveApart();
      this.startApart();
    });
    lookup.isSlow = true;
    if (lookup.isHere) this.slowCount++;
    this.getHelp();
  }

  /** Starts a helper if the queue is stuck. Don't call this when a helper exits, or a broken helper would be restarted forever. */
  private getHelp(): void {
    const isStuck = this.queue.length > 0 && (this.slowCount > 0 || this.queue[0]?.isSlow === true);
    if (isStuck && this.apart === undefined) this.startApart();
  }

  private startApart(): void {
    const { startApart } = this.options;
    if (startApart === undefined) return;
    const helper: Helper = { names: undefined, isReady: false, hanging: 0 };
    this.apart = helper;
    const ready = (): void => {
      helper.isReady = true;
      this.handOut();
    };
    const ended = (): void => {
      if (this.apart === helper) this.leaveApart();
    };
    try {
      helper.names = startApart(ready, ended);
    } catch {
      // There isn't enough memory to start a helper process, so keep doing lookups in this process.
      this.apart = undefined;
    }
  }

  /** Kills the helper and requeues its pending lookups (N3). */
  private leaveApart(): void {
    const { apart } = this;
    this.apart = undefined;
    apart?.names?.close();
    for (const lookup of this.pending.values()) if (lookup.apart !== undefined && lookup.apart === apart) this.queue.push(lookup);
    this.handOut();
  }
}
