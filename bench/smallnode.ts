// The single executable on a small machine. Only curl talks to it, since a second Node.js would take much of the memory.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { WORK } from "./cluster.ts";
import type { SmallMachine } from "./smallmachine.ts";

export const API = "http://127.0.0.1:7500";
export const executable = process.env["PAWL_TEST_EXECUTABLE"] || join(import.meta.dirname, "..", "dist.binary", "pawl");

/** Those of docs/edge.md, and what shell, HTTP and handler jobs need. */
const SETTINGS = `
node = { id = "gate-1", data_dir = "/mnt/data" }
cluster.name = "gate-1"
worker = { slots = 10, output_mib = 64 }
history.retention_days = 7
shell.enabled = true
http.allow_addresses = ["127.0.0.1/32"]
plugins = [{ type = "${WORK}", module = "${join(import.meta.dirname, "work.mjs")}" }]
`;

/** Resolves when the node is ready, with how many milliseconds that took. Its log stays off the disk. */
export async function startNode(machine: SmallMachine, variables = ""): Promise<number> {
  writeFileSync(join(machine.shared, "pawl.toml"), SETTINGS, { mode: 0o600 });
  const sinceMs = performance.now();
  await machine.run(`
    ${variables} ./pawl start --config "$SHARED/pawl.toml" > "$SHARED/log" 2>&1 &
    echo $! > /run/pid
    # Starting curl again and again would slow the node down.
    until grep -q 'node started' "$SHARED/log" && curl -sf ${API}/readyz; do
      kill -0 $! || { cat "$SHARED/log"; exit 1; }
      sleep 0.25
    done`);
  return performance.now() - sinceMs;
}

export function request(machine: SmallMachine, path: string, flags = ""): Promise<string> {
  const curl = `curl -sS --fail-with-body -H "Authorization: Bearer $(cat data/admin.token)" ${flags} '${API}${path}'`;
  return machine.run(`${curl} || { tail "$SHARED/log"; exit 1; }`);
}

let batches = 0;

/** Submits jobs, one on each line. */
export async function submit(machine: SmallMachine, lines: string | Uint8Array): Promise<void> {
  // Each batch has its own file, because the machine caches the host's files.
  const file = join(machine.shared, `batch-${++batches}`);
  writeFileSync(file, lines);
  const reply = await request(machine, "/api/v1/jobs/batch?results=errors", `-X POST -H 'Content-Type: application/x-ndjson' -T '${file}'`);
  if (reply.includes('"error"') || !reply.includes('"done":true')) throw new Error(`jobs were refused: ${reply.slice(0, 500)}`);
}
