// Owns: the text of files as people save them: with a byte-order mark, as UTF-16 (PowerShell, Notepad), with lines that end in CRLF. What
// the text means is the reader's business.
// - Nothing is guessed: a file without a mark is UTF-8.

import { getBOMEncoding } from "./bom.ts";
import { PawlError } from "./errors.ts";

type Decode = (bytes: Uint8Array, stream: boolean) => string;

const UTF16_BOM_BYTES = 2;

/** The text without its mark, its lines ended by \n alone. A PawlError("config") begins with `name` and says why it is no text. */
export function textOfFile(bytes: Uint8Array, name: string): string {
  return exactTextOf(bytes, name).replace(/\r\n?/g, "\n");
}

/** Keeps the line endings, for a value in which every character counts. */
export function exactTextOf(bytes: Uint8Array, name: string): string {
  return decoderFor(bytes, name)(bytes, false);
}

/** The same for a text that is too long to be held: its UTF-8 piece by piece, without the mark, its lines ended as they are. */
export async function* utf8Pieces(pieces: AsyncIterable<Uint8Array>, name: string): AsyncGenerator<Uint8Array, void, undefined> {
  let decode: Decode | undefined;
  let held: Uint8Array = new Uint8Array(0);
  for await (const piece of pieces) {
    held = held.length === 0 ? piece : Buffer.concat([held, piece]);
    // A pipe can split the mark.
    if (held.length < UTF16_BOM_BYTES) continue;
    decode ??= decoderFor(held, name);
    yield Buffer.from(decode(held, true));
    held = new Uint8Array(0);
  }
  yield Buffer.from((decode ?? decoderFor(held, name))(held, false));
}

function decoderFor(start: Uint8Array, name: string): Decode {
  const decoder = new TextDecoder(getBOMEncoding(start) ?? "utf-8", { fatal: true });
  return (bytes, stream) => {
    let text: string;
    try {
      text = decoder.decode(bytes, { stream });
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      throw new PawlError("config", `${name}: can't be decoded as ${decoder.encoding.toUpperCase()}; save it as UTF-8 text`);
    }
    if (!text.includes("\0")) return text;
    throw new PawlError("config", `${name}: has a NUL byte, as in binary data or UTF-16 without a byte-order mark; save it as UTF-8 text`);
  };
}
