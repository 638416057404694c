// Sends a campaign of a million messages, each with its own time and labels, through a provider that has an outage. The campaign is paused,
// resumed and cancelled meanwhile, while other jobs are timed. Pawl's counts are then compared with the provider's.

import { setTimeout as wait } from "node:timers/promises";
import { createClient } from "../src/client/index.ts";
import { connect, defineJob, jobItem, type JobItem, type Pawl } from "../src/library/index.ts";
import { BenchCluster } from "./cluster.ts";
import { figuresOf, known, quantile, say, type BenchOptions, type Figure, type Scale } from "./figure.ts";
import { MemoryWatch } from "./memorywatch.ts";
import { reach } from "./sleepers.ts";

const probe = defineJob("probe", { priority: "high", run: (_action: string, { token }) => Number(token) });
const other = defineJob("other", { run: (sentMs: number) => performance.now() - sentMs });
const labels = { campaign: "spring" };
const OTHERS_EVERY_MS = 20;
/** The user of a message that isn't part of the campaign. */
const OUTSIDER = -1;

type Provider = {
  isDown: boolean;
  sent: number;
  refused: number;
  readonly messages: Uint8Array;
  readonly attempts: { readonly token: number; readonly attempt: number }[];
};
type Phase = { readonly seconds: number; readonly delaysMs: number[] };

async function secondsOf(work: Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work;
  return (performance.now() - beganMs) / 1_000;
}

/** Enqueues other jobs for as long as the work takes. None waits for the one before it, which would hide a stall from most samples. */
async function phaseOf(pawl: Pawl, work: Promise<unknown>): Promise<Phase> {
  const seconds = secondsOf(work);
  const delaysMs: Promise<number>[] = [];
  do delaysMs.push(pawl.enqueue(other, performance.now()).then((job) => job.result({ timeout: "10m" })));
  while ((await Promise.race([seconds, wait(OTHERS_EVERY_MS)])) === undefined);
  return { seconds: await seconds, delaysMs: await Promise.all(delaysMs) };
}

function delayFigures([of, { delaysMs }]: readonly [string, Phase]): Figure[] {
  return figuresOf(
    of,
    known([
      { figure: "other jobs' delay p50", value: quantile(delaysMs, 0.5), unit: "ms" },
      { figure: "other jobs' delay p99", value: quantile(delaysMs, 0.99), unit: "ms" },
      { figure: "other jobs' longest delay", value: quantile(delaysMs, 1), unit: "ms" },
    ]),
  );
}

function notifyThrough(provider: Provider) {
  return defineJob("notify", {
    retry: { attempts: 100, delay: "1s", maxDelay: "5s" },
    async run(user: number, { token, attempt }) {
      if (user === OUTSIDER) return;
      provider.attempts.push({ token: Number(token), attempt });
      await wait(20);
      if (provider.isDown) throw new Error(`503, refusal ${++provider.refused}`);
      provider.messages[user] = (provider.messages[user] as number) + 1;
      provider.sent++;
    },
  });
}

function messages(count: number): JobItem<number>[] {
  const nowMs = Date.now();
  return Array.from({ length: count }, (_, user) =>
    jobItem(user, { key: `spring-${user}`, at: new Date(nowMs + (user % (count / 100)) * 10), labels: { user: String(user) } }),
  );
}

