// Calls every CLI command as a script would, and records its JSON output and exit code.

import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { replaceAt } from "../kept.ts";
import type { World } from "./world.ts";

type Row = {
  /** The arguments after `pawl`. See `World.filled()` for placeholders. */
  readonly argv: readonly string[];
  readonly input?: string;
  readonly after?: readonly string[];
  /** A field of the output that differs from run to run. */
  readonly varying?: string;
  /** Environment variables to use instead of PAWL_SERVER and PAWL_TOKEN. */
  readonly env?: Readonly<Record<string, string>>;
};

const jobFile = JSON.stringify({ job_type: "noop", schedule: { every: "PT2H" }, description: "of a file" });
const listFile = `${JSON.stringify({ job_id: "c-listed", job_type: "noop", schedule: { every: "PT2H" } })}\n{"job_id":"c-wrong"}\n`;

function words(line: string): string[] {
  return line.split(" ");
}

const day = "--from 2026-11-21T00:00:00Z --to 2026-11-22T00:00:00Z";
const jobRows: readonly Row[] = [
  { argv: words("job add --id c-plain --every 1h30m --anchor 2026-01-01T00:00:00Z --type noop") },
  {
    argv: [
      ...words("job add --id c-full --cron"),
      "0 9 * * 1-5",
      ...words("--tz Europe/Berlin --dst-gap skip --dst-overlap both --priority high"),
      ...words("--url http://127.0.0.1:1/ --method PUT --header x-a:1 --header x-b:2 --body text --description words --label team=a"),
      ...words("--label tier=1 --tag eu --max-attempts 4 --retry-delay 2s --timeout 5m --overlap allow --misfire fire_all --at-most-once"),
      ...words("--paused --key c-1"),
    ],
  },
  { argv: words("job get c-full") },
  { argv: words('job add --id c-once --at 2026-12-24T18:00:00+01:00 --type noop --payload {"data":1}') },
  { argv: words("job add --id c-later --in 1h30m --type noop"), varying: "next_run" },
  { argv: words("job add --id c-soon -- echo hello") },
  { argv: words("job add --id c-file --file -"), input: jobFile },
  { argv: words("job add --id c-file2 --file {folder}/made/job.json") },
  { argv: words("job add --id c-plain --every 1h --type noop") },
  { argv: words("job add --id c-none --type noop --every soon") },
  { argv: words("job import {folder}/made/list.ndjson --key c-2 --parallel 2") },
  { argv: words("job import - --from 0"), input: `${jobFile}\n` },
  { argv: words("job update c-plain --description changed --priority low --every 2h") },
  { argv: words("job update c-nobody --priority low") },
  { argv: words("job get c-plain") },
  { argv: words("job get c-nobody") },
  { argv: words("job ls --status paused --type http --limit 1") },
  { argv: words("job ls --limit none") },
  { argv: words("job pause c-plain") },
  { argv: words("job resume c-plain") },
  { argv: words("job trigger c-file") },
  { argv: words(`job history c-soon --status completed --type shell ${day}`), after: ["c-soon"] },
  { argv: words("execution ls --job c-soon --limit 3") },
  { argv: words("execution get {execution:c-soon}") },
  { argv: words("execution get aaaaaaaa-1") },
  { argv: words("execution logs {execution:c-soon}") },
  { argv: words("execution cancel {execution:c-soon}") },
  { argv: words("job rm c-plain") },
  { argv: words("job rm c-file --running") },
  { argv: words("job rm c-nobody") },
  { argv: words("job wash") },
];

