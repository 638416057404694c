// Replaces secrets with their names in an attempt's output and result, even if the secrets are base64- or percent-encoded.
// (M1) Text that could be the start of a secret is held back until more arrives, so a secret split across writes is still masked.
// (M2) If the output ends with a long enough prefix of a secret, that prefix is masked too, since the rest may have been cut off.

import type { OutputSink, OutputStream } from "../executor.ts";

/** How many leading characters of a secret may stay unmasked. A prefix this short reveals nothing useful. */
const SHOWN_MAX_CHARS = 3;

type Needle = { readonly text: string; readonly mask: string };

/** Operates on bytes, represented as Latin-1 strings. */
export class Mask {
  private readonly needles: readonly Needle[];
  private readonly beginnings: ReadonlySet<number>;

  constructor(secrets: Iterable<readonly [name: string, value: string]>) {
    const found = new Map<string, string>();
    for (const [name, value] of secrets) for (const text of encodingsOf(value)) if (!found.has(text)) found.set(text, `[secret ${name}]`);
    // Longest first, so the longest match at a position wins.
    this.needles = [...found].map(([text, mask]) => ({ text, mask })).sort((a, b) => b.text.length - a.text.length);
    this.beginnings = new Set(this.needles.map(({ text }) => text.charCodeAt(0)));
  }

  text(value: string): string {
    const { shown, held } = this.cut(latin1(value));
    return utf8(shown + this.end(held));
  }

  /** Returns the masked text, and a suffix to hold back (M1). The text is scanned only once for each search string. */
  cut(text: string): { readonly shown: string; readonly held: string } {
    const offsets = this.needles.map((needle) => text.indexOf(needle.text));
    let shown = "";
    let at = 0;
    let tail = this.tail(text, at);
    for (;;) {
      const first = this.first(offsets, text, at);
      const needle = this.needles[first];
      const index = offsets[first] as number;
      if (needle === undefined || index >= tail) return { shown: shown + text.slice(at, tail), held: text.slice(tail) };
      shown += text.slice(at, index) + needle.mask;
      at = index + needle.text.length;
      if (at > tail) tail = this.tail(text, at);
    }
  }

  /** Called when the stream ends. Masks any secrets in the text that was still buffered (M2). */
  end(held: string): string {
    let shown = "";
    let rest = held;
    while (rest !== "") {
      const whole = this.needles.find(({ text }) => rest.startsWith(text));
      const partial = rest.length > SHOWN_MAX_CHARS ? this.needles.find(({ text }) => text.startsWith(rest)) : undefined;
      const found = whole ?? partial;
      shown += found?.mask ?? rest[0];
      rest = rest.slice(whole?.text.length ?? (partial === undefined ? 1 : rest.length));
    }
    return shown;
  }

  /** Returns the index of the first needle found at or after `at`, or -1. `offsets` caches each needle's last match. */
  private first(offsets: number[], text: string, at: number): number {
    let first = -1;
    let earliest = text.length;
    for (let i = 0; i < offsets.length; i++) {
      let offset = offsets[i] as number;
      if (offset >= 0 && offset < at) offset = offsets[i] = text.indexOf((this.needles[i] as Needle).text, at);
      if (offset < 0 || offset >= earliest) continue;
      first = i;
      earliest = offset;
    }
    return first;
  }

  /** Returns the start of the longest suffix that could be an incomplete secret, or the text's length if there is none. */
  private tail(text: string, at: number): number {
    const longest = this.needles[0]?.text.length ?? 0;
    for (let from = Math.max(at, text.length - longest + 1); from < text.length; from++) {
      if (this.beginnings.has(text.charCodeAt(from)) && this.isBegun(text.slice(from))) return from;
    }
    return text.length;
  }

  private isBegun(rest: string): boolean {
    return this.needles.some(({ text }) => text.length > rest.length && text.startsWith(rest));
  }
}

export class MaskedOutput implements OutputSink {
  private readonly mask: Mask;
  private readonly output: OutputSink;
  private readonly held = new Map<OutputStream, string>();

  constructor(mask: Mask, output: OutputSink) {
    this.mask = mask;
    this.output = output;
  }

  write(stream: OutputStream, data: Uint8Array | string): void {
    const text = typeof data === "string" ? latin1(data) : Buffer.from(data).toString("latin1");
    const { shown, held } = this.mask.cut((this.held.get(stream) ?? "") + text);
    this.held.set(stream, held);
    if (shown !== "") this.output.write(stream, Buffer.from(shown, "latin1"));
  }

  end(): void {
    for (const [stream, held] of this.held) if (held !== "") this.output.write(stream, Buffer.from(this.mask.end(held), "latin1"));
    this.held.clear();
  }
}

function latin1(text: string): string {
  return Buffer.from(text).toString("latin1");
}

function utf8(text: string): string {
  return Buffer.from(text, "latin1").toString();
}

/** The encodings a secret may appear in: raw, JSON, URL, form, and base64 at each alignment. */
function encodingsOf(value: string): string[] {
  const bytes = Buffer.from(value);
  const encoded = encodeURIComponent(value);
  const forms = [value, JSON.stringify(value).slice(1, -1), encoded, encoded.replaceAll("%20", "+"), encodeURI(value)];
  const lower = forms.map((form) => form.replace(/%[\dA-F]{2}/g, (byte) => byte.toLowerCase()));
  const base64 = [0, 1, 2].flatMap((before) => {
    const text = Buffer.concat([Buffer.alloc(before), bytes])
      .toString("base64")
      .replace(/=+$/, "");
    // Drop the characters at either end that depend on neighbouring bytes.
    const whole = text.slice(before === 0 ? 0 : before + 1, (bytes.length + before) % 3 === 0 ? undefined : -1);
    return [whole, whole.replaceAll("+", "-").replaceAll("/", "_")];
  });
  return [...new Set([...forms, ...lower].map(latin1).concat(base64))];
}
