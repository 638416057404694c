// Measures the longest turn of a node's two threads, in processor time, while one caller sends the costliest inputs that we know.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { BenchCluster, type BenchNode } from "./cluster.ts";
import { costlyInputs, type Send } from "./costly-inputs.ts";
import { say, type Figure, type Scale } from "./figure.ts";

const AIMS_MS = { core: 50, main: 100 };
/** Lets the node finish what the requests left to do. */
const SETTLE_MS = 300;

export async function benchTurns(scale: Scale): Promise<Figure[]> {
  const folder = mkdtempSync(join(tmpdir(), "pawl-turns-"));
  const file = join(folder, "turns");
  // No job of these types ever runs.
  const types = { PAWL_SHELL_ENABLED: "true", PAWL_EMAIL_URL: "smtp://127.0.0.1:1", PAWL_EMAIL_FROM: "pawl@example.invalid" };
  const env = { ...types, NODE_OPTIONS: `--import=${import.meta.resolve("./turn-watch.mjs")}`, PAWL_BENCH_TURNS: file };
  const cluster = await BenchCluster.start({ nodes: 1, env });
  try {
    const send = senderTo(cluster.nodes[0] as BenchNode, cluster.token);
    const figures: Figure[] = [];
    for (const [name, input] of Object.entries(costlyInputs)) {
      await wait(SETTLE_MS);
      writeFileSync(file, "");
      const accepted = await input(send, scale === "full" ? 60 : 1);
      await wait(SETTLE_MS);
      const turns = readFileSync(file, "utf8").split("\n");
      const own = Object.entries(AIMS_MS).map(([thread, aimMs]): Figure => {
        const value = Math.max(5, ...turns.filter((line) => line.startsWith(thread)).map((line) => Number(line.split(" ")[1])));
        return { of: name, figure: `longest turn of the ${thread} thread`, value, unit: "ms", aim: `< ${aimMs}` };
      });
      say(`${name}: ${accepted} accepted; core ${own[0]?.value.toFixed(0)} ms, main ${own[1]?.value.toFixed(0)} ms`);
      figures.push(...own);
    }
    return figures;
  } finally {
    await cluster.stop();
    rmSync(folder, { recursive: true });
  }
}

function senderTo({ api }: BenchNode, token: string): Send {
  return async (method, path, body) => {
    const isLines = Array.isArray(body);
    const text = isLines ? body.map((line) => JSON.stringify(line)).join("\n") : JSON.stringify(body);
    const type = body === undefined ? {} : { "content-type": isLines ? "application/x-ndjson" : "application/json" };
    const response = await fetch(`${api}/api/v1${path}`, { method, headers: { authorization: `Bearer ${token}`, ...type }, body: text });
    const answer = await response.text();
    if (response.status === 500 || response.status === 503)
      throw new Error(`${method} ${path} was answered ${response.status}: ${answer.slice(0, 300)}`);
    return Number(response.ok);
  };
}
