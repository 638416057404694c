// Downloads a backup.

import { PawlError, messageOf } from "../base/errors.ts";
import type { Caller } from "./caller.ts";
import type { ReadOptions } from "./types.ts";

const PATH = "/api/v1/cluster/backup";

/** With `bodies: false`, the payloads and results of finished one-off jobs are left out. */
export type BackupRead = ReadOptions & { bodies?: boolean | undefined };

/** It always names the consistency, because a server that doesn't know the parameter would send stale data without saying so. */
export function downloadBackup(caller: Caller, { consistency = "linearizable", bodies }: BackupRead): Promise<AsyncIterable<Uint8Array>> {
  const path = `${PATH}?consistency=${consistency}${bodies === false ? "&bodies=false" : ""}`;
  return caller.run({ method: "GET", path }, ({ body }) => Promise.resolve(unbroken(body)));
}

async function* unbroken(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* body;
  } catch (error) {
    const message = `the response was cut off: ${messageOf(error)}; try again, or use another server`;
    throw new PawlError("unavailable", message, { cause: error });
  }
}
