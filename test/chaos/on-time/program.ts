// One process of the TypeScript application: `program.ts enqueue|work TYPE`. It uses the job library with its defaults, takes orders on
// its standard input, and reports on its standard output. program.py does the same in Python.

import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";
import { connect, defineJob } from "pawl/jobs";
import type { Order, Report } from "./application.ts";

const [role, type = ""] = process.argv.slice(2);
let isBroken = false;

function report(line: Report): void {
  console.log(JSON.stringify(line));
}

const job = defineJob(type, {
  async run({ number, takesMs }: { number: number; takesMs: number }) {
    if (isBroken) throw new Error("wrong database password");
    report({ kind: "started", number, atMs: Date.now() });
    await pause(takesMs);
  },
});
const pawl = connect();

async function obey(order: Order): Promise<void> {
  if (order.kind === "break") {
    isBroken = true;
    return report({ kind: "broken" });
  }
  const { number, takesMs, isAtMostOnce } = order;
  try {
    const { id } = await pawl.enqueue(job, { number, takesMs }, isAtMostOnce ? { delivery: "at_most_once" } : {});
    report({ kind: "returned", number, atMs: Date.now(), jobId: id });
  } catch (error) {
    report({ kind: "returned", number, atMs: Date.now(), error: String(error) });
  }
}

createInterface({ input: process.stdin })
  .on("line", (line) => void obey(JSON.parse(line) as Order))
  .on("close", () => process.exit(0));
if (role === "work") await pawl.work([job]);