const zone = "--tz Europe/Berlin --after 2026-10-24T12:00:00Z --count 3 --dst-gap skip --dst-overlap both";
const stranger = { PAWL_SERVER: "{api}", PAWL_TOKEN: "wrong-0123456789" };
const config = "--config {folder}/node-a.toml";
const others: readonly Row[] = [
  { argv: ["schedule", "next", "30 2 * * *", ...words(zone)] },
  { argv: ["schedule", "preview", "30 2 * * *", ...words(zone)] },
  { argv: ["schedule", "next", "61 * * * *"] },
  { argv: words("node ls") },
  { argv: words("node ls --server {api},{api} --token-file {folder}/admin.token"), env: {} },
  { argv: words("node ls"), env: { PAWL_SERVER: "{api}", PAWL_TOKEN_FILE: "{folder}/admin.token" } },
  { argv: words("node ls"), env: { PAWL_SERVER: "{api}" } },
  { argv: words("cluster status") },
  { argv: words("cluster add node-b --peer 127.0.0.1:1 --api http://127.0.0.1:2 --learner --no-wait") },
  { argv: words("cluster promote node-b --no-wait") },
  { argv: words("cluster remove node-b --force") },
  { argv: words("cluster remove node-c") },
  { argv: words("cluster transfer node-a --no-wait") },
  { argv: words("cluster confirm-clock") },
  { argv: words("cluster lower-clock") },
  { argv: words(`cluster certs ${config} --out {folder}/made/certs --days 30`) },
  { argv: words("node ls --ca-file {folder}/made/certs/node-a/ca.pem") },
  { argv: words("node ls"), env: { ...stranger, PAWL_CA_FILE: "{folder}/made/certs/node-a/ca.pem" } },
  { argv: words("node ls"), env: { ...stranger, PAWL_CA_FILE: "{folder}/made/none" } },
  { argv: words("backup {folder}/made/backup.pawl") },
  { argv: words("backup {folder}/made/backup.pawl") },
  { argv: words("backup verify {folder}/made/backup.pawl") },
  { argv: words("backup verify {folder}/made/list.ndjson") },
  { argv: words(`restore {folder}/made/backup.pawl ${config} --data-dir {folder}/made/restored --catch-up --token-floor 1000`) },
  { argv: words(`recover --force-new-cluster ${config} --data-dir {folder}/made/restored --token-floor 1000`) },
  { argv: words(`recover ${config}`) },
  { argv: words(`resync ${config} --data-dir {folder}/made/restored --discard`) },
  { argv: words("bench --rate none") },
  { argv: words("dev --nodes 0") },
  { argv: words(`start ${config} --check`) },
];

/** The benchmark takes seconds, so it runs in parallel with other calls. */
export async function callBench(world: World): Promise<void> {
  await callRows(world, [{ argv: words("bench --rate 5 --duration 1s --schedules 2 --payload 10 --clients 2") }]);
}

export async function callCommands(world: World): Promise<void> {
  const made = join(world.folder, "made");
  writeFileSync(join(made, "job.json"), jobFile);
  writeFileSync(join(made, "list.ndjson"), listFile);
  await callRows(world, [...jobRows, ...others]);
  world.keep("pawl cluster certs: files", readdirSync(join(made, "certs"), { recursive: true, encoding: "utf8" }).sort());
}

async function callRows(world: World, rows: readonly Row[]): Promise<void> {
  const seen = new Set<string>();
  for (const { argv, input = "", after, env, varying } of rows) {
    for (const jobId of after ?? []) await world.ended(jobId);
    const at = argv.includes("--") ? argv.indexOf("--") : argv.length;
    const args = await Promise.all(argv.toSpliced(at, 0, "--json").map((word) => world.filled(word)));
    const variables = await Promise.all(Object.entries(env ?? {}).map(async ([name, value]) => [name, await world.filled(value)] as const));
    const { code, stdout, stderr } = await world.build.run(args, { env: env ? Object.fromEntries(variables) : world.env, input });
    const line = [...Object.entries(env ?? {}).map((pair) => pair.join("=")), "pawl", ...argv].join(" ");
    const lastError = stderr.trim().split("\n").at(-1) ?? "";
    const output = varying === undefined ? jsonIn(stdout) : replaceAt(jsonIn(stdout), [varying], undefined);
    world.keep(seen.has(line) ? `${line} (again)` : line, { code, stdout: output, stderr: jsonIn(lastError) });
    seen.add(line);
  }
}

/** Parses JSON output. Returns "" for any other output, because human-readable text may change between releases. */
function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    if (error instanceof SyntaxError) return "";
    throw error;
  }
}
