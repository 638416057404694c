// Owns: that what an attempt writes and answers does not show its secrets: each is replaced by its name, also where it stands in base64 or
// percent-encoded.
// (M1) What may be the beginning of a secret is held back until more comes: it does not show when several writes bring it.
// (M2) At the end a beginning of some length is masked as well: somebody may have cut the rest.

import type { OutputSink, OutputStream } from "../executor.ts";

/** A shorter beginning of a secret tells nothing. */
const SHOWN_MAX_CHARS = 3;

type Needle = { readonly text: string; readonly mask: string };

/** Works on bytes, as texts with one character for each. */
export class Mask {
  private readonly needles: readonly Needle[];
  /** The first characters of all. */
  private readonly beginnings: ReadonlySet<number>;

  constructor(secrets: ReadonlyMap<string, string>) {
    const found = new Map<string, string>();
    for (const [name, value] of secrets) for (const text of formsOf(value)) if (!found.has(text)) found.set(text, `[secret ${name}]`);
    // Of several that begin at the same place the longest is meant.
    this.needles = [...found].map(([text, mask]) => ({ text, mask })).sort((a, b) => b.text.length - a.text.length);
    this.beginnings = new Set(this.needles.map(({ text }) => text.charCodeAt(0)));
  }

  /** A whole text. */
  text(value: string): string {
    const { shown, held } = this.cut(latin1(value));
    return utf8(shown + this.end(held));
  }

  /** What may be shown of it, and what has to wait for more (M1). Each secret is looked for once, however often the others are there. */
  cut(text: string): { readonly shown: string; readonly held: string } {
    const places = this.needles.map((needle) => text.indexOf(needle.text));
    let shown = "";
    let at = 0;
    let tail = this.tail(text, at);
    for (;;) {
      const first = this.first(places, text, at);
      const needle = this.needles[first];
      const index = places[first] as number;
      if (needle === undefined || index >= tail) return { shown: shown + text.slice(at, tail), held: text.slice(tail) };
      shown += text.slice(at, index) + needle.mask;
      at = index + needle.text.length;
      if (at > tail) tail = this.tail(text, at);
    }
  }

  /** What is shown of a rest that was held back (M2). */
  end(held: string): string {
    let shown = "";
    let rest = held;
    while (rest !== "") {
      const whole = this.needles.find(({ text }) => rest.startsWith(text));
      const begun = rest.length > SHOWN_MAX_CHARS ? this.needles.find(({ text }) => text.startsWith(rest)) : undefined;
      const found = whole ?? begun;
      shown += found?.mask ?? rest[0];
      rest = rest.slice(whole?.text.length ?? (begun === undefined ? 1 : rest.length));
    }
    return shown;
  }

  /** Which one comes first from `at` on; -1 for none. `places`: where each was found last. */
  private first(places: number[], text: string, at: number): number {
    let first = -1;
    let least = text.length;
    for (let i = 0; i < places.length; i++) {
      let place = places[i] as number;
      if (place >= 0 && place < at) place = places[i] = text.indexOf((this.needles[i] as Needle).text, at);
      if (place < 0 || place >= least) continue;
      first = i;
      least = place;
    }
    return first;
  }

  /** Where the longest rest begins that a secret may begin with, and that is not all of it; the length of the text when none does. */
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

/** The output of one attempt, masked. */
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

/** How a value may stand in a text: as it is, in JSON, in a URL or a form, and within base64, wherever it begins there. */
function formsOf(value: string): string[] {
  const bytes = Buffer.from(value);
  const encoded = encodeURIComponent(value);
  const forms = [value, JSON.stringify(value).slice(1, -1), encoded, encoded.replaceAll("%20", "+"), encodeURI(value)];
  const lower = forms.map((form) => form.replace(/%[\dA-F]{2}/g, (byte) => byte.toLowerCase()));
  const base64 = [0, 1, 2].flatMap((before) => {
    const text = Buffer.concat([Buffer.alloc(before), bytes])
      .toString("base64")
      .replace(/=+$/, "");
    // Characters at both ends that depend on what stands beside the value.
    const whole = text.slice(before === 0 ? 0 : before + 1, (bytes.length + before) % 3 === 0 ? undefined : -1);
    return [whole, whole.replaceAll("+", "-").replaceAll("/", "_")];
  });
  return [...new Set([...forms, ...lower].map(latin1).concat(base64))];
}
