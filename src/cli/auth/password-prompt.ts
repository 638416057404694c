// Prompts for a line of input on a terminal, with or without echo. Callers handle piped input themselves.

import { PawlError } from "../../base/errors.ts";
import type { Io } from "../output.ts";

type Terminal = AsyncIterable<Uint8Array> & {
  readonly isTTY?: boolean;
  setRawMode?(isRaw: boolean): unknown;
  pause?(): unknown;
  /** Node streams provide this iterator, which can leave the stream open for later reads. */
  iterator?(options: { readonly destroyOnReturn: boolean }): AsyncIterable<Uint8Array>;
};

const ENDS = new Set(["\r", "\n", "\u0004"]);
const BREAK = "\u0003";
const ERASES = new Set(["\u007f", "\b"]);

/** Prompts without echo. Returns undefined if standard input isn't a terminal. */
export function promptHidden(io: Pick<Io, "input" | "stderr">, question: string): Promise<string | undefined> {
  return promptLine(io, question, () => undefined);
}

export function promptVisible(io: Pick<Io, "input" | "stderr">, question: string): Promise<string | undefined> {
  return promptLine(io, question, (text) => void io.stderr.write(text));
}

async function promptLine(
  { input, stderr }: Pick<Io, "input" | "stderr">,
  question: string,
  echo: (text: string) => void,
): Promise<string | undefined> {
  const terminal = input() as Terminal;
  if (terminal.isTTY !== true || terminal.setRawMode === undefined) return undefined;
  // Turn off echo before printing the prompt, so early keystrokes aren't shown.
  terminal.setRawMode(true);
  stderr.write(question);
  try {
    return await readLine(terminal.iterator?.({ destroyOnReturn: false }) ?? terminal, echo);
  } finally {
    terminal.setRawMode(false);
    terminal.pause?.();
    stderr.write("\n");
  }
}

async function readLine(terminal: AsyncIterable<Uint8Array>, echo: (text: string) => void): Promise<string> {
  const decoder = new TextDecoder();
  let line: string[] = [];
  for await (const piece of terminal) {
    for (const key of decoder.decode(piece, { stream: true })) {
      if (key === BREAK) throw new PawlError("invalid", "input was cancelled; nothing was changed");
      if (ENDS.has(key)) return line.join("");
      if (!ERASES.has(key)) {
        line.push(key);
        echo(key);
      } else if (line.length > 0) {
        line = line.slice(0, -1);
        echo("\b \b");
      }
    }
  }
  return line.join("");
}
