// Sends a campaign of a million messages, each with its own time and labels, through a provider that has an outage. The campaign is paused,
// resumed and cancelled meanwhile, and Pawl's counts are then compared with the provider's.

import { setTimeout as wait } from "node:timers/promises";
import { createClient } from "../src/client/index.ts";
import { connect, defineJob, jobItem, type JobItem } from "../src/library/index.ts";
import { BenchCluster } from "./cluster.ts";
import { known, say, type BenchOptions, type Figure, type Scale } from "./figure.ts";
import { MemoryWatch } from "./memorywatch.ts";
import { reach } from "./sleepers.ts";

const probe = defineJob("probe", { priority: "high", run: (_action: string, { token }) => Number(token) });
const labels = { campaign: "spring" };

async function secondsOf(work: Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work;
  return (performance.now() - beganMs) / 1_000;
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
  const provider = { isDown: false, messages: new Uint8Array(jobs), sent: 0, refused: 0 };
  const attempts: { readonly token: number; readonly attempt: number }[] = [];
  const notify = defineJob("notify", {
    retry: { attempts: 100, delay: "1s", maxDelay: "5s" },
    async run(user: number, { token, attempt }) {
      attempts.push({ token: Number(token), attempt });
      await wait(20);
      if (provider.isDown) throw new Error(`503, refusal ${++provider.refused}`);
      provider.messages[user] = (provider.messages[user] as number) + 1;
      provider.sent++;
    },
  });
  const submitSeconds = await secondsOf(pawl.enqueueMany(notify, messages(jobs), { labels }));
  void pawl.work([notify, probe], { concurrency: 100, signal: new AbortController().signal });
  const campaign = pawl.jobs(notify);
  const outage = async (work: () => Promise<unknown>): Promise<void> => {
    provider.isDown = true;
    await reach(provider.refused + jobs / 100, () => provider.refused);
    await work();
    provider.isDown = false;
  };
  /** A token from just after Pawl has accepted the action. Tokens order the starts, whereas a handler begins a moment after its start. */
  const tokenAfter = async (action: string): Promise<number> => {
    await reach(1, async () => (await client.operations.list()).filter((each) => each.action === action).length);
    return (await pawl.enqueue(probe, action)).result();
  };
  let [pauseSeconds, pausedToken] = [0, 0];
  await reach(jobs / 10, () => provider.sent);
  say("a tenth is sent; pausing during an outage");
  await outage(async () => ([pauseSeconds, pausedToken] = await Promise.all([secondsOf(campaign.pause({ labels })), tokenAfter("pause")])));
  const afterPause = attempts.filter(({ token, attempt }) => attempt === 1 && token > pausedToken).length;
  const resumeSeconds = await secondsOf(campaign.resume({ labels }));
  await reach(jobs * 0.3, () => provider.sent);
  say("three tenths are sent; cancelling during an outage that ends meanwhile");
  let cancelling: Promise<number> | undefined;
  await outage(async () => void (cancelling = secondsOf(campaign.cancel({ labels }))));
  const [cancelSeconds, cancelledToken] = await Promise.all([cancelling, tokenAfter("cancel")]);
  await reach(1, async () => Number((await campaign.counts()).running === 0));
  const afterCancel = attempts.filter(({ token }) => token > cancelledToken).length;
  const countSeconds = await secondsOf(campaign.counts({ labels, completed: true }));
  const { completed = 0, ...unfinished } = await campaign.counts({ labels, completed: true });
  const { cancelled = 0 } = await campaign.counts({ labels, status: "cancelled" });
  return known([
    { figure: "rate of submitting it", value: jobs / submitSeconds, unit: "jobs/s" },
    { figure: "messages that the provider sent", value: provider.sent, unit: "messages" },
    { figure: "requests that it refused", value: provider.refused, unit: "requests" },
    { figure: "messages sent twice", value: provider.messages.filter((count) => count > 1).length, unit: "messages", aim: "<= 0" },
    { figure: "difference between completed and sent", value: Math.abs(completed - provider.sent), unit: "jobs", aim: "<= 0" },
    { figure: "neither completed nor cancelled", value: Math.abs(jobs - completed - cancelled), unit: "jobs", aim: "<= 0" },
    { figure: "still unfinished", value: Object.values(unfinished).reduce((sum, count) => sum + count, 0), unit: "jobs", aim: "<= 0" },
    { figure: "new messages started after the pause was accepted", value: afterPause, unit: "runs", aim: "<= 0" },
    { figure: "attempts started after the cancellation was accepted", value: afterCancel, unit: "attempts", aim: "<= 0" },
    { figure: "pausing it", value: pauseSeconds, unit: "s" },
    { figure: "resuming it", value: resumeSeconds, unit: "s" },
    { figure: "cancelling it", value: cancelSeconds, unit: "s" },
    { figure: "counting it by label", value: countSeconds, unit: "s" },
    { figure: "own memory, highest", value: memory.stop().ownMib, unit: "MiB" },
  ]);
}
