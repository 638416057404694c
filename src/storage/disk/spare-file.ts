// Opens a file for a moment even if jobs or the embedding program have taken all descriptors. A read that failed would end the node.

import { closeSync, openSync } from "node:fs";
import { devNull } from "node:os";
import { orElse } from "../../base/values.ts";

let spare: number | undefined;

export function keepSpareFile(): void {
  spare ??= orElse(() => openSync(devNull, "r"), undefined);
}

export function withOpenFile<T>(path: string, use: (file: number) => T): T {
  let file: number | undefined;
  try {
    return use((file = open(path)));
  } finally {
    if (file !== undefined) closeSync(file);
    keepSpareFile();
  }
}

function open(path: string): number {
  try {
    return openSync(path, "r");
  } catch (error) {
    if (spare === undefined || !["EMFILE", "ENFILE"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
    closeSync(spare);
    spare = undefined;
    return openSync(path, "r");
  }
}
