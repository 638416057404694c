// Owns: that orders are written down before they are done: members, leadership, clocks and backups are no commands of the log, which would
// bring their own record with them.
// (R1) An older member in the cluster knows no records: the order is done all the same, as it was before there were any.
// (R2) A backup by the admin does not wait for a majority: it may be needed because there is none. The node's log says that it was made.

import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Backend } from "../backend.ts";
import type { Call, Route } from "../registry.ts";

export type Warn = (fields: object, message: string) => void;

/** The same row; if it is an order, with its record before it. */
export function recorded(row: Route, backend: Backend, system: System, warn: Warn): Route {
  const { audit, permission } = row;
  if (audit === undefined || audit === "command" || audit === "never" || permission === "public" || permission === "signed-in") return row;
  const write = async (call: Call<unknown, unknown>): Promise<void> => {
    const { origin } = call;
    const key = origin.key && `${origin.key}#record`;
    await backend.change({ kind: "record", action: audit, target: targetOf(row, call), permission }, { ...origin, key }).catch(ifNeeded);
  };
  return {
    ...row,
    handle: async (call) => {
      if (audit === "cluster.backup" && call.caller.number === 0) await unlessLate(write(call), { action: audit }, system, warn);
      else await write(call);
      return row.handle(call);
    },
  };
}

/** (R1) */
export function ifNeeded(error: unknown): void {
  if (!(error instanceof PawlError) || error.code !== "upgrade_pending") throw error;
}

/** (R2) */
export async function unlessLate(writing: Promise<unknown>, record: object, system: System, warn: Warn): Promise<void> {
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
