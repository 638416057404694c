// Checks whether a worker could connect. The check sends no hello message, so the cluster doesn't register a worker or send it work.

import { PawlError } from "../../base/errors.ts";
import type { System } from "../../system.ts";
import { MemberConnection } from "./connection.ts";
import { UPGRADE_DROPPED } from "./messages.ts";

type ProbeOptions = { readonly servers: readonly string[]; readonly token: string; readonly ca?: string | undefined };

/** Resolves if one of the servers accepts the token. */
export async function probe({ servers, token, ca }: ProbeOptions, system: System): Promise<void> {
  const failures: PawlError[] = [];
  for (const server of servers) {
    const { promise, resolve } = Promise.withResolvers<PawlError | undefined>();
    const connection = new MemberConnection(
      { servers: [server], token: () => token, ca, system },
      {
        connected: () => resolve(undefined),
        disconnected: () => undefined,
        received: () => undefined,
        failed: resolve,
        warn: (text) => resolve(new PawlError("unavailable", text.replace(/; retrying$/, ""))),
      },
    );
    connection.connect();
    const failure = await promise;
    await connection.close();
    if (failure === undefined) return;
    if (failure.code !== "unavailable") throw failure;
    failures.push(failure);
  }
  const isExplained = failures.every(({ message }) => message.endsWith(UPGRADE_DROPPED));
  const check = isExplained ? "" : ". Check --join and --ca-file, and that the cluster is up";
  throw new PawlError("unavailable", `can't connect to ${failures.map(({ message }) => message).join("; ")}${check}`);
}
