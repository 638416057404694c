// Owns: which ports the nodes of `pawl dev` get: 7500 and up if they are free, else 7510 and up, and so on, else any.
// (P1) Nodes take a moment to bind their ports. So that two `pawl dev` never pick the same range meanwhile, each holds the last port of
//      its range for as long as it runs.

import { createServer, type AddressInfo, type Server } from "node:net";
import { PawlError, messageOf } from "../../base/errors.ts";

export type Ports = { readonly api: number; readonly peer: number };
export type ChosenPorts = {
  readonly ports: readonly Ports[];
  /** The API ports that it would have used, if one of them was taken. */
  readonly taken: readonly number[] | undefined;
  /** Lets another `pawl dev` have the range (P1). */
  release(): Promise<void>;
};
export type PortWishes = {
  readonly nodes: number;
  /** The first API port; no other will do. */
  readonly port?: number | undefined;
  /** The ports of the last run on the same data. */
  readonly before?: readonly Ports[] | undefined;
  /** The first port of each range to try. */
  readonly ranges?: readonly number[] | undefined;
};

const RANGE_SIZE = 10;
const RANGES = Array.from({ length: 10 }, (_, at) => 7_500 + RANGE_SIZE * at);
const ANY = 0;

/** Throws PawlError("config") if a port that can't be replaced is taken. */
export async function choosePorts({ nodes, port, before, ranges = RANGES }: PortWishes): Promise<ChosenPorts> {
  const from = (first: number): number[] => Array.from({ length: nodes }, (_, at) => (first === ANY ? ANY : first + at));
  // Data that was moved to a later range comes back to the first one. Ports outside the ranges may be known to somebody's scripts.
  const kept = before === undefined || ranges.includes(before[0]?.api ?? ANY) ? [] : [before.map(({ api }) => api)];
  const usual = [...kept, ...ranges.map(from), from(ANY)];
  const candidates = port === undefined ? usual : [from(port)];
  let failure: unknown;
  for (const wanted of candidates) {
    const [first = ANY] = wanted;
    // The claim comes first: to probe a range that is claimed could take a port just when its node wants it.
    const claims = port === undefined && ranges.includes(first) ? [first + RANGE_SIZE - 1] : [];
    const held = await listenOnAll([...claims, ...wanted]).catch((error: unknown) => {
      failure = error;
    });
    if (held === undefined) continue;
    const apis = held.slice(claims.length);
    const peers = await listenOnAll(before?.map(({ peer }) => peer) ?? from(ANY)).catch(async (error: unknown) => {
      await closeAll(held);
      const need = "the nodes in this folder need that port to reach each other; free the port, or use another folder";
      throw new PawlError("config", `--data-dir: ${messageOf(error)}; ${need}`, { cause: error });
    });
    const ports = peers.map((peer, at) => ({ api: portOf(apis[at] as Server), peer: portOf(peer) }));
    await closeAll([...apis, ...peers]);
    return { ports, taken: failure === undefined ? undefined : candidates[0], release: () => closeAll(held.slice(0, claims.length)) };
  }
  throw new PawlError("config", `--port: ${messageOf(failure)}; choose another one`, { cause: failure });
}

/** All or none. They are held together so that no two are the same. */
async function listenOnAll(ports: readonly number[]): Promise<Server[]> {
  const servers: Server[] = [];
  try {
    for (const port of ports) servers.push(await listenOn(port));
    return servers;
  } catch (error) {
    await closeAll(servers);
    throw error;
  }
}

function listenOn(port: number): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.on("error", (error) => reject(new Error(`127.0.0.1:${port} cannot be used (${error.message})`, { cause: error })));
    server.listen(port, "127.0.0.1", () => resolve(server.unref()));
  });
}

async function closeAll(servers: readonly Server[]): Promise<void> {
  await Promise.all(servers.map((server) => new Promise((done) => server.close(done))));
}

function portOf(server: Server): number {
  return (server.address() as AddressInfo).port;
}
