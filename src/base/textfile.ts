// Owns: the text of files as people save them: with a byte-order mark, as UTF-16 (PowerShell, Notepad), with lines that end in CRLF. What
// the text means is the reader's business.
// - Nothing is guessed: an encoding that cannot be told for certain is refused with its name, or with the ones that it may be.

import { isUtf8 } from "node:buffer";
import { lenientText } from "./bytes.ts";
import { PawlError } from "./errors.ts";

export type Encoding = "utf-8" | "utf-16le" | "utf-16be";

const NEWLINE = 0x0a;
const SHOWN_BYTES = 24;
/** Told of an encoding by so many bytes. */
const BOM_BYTES = 5;

/** What a file of another kind begins with, and what it is. */
const others: readonly (readonly [readonly number[], string])[] = [
  [[0xff, 0xfe, 0, 0], "encoded as UTF-32; save it as UTF-8"],
  [[0, 0, 0xfe, 0xff], "encoded as UTF-32; save it as UTF-8"],
  [[0x1f, 0x8b], "compressed with gzip; unpack it first (gunzip)"],
  [[0x28, 0xb5, 0x2f, 0xfd], "compressed with zstd; unpack it first (unzstd)"],
  [[0xfd, 0x37, 0x7a, 0x58, 0x5a], "compressed with xz; unpack it first (unxz)"],
  [[0x42, 0x5a, 0x68], "compressed with bzip2; unpack it first (bunzip2)"],
  [[0x50, 0x4b, 0x03, 0x04], "a ZIP archive or a spreadsheet; unpack it, or save the sheet as text"],
  [[0xd0, 0xcf, 0x11, 0xe0], "an Office document; save it as text"],
];

/** The text without its mark, its lines ended by \n alone. A PawlError("config") begins with `name` and says what it is instead. */
export function textOfFile(bytes: Uint8Array, name: string): string {
  const encoding = encodingOf(bytes, name);
  const text = decoded(bytes, encoding) ?? refuse(name, damageIn(bytes, encoding, 1));
  const nul = text.indexOf("\0");
  if (nul >= 0) refuse(name, `not a text file: line ${text.slice(0, nul).split("\n").length} has a NUL byte`);
  return text.includes("\r") ? text.replace(/\r\n?/g, "\n") : text;
}

/** The same for a text that is too long to be held: its UTF-8 piece by piece, without the mark, its lines ended as they are. */
export async function* utf8Pieces(pieces: AsyncIterable<Uint8Array>, name: string): AsyncGenerator<Uint8Array, void, undefined> {
  let text: TextPieces | undefined;
  let start: Uint8Array = new Uint8Array(0);
  for await (const piece of pieces) {
    if (text !== undefined) {
      yield text.take(piece);
      continue;
    }
    start = start.length === 0 ? piece : joined(start, piece);
    if (start.length < BOM_BYTES) continue;
    text = new TextPieces(encodingOf(start, name), name);
    yield text.take(start);
  }
  text ??= new TextPieces(encodingOf(start, name), name);
  yield text.take(start.length < BOM_BYTES ? start : new Uint8Array(0), true);
}

/** Looks at each piece, and hands on UTF-8 as it is. */
class TextPieces {
  private readonly encoding: Encoding;
  private readonly name: string;
  private readonly decoder: InstanceType<typeof TextDecoder>;
  private isFirst = true;
  private line = 1;
  /** Bytes of a character that goes on in the next piece. */
  private open: Uint8Array = new Uint8Array(0);
  /** The last bytes of the line that does. */
  private before: Uint8Array = new Uint8Array(0);

  constructor(encoding: Encoding, name: string) {
    this.encoding = encoding;
    this.name = name;
    this.decoder = new TextDecoder(encoding, { fatal: true });
  }

  take(piece: Uint8Array, isLast = false): Uint8Array {
    if (this.encoding !== "utf-8") return new TextEncoder().encode(this.decoded(piece, isLast));
    this.check(piece, isLast);
    const hasBom = this.isFirst && piece[0] === 0xef && piece[1] === 0xbb && piece[2] === 0xbf;
    this.isFirst = false;
    return hasBom ? piece.subarray(3) : piece;
  }

