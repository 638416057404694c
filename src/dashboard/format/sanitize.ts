// Owns: texts that users wrote, as a page shows them. Characters that no font has, and those that turn the direction of reading, are named
// as the command line names them: ^[ for escape. Pure; app/sanitize-hook.ts holds all pages to it.

/** Colours of terminals, which say nothing here. */
const COLOUR = "\\u001B\\[[\\d;:]*m";
const LEFT_OUT = new RegExp(`${COLOUR}|\\r(?=\\n)`, "g");
const HIDDEN = /(?![\t\n])[\p{Cc}\p{Bidi_Control}]/gu;
const CARET = 0x40;

export function plain(text: string): string {
  return text.replace(LEFT_OUT, "").replace(HIDDEN, (found) => {
    const code = found.charCodeAt(0);
    return code < 0x20 ? `^${String.fromCharCode(code + CARET)}` : `\\u${code.toString(16).padStart(4, "0")}`;
  });
}
