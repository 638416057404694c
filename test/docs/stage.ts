// How the commands of the manual are run: as words in this process, in a shell, or as nodes; and what http jobs and mail are sent to.
// (S1) Nothing that is run names an address beyond this machine: `local` puts local ones in the place of those of the pages, and refuses
//      what is left.
// (S2) `pawl` runs within this process, as src/cli/main.ts runs it; nodes and everything else are processes of their own.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { SMTPServer } from "smtp-server";
import { run } from "../../src/cli/program.ts";
import { realSystem } from "../../src/system.ts";
import { underLoad } from "../support/load.ts";
import { Pawl } from "../support/processes.ts";
import { root } from "./pages.ts";

export type Said = { readonly code: number; readonly text: string };

/** Words of a command, without its comment; undefined when only a shell can tell them. */
export function wordsOf(line: string): string[] | undefined {
  const words = [...line.matchAll(/"([^"$`\\]*)"|'([^']*)'|([^\s"'$`\\|&;<>()]+)|(\S)/g)];
  const end = words.findIndex(([word]) => word.startsWith("#"));
  const own = end < 0 ? words : words.slice(0, end);
  if (own.some(([, , , , other]) => other !== undefined)) return undefined;
  return own.map(([, double, single, plain]) => double ?? single ?? plain ?? "");
}

/** Runs `pawl` with these words in this process (S2). */
export async function pawl(words: readonly string[], env: Readonly<Record<string, string>>, input = ""): Promise<Said> {
  let text = "";
  const sink = { write: (more: string) => (text += more) };
  const none = (): void => undefined;
  async function* bytes(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(input);
  }
  const io = { stdout: sink, stderr: sink, env, system: realSystem, input: bytes };
  const code = await run(words, io, { onSignal: none, onInputEnd: none, exitNow: none });
  return { code, text };
}

export function inShell(line: string, env: Readonly<Record<string, string>>): Promise<Said> {
  const path = `${join(root, "bin")}:${dirname(process.execPath)}:${process.env["PATH"] ?? ""}`;
  return new Promise((resolve) => {
    const child = execFile("bash", ["-c", line], { env: { PATH: path, ...env }, timeout: underLoad(60_000) }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : (child.exitCode ?? 1), text: `${stdout}${stderr}` }));
  });
}

/** A target for http jobs that takes everything. */
export async function target(): Promise<{ readonly url: string; close(): void }> {
  const server = createServer((request, response) => void request.resume().on("end", () => response.end("ok")));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  assert.ok(address !== null && typeof address === "object");
  return { url: `http://127.0.0.1:${address.port}`, close: () => void server.close() };
}

/** A mail server that takes everything. */
export async function postOffice(): Promise<{ readonly url: string; close(): void }> {
  const taken = new SMTPServer({
    authOptional: true, disabledCommands: ["STARTTLS"], logger: false, onData: (stream, _, done) => void stream.resume().on("end", done),
  });
  await new Promise<void>((resolve) => void taken.listen(0, "127.0.0.1", resolve));
  const address = taken.server.address();
  assert.ok(address !== null && typeof address === "object");
  return { url: `smtp://127.0.0.1:${address.port}`, close: () => taken.close() };
}

/** The text with what stands in `places` replaced; fails where an address of another machine is left (S1). */
export function local(text: string, places: ReadonlyMap<string, string>): string {
  let out = text;
  for (const [said, here] of places) out = out.replaceAll(said, here);
  const hosts = [...out.matchAll(/\bhttps?:\/\/\[?([\w.-]+)|\b(\d+\.\d+\.\d+\.\d+)\b(?!\/)/g)].map(([, name, address]) => name ?? address);
  assert.deepEqual(hosts.filter((host) => host !== "127.0.0.1"), [], `name a local address for it in the table of places: ${text}`);
  return out;
}

/** Nodes by the name of their machine. */
export class Machines {
  private readonly nodes = new Map<string, Pawl>();

  start(name: string, words: readonly string[], env: Readonly<Record<string, string>>): void {
    assert.ok(!this.nodes.get(name)?.isRunning, `${name} runs already`);
    this.nodes.set(name, new Pawl(words, env));
  }

  async stop(name: string): Promise<void> {
    await this.nodes.get(name)?.kill("SIGTERM");
  }

  async stopAll(): Promise<void> {
    await Promise.all([...this.nodes.values()].map((node) => node.kill("SIGKILL")));
  }

  get tails(): string {
    return [...this.nodes].map(([name, node]) => `${name}: ${node.tail}`).join("\n");
  }
}
