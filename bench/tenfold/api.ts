// The rows of the API, with plain requests and the default size of a page.

import { expectCount, failingJob, finishAll, numbers, until, type Round, type Story } from "./story.ts";

async function request({ api, token }: Round, path: string, body?: string, type = "application/json"): Promise<Response> {
  const headers = { authorization: `Bearer ${token}`, ...(body !== undefined && { "content-type": type }) };
  const response = await fetch(new URL(path, `${api}/api/v1/`), { headers, ...(body !== undefined && { method: "POST", body }) });
  if (!response.ok) throw new Error(`${path} was answered ${response.status} ${await response.text()}`);
  return response;
}

async function listAll(round: Round, first: string): Promise<void> {
  let count = 0;
  for (let path: string | undefined = first; path !== undefined;) {
    const response = await request(round, path);
    count += ((await response.json()) as unknown[]).length;
    path = /<([^>]+)>; rel="next"/.exec(response.headers.get("link") ?? "")?.[1];
  }
  expectCount(count, round.size);
}

async function submit(round: Round): Promise<void> {
  const job = { job_type: "noop", schedule: { cron: "0 0 1 1 *" }, labels: { round: round.tag } };
  const lines = numbers(round).map((at) => `${JSON.stringify({ job_id: `${round.tag}-${at}`, ...job })}\n`);
  await (await request(round, "jobs/batch", lines.join(""), "application/x-ndjson")).text();
}

async function operate(round: Round, action: string, select: object): Promise<void> {
  const begun = await request(round, "operations", JSON.stringify({ action, select }));
  const { operation_id: id } = (await begun.json()) as { operation_id: string };
  let now = { status: "running", done: 0 };
  await until(async () => (now = (await (await request(round, `operations/${id}`)).json()) as typeof now).status !== "running");
  expectCount(now.done, round.size);
}

const stories: readonly Omit<Story, "client">[] = [
  {
    rows: {
      "submit a batch": submit,
      "list jobs": (round) => listAll(round, `jobs?label=round=${round.tag}`),
      "list jobs by name": (round) => listAll(round, `jobs?label=round=${round.tag}&sort=name`),
      "list jobs by next run": (round) => listAll(round, `jobs?label=round=${round.tag}&sort=next_run`),
      "pause all": (round) => operate(round, "pause", { labels: { round: round.tag } }),
      "cancel all": (round) => operate(round, "cancel", { labels: { round: round.tag } }),
    },
  },
  {
    prepare: (round) => finishAll(round, failingJob(round)),
    rows: {
      "list executions": (round) => listAll(round, `executions?job_type=failing-${round.tag}`),
      "list dead letters, oldest first": (round) => listAll(round, `dead-letters?job_type=failing-${round.tag}&sort=time`),
      "set all aside": (round) => operate(round, "put_aside", { job_type: `failing-${round.tag}` }),
    },
  },
];

export const apiStories: readonly Story[] = stories.map((story) => ({ client: "API", ...story }));
