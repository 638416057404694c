// A worker's connection thread. Executors run on the main thread, so a busy handler can't delay heartbeats (H7).

import { parentPort, workerData } from "node:worker_threads";
import { PawlError } from "../../base/errors.ts";
import { tokenInFile } from "../../config/admin-token.ts";
import { limits } from "../../limits.ts";
import { realSystem } from "../../system.ts";
import { Attachment } from "./attachment.ts";
import { MemberConnection } from "./connection.ts";
import type { MemberFrame } from "./messages.ts";
import type { FromThread, ThreadOptions, ToThread } from "./port.ts";
import { UnackedOutputs } from "./unacked-output.ts";
import { decodeMemberFrame } from "./wire.ts";

const { servers, remembered, token, tokenFile, ca, pool, shellUser, about } = workerData as ThreadOptions;
const post = (message: FromThread): void => parentPort?.postMessage(message);
const BIRTHS = 2 ** 48 - 1;

let withdrawn: readonly string[] | undefined;

const connection = new MemberConnection(
  {
    servers,
    remembered,
    ca,
    system: realSystem,
    shellUser,
    offer: () => ({ pool, withdrawn }),
    token: () => (tokenFile === undefined ? token : tokenInFile(tokenFile)),
  },
  {
    connected: () => attachment.connected(),
    disconnected: () => attachment.disconnected(),
    received: (data) => {
      const frame = tryDecode(data);
      if (frame === undefined) return;
      if ("id" in frame) return post({ kind: "reply", id: frame.id, frame });
      if (frame.kind === "heard") return post(frame);
      if (frame.kind === "members") return connection.learn(frame.servers);
      attachment.received(frame);
    },
    learned: (urls) => post({ kind: "members", urls }),
    answered: () => outputs.answered(),
    checked: () => attachment.checked(),
    failed: ({ code, message }) => post({ kind: "failed", code, message }),
    warn: (text) => post({ kind: "warn", text }),
  },
);

const attachment = new Attachment({ ...about, birth: 1 + Math.floor(realSystem.random() * BIRTHS) }, realSystem, {
  send: (frame) => {
    connection.send(frame);
    if (frame.kind === "hello") outputs.connected();
  },
  start: (batch) => post({ kind: "start", batch }),
  stop: (batch) => post({ kind: "stop", batch }),
  welcomed: (clusterId, known) => {
    connection.learn(known);
    post({ kind: "attached", clusterId });
  },
  refused: (refusal) => connection.refused(refusal),
  silent: () => connection.leaveMember(),
  check: () => connection.check(),
});

/** Decodes a frame. On failure, switches to another member rather than crashing the program that embeds this worker. */
function tryDecode(data: Uint8Array): MemberFrame | undefined {
  try {
    return decodeMemberFrame(data);
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    connection.leaveMember(error.message);
    return undefined;
  }
}

const outputs = new UnackedOutputs({
  isOpen: () => connection.isOpen,
  send: (output) => connection.send(output),
  ping: () => connection.ping(),
  left: () => post({ kind: "outputs_left" }),
});

function beat(): void {
  realSystem.after(limits.workerBeatMs, beat);
  attachment.watch();
  attachment.beat();
}

/** Waits up to `timeoutMs` for results to commit, then says goodbye so the cluster stops waiting for this worker. */
async function leave(timeoutMs: number): Promise<void> {
  const untilMs = realSystem.monotonicMs() + timeoutMs;
  while (attachment.unsettled > 0 && realSystem.monotonicMs() < untilMs) {
    await new Promise<void>((resolve) => realSystem.after(limits.heartbeatMs / 2, resolve));
  }
  const { unsettled } = attachment;
  connection.send({ kind: "bye" });
  await connection.close();
  post({ kind: "left", unsettled });
}

/**
 * Sets the job types that this worker can't run at the moment. A session's job types are fixed, so the worker reconnects to start a new
 * session. Running attempts carry over to the new session.
 */
function withdraw(types: readonly string[]): void {
  withdrawn = types.length === 0 ? undefined : types;
  connection.leaveMember("");
}

parentPort?.on("message", (message: ToThread) => {
  if (message.kind === "results") attachment.results(message.batch);
  else if (message.kind === "outputs") outputs.add(message);
  else if (message.kind === "withdrawn") withdraw(message.types);
  else if (message.kind === "leaving") attachment.leave();
  else if (message.kind === "leave") void leave(message.patienceMs);
  else if (!attachment.ask(message) && message.id !== undefined) post({ kind: "reply", id: message.id });
});

beat();
connection.connect();
