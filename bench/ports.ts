// Owns: which ports the nodes of measurements and tests listen on. Not those that the system gives out by itself: until a node listens,
// any connection of any program may get such a port for its own end.

import { createServer } from "node:net";

const FIRST = 10_000;
const COUNT = 20_000;
/** A process owns a block while it listens on the block's first port, so no other one takes a port whose node is down for a moment. */
const BLOCK = 50;

let nextBlock = (process.pid * 97) % (COUNT / BLOCK);
const owned: number[] = [];

/** Ports on which nobody listens now, other ones each time and in each process. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let tries = 0; ports.length < count; tries++) {
    if (tries === COUNT) throw new Error(`there are no ${count} free ports from ${FIRST} to ${FIRST + COUNT}; end what listens on them`);
    const port = owned.shift();
    if (port === undefined) await claimBlock();
    else if (await isFree(port)) ports.push(port);
  }
  return ports;
}

function claimBlock(): Promise<void> {
  const first = FIRST + nextBlock * BLOCK;
  nextBlock = (nextBlock + 1) % (COUNT / BLOCK);
  const server = createServer((socket) => socket.destroy());
  return new Promise((resolve) => {
    server.once("error", () => resolve());
    server.listen(first, "127.0.0.1", () => {
      server.unref();
      for (let port = first + 1; port < first + BLOCK; port++) owned.push(port);
      resolve();
    });
  });
}

function isFree(port: number): Promise<boolean> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
