// A minimal server that shows the lowest possible cost of a node with Pawl's architecture: node:http on the main thread, a second thread,
// and one synced LevelDB write before each reply. It implements just enough of the API for the job library. It has no routing,
// authentication, validation, consensus, job state or history. The gap between this server and Pawl is therefore the most that tuning
// Pawl's own code could gain.

import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Worker, parentPort, workerData, type MessagePort } from "node:worker_threads";
import { ClassicLevel } from "classic-level";
import { limits } from "../../../src/limits.ts";

type Message = [id: number, url: string, body: string];
type Take = Readonly<{ results: readonly unknown[]; slots: number; leaving: boolean; wait?: string; limit?: number }>;

function serve(): void {
  const folder = mkdtempSync(join(tmpdir(), "pawl-floor-"));
  const core = new Worker(import.meta.filename, { workerData: folder });
  const open = new Map<number, ServerResponse>();
  let lastId = 0;
  core.on("message", ([id, text]: [number, string]) => {
    open.get(id)?.end(text);
    open.delete(id);
  });
  const server = createServer({ keepAliveTimeout: limits.keepAliveMs }, (request, response) => {
    let body = "";
    request.on("data", (piece: Buffer) => (body += piece.toString()));
    request.on("end", () => {
      if (request.url?.endsWith("/jobs") === true) response.statusCode = 201;
      open.set(++lastId, response);
      core.postMessage([lastId, request.url, body], []);
    });
  });
  server.listen(0, "127.0.0.1", () => process.send?.((server.address() as AddressInfo).port));
  process.on("SIGINT", () => undefined);
  process.on("disconnect", async () => {
    await core.terminate();
    rmSync(folder, { recursive: true, maxRetries: 5 });
    process.exit();
  });
}

class Core {
  private readonly port: MessagePort;
  private readonly level = new ClassicLevel(String(workerData), { compression: false, writeBufferSize: limits.logWriteBufferBytes });
  private readonly payloads: unknown[] = [];
  private unwritten: { readonly text: string; done(): void }[] = [];
  private isWriting = false;
  private resultTimer: NodeJS.Timeout | undefined;
  private writes = 0;
  private token = 0;
  private completed = 0;
  private workerUrl = "";
  private poll: { readonly id: number; readonly take: Take } | undefined;

  constructor(port: MessagePort) {
    this.port = port;
  }

  receive([id, url, body]: Message): void {
    if (body === "") return this.reply(id, JSON.stringify({ completed: this.completed, worker: this.workerUrl }));
    if (url.endsWith("/take")) return this.take(id, url, body);
    const lines = body.trimEnd().split("\n");
    const done = (): void => {
      for (const line of lines) this.payloads.push((JSON.parse(line) as { payload: unknown }).payload);
      const replies = url.includes("/batch") ? lines.map((_, at) => `{"line":${at + 1},"status":"submitted"}\n`).join("") : "";
      this.reply(id, `${replies}{"submitted":${lines.length}}`);
    };
    this.unwritten.push({ text: body, done });
    void this.write();
  }

  private take(id: number, url: string, body: string): void {
    const take = JSON.parse(body) as Take;
    const done = (): void => {
      this.completed += take.results.length;
      // A call that only reports results must not replace the worker's open poll.
      if (take.limit === 0) this.reply(id, JSON.stringify({ attempts: [], cancel: [], leave: false }));
      else this.poll = { id, take };
    };
    this.workerUrl = url;
    if (take.results.length === 0) {
      done();
      return this.answerPoll();
    }
    this.unwritten.push({ text: body, done });
    // As in Pawl, results wait briefly so that they can share the next request's disk write. With a backlog, they are written at once.
    if (this.payloads.length >= take.slots) void this.write();
    else this.resultTimer = setTimeout(() => void this.write(), limits.callerReturnMs);
  }

  private async write(): Promise<void> {
    while (!this.isWriting && this.unwritten.length > 0) {
      const group = this.unwritten;
      this.unwritten = [];
      this.isWriting = true;
      clearTimeout(this.resultTimer);
      await this.level.put(String(++this.writes).padStart(12, "0"), group.map(({ text }) => text).join(""), { sync: true });
      this.isWriting = false;
      for (const { done } of group) done();
      this.answerPoll();
    }
  }

  private answerPoll(): void {
    if (this.poll === undefined) return;
    const { id, take } = this.poll;
    const count = Math.min(this.payloads.length, limits.takeBatchMax, take.slots - (this.token - this.completed));
    if (count === 0 && take.wait !== "0ms" && !take.leaving) return;
    this.poll = undefined;
    const attempts = this.payloads.splice(0, count).map((payload) => ({ token: String(++this.token), type: "application", payload }));
    this.reply(id, JSON.stringify({ attempts, cancel: [], leave: take.leaving }));
  }

  private reply(id: number, text: string): void {
    this.port.postMessage([id, text], []);
  }
}

if (parentPort === null) serve();
else {
  const core = new Core(parentPort);
  parentPort.on("message", (message: Message) => core.receive(message));
}
