// A folder of job files, with helpers that apply it to a real node.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { dirname, join } from "node:path";
import { json } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { run } from "../../src/cli/program.ts";
import type { Client } from "../../src/client/index.ts";
import { realSystem } from "../../src/system.ts";
import { ranWith, type Ran } from "../cli/helpers.ts";
import { TOKEN, type RealNode } from "../support/processes.ts";

export function yearly(id: string, more: object = {}): object {
  return { job_id: id, job_type: "noop", schedule: { cron: "0 0 1 1 *" }, ...more };
}

export function after(id: string, upstream: string): object {
  return { job_id: id, job_type: "noop", depends_on: [{ job_id: upstream }] };
}

/** A folder of job files. `pawl apply` names the set of managed jobs after the folder. */
export class Project {
  readonly path: string;
  readonly client: Client;
  env: Record<string, string>;

  constructor(folder: string, name: string, node: RealNode, client: Client) {
    this.path = join(folder, name);
    this.client = client;
    this.env = { PAWL_SERVER: node.api, PAWL_TOKEN: TOKEN, PATH: join(folder, `${name}-bin`) };
  }

  write(file: string, text: string): void {
    mkdirSync(dirname(join(this.path, file)), { recursive: true });
    writeFileSync(join(this.path, file), text);
  }

  has(...entries: readonly object[]): void {
    this.write("jobs.ndjson", entries.map((entry) => JSON.stringify(entry)).join("\n"));
  }

  pawl(...argv: readonly string[]): Promise<Ran> {
    return ranWith(argv, { env: this.env, system: realSystem });
  }

  /** Runs `pawl apply`, checks its exit code and returns its output. */
  async apply(code: number, ...flags: readonly string[]): Promise<string> {
    const ran = await this.pawl("apply", this.path, ...flags);
    const said = (ran.stdout + ran.stderr).replaceAll(`${this.path}/`, "");
    assert.equal(ran.code, code, said);
    return said;
  }

  /** Runs `pawl apply` interactively, calling the next function in `answers` for each prompt. */
  applyAsked(...answers: readonly (() => Promise<string>)[]): Promise<{ code: number; said: string }> {
    return this.applyWatched([], answers, () => undefined);
  }

  /** Like `applyAsked`, but also takes flags, and calls `planned` when the first plan is printed. */
  async applyWatched(
    flags: readonly string[],
    answers: readonly (() => Promise<string>)[],
    planned: () => void,
  ): Promise<{ code: number; said: string }> {
    let said = "";
    const left = [...answers];
    const write = (text: string | Uint8Array, done?: () => void): void => {
      if (said === "") planned();
      said += String(text);
      done?.();
    };
    const sink = { write };
    const keys = async function* (): AsyncGenerator<Uint8Array> {
      yield Buffer.from(`${await (left.shift() ?? assert.fail(said))()}\n`);
    };
    const input = (): AsyncIterable<Uint8Array> => Object.assign(keys(), { isTTY: true, setRawMode: () => undefined });
    const none = (): void => undefined;
    const io = { stdout: sink, stderr: sink, env: { HOME: "/nonexistent", ...this.env }, system: realSystem, input };
    return { code: await run(["apply", this.path, ...flags], io, { onSignal: none, onInputEnd: none, exitNow: none }), said };
  }

  /** Puts a proxy before the node. The list gets the size of each request with steps. */
  async watchSteps(t: TestContext, order?: "reversed"): Promise<number[]> {
    const [api, sizes] = [this.env["PAWL_SERVER"], [] as number[]];
    const server = createServer(async (request, response) => {
      const { url = "", method = "GET" } = request;
      const body = method === "GET" ? undefined : ((await json(request)) as { items: unknown[] });
      const items = url.endsWith("/steps") ? body?.items : undefined;
      if (items !== undefined) sizes.push(items.length);
      if (order === "reversed") items?.reverse();
      const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" };
      const answer = await fetch(api + url, { method, headers, ...(body && { body: JSON.stringify(body) }) });
      const said = (await answer.json()) as { failed?: { at: number }[] };
      if (order === "reversed" && items !== undefined) for (const each of said.failed ?? []) each.at = items.length - 1 - each.at;
      response.writeHead(answer.status, { "content-type": "application/json" }).end(JSON.stringify(said));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => void server.close());
    this.env["PAWL_SERVER"] = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return sizes;
  }

  /** Installs a fake `git` that reports a single commit. `digit` determines the commit's hash, and `seconds` is its timestamp. */
  isAt(digit: string, seconds: number): void {
    const bin = this.env["PATH"] as string;
    mkdirSync(bin, { recursive: true });
    writeFileSync(join(bin, "git"), `#!/bin/sh\n[ "$1" = rev-list ] && echo ${seconds} ${digit.repeat(40)}\n`, { mode: 0o755 });
  }
}
