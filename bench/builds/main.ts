// `npm run bench:builds`: compares this checkout with another built one. test/README.md lists the rows and options.

import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { orderLoads } from "../peers/application/order-rows.ts";
import { known, positive, refuse, taskArguments } from "../taskarguments.ts";
import { compareCosts } from "./costs.ts";
import { compareFailovers } from "./failover.ts";
import { costRows } from "./rows.ts";
import { ratioTable } from "./table.ts";

const { values, positionals } = taskArguments(
  { against: { type: "string" }, nodes: { type: "string" }, jobs: { type: "string" }, rounds: { type: "string" } },
  [...Object.keys(costRows), "failover"],
);
const against = resolve(values.against ?? refuse("--against needs the folder of another built checkout"));
if (!existsSync(join(against, "dist", "index.js"))) refuse(`--against: no built Pawl in ${against}`);
if (process.platform !== "linux") refuse("this comparison reads /proc, so it needs Linux");
if (values.nodes !== undefined) known("--nodes", values.nodes, ["1", "3"]);
const [jobs, rounds] = (["jobs", "rounds"] as const).map((name) => (values[name] ? positive(`--${name}`, values[name]) : undefined));
const builds = [join(import.meta.dirname, "..", ".."), against];
// Exiting, unlike dying of the signal, removes the nodes' folders.
process.on("SIGINT", () => process.exit(130));
process.on("SIGTERM", () => process.exit(143));

for (const name of positionals.length > 0 ? positionals : Object.keys(orderLoads)) {
  const usual = costRows[name];
  if (usual === undefined) {
    process.stdout.write("\nfailover: kill -9 of an idle leader, in turns\n");
    process.stdout.write(ratioTable(await compareFailovers({ builds, rounds: rounds ?? 15 }), "median"));
    continue;
  }
  const row = { ...usual, jobs: jobs ?? usual.jobs };
  for (const nodes of ([1, 3] as const).filter((count) => count === Number(values.nodes ?? count))) {
    process.stdout.write(`\n${name}: ${row.about}; ${nodes === 1 ? "one node" : "three nodes"}; ${row.jobs} jobs a round\n`);
    process.stdout.write(ratioTable(await compareCosts(row, { builds, nodes, rounds: rounds ?? 3 }), "mean"));
  }
}