export async function benchCampaign(
  scale: Scale,
  { jobs = scale === "full" ? 1_000_000 : 2_000, nodes = 1 }: BenchOptions,
): Promise<Figure[]> {
  await using cleanup = new AsyncDisposableStack();
  const cluster = cleanup.adopt(await BenchCluster.start({ nodes }), (each) => each.stop());
  const access = { servers: cluster.nodes.map(({ api }) => api), token: cluster.token };
  const pawl = cleanup.use(connect({ ...access, retryFor: "2m", logger: { warn: () => undefined } }));
  const client = cleanup.adopt(createClient(access), (each) => each.close());
  const memory = new MemoryWatch(cluster.nodes);
  const provider: Provider = { isDown: false, messages: new Uint8Array(jobs), sent: 0, refused: 0, attempts: [] };
  const notify = notifyThrough(provider);
  const submitSeconds = await secondsOf(pawl.enqueueMany(notify, messages(jobs), { labels }));
  void pawl.work([notify, probe], { concurrency: 100, signal: new AbortController().signal });
  const tenant = cleanup.use(connect({ ...access, namespace: "other", retryFor: "2m" }));
  void tenant.work([other], { concurrency: 100, signal: new AbortController().signal });
  const campaign = pawl.jobs(notify);
  const outage = async (): Promise<void> => {
    provider.isDown = true;
    await reach(provider.refused + jobs / 100, () => provider.refused);
  };
  /** Also returns a token from just after Pawl has accepted the action. Tokens order the starts, whereas handlers begin a moment later. */
  const stop = async (action: "pause" | "cancel"): Promise<Phase & { readonly token: number; readonly outsiderSeconds: number }> => {
    const phase = phaseOf(tenant, campaign[action]({ labels }));
    await reach(1, async () => (await client.operations.list()).filter((each) => each.action === action).length);
    const token = await (await pawl.enqueue(probe, action)).result();
    const outsiderSeconds = await secondsOf(pawl.enqueue(notify, OUTSIDER).then((job) => job.result({ timeout: "1h" })));
    return { ...(await phase), token, outsiderSeconds };
  };
  const sending = await phaseOf(
    tenant,
    reach(jobs / 10, () => provider.sent),
  );
  say("a tenth is sent; pausing during an outage");
  await outage();
  const pausing = await stop("pause");
  provider.isDown = false;
  const afterPause = provider.attempts.filter(({ token, attempt }) => attempt === 1 && token > pausing.token).length;
  const resuming = await phaseOf(tenant, campaign.resume({ labels }));
  await reach(jobs * 0.3, () => provider.sent);
  say("three tenths are sent; cancelling during an outage that ends meanwhile");
  await outage();
  const stopping = stop("cancel");
  provider.isDown = false;
  const cancelling = await stopping;
  await reach(1, async () => Number((await campaign.counts()).running === 0));
  const afterCancel = provider.attempts.filter(({ token }) => token > cancelling.token).length;
  const countSeconds = await secondsOf(campaign.counts({ labels, completed: true }));
  const { completed = 0, ...unfinished } = await campaign.counts({ labels, completed: true });
  const { cancelled = 0 } = await campaign.counts({ labels, status: "cancelled" });
  const figures = known([
    { figure: "rate of submitting it", value: jobs / submitSeconds, unit: "jobs/s" },
    { figure: "messages that the provider sent", value: provider.sent, unit: "messages" },
    { figure: "requests that it refused", value: provider.refused, unit: "requests" },
    { figure: "messages sent twice", value: provider.messages.filter((count) => count > 1).length, unit: "messages", aim: "<= 0" },
    { figure: "difference between completed and sent", value: Math.abs(completed - provider.sent), unit: "jobs", aim: "<= 0" },
    { figure: "neither completed nor cancelled", value: Math.abs(jobs - completed - cancelled), unit: "jobs", aim: "<= 0" },
    { figure: "still unfinished", value: Object.values(unfinished).reduce((sum, count) => sum + count, 0), unit: "jobs", aim: "<= 0" },
    { figure: "new messages started after the pause was accepted", value: afterPause, unit: "runs", aim: "<= 0" },
    { figure: "attempts started after the cancellation was accepted", value: afterCancel, unit: "attempts", aim: "<= 0" },
    { figure: "pausing it", value: pausing.seconds, unit: "s" },
    { figure: "resuming it", value: resuming.seconds, unit: "s" },
    { figure: "cancelling it", value: cancelling.seconds, unit: "s" },
    { figure: "a new job of its type during the pause, until done", value: 1_000 * pausing.outsiderSeconds, unit: "ms" },
    { figure: "the same during the cancellation", value: 1_000 * cancelling.outsiderSeconds, unit: "ms" },
    { figure: "counting it by label", value: countSeconds, unit: "s" },
    { figure: "own memory, highest", value: memory.stop().ownMib, unit: "MiB" },
  ]);
  return [...figures, ...Object.entries({ sending, pausing, resuming, cancelling }).flatMap(delayFigures)];
}
