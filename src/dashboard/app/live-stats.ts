// Owns: the live figures, whether the node still answers, and whether a majority does. The stream is open while the page is seen, so that
// tabs that nobody looks at leave the browser's few connections to the others.
// (L1) The figures are of the namespaces that somebody may see. Who may not look at the cluster in any of them is told without figures
//      whether the node and a majority are there.

import { signal } from "@preact/signals";
import { asOfMs, signedOut } from "./api.ts";
import type { Cluster, Halt, Live } from "./types.ts";
import { isMajority } from "../overview/health.ts";

/** A frame comes each second. */
const SILENT_MS = 3_500;
const AGAIN_FIRST_MS = 400;
const AGAIN_MOST_MS = 5_000;
/** A connection that stands and brings nothing any more is dead, and is made anew. */
const DEAD_MS = 8_000;
/** An election takes a moment, and concerns nobody. */
const ELECTION_MS = 6_000;
/** How often who gets no figures asks for the cluster, and how often in a row before he tries again to get them (L1). */
const ASKING_MS = 2_000;
const ASKED_IN_A_ROW = 30;

/** In place of the leader's id during an election. No node has this id. */
export const ELECTING = " ";

export const live = signal<Live | undefined>(undefined);
/** (L1) */
export const isWithheld = signal(false);
type Standing = { readonly leaderId: string | null; readonly paused: Halt | null; readonly hasMajority: boolean };
/** Who leads, null when nobody has for longer than an election takes; and who paused the cluster. Undefined until it is known. */
export const standing = signal<Standing | undefined>(undefined);
/** Since when nothing was heard; undefined while all is well. */
export const lostSinceMs = signal<number | undefined>(undefined);
/** How often the node was heard again after that. */
export const returns = signal(0);
export const nowMs = signal(Date.now());

let heardMs = Date.now();
let ledMs = 0;
let firstHeardMs = 0;
let isWanted = false;
let listening: AbortController | undefined;
let attempt: { readonly stop: AbortController; readonly sinceMs: number } | undefined;

/** Opens the stream, and opens it again whenever it ends. Waits vary, so that pages that lost a node do not come back together. */
async function listen(stop: AbortSignal): Promise<void> {
  let waitMs = AGAIN_FIRST_MS;
  while (!stop.aborted) {
    const beforeMs = heardMs;
    // Why a connection ends makes no difference: what counts is what was heard last.
    attempt = { stop: new AbortController(), sinceMs: Date.now() };
    await frames(AbortSignal.any([stop, attempt.stop.signal])).catch(() => undefined);
    if (signedOut.value) return follow(false);
    waitMs = heardMs > beforeMs ? AGAIN_FIRST_MS : Math.min(AGAIN_MOST_MS, 1.6 * waitMs);
    const pauseMs = waitMs * (0.5 + Math.random() / 2);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

async function frames(stop: AbortSignal): Promise<void> {
  const headers = { accept: "text/event-stream" };
  const { status, ok, body } = await fetch("/api/v1/live", { headers, signal: stop, credentials: "same-origin" });
  if (status === 401) signedOut.value = true;
  isWithheld.value = status === 403;
  if (status === 403) return withoutFigures(stop);
  if (!ok || body === null) return;
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  for (let { value, done } = await reader.read(); !done; { value, done } = await reader.read()) {
    const parts = `${text}${value}`.split("\n\n");
    text = parts.pop() ?? "";
    for (const part of parts) {
      const data = /^data: (.*)$/m.exec(part)?.[1];
      if (data !== undefined) hear(JSON.parse(data) as Live);
    }
  }
}

/** (L1) */
async function withoutFigures(stop: AbortSignal): Promise<void> {
  for (let asked = 0; asked < ASKED_IN_A_ROW && !stop.aborted; asked++) {
    const response = await fetch("/api/v1/cluster?consistency=stale", { signal: stop, credentials: "same-origin" });
    if (response.status === 401) signedOut.value = true;
    if (response.status === 401 || response.status >= 500) return;
    const unseen = { leader_id: "", paused: null, members: [] };
    const { leader_id: leaderId, paused, members } = response.ok ? ((await response.json()) as Cluster) : unseen;
    stand(leaderId, paused, isMajority({ healthy: members.filter(({ healthy }) => healthy).length, all: members.length }));
    await new Promise((resolve) => setTimeout(resolve, ASKING_MS));
  }
}

/** The node was heard. */
function stand(leaderId: string | null, paused: Halt | null, hasMajority: boolean): void {
  heardMs = Date.now();
  if (firstHeardMs === 0 || lostSinceMs.value !== undefined) firstHeardMs = heardMs;
  if (lostSinceMs.value !== undefined) returns.value++;
  lostSinceMs.value = undefined;
  if (leaderId !== null) {
    ledMs = heardMs;
    asOfMs.value = undefined;
  }
  // A page that opens during an election has never seen a leader.
  const isElection = heardMs - (hasMajority ? Math.max(ledMs, firstHeardMs) : ledMs) < ELECTION_MS;
  standing.value = { leaderId: leaderId ?? (isElection ? ELECTING : null), paused, hasMajority };
}

/** When the node was last heard. */
export function heardAtMs(): number {
  return lostSinceMs.value ?? heardMs;
}

function hear(frame: Live): void {
  stand(frame.leader_id, frame.paused ?? null, isMajority(frame.members));
  live.value = { ...frame, leader_id: standing.value?.leaderId ?? null };
}

/** Somebody else is signed in: what was told to the one before is not his. */
export function forget(): void {
  live.value = undefined;
  standing.value = undefined;
  isWithheld.value = false;
}

function open(): void {
  if (listening !== undefined || !isWanted || document.hidden) return;
  heardMs = Date.now();
  listening = new AbortController();
  void listen(listening.signal);
}

function close(): void {
  listening?.abort();
  listening = undefined;
}

function look(): void {
  nowMs.value = Date.now();
  if (listening === undefined) return;
  if (nowMs.value - heardMs > SILENT_MS) lostSinceMs.value ??= heardMs;
  // A stream may outlast its session.
  if (signedOut.value) attempt?.stop.abort();
  if (attempt !== undefined && nowMs.value - Math.max(heardMs, attempt.sinceMs) > DEAD_MS) attempt.stop.abort();
}

/** Begins, or ends, to follow the cluster. */
export function follow(wanted: boolean): void {
  isWanted = wanted;
  if (wanted) open();
  else close();
}

export function startClock(): void {
  setInterval(look, 1000);
  document.addEventListener("visibilitychange", () => {
    if (document.hidden) return close();
    open();
    look();
  });
}
