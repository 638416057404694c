// Runs the rows of the Python library in one process, library.py.

import { spawn, type ChildProcessByStdio } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { python, pythonEnv } from "../python.ts";
import type { Row, Story } from "./story.ts";

export class PythonClient {
  private readonly child: ChildProcessByStdio<Writable, Readable, null>;
  private readonly closed: Promise<unknown>;
  private readonly lines: AsyncIterator<string>;

  constructor(api: string, token: string) {
    const script = join(import.meta.dirname, "library.py");
    this.child = spawn(python, [script], { env: pythonEnv([api], token), stdio: ["pipe", "pipe", "inherit"] });
    this.closed = once(this.child, "close");
    this.lines = createInterface(this.child.stdout)[Symbol.asyncIterator]();
  }

  stories(alike: readonly Story[]): Story[] {
    const rowOf = (name: string): [string, Row] => [name, ({ tag, size }) => this.ask({ name, tag, size })];
    return alike.map(({ rows }) => ({ client: "Python", rows: Object.fromEntries(Object.keys(rows).map(rowOf)) }));
  }

  /** Its processor time so far. */
  seconds(): Promise<number> {
    return this.ask({});
  }

  async stop(): Promise<void> {
    this.child.stdin.end();
    await this.closed;
  }

  private async ask(request: object): Promise<number> {
    this.child.stdin.write(`${JSON.stringify(request)}\n`);
    const line = await this.lines.next();
    if (line.done === true) throw new Error(`Python ended at ${JSON.stringify(request)}`);
    return Number(line.value);
  }
}
