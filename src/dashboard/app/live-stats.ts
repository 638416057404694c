// Streams live statistics, and tracks whether the node and a majority of the cluster are reachable. Hidden tabs close their stream, because
// browsers allow only a few connections.
// (L1) Statistics cover only the user's namespaces. A user with no permission to view the cluster gets just the connection status.

import { signal } from "@preact/signals";
import { backoffMs } from "../../base/backoff.ts";
import { isLeaderless, refresh, signedOut } from "./api.ts";
import type { Cluster, Halt, Live } from "./types.ts";
import { ELECTING, isMajority } from "../overview/health.ts";
import { nodeNowMs } from "./node-time.ts";

/** The connection counts as lost after this long without a frame. The node sends one every second. */
const SILENT_MS = 3_500;
const RETRY_MIN_MS = 400;
const RETRY_MAX_MS = 5_000;
/** An open connection that is silent for this long is considered dead and reopened. */
const DEAD_MS = 8_000;
/** A leaderless period shorter than this is a normal election, not worth a warning. */
export const ELECTION_MS = 6_000;
/** If the user may not read the statistics stream, the page polls. It retries the stream after POLLS_PER_RETRY polls (L1). */
const POLL_MS = 2_000;
const POLLS_PER_RETRY = 30;

export { ELECTING };

export const live = signal<Live | undefined>(undefined);
export const areStatsForbidden = signal(false);
/** `asOfMs` is when the node's data was last known to be current. */
type LeaderStatus = Readonly<{ leaderId: string | null; paused: Halt | null; hasMajority: boolean; asOfMs: number }>;
/** The leader and pause state, or undefined until known. `leaderId` is null only if an election is taking too long. */
export const leaderStatus = signal<LeaderStatus | undefined>(undefined);
/** When the connection was lost, or undefined while connected. */
export const lostSinceMs = signal<number | undefined>(undefined);
/** Whatever holds on to fetched data must drop it when this changes. */
export const erasureCount = signal(0);
export const nowMs = signal(Date.now());

let heardMs = Date.now();
let openedMs = heardMs;
let isWanted = false;
let listening: AbortController | undefined;
let attempt: { readonly stop: AbortController; readonly sinceMs: number } | undefined;

/** Keeps the stream open, reconnecting with jittered backoff so that clients don't all return at once. */
async function listen(stop: AbortSignal): Promise<void> {
  let retries = 0;
  while (!stop.aborted) {
    const beforeMs = heardMs;
    // Errors are ignored, because connection status depends only on when the last frame arrived.
    attempt = { stop: new AbortController(), sinceMs: Date.now() };
    await readFrames(AbortSignal.any([stop, attempt.stop.signal])).catch(() => undefined);
    if (signedOut.value) return setLiveUpdates(false);
    retries = heardMs > beforeMs ? 0 : retries + 1;
    const pauseMs = backoffMs(retries, RETRY_MIN_MS, RETRY_MAX_MS, Math.random());
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

async function readFrames(stop: AbortSignal): Promise<void> {
  const headers = { accept: "text/event-stream" };
  const { status, ok, body } = await fetch("/api/v1/live", { headers, signal: stop, credentials: "same-origin" });
  if (status === 401) signedOut.value = true;
  areStatsForbidden.value = status === 403;
  if (status === 403) return pollStatus(stop);
  if (!ok || body === null) return;
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  for (let { value, done } = await reader.read(); !done; { value, done } = await reader.read()) {
    const parts = `${text}${value}`.split("\n\n");
    text = parts.pop() ?? "";
    for (const part of parts) {
      const data = /^data: (.*)$/m.exec(part)?.[1];
      if (data !== undefined) onFrame(JSON.parse(data) as Live);
    }
  }
}

/** Polls the cluster's status for users who can't read the stream (L1). */
async function pollStatus(stop: AbortSignal): Promise<void> {
  for (let polls = 0; polls < POLLS_PER_RETRY && !stop.aborted; polls++) {
    const response = await fetch("/api/v1/cluster?consistency=stale", { signal: stop, credentials: "same-origin" });
    if (response.status === 401) signedOut.value = true;
    if (response.status === 401 || response.status >= 500) return;
    const fallback = { leader_id: "", paused: null, members: [] };
    const { leader_id: leaderId, paused, members } = response.ok ? ((await response.json()) as Cluster) : fallback;
    const hasMajority = isMajority({ healthy: members.filter(({ healthy }) => healthy).length, all: members.length });
    updateStatus(leaderId, paused, hasMajority, Number(response.headers.get("pawl-staleness-ms")));
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

/** Called on every response from the node. */
function updateStatus(leaderId: string | null, paused: Halt | null, hasMajority: boolean, ageMs: number): void {
  heardMs = Date.now();
  const isElection = hasMajority && ageMs < ELECTION_MS;
  const hasChanged = lostSinceMs.value !== undefined || isLeaderless.value !== (leaderId === null);
  lostSinceMs.value = undefined;
  isLeaderless.value = leaderId === null;
  leaderStatus.value = { leaderId: leaderId ?? (isElection ? ELECTING : null), paused, hasMajority, asOfMs: heardMs - ageMs };
  if (hasChanged) void refresh();
}

export function heardAtMs(): number {
  return heardMs;
}

export function noteErasure(): void {
  erasureCount.value++;
  void refresh();
}

function onFrame(frame: Live): void {
  if (live.value !== undefined && frame.last_erasure_id !== live.value.last_erasure_id) noteErasure();
  // Otherwise a table of nodes would contradict the headline until its next poll.
  if (live.value !== undefined && frame.members.healthy !== live.value.members.healthy) void refresh();
  updateStatus(frame.leader_id, frame.paused ?? null, isMajority(frame.members), frame.staleness_ms ?? Infinity);
  live.value = { ...frame, leader_id: leaderStatus.value?.leaderId ?? null };
}

/** Clears the previous user's data when a different user logs in. */
export function resetLiveStats(): void {
  live.value = undefined;
  leaderStatus.value = undefined;
  areStatsForbidden.value = false;
}

function open(): void {
  if (listening !== undefined || !isWanted || document.hidden) return;
  openedMs = Date.now();
  listening = new AbortController();
  void listen(listening.signal);
}

function close(): void {
  listening?.abort();
  listening = undefined;
}

function tick(): void {
  nowMs.value = nodeNowMs();
  if (listening === undefined) return;
  if (Date.now() - Math.max(heardMs, openedMs) > SILENT_MS) lostSinceMs.value ??= heardMs;
  // Close the stream on logout, since it can outlast the session.
  if (signedOut.value) attempt?.stop.abort();
  if (attempt !== undefined && Date.now() - Math.max(heardMs, attempt.sinceMs) > DEAD_MS) attempt.stop.abort();
}

export function setLiveUpdates(wanted: boolean): void {
  isWanted = wanted;
  if (wanted) open();
  else close();
}

export function startClock(): void {
  setInterval(tick, 1000);
  document.addEventListener("visibilitychange", () => {
    if (document.hidden) return close();
    open();
    tick();
  });
}
