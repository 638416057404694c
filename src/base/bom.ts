// Every command loads this file, and the package's entry point would load all of its decoders: 10 ms and 1 MB. So bin/prepare.mjs bundles
// the file, which leaves only this function.

export { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
