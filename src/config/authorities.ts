// Owns: reading a file of certificates that a setting names: whoever they belong to is believed by what the setting is about.
// - What is returned is PEM, and each certificate in it can be read.

import type { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { PawlError, messageOf } from "../base/errors.ts";
import { textOfFile } from "../base/textfile.ts";

const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----[^]*?-----END \1-----/g;

/** Throws PawlError("config") that says what the file is instead. One certificate in binary, as Windows saves them, is read too. */
export function readAuthorities(file: string): string {
  const bytes = bytesOf(file);
  const binary = bytes[0] === 0x30 ? certificate(bytes) : undefined;
  if (binary !== undefined) return binary.toString();
  const blocks = [...textOfFile(bytes, file).matchAll(BLOCK)];
  const certificates = blocks.filter(([, kind]) => kind === "CERTIFICATE").map(([pem]) => pem);
  if (certificates.length === 0) {
    const instead = blocks[0] === undefined ? "" : `; it starts with a ${blocks[0][1]?.toLowerCase()}`;
    throw new PawlError("config", `${file} contains no certificate (-----BEGIN CERTIFICATE-----)${instead}`);
  }
  const damaged = certificates.findIndex((pem) => certificate(pem) === undefined);
  if (damaged >= 0) throw new PawlError("config", `${file}: certificate ${damaged + 1} of ${certificates.length} is damaged`);
  return certificates.join("\n");
}

function bytesOf(file: string): Uint8Array {
  try {
    return readFileSync(file);
  } catch (error) {
    throw new PawlError("config", `${file} cannot be read (${messageOf(error).split(":", 1)[0]})`, { cause: error });
  }
}

/** Undefined for what is none. */
function certificate(content: string | Uint8Array): X509Certificate | undefined {
  try {
    return new (process.getBuiltinModule("node:crypto").X509Certificate)(content);
  } catch {
    return undefined;
  }
}
