// The handler that Pawl's nodes run in the comparison. Like the peers' handlers, it notes how late it was called.
// Connect to <pid>.sock in the folder BENCH_NOTES to get what it has noted since the last time (`Noted` in tally.ts).
// It is JavaScript because Node would load its TypeScript compiler into every node, which would count as the node's memory.

import { createServer } from "node:net";
import { join } from "node:path";

const latenessMs = [];

export const handled = { type: "handled", run: async ({ scheduledAtMs }) => void latenessMs.push(Math.max(0, Date.now() - scheduledAtMs)) };

createServer((socket) => socket.end(JSON.stringify({ latenessMs: latenessMs.splice(0) })))
  .listen(join(process.env.BENCH_NOTES, `${process.pid}.sock`))
  .unref();
