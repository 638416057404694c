// Commands in the Raft log are audited automatically. Membership, leadership, clock and backup actions aren't, so this module writes an
// audit record before each of them.
// (R2) An admin may need a stale backup when quorum is lost. If the audit write fails, the backup proceeds and is logged locally.

import { isObject } from "../../base/values.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Backend } from "../backend.ts";
import type { Call, Route } from "../registry.ts";

export type Warn = (fields: object, message: string) => void;

export function recorded(row: Route, backend: Backend, system: System, warn: Warn): Route {
  const { audit, permission } = row;
  if (audit === undefined || audit === "command" || audit === "never" || permission === "public" || permission === "signed-in") return row;
  const write = async (call: Call<unknown, unknown>): Promise<void> => {
    const { origin } = call;
    const key = origin.key && `${origin.key}#record`;
    await backend.change({ kind: "record", action: audit, target: targetOf(row, call), permission }, { ...origin, key });
  };
  return {
    ...row,
    handle: async (call) => {
      // Don't record a backup that will be refused for lack of a majority.
      const isStale = isObject(call.query) && call.query["consistency"] === "stale";
      if (audit === "cluster.backup" && !isStale) await backend.query({ kind: "cluster" }, "linearizable");
      if (audit === "cluster.backup" && call.caller.number === 0) await waitForAudit(write(call), { action: audit }, system, warn);
      else await write(call);
      return row.handle(call);
    },
  };
}

/** Waits a limited time for an audit write, and logs a warning if the write fails (R2). */
export async function waitForAudit(writing: Promise<unknown>, record: object, system: System, warn: Warn): Promise<void> {
  const failed = (error: unknown): void => warn({ err: error, ...record }, "this succeeded, but couldn't be written to the audit log");
  await new Promise<void>((resolve) => {
    const timer = system.after(limits.recordPatienceMs, resolve);
    void writing.catch(failed).then(() => {
      timer.cancel();
      resolve();
    });
  });
}

function targetOf({ path }: Route, { body, param }: Call<unknown, unknown>): string | undefined {
  if (path.includes("{member_id}")) return param("member_id");
  const { id, to } = (body ?? {}) as { readonly id?: string; readonly to?: string };
  return id ?? to;
}
