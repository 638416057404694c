// Owns: a line that somebody types, without it being shown when it is a password. From a terminal only: a pipe is read by whoever needs it.

import { PawlError } from "../../base/errors.ts";
import type { Io } from "../output.ts";

type Terminal = AsyncIterable<Uint8Array> & {
  readonly isTTY?: boolean;
  setRawMode?(isRaw: boolean): unknown;
  pause?(): unknown;
  /** Of Node's streams: one that can be read on afterwards. */
  iterator?(options: { readonly destroyOnReturn: boolean }): AsyncIterable<Uint8Array>;
};

const ENDS = new Set(["\r", "\n", "\u0004"]);
const BREAK = "\u0003";
const ERASES = new Set(["\u007f", "\b"]);

/** The line that is typed; undefined where standard input is no terminal. */
export function typedHidden(io: Pick<Io, "input" | "stderr">, question: string): Promise<string | undefined> {
  return typed(io, question, () => undefined);
}

/** The same, shown. */
export function typedShown(io: Pick<Io, "input" | "stderr">, question: string): Promise<string | undefined> {
  return typed(io, question, (text) => void io.stderr.write(text));
}

async function typed(
  { input, stderr }: Pick<Io, "input" | "stderr">,
  question: string,
  echo: (text: string) => void,
): Promise<string | undefined> {
  const terminal = input() as Terminal;
  if (terminal.isTTY !== true || terminal.setRawMode === undefined) return undefined;
  // Before the question: the terminal would show what is typed at once.
  terminal.setRawMode(true);
  stderr.write(question);
  try {
    return await lineOf(terminal.iterator?.({ destroyOnReturn: false }) ?? terminal, echo);
  } finally {
    terminal.setRawMode(false);
    terminal.pause?.();
    stderr.write("\n");
  }
}

async function lineOf(terminal: AsyncIterable<Uint8Array>, echo: (text: string) => void): Promise<string> {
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
