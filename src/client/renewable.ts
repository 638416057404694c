// A transport whose connections can be replaced. Behind a load balancer, every kept connection may lead to the same silent member, and only
// a new one reaches another. Checks have connections of their own, so that they never wait behind calls.
// Connections are also replaced after a long quiet. Their own idle timers stand still while a serverless platform has frozen the process,
// and a router may have forgotten them meanwhile.

import { silenceLimits } from "../limits/silence.ts";
import type { System } from "../system.ts";
import { portableSystem } from "../system/portable.ts";

/** What this file needs of a transport. */
type Sender<Request, Response> = { send(request: Request): Promise<Response>; close(): Promise<void> };

export type Renewal = {
  /** Sends no more calls over the present connections. With `keepsChecked`, those that have just answered a check take their place. */
  renew(keepsChecked: boolean): void;
  /** When each address was last found silent, by the wall clock. All clients of a process share this. */
  readonly silences: Map<string, number>;
};

const processSilences = new Map<string, number>();

export function renewable<Request extends { readonly isCheck?: boolean | undefined }, Response>(
  open: () => Sender<Request, Response>,
  silences = processSilences,
  system: Pick<System, "wallMs"> = portableSystem,
): Sender<Request, Response> & { readonly renewal: Renewal } {
  type Pool = { readonly transport: Sender<Request, Response>; pending: number; isRetired: boolean; closing?: Promise<void> };
  const pools = new Set<Pool>();
  const newPool = (): Pool => {
    const pool = { transport: open(), pending: 0, isRetired: false };
    pools.add(pool);
    return pool;
  };
  let [calls, checks] = [newPool(), newPool()];
  let isClosed = false;
  const closeIfUnused = (pool: Pool): void => {
    if (!pool.isRetired || pool.pending > 0 || isClosed) return;
    const forget = (): void => void pools.delete(pool);
    pool.closing ??= pool.transport.close().then(forget, forget);
  };
  const retire = (pool: Pool): void => {
    pool.isRetired = true;
    closeIfUnused(pool);
  };
  const renew = (keepsChecked: boolean): void => {
    if (isClosed) return;
    retire(calls);
    if (!keepsChecked) retire(checks);
    [calls, checks] = [keepsChecked ? checks : newPool(), newPool()];
  };
  let usedAtMs = system.wallMs();
  // The end of a request counts too, because a response that came before a freeze says nothing about the time since.
  const noteUse = (): void => {
    const nowMs = system.wallMs();
    if (nowMs - usedAtMs >= silenceLimits.quietMaxMs) renew(false);
    usedAtMs = nowMs;
  };
  return {
    renewal: { renew, silences },
    async send(request) {
      noteUse();
      const pool = request.isCheck === true ? checks : calls;
      pool.pending++;
      try {
        return await pool.transport.send(request);
      } finally {
        pool.pending--;
        noteUse();
        closeIfUnused(pool);
      }
    },
    async close() {
      isClosed = true;
      await Promise.all([...pools].map((pool) => pool.closing ?? pool.transport.close()));
    },
  };
}
