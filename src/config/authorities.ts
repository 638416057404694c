// Reads a file of trusted CA certificates, validates each one, and returns them as PEM.

import type { X509Certificate } from "node:crypto";
import { readNamedFile } from "../base/named-file.ts";
import { PawlError } from "../base/errors.ts";
import { textOfFile } from "../base/textfile.ts";
import { orElse } from "../base/values.ts";

const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----[^]*?-----END \1-----/g;

/** Accepts PEM, or a single DER certificate as exported by Windows. Throws a "config" error if the file is invalid. */
export function readAuthorities(file: string): string {
  const bytes = readNamedFile(file);
  const binary = bytes[0] === 0x30 ? tryParseCertificate(bytes) : undefined;
  if (binary !== undefined) return binary.toString();
  const blocks = [...textOfFile(bytes, file).matchAll(BLOCK)];
  const certificates = blocks.filter(([, kind]) => kind === "CERTIFICATE").map(([pem]) => pem);
  if (certificates.length === 0) {
    const instead = blocks[0] === undefined ? "" : `; it starts with a ${blocks[0][1]?.toLowerCase()}`;
    throw new PawlError("config", `${file} contains no certificate (-----BEGIN CERTIFICATE-----)${instead}`);
  }
  const damaged = certificates.findIndex((pem) => tryParseCertificate(pem) === undefined);
  if (damaged >= 0) throw new PawlError("config", `${file}: certificate ${damaged + 1} of ${certificates.length} is damaged`);
  return certificates.join("\n");
}

function tryParseCertificate(content: string | Uint8Array): X509Certificate | undefined {
  return orElse(() => new (process.getBuiltinModule("node:crypto").X509Certificate)(content), undefined);
}
