// Makes user text safe to display. Control and bidirectional characters are escaped as in the CLI, such as ^[ for Escape.

const COLOUR = "\\u001B\\[[\\d;:]*m";
const LEFT_OUT = new RegExp(`${COLOUR}|\\r(?=\\n)`, "g");
const HIDDEN = /(?![\t\n])[\p{Cc}\p{Bidi_Control}]/gu;
/** Browsers take very long to lay out thousands of accents on one letter. */
export const STACKED_ACCENTS = /([\p{M}\p{Cf}]{16})[\p{M}\p{Cf}]+/gu;
const CARET = 0x40;

export function plain(text: string): string {
  return text
    .replace(LEFT_OUT, "")
    .replace(STACKED_ACCENTS, "$1…")
    .replace(HIDDEN, (found) => {
      const code = found.charCodeAt(0);
      return code < 0x20 ? `^${String.fromCharCode(code + CARET)}` : `\\u${code.toString(16).padStart(4, "0")}`;
    });
}
