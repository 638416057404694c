// Detects a renewed certificate that was copied to the wrong folder, as happens when `cp -r certs/node-b tls` is run a second time.

import { X509Certificate } from "node:crypto";
import { readFileSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";

const FOLDERS_MAX = 32;

/** `directory` is the node's tls/ folder. Older certificates and those of other nodes are ignored. */
export function unusedCertificateWarning(directory: string, node: string): string | undefined {
  const used = certificateIn(directory);
  if (!(used instanceof X509Certificate)) return undefined;
  const near = [...entriesOf(directory), dirname(directory)].flatMap((folder) => [folder, join(folder, node)]);
  for (const folder of near) {
    const found = certificateIn(folder);
    // Also warn about an unreadable folder named after the node: `sudo cp -r` makes folders that the node's user can't enter.
    const isUnused = found === "denied" ? folder === join(directory, node) : isRenewal(found, used);
    if (!isUnused) continue;
    const then = found === "denied" ? ", then delete that folder" : "";
    return `the certificate in ${folder} is not in use. To use it: cp ${folder}/*.pem ${directory}/${then}`;
  }
  return undefined;
}

/** Compares issue dates, because a renewed certificate may expire sooner than the old one. */
function isRenewal(found: X509Certificate | undefined, used: X509Certificate): boolean {
  if (found?.subject !== used.subject) return false;
  const newerByMs = Date.parse(found.validFrom) - Date.parse(used.validFrom);
  return newerByMs > 0 || (newerByMs === 0 && found.fingerprint256 !== used.fingerprint256);
}

function certificateIn(folder: string): X509Certificate | "denied" | undefined {
  try {
    return new X509Certificate(readFileSync(join(folder, "node.pem")));
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EACCES" ? "denied" : undefined;
  }
}

/** Skips hidden entries, where Kubernetes stages its updates. */
function entriesOf(directory: string): string[] {
  try {
    return readdirSync(directory)
      .filter((name) => !/^\.|\.pem$/.test(name))
      .slice(0, FOLDERS_MAX)
      .map((name) => join(directory, name));
  } catch {
    return [];
  }
}
