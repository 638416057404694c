// Picks ports for `pawl dev`. It tries the range that starts at 7500, then 7510, and so on. As a last resort, it takes any free ports.
// (P1) Nodes take a moment to bind their ports, so two instances of `pawl dev` could pick the same range. To prevent that, each instance
//      claims its range by listening on the range's last port for as long as it runs.
// (P2) Any program may be given an ephemeral port during that moment, so "any free port" comes from a claimed block below that range.

import { randomBytes } from "node:crypto";
import { createServer, type AddressInfo, type Server } from "node:net";
import { PawlError, messageOf } from "../../base/errors.ts";

export type Ports = { readonly api: number; readonly peer: number };
export type ChosenPorts = {
  readonly ports: readonly Ports[];
  /** The preferred API ports. Set only if one of them was in use. */
  readonly taken: readonly number[] | undefined;
  /** Frees the claims for another `pawl dev` (P1, P2). */
  release(): Promise<void>;
};
export type PortOptions = {
  readonly nodes: number;
  /** If set, the first node must use this API port, with no fallback. */
  readonly port?: number | undefined;
  /** The ports that `pawl dev` last used with this data folder. */
  readonly before?: readonly Ports[] | undefined;
  /** The first port of each range to try. */
  readonly ranges?: readonly number[] | undefined;
};
type Block = { readonly claim: readonly Server[]; readonly spare: readonly number[] };

const RANGE_SIZE = 10;
const RANGES = Array.from({ length: 10 }, (_, at) => 7_500 + RANGE_SIZE * at);
const ANY = 0;
const BLOCKS_FROM = 10_000;
export const BLOCK_SIZE = 50;
const BLOCK_COUNT = 400;

/** Throws a "config" error if a required port is in use. */
export async function choosePorts(options: PortOptions): Promise<ChosenPorts> {
  const { nodes, port = ANY, before = [] } = options;
  const required = [port, port + nodes - 1, ...before.flatMap(({ api, peer }) => [api, peer])];
  const { claim, spare } = await claimBlock(2 * nodes, required);
  try {
    const chosen = await chooseWith(spare, options);
    return { ...chosen, release: async () => void (await Promise.all([chosen.release(), closeAll(claim)])) };
  } catch (error) {
    await closeAll(claim);
    throw error;
  }
}

/** Claims a block by its first port (P2). The choice is random, to avoid the peer ports of a data folder that isn't in use now. */
export async function claimBlock(count: number, required: readonly number[]): Promise<Block> {
  for (let tries = 0; tries < BLOCK_COUNT; tries++) {
    const block = BLOCKS_FROM + BLOCK_SIZE * randomBelow(BLOCK_COUNT);
    if (required.some((port) => port >= block && port < block + BLOCK_SIZE)) continue;
    const first = block + 1 + randomBelow(BLOCK_SIZE - count);
    const spare = Array.from({ length: count }, (_, at) => first + at);
    const held = await listenOnAll([block, ...spare]).catch(() => undefined);
    if (held === undefined) continue;
    await closeAll(held.slice(1));
    return { claim: held.slice(0, 1), spare };
  }
  return { claim: [], spare: Array.from({ length: count }, () => ANY) };
}

function randomBelow(bound: number): number {
  return randomBytes(2).readUInt16BE() % bound;
}

async function chooseWith(spare: readonly number[], { nodes, port, before, ranges = RANGES }: PortOptions): Promise<ChosenPorts> {
  const from = (first: number): number[] => (first === ANY ? spare.slice(nodes) : Array.from({ length: nodes }, (_, at) => first + at));
  // If the previous ports were custom, try them first, since scripts may rely on them. Otherwise start from the first range.
  const kept = before === undefined || ranges.includes(before[0]?.api ?? ANY) ? [] : [before.map(({ api }) => api)];
  const usual = [...kept, ...ranges.map(from), from(ANY)];
  const candidates = port === undefined ? usual : [from(port)];
  let failure: unknown;
  for (const wanted of candidates) {
    const [first = ANY] = wanted;
    // Claim the range before testing its ports. The test briefly binds each port, which could block another instance's node.
    const claims = port === undefined && ranges.includes(first) ? [first + RANGE_SIZE - 1] : [];
    const held = await listenOnAll([...claims, ...wanted]).catch((error: unknown) => {
      failure = error;
    });
    if (held === undefined) continue;
    const apis = held.slice(claims.length);
    const peers = await listenOnAll(before?.map(({ peer }) => peer) ?? spare.slice(0, nodes)).catch(async (error: unknown) => {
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

/** Binds all the ports or none. Holding them at the same time guarantees that they are distinct. */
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
