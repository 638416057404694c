// Client calls that free disk space. They aren't methods, because a new one would break programs that implement the type `Client`.

import type { ExpiredDays, FreedSpace, SpaceUse } from "../protocol/bodies.ts";
import type { Client } from "./client.ts";

const PATH = "/api/v1/cluster/space";

type Requester = Pick<Client, "request">;
type DryRun = { readonly dry_run?: boolean | undefined };

/** How much disk space the payloads and results of each day's finished jobs take. */
export async function spaceUse(client: Requester): Promise<SpaceUse> {
  return JSON.parse((await client.request({ method: "GET", path: PATH })).text) as SpaceUse;
}

/** Permanently drops the payloads and results of the jobs that finished up to a day, like "2026-11-21" (UTC) or "today". */
export async function freeSpace(client: Requester, body: { readonly through: string } & DryRun): Promise<FreedSpace> {
  return JSON.parse((await client.request({ method: "POST", path: `${PATH}/free`, body, change: true })).text) as FreedSpace;
}

/** Permanently expires all runs and finished jobs that are past `history.retention_days`. */
export async function expireOverdue(client: Requester, body: DryRun = {}): Promise<ExpiredDays> {
  return JSON.parse((await client.request({ method: "POST", path: `${PATH}/expire`, body, change: true })).text) as ExpiredDays;
}
