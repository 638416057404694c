// Parses email addresses. Rejects control characters and nested angle brackets, to prevent header and SMTP command injection.

export type MailAddress = { readonly name: string; readonly address: string };

const ADDRESS = /^[^\s\p{Cc}@<>(),;:\\"[\]]{1,64}@[\p{L}\p{N}](?:[\p{L}\p{N}.-]{0,252}[\p{L}\p{N}])?$/u;
/** No space can match in two places, which would take quadratic time. */
const NAMED = /^(?:"([^"\p{Cc}]*)"\s*|([^"<>\p{Cc}]*)(?:[\t-\r]\s*)?)<([^<>]*)>$/u;
/** Matches the text between commas outside quotes. */
const PART = /(?:"[^"]*(?:"|$)|[^",])+/g;

export function parseMailAddress(text: string): MailAddress | undefined {
  const named = NAMED.exec(text.trim());
  const address = named?.[3] ?? text.trim();
  return ADDRESS.test(address) ? { name: (named?.[1] ?? named?.[2] ?? "").trim(), address } : undefined;
}

/** Characters that come from pasting and can't be seen. Some scripts need the two joiners. */
const INVISIBLE = /(?![\u200c\u200d])\p{Cf}/u;

/** Whether Nodemailer would send to it. Stored jobs may have other addresses, so only new ones are checked. */
export function isSendable({ address }: MailAddress): boolean {
  const plain = address.normalize("NFKC");
  return ADDRESS.test(plain) && !INVISIBLE.test(plain) && !/^\.|@.*\.\./.test(plain);
}

export function splitMailAddresses(text: string): string[] {
  return (text.match(PART) ?? []).map((part) => part.trim()).filter((part) => part !== "");
}
