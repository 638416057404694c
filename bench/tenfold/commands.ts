// The rows of the command line. The commands run in this process and write into a pipe, because loading them takes longer than most rows.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { run } from "../../src/cli/program.ts";
import { realSystem } from "../../src/system.ts";
import { failingJob, finishAll, numbers, plainJob, type Round, type Story } from "./story.ts";

const YEARLY = { job_type: "noop", schedule: { cron: "0 0 1 1 *" } };
const [APPLIED, QUEUES] = [0.5, 0.5];

const none = (): void => undefined;

/** Returns how many lines it printed. */
async function pawl({ api, token, folder }: Round, ...argv: readonly string[]): Promise<number> {
  let [lines, errors] = [0, ""];
  const sinkFor = (take: (text: string) => unknown): { write(part: string | Uint8Array, done?: () => void): void } => ({
    write: (part, done) => {
      take(Buffer.from(part).toString());
      done?.();
    },
  });
  const [stdout, stderr] = [sinkFor((text) => (lines += text.split("\n").length - 1)), sinkFor((text) => (errors += text))];
  const env = { HOME: folder, PAWL_SERVER: api, PAWL_TOKEN: token };
  const io = { stdout, stderr, env, system: realSystem, input: () => Readable.from([]) };
  const code = await run(argv, io, { onSignal: none, onInputEnd: none, exitNow: none });
  if (code !== 0) throw new Error(`pawl ${argv.join(" ")} exited with ${code}: ${errors.slice(-500)}`);
  return lines;
}

async function prints(least: number, round: Round, ...argv: readonly string[]): Promise<void> {
  const lines = await pawl(round, ...argv);
  if (lines < least) throw new Error(`pawl ${argv.join(" ")} printed ${lines} lines instead of ${least}`);
}

function listsAll(round: Round, ...argv: readonly string[]): Promise<void> {
  return prints(round.size, round, ...argv, "--limit", String(round.size));
}

function fileOf({ folder, tag }: Round, jobs: readonly object[]): string {
  const file = join(folder, `${tag}.ndjson`);
  writeFileSync(file, jobs.map((job) => `${JSON.stringify(job)}\n`).join(""));
  return file;
}

function flat(round: Round, share = 1): object[] {
  return numbers(round, share).map((at) => ({ job_id: `${round.tag}-${at}`, ...YEARLY, labels: { round: round.tag } }));
}

function chain(round: Round): object[] {
  const after = (at: number): object => ({ job_type: "noop", depends_on: [{ job_id: `${round.tag}-${at - 1}` }] });
  return numbers(round, APPLIED).map((at) => ({ job_id: `${round.tag}-${at}`, ...(at === 0 ? YEARLY : after(at)) }));
}

function apply(round: Round, jobs: readonly object[]): Promise<number> {
  return pawl(round, "apply", fileOf(round, jobs), "--name", round.tag, "--yes", `--prune=${round.size}`);
}

function own({ tag }: Round): string[] {
  return ["--select", `round=${tag}`];
}

/** A job in each queue, which waits for a worker. */
function fillQueues(round: Round): Promise<unknown> {
  return Promise.all(numbers(round, QUEUES).map((at) => round.pawl.enqueue(plainJob(round), at, { queue: `:${round.tag}-${at}` })));
}

const stories: readonly Omit<Story, "client">[] = [
  {
    rows: {
      "job import": (round) => pawl(round, "job", "import", fileOf(round, flat(round))),
      "job ls": (round) => listsAll(round, "job", "ls", ...own(round)),
      "job ls --sort name": (round) => listsAll(round, "job", "ls", ...own(round), "--sort", "name"),
      "job export": (round) => prints(round.size, round, "job", "export", ...own(round)),
      "job pause --all": (round) => pawl(round, "job", "pause", "--all", ...own(round)),
      "job rm --all": (round) => pawl(round, "job", "rm", "--all", ...own(round)),
    },
  },
  {
    prepare: (round) => finishAll(round, failingJob(round)),
    rows: {
      "execution ls": (round) => listsAll(round, "execution", "ls", "--type", `failing-${round.tag}`),
      "dead-letter ls": (round) => listsAll(round, "dead-letter", "ls", "--type", `failing-${round.tag}`),
      "dead-letter redrive --all": (round) => pawl(round, "dead-letter", "redrive", "--all", "--type", `failing-${round.tag}`),
    },
  },
  { rows: { apply: (round) => apply(round, flat(round, APPLIED)), "apply, unchanged": (round) => apply(round, flat(round, APPLIED)) } },
  {
    rows: {
      "apply a chain": (round) => apply(round, chain(round)),
      "apply, prune the chain": (round) => apply(round, chain(round).slice(0, 1)),
    },
  },
  {
    prepare: fillQueues,
    rows: {
      "queue ls": (round) => prints(numbers(round, QUEUES).length, round, "queue", "ls"),
      "status, with those queues": (round) => pawl(round, "status"),
      "job rm --all, in those queues": (round) => pawl(round, "job", "rm", "--all", "--type", `plain-${round.tag}`),
    },
  },
];

export const commandStories: readonly Story[] = stories.map((story) => ({ client: "command line", ...story }));
