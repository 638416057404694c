// Owns: addresses of mail as people write them: ops@example.com, or with a name: Ops <ops@example.com>. Pure.
// - What is accepted can end neither a header nor a command of SMTP: no control characters, no angle brackets within.

export type MailAddress = { readonly name: string; readonly address: string };

const ADDRESS = /^[^\s\p{Cc}@<>(),;:\\"[\]]{1,64}@[\p{L}\p{N}](?:[\p{L}\p{N}.-]{0,252}[\p{L}\p{N}])?$/u;
const NAMED = /^(?:"([^"\p{Cc}]*)"|([^"<>\p{Cc}]*))\s*<([^<>]*)>$/u;
/** Commas within quotation marks part nothing. */
const BETWEEN = /,(?=(?:[^"]*"[^"]*")*[^"]*$)/;

/** Undefined for what is no address. */
export function parseMailAddress(text: string): MailAddress | undefined {
  const named = NAMED.exec(text.trim());
  const address = named?.[3] ?? text.trim();
  return ADDRESS.test(address) ? { name: (named?.[1] ?? named?.[2] ?? "").trim(), address } : undefined;
}

/** The addresses of a text with commas between them, as they are written. */
export function splitMailAddresses(text: string): string[] {
  return text
    .split(BETWEEN)
    .map((part) => part.trim())
    .filter((part) => part !== "");
}
