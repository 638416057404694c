// Owns: the addresses of names that http jobs go to. They are the system's own answers (getaddrinfo), so that /etc/hosts, search domains
// and nsswitch hold. Which of them may be reached is guard.ts's business, the process apart is namehelper.ts.
// A call of getaddrinfo cannot be stopped, and takes a thread of the pool that LevelDB, files and the nodes' own links use as well.
// (N1) All who want a name at the same time share one look-up; none waits longer than limits.nameTimeoutMs.
// (N2) At most `ownMax` look-ups run in this process. When others wait for slow ones, a process apart is started, which takes all from then
//      on: names that hang stop nobody.
// (N3) A process apart in which too many hang is given up, and they with it; what others wait for is asked again.

import dns from "node:dns";
import type { LookupAddress, LookupAllOptions } from "node:dns";
import type { System, Timer } from "../../system.ts";
import { limits } from "../../limits.ts";
import { startNamesApart, type NamesApart, type Resolved, type Resolver } from "./namehelper.ts";

export type NamesOptions = {
  readonly system: System;
  readonly resolve: Resolver;
  readonly ownMax: number;
  /** `ready`: it answers from now on; `ended`: it will not answer any more. Without it all is done here. */
  readonly startApart?: ((ready: () => void, ended: () => void) => NamesApart) | undefined;
};

type Lookup = {
  readonly hostname: string;
  readonly options: LookupAllOptions;
  readonly waiting: Resolved[];
  timer: Timer | undefined;
  isSlow: boolean;
  isHere: boolean;
  apart: Apart | undefined;
};
type Apart = { names: NamesApart | undefined; isReady: boolean; hanging: number };

/** Of libuv's threads so many look names up at a time; the launcher starts enough of them to leave one for the links of the nodes. */
const OWN_MAX = 4;
const POOL_THREADS_DEFAULT = 4;

export function systemNames(system: System): NameResolver {
  const threads = Number(process.env["UV_THREADPOOL_SIZE"]) || POOL_THREADS_DEFAULT;
  const ownMax = Math.min(OWN_MAX, Math.floor((threads + 1) / 2));
  return new NameResolver({ system, resolve: dns.lookup, ownMax, startApart: startNamesApart });
}

export class NameResolver {
  private readonly options: NamesOptions;
  private readonly pending = new Map<string, Lookup>();
  /** Not begun yet, oldest first; some may be given up already. */
  private queue: Lookup[] = [];
  private ownCount = 0;
  /** Of those that run here. */
  private slowCount = 0;
  private apart: Apart | undefined;
  private idle: Timer | undefined;

  constructor(options: NamesOptions) {
    this.options = options;
  }

  readonly find: Resolver = (hostname, options, done) => {
    const same = this.pending.get(hostname);
    if (same !== undefined) return void same.waiting.push(done);
    if (this.pending.size >= limits.namesMax) {
      const full = new Error(`${hostname} was not looked up: ${limits.namesMax} other DNS lookups are in progress`);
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

  private findApart(lookup: Lookup, apart: Apart): void {
    lookup.apart = apart;
    apart.names?.find(lookup.hostname, lookup.options, (error, found) => {
      if (!this.isPending(lookup)) apart.hanging--;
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
      this.end(lookup, new Error(`the name ${hostname} was not resolved within ${limits.nameTimeoutMs / 1_000} s`), []);
      if (apart === undefined || apart !== this.apart || ++apart.hanging < limits.namesHangingMax) return;
      this.leaveApart();
      this.startApart();
    });
    lookup.isSlow = true;
    if (lookup.isHere) this.slowCount++;
    this.getHelp();
  }

  /** Not by itself when a process apart ends: where none can be started, that would go on without end. */
  private getHelp(): void {
    const isStuck = this.queue.length > 0 && (this.slowCount > 0 || this.queue[0]?.isSlow === true);
    if (isStuck && this.apart === undefined) this.startApart();
  }

  private startApart(): void {
    const { startApart } = this.options;
    if (startApart === undefined) return;
    const apart: Apart = { names: undefined, isReady: false, hanging: 0 };
    this.apart = apart;
    const ready = (): void => {
      apart.isReady = true;
      this.handOut();
    };
    const ended = (): void => {
      if (this.apart === apart) this.leaveApart();
    };
    try {
      apart.names = startApart(ready, ended);
    } catch {
      // A machine without memory for another process: the look-ups go on here.
      this.apart = undefined;
    }
  }

  /** (N3) */
  private leaveApart(): void {
    const { apart } = this;
    this.apart = undefined;
    apart?.names?.close();
    for (const lookup of this.pending.values()) if (lookup.apart !== undefined && lookup.apart === apart) this.queue.push(lookup);
    this.handOut();
  }
}