  /** Without making a text of it, which would cost as much as to send it. */
  private check(piece: Uint8Array, isLast: boolean): void {
    const whole = this.open.length === 0 ? piece : joined(this.open, piece);
    const end = isLast ? whole.length : endOfCharacters(whole);
    if (!isUtf8(whole.subarray(0, end))) refuse(this.name, damageIn(joined(this.before, piece), this.encoding, this.line));
    this.line += linesIn(piece);
    this.open = whole.slice(end);
    this.before = endOfLine(piece);
  }

  private decoded(piece: Uint8Array, isLast: boolean): string {
    try {
      return this.decoder.decode(piece, { stream: !isLast });
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      return refuse(this.name, damageIn(piece, this.encoding, 1));
    }
  }
}

/** Byte by byte by their places: to search for each end, or to iterate, takes longer than all else that is done to the text. */
function linesIn(bytes: Uint8Array): number {
  let lines = 0;
  for (let at = 0; at < bytes.length; at++) if (bytes[at] === NEWLINE) lines++;
  return lines;
}

/** Where the last character begins, if it may go on behind the end; else the end. */
function endOfCharacters(bytes: Uint8Array): number {
  let at = bytes.length - 1;
  while (at > bytes.length - 4 && isContinued(bytes[at])) at--;
  const first = bytes[at] ?? 0;
  const length = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : first >= 0xc0 ? 2 : 1;
  return at + length > bytes.length ? Math.max(0, at) : bytes.length;
}

/** Some bytes of the last line, from the beginning of a character on. */
function endOfLine(piece: Uint8Array): Uint8Array {
  let from = Math.max(piece.lastIndexOf(NEWLINE) + 1, piece.length - SHOWN_BYTES);
  while (isContinued(piece[from])) from++;
  return piece.slice(from);
}

function isContinued(byte: number | undefined): boolean {
  return byte !== undefined && (byte & 0xc0) === 0x80;
}

function joined(first: Uint8Array, second: Uint8Array): Uint8Array {
  const whole = new Uint8Array(first.length + second.length);
  whole.set(first);
  whole.set(second, first.length);
  return whole;
}

/** Told by the first bytes: the mark, or the zeros beside the first letter. */
export function encodingOf(start: Uint8Array, name: string): Encoding {
  for (const [magic, what] of others) if (magic.every((byte, at) => start[at] === byte)) refuse(name, what);
  const [first, second] = start;
  if (first === undefined || second === undefined) return "utf-8";
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return "utf-16le";
  return (first === 0xfe && second === 0xff) || (first === 0 && second !== 0) ? "utf-16be" : "utf-8";
}

function decoded(bytes: Uint8Array, encoding: Encoding): string | undefined {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (error) {
    if (error instanceof TypeError) return undefined;
    throw error;
  }
}

/** Where the first bytes are that are no text, as Windows would show them; `line` is the number of the first line. */
function damageIn(bytes: Uint8Array, encoding: Encoding, line: number): string {
  if (encoding !== "utf-8") return `${encoding.slice(0, 6).toUpperCase()} text that is truncated or damaged; save it again as UTF-8`;
  let number = line;
  for (let from = 0; from < bytes.length; number++) {
    const newline = bytes.indexOf(NEWLINE, from);
    const end = newline < 0 ? bytes.length : newline;
    const own = bytes.subarray(from, end);
    if (decoded(own, "utf-8") === undefined) return `not UTF-8: ${placeOf(own, number)}`;
    from = end + 1;
  }
  return "not UTF-8";
}

function placeOf(line: Uint8Array, number: number): string {
  const sound = lenientText(line).split("\ufffd", 1)[0] ?? "";
  const at = new TextEncoder().encode(sound).length;
  const shown = new TextDecoder("windows-1252").decode(line.subarray(Math.max(0, at - SHOWN_BYTES), at + SHOWN_BYTES)).trim();
  return `line ${number} would read ${JSON.stringify(shown)} in Windows-1252; save the file as UTF-8`;
}

function refuse(name: string, what: string): never {
  throw new PawlError("config", `${name}: ${what}`);
}
