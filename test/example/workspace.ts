// Copies an example application to a folder outside the checkout, and runs commands there as a reader of the manual would.

import assert from "node:assert/strict";
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, delimiter, dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { matchesOutput, type ShownCommand } from "../docs/console.ts";
import { root, temporaryFolder } from "../support/processes.ts";

export const EXAMPLE = "docs/examples/shop";

type Env = Readonly<Record<string, string>>;
export type StartedCommand = { readonly child: ChildProcess; readonly closed: Promise<unknown[]>; output: string };

export class Workspace {
  readonly project: string;
  private readonly started: StartedCommand[] = [];

  constructor(t: TestContext, example: string = EXAMPLE) {
    const folder = temporaryFolder(t, async () => {
      for (const { child } of this.started) child.kill("SIGKILL");
      await Promise.all(this.started.map(({ closed }) => closed));
    });
    this.project = join(folder, basename(example));
    cpSync(join(root, example), this.project, { recursive: true });
    symlinkSync(root, join(folder, "pawl"));
  }

  write(path: string, text: string): void {
    mkdirSync(dirname(join(this.project, path)), { recursive: true });
    writeFileSync(join(this.project, path), text);
  }

  start(line: string, own: Env = {}): StartedCommand {
    const isInherited = (name: string): boolean => !/^(?:PAWL_|NODE_TEST|npm_config_local_prefix)/.test(name);
    const inherited = Object.fromEntries(Object.entries(process.env).filter(([name]) => isInherited(name)));
    const env = {
      ...inherited,
      PATH: [dirname(process.execPath), join(root, "bin"), process.env["PATH"]].join(delimiter),
      npm_config_audit: "false",
      npm_config_prefer_offline: "true",
      ...own,
    };
    const child = spawn("sh", ["-c", `exec ${line}`], { cwd: this.project, env, stdio: ["ignore", "pipe", "pipe"] });
    const command = { child, closed: once(child, "close"), output: "" };
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", (text: string) => (command.output += text));
    this.started.push(command);
    return command;
  }

  /** Runs a command to its end, and compares its output with `printed`. */
  async run({ line, printed = "...\n" }: Partial<ShownCommand> & { line: string }, env?: Env): Promise<void> {
    const command = this.start(line, env);
    const [code] = await command.closed;
    assert.ok(code === 0 && matchesOutput(command.output, printed), `$ ${line}\nexited with ${String(code)}:\n${command.output}`);
  }
}
