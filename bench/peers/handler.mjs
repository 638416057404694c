// The handler that Pawl's nodes run in the comparison. Like the other schedulers' handlers, it records how late it was called. Connect to
// <pid>.sock in the BENCH_NOTES folder to collect the samples since the last read (`Noted` in tally.ts). Written in JavaScript because
// loading Node's TypeScript compiler would inflate each node's memory use.

import { createServer } from "node:net";
import { join } from "node:path";

const latenessMs = [];

export const handled = { type: "handled", run: async ({ scheduledAtMs }) => void latenessMs.push(Math.max(0, Date.now() - scheduledAtMs)) };

createServer((socket) => socket.end(JSON.stringify({ latenessMs: latenessMs.splice(0) })))
  .listen(join(process.env.BENCH_NOTES, `${process.pid}.sock`))
  .unref();
