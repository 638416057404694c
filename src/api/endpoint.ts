// The fields that begin a route: its address, who may call it, and whether it changes replicated state.
// A route accepts no query parameters unless it sets `query` after these.

import type { Method, Reach, Route } from "./registry.ts";
import { noQuery } from "./schemas.ts";

type Endpoint = Pick<Route, "method" | "path" | "permission" | "reach"> & { readonly query: typeof noQuery };
type Reading = Endpoint & { readonly change: false };
type Changing = Endpoint & { readonly change: true; readonly audit: "command" };

export function reads(method: Method, path: string, permission: Route["permission"], reach: Reach): Reading {
  return { method, path, permission, reach, query: noQuery, change: false };
}

/** The audit record is written with the change's own log entry, unless the route sets another `audit`. */
export function changes(method: Method, path: string, permission: Route["permission"], reach: Reach): Changing {
  return { method, path, permission, reach, query: noQuery, change: true, audit: "command" };
}
