// Shows the control characters in text from elsewhere, so that a terminal or a log can't be made to obey them.

export const CONTROL = /[\p{Cc}\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;
const BLANK = /[\t\n\r]/g;
const CARET = 0x40;

/** ^[ for escape; what has no such name as JSON writes it, so that JSON stays JSON. */
export function named(control: string): string {
  const code = control.charCodeAt(0);
  return code < 0x20 ? `^${String.fromCharCode(code + CARET)}` : `\\u${code.toString(16).padStart(4, "0")}`;
}

/** A text from elsewhere as a part of a line. */
export function plainText(text: string): string {
  return text.replace(BLANK, " ").replace(CONTROL, named);
}
