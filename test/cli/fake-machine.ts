// A fake machine for `pawl install` tests: a temporary folder acts as "/", and commands are recorded instead of run.

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { install, type InstallOptions } from "../../src/cli/commands/install.ts";
import { Machine } from "../../src/cli/install/machine.ts";
import { output } from "../../src/cli/output.ts";
import { folder, stillSystem } from "./helpers.ts";

export class FakeMachine extends Machine {
  readonly ran: string[] = [];
  private readonly folder: string;

  constructor(t: TestContext, { argv = ["/usr/local/bin/pawl"], isPacked = true, isRoot = true, has = ["/run/systemd/system"] } = {}) {
    const root = folder(t);
    super({ argv, isPacked }, isRoot, root);
    this.folder = root;
    for (const path of has) mkdirSync(join(root, path), { recursive: true });
  }

  override hasUser(): boolean {
    return this.ran.length > 0;
  }

  override get addresses(): readonly string[] {
    return ["10.0.0.1"];
  }

  /** Reports the service as running once any command has been recorded. */
  override ask(): string | undefined {
    return this.ran.length > 0 ? "" : undefined;
  }

  override run(argv: readonly string[]): void {
    this.ran.push(argv.join(" "));
  }

  path(path: string): string {
    return join(this.folder, path);
  }

  put(path: string, text: string): void {
    mkdirSync(dirname(this.path(path)), { recursive: true });
    writeFileSync(this.path(path), text);
  }

  /** Runs the install and returns its output. `typed` simulates terminal input. */
  async install(options: InstallOptions, typed?: string): Promise<string> {
    let printed = "";
    const sink = { write: (text: string | Uint8Array) => (printed += String(text)) };
    const keys = async function* (): AsyncGenerator<Uint8Array> {
      yield Buffer.from(`${typed}\r`);
    };
    const terminal = typed === undefined ? keys() : Object.assign(keys(), { isTTY: true, setRawMode: () => undefined });
    const io = { stdout: sink, stderr: sink, env: {}, system: stillSystem, input: () => terminal };
    await install(options, { io, out: output(io) }, this);
    return printed;
  }
}
