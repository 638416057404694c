// Compresses frames with one Zstandard context. `zstdCompressSync` makes a stream and a context for each call, which costs more than
// compressing 16 KiB. Node.js has no public way to reuse them synchronously, so this uses a stream's handle if that gives the same bytes.

import { constants, createZstdCompress, zstdCompressSync, type ZstdCompress } from "node:zlib";
import { orElse } from "../../base/values.ts";

/** Payloads are written once and rarely read, and higher levels gain little on 16 KiB. */
const options = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };
const INPUT_MAX_BYTES = 128 * 1024;
/** Zstandard adds less than this to an input that it can't compress. */
const GROWTH_MAX_BYTES = 1024;

type Compress = (input: Uint8Array) => Uint8Array;
type Part = [bytes: Uint8Array, offset: number, length: number];
type StreamInternals = {
  readonly _handle: { writeSync(flush: number, ...parts: [...Part, ...Part]): void };
  readonly _writeState: readonly [outputLeft: number, inputLeft: number];
};

const withNewContext: Compress = (input) => zstdCompressSync(input, options);

function withOneContext(): Compress {
  const stream = createZstdCompress(options).on("error", () => undefined) as ZstdCompress & StreamInternals;
  const { _handle: handle, _writeState: left } = stream;
  const output = new Uint8Array(INPUT_MAX_BYTES + GROWTH_MAX_BYTES);
  const reusing: Compress = (input) => {
    if (input.length > INPUT_MAX_BYTES || stream.destroyed) return withNewContext(input);
    handle.writeSync(constants.ZSTD_e_end, input, 0, input.length, output, 0, output.length);
    return stream.destroyed ? withNewContext(input) : output.subarray(0, output.length - left[0]);
  };
  const samples = ["first ", "second "].map((word) => Buffer.from(word.repeat(100)));
  return samples.every((sample) => Buffer.compare(reusing(sample), withNewContext(sample)) === 0) ? reusing : withNewContext;
}

let chosen: Compress | undefined;

/** The result is valid until the next call. */
export function compress(input: Uint8Array): Uint8Array {
  return (chosen ??= orElse(withOneContext, withNewContext))(input);
}
