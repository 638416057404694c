// Finds out which of the given addresses leads, because a follower adds two hops to every change. It never learns another address.

import { silenceLimits } from "../limits/silence.ts";
import { LEADER_HEADER } from "../protocol/stream.ts";
import type { System } from "../system.ts";
import type { Transport, TransportResponse } from "./transport.ts";

type SearchOptions = {
  readonly servers: readonly string[];
  readonly token: string;
  readonly transport: Transport;
  readonly system: System;
};

export class LeaderSearch {
  /** A new object for each find, so that a caller moves only once, and can leave that address like any other. */
  found: { readonly server: string } | undefined;
  private readonly options: SearchOptions;
  private readonly path: string;
  private followerResponses = 0;
  private searchedAtMs = Number.NEGATIVE_INFINITY;

  /** Every member answers a GET of `path` by itself. */
  constructor(options: SearchOptions, path: string) {
    this.options = options;
    this.path = path;
  }

  /** Only a follower's response names the leader. */
  heard(server: string, response: TransportResponse): void {
    const leader = response.header(LEADER_HEADER);
    if (leader === undefined || ++this.followerResponses < silenceLimits.followerResponsesMax) return;
    const nowMs = this.options.system.monotonicMs();
    if (nowMs - this.searchedAtMs < silenceLimits.leaderSearchEveryMs) return;
    [this.followerResponses, this.searchedAtMs] = [0, nowMs];
    for (const other of this.options.servers) if (other !== server) this.ask(other, leader).catch(() => undefined);
  }

  private async ask(server: string, leader: string): Promise<void> {
    const { transport, token, system } = this.options;
    const stop = new AbortController();
    const timer = system.after(silenceLimits.checkMs, () => stop.abort());
    try {
      const headers = { authorization: `Bearer ${token}` };
      const response = await transport.send({ server, method: "GET", path: this.path, headers, signal: stop.signal, isCheck: true });
      for await (const _ of response.body) stop.signal.throwIfAborted();
      if (response.header("pawl-node") === leader) this.found = { server };
    } finally {
      timer.cancel();
    }
  }
}
