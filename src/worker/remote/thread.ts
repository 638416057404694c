// A worker's connection thread. Executors run on the main thread, so a busy handler can't delay heartbeats (H7).

import { parentPort, workerData } from "node:worker_threads";
import { PawlError } from "../../base/errors.ts";
import { tokenInFile } from "../../config/admin-token.ts";
import { limits } from "../../limits.ts";
import { realSystem } from "../../system.ts";
import { Attachment } from "./attachment.ts";
import { MemberLine } from "./connection.ts";
import type { MemberFrame } from "./messages.ts";
import type { FromThread, ThreadOptions, ToThread } from "./port.ts";
import { UnheardOutputs } from "./unacked-output.ts";
import { decodeMemberFrame } from "./wire.ts";

const { servers, token, tokenFile, ca, about } = workerData as ThreadOptions;
const post = (message: FromThread): void => parentPort?.postMessage(message);
const BIRTHS = 2 ** 48 - 1;

/** Whether the current member supports looking up the details of failed runs. */
let investigates = false;

const line = new MemberLine(
  { servers, ca, system: realSystem, token: () => (tokenFile === undefined ? token : tokenInFile(tokenFile)) },
  {
    connected: () => attachment.connected(),
    disconnected: () => {
      investigates = false;
      attachment.disconnected();
    },
    received: (data) => {
      const frame = readable(data);
      if (frame === undefined) return;
      if (frame.kind === "saved" || frame.kind === "heard" || frame.kind === "findings") return post(frame);
      if (frame.kind === "welcome") investigates = frame.investigates === true;
      attachment.received(frame);
    },
    answered: () => outputs.answered(),
    failed: ({ code, message }) => post({ kind: "failed", code, message }),
    warn: (text) => post({ kind: "warn", text }),
  },
);

const attachment = new Attachment({ ...about, birth: 1 + Math.floor(realSystem.random() * BIRTHS) }, realSystem, {
  send: (frame) => {
    line.send(frame);
    if (frame.kind === "hello") outputs.connected();
  },
  start: (batch) => post({ kind: "start", batch }),
  stop: (batch) => post({ kind: "stop", batch }),
  welcomed: (clusterId, known) => {
    line.learn(known);
    post({ kind: "attached", clusterId });
  },
  refused: (refusal) => line.refused(refusal),
  silent: () => line.leaveMember(),
});

/** Switches members if a frame can't be decoded, rather than crashing the program that embeds this worker. */
function readable(data: Uint8Array): MemberFrame | undefined {
  try {
    return decodeMemberFrame(data);
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    line.leaveMember(error.message);
    return undefined;
  }
}

const outputs = new UnheardOutputs({
  isOpen: () => line.isOpen,
  send: (output) => line.send(output),
  ping: () => line.ping(),
  left: () => post({ kind: "outputs_left" }),
});

function beat(): void {
  realSystem.after(limits.workerBeatMs, beat);
  attachment.beat();
}

/** Waits up to `patienceMs` for results to commit, then says goodbye so the cluster stops waiting for this worker. */
async function leave(patienceMs: number): Promise<void> {
  const untilMs = realSystem.monotonicMs() + patienceMs;
  while (attachment.unsettled > 0 && realSystem.monotonicMs() < untilMs) {
    await new Promise<void>((resolve) => realSystem.after(limits.heartbeatMs / 2, resolve));
  }
  const { unsettled } = attachment;
  line.send({ kind: "bye" });
  await line.close();
  post({ kind: "left", unsettled });
}

function investigate(question: Extract<ToThread, { kind: "investigate" }>): void {
  if (investigates) line.send(question);
  else post({ kind: "findings", id: question.id });
}

parentPort?.on("message", (message: ToThread) => {
  if (message.kind === "results") attachment.results(message.batch);
  else if (message.kind === "outputs") outputs.add(message);
  else if (message.kind === "save") line.send(message);
  else if (message.kind === "investigate") investigate(message);
  else if (message.kind === "leaving") attachment.leave();
  else void leave(message.patienceMs);
});

beat();
line.connect();
