// Shared by the tests of the command line: a run in this process with all sinks kept, and a server with canned answers.

import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { ProcessParts } from "../../src/cli/context.ts";
import { run } from "../../src/cli/program.ts";
import { CHECK_PATH } from "../../src/client/silence.ts";
import type { System } from "../../src/system.ts";

export const NOW_MS = Date.UTC(2026, 10, 21, 9, 30);

let draws = 0;

/** Time stands still, except that whoever waits is served at once, without waiting. */
export const stillSystem: System = {
  wallMs: () => NOW_MS,
  monotonicMs: () => 0,
  // Not always the same: keys of requests are made of it.
  random: () => (++draws * 0.618_033_988_749) % 1,
  after(_delayMs, run) {
    const handle = setImmediate(run);
    return { cancel: () => clearImmediate(handle) };
  },
  soon: (run) => void setImmediate(run),
};

export function folder(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), "pawl-cli-"));
  t.after(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

export type Ran = { readonly code: number; readonly stdout: string; readonly stderr: string };
export type RunOptions = {
  readonly env?: Readonly<Record<string, string>>;
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly input?: string;
  /** Makes standard input a terminal, with these keys. */
  readonly typed?: string;
  readonly encoding?: BufferEncoding;
  readonly parts?: Partial<ProcessParts>;
  readonly system?: System;
  /** The command line of another build. */
  readonly program?: typeof run;
};

/** Runs one command line in this process. Its home is an empty place, so that no running `pawl dev` is found. */
export async function ranWith(argv: readonly string[], options: RunOptions = {}): Promise<Ran> {
  const { env = {}, isTTY = false, input = "", encoding = "utf8", parts = {}, system = stillSystem } = options;
  const said = { stdout: "", stderr: "" };
  /** Bytes as latin1. */
  const write = (part: string | Uint8Array, done?: () => void): void => {
    said.stdout += typeof part === "string" ? part : Buffer.from(part).toString("latin1");
    done?.();
  };
  async function* pieces(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(options.typed ?? input, encoding);
  }
  const io = {
    stdout: { isTTY, columns: options.columns, write },
    stderr: { isTTY, write: (text: string, done?: () => void) => ((said.stderr += text), done?.()) },
    env: { HOME: "/nonexistent", PAWL_SERVICE_ROOT: "/nonexistent", ...env },
    system,
    input: () => Object.assign(pieces(), options.typed !== undefined && { isTTY: true, setRawMode: () => undefined }),
  };
  const none = (): void => undefined;
  const code = await (options.program ?? run)(argv, io, { onSignal: none, onInputEnd: none, exitNow: none, ...parts });
  return { code, ...said };
}

export type Asked = {
  readonly method: string;
  readonly url: string;
  readonly token: string;
  readonly body: unknown;
  readonly condition: string | undefined;
};
export type Canned = {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  /** Instead of a body as JSON. */
  readonly text?: string | undefined;
};
export type FakeServer = { readonly url: string; readonly env: Record<string, string>; readonly asked: Asked[] };

/** A server that answers by "METHOD /path" (without query) and keeps what it was asked. */
export async function fakeServer(
  t: TestContext, answers: Readonly<Record<string, Canned | ((url: string, key: string, clock: unknown) => Canned)>>,
): Promise<FakeServer> {
  const asked: Asked[] = [];
  const server = createServer(async (request, response) => {
    let text = "";
    for await (const part of request) text += String(part);
    const { method = "", url = "", headers } = request;
    const condition = headers["if-match"];
    const received = text === "" ? undefined : JSON.parse(text);
    // Most commands on a job end by asking what holds it back.
    // A client checks on a server that is slow, which a busy machine can cause.
    const isCheck = url === CHECK_PATH && !(`GET ${url}` in answers);
    if (!url.endsWith("/why") && !isCheck) asked.push({ method, url, token: headers.authorization ?? "", body: received, condition });
    const missing: Canned = { status: 404, body: { code: "not_found" } };
    const answer = answers[`${method} ${url.split("?")[0]}`] ?? answers[`${method} ${url.replace(/[^/]+$/, "*")}`] ?? missing;
    const canned = typeof answer === "function" ? answer(url, String(headers["idempotency-key"]), headers["pawl-clock"]) : answer;
    const { status = 200, body, text: sent = JSON.stringify(body), headers: more } = canned;
    response.writeHead(status, { "content-type": "application/json", ...more }).end(Buffer.isBuffer(body) ? body : sent);
  });
  const port = await new Promise<number>((resolve) => {
    server.listen(0, "127.0.0.1", () => {
      const address = server.address();
      resolve(typeof address === "object" && address !== null ? address.port : 0);
    });
  });
  t.after(() => void server.close());
  const url = `http://127.0.0.1:${port}`;
  return { url, env: { PAWL_SERVER: url, PAWL_TOKEN: "a-token-for-tests" }, asked };
}
