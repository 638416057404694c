// Parses the commands in a page's console blocks, and compares their real output with what the page shows.

import { blocksOf, type Page } from "./pages.ts";

/** `code` is the expected exit code: 0, unless the line ends with a comment such as `# exits with 1`. */
export type ShownCommand = { readonly line: string; readonly printed: string; readonly code: number };

/** A command continues on the next line after a backslash or inside single quotes. */
const COMMAND = /^((?:'[^']*'|\\\n|[^'\n])*)\n([\s\S]*)$/;

export function commandsOf(page: Page): ShownCommand[] {
  return blocksOf(page, "console")
    .flatMap((block) => block.split(/^\$ /m).slice(1))
    .map((part) => {
      const [, line = "", printed = ""] = COMMAND.exec(part) ?? [];
      return { line, printed, code: Number(/#.*exits with (\d+)$/.exec(line)?.[1] ?? 0) };
    });
}

/** Returns the page with each command's output replaced, in order. An undefined entry keeps the existing output. */
export function withOutputs({ text }: Page, outputs: readonly (string | undefined)[]): string {
  let at = 0;
  return text.replaceAll(/(?<=^```console\n)[\s\S]*?(?=^```)/gm, (block) =>
    block
      .split(/^\$ /m)
      .slice(1)
      .map((part) => {
        const [, line = "", printed = ""] = COMMAND.exec(part) ?? [];
        return `$ ${line}\n${outputs[at++] ?? printed}`;
      })
      .join(""),
  );
}

const SHORT_DAY = String.raw`(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec) \d\d?(?= \d\d:)`;
const DAY = String.raw`(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun) )?(?:\d{4}-\d\d-\d\d|\d\d?[ /][A-Z][a-z]{2,3}[ /]\d{4}|${SHORT_DAY})`;
/** Output that differs from run to run, and the placeholders that replace it. */
const VARYING: readonly (readonly [RegExp, string])[] = [
  [/\b[a-z0-9]{8}-[a-z0-9]{1,4}\b(?!-)/g, "ID"],
  [/(?<=\()[a-z0-9]{20}(?=\))/g, "CLUSTER"],
  [/(?<=\b(?:term|index) )\d+/g, "NUMBER"],
  [new RegExp(DAY, "g"), "DAY"],
  [/\d\d:\d\d(?::\d\d)?(?:\.\d+)?(?: CES?T)?/g, "TIME"],
  // `job why` leaves out the day if it is today.
  [/DAY TIME/g, "TIME"],
  [/\b\d[\d.]* (?:ms|s|min|h|d)\b(?: \d+ (?:s|min|h)\b)?/g, "DURATION"],
  [/\d+(?= +node-[abc]\b)/g, "TOKEN"],
  [/\bnode-[abc]\b|(?<=on node )web\d|[\d.]+:750\d(?=\/executions)/g, "NODE"],
  [/[ \t]+/g, " "],
  [/ ?\r?\n/g, "\n"],
];

/** `pawl cluster deploy` prints these lines only when a step is slow. */
export function withoutWaits(text: string): string {
  return text.replaceAll(/^Waiting for [^.]* to [^.]*\.\r?\n/gm, "");
}

export function normalizeOutput(text: string, varying: readonly RegExp[] = []): string {
  const own = varying.map((pattern) => [pattern, "VARIES"] as const);
  return [...own, ...VARYING].reduce((rest, [pattern, word]) => rest.replaceAll(pattern, word), text).trim();
}

/**
 * Compares real output with the output shown on the page. On the page, a "..." line stands for any number of lines, and "…" stands for part
 * of a line.
 */
export function matchesOutput(text: string, printed: string, varying: readonly RegExp[] = []): boolean {
  const parts = `${normalizeOutput(printed, varying)}\n`.split(/^\.\.\.\n/m).map((part) => part.replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&"));
  return new RegExp(`^${parts.join("(?:.*\\n)*").replaceAll("…", ".*")}$`).test(`${normalizeOutput(text, varying)}\n`);
}
