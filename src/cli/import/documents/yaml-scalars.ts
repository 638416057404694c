// Finds unquoted YAML values that may not mean what their author intended. Both YAML readers use this, so they agree.

export type ScalarIssue = { readonly isRefused: boolean; readonly text: string };

/** Free-form job fields, where no schema would catch a misread value. */
export const FREE_FIELDS: ReadonlySet<unknown> = new Set(["payload", "description", "owner", "labels", "inputs"]);

const NUMBER = /^(?:[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?|0x[\da-f]+|0o[0-7]+)$/i;
const COMMENT = /[ \t]*#(.*)/y;
const APOSTROPHE = /(?<!\S)\p{L}+'/gu;
const NOTES_SHOWN = 10;

/** Checks an unquoted value in a free-form field. Messages may show a number, but never a string, which could be a password. */
export function scalarIssue(file: string, start: number, end: number): ScalarIssue | undefined {
  const written = file.slice(start, end);
  COMMENT.lastIndex = end;
  const comment = COMMENT.exec(file)?.[1];
  if (comment !== undefined) {
    const isInQuotes = ['"', "'"].some((quote) => isOdd(written, quote) && isOdd(comment, quote));
    const isTight = /^[^\s#]/.test(comment);
    // In `Bob's job # don't move`, the apostrophes belong to words.
    const isProse = !isOdd(written, '"') && !isOdd(written.replace(APOSTROPHE, ""), "'");
    if ((isInQuotes && !isProse) || (isTight && written === "")) {
      return { isRefused: true, text: "the # starts a comment in YAML and cuts this value short; put the whole value in quotes" };
    }
    if (isTight || isInQuotes)
      return { isRefused: false, text: "everything from the # on is a comment; if it belongs to the value, put that in quotes" };
  }
  if (written.includes("\n") && file.slice(file.lastIndexOf("\n", start) + 1, start).trim() === "") {
    return { isRefused: false, text: "YAML joins these lines into one; write | after the key to keep them apart, or >- to join them" };
  }
  if (!NUMBER.test(written) || /^0[XO]/.test(written) || String(Number(written)) === written) return undefined;
  if (!Number.isFinite(Number(written))) return { isRefused: true, text: notFinite(written) };
  return { isRefused: false, text: `${written} is read as the number ${Number(written)}; to keep it as written, put it in quotes` };
}

export function notFinite(written: string): string {
  return `${written} isn't a finite number; if it is text, put it in quotes`;
}

function isOdd(text: string, quote: string): boolean {
  return text.split(quote).length % 2 === 0;
}

/** Truncates a list of messages, because a generated file can have the same problem on every line. */
export function truncateList(lines: readonly string[], max = NOTES_SHOWN): string[] {
  return lines.length <= max ? [...lines] : [...lines.slice(0, max), `and ${lines.length - max} more like these`];
}
