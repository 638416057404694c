// Builds a route's basic fields: its address, who may call it, and whether it changes replicated state. By default a route accepts no query
// parameters, so a route that needs some must override `query`.

import type { Method, Reach, Route } from "./registry.ts";
import { noQuery } from "./schemas.ts";

type Endpoint = Pick<Route, "method" | "path" | "permission" | "reach"> & { readonly query: typeof noQuery };
type Reading = Endpoint & { readonly change: false };
type Changing = Endpoint & { readonly change: true; readonly audit: "command" };

export function reads(method: Method, path: string, permission: Route["permission"], reach: Reach): Reading {
  return { method, path, permission, reach, query: noQuery, change: false };
}

/** Basic fields of a route that changes state. By default, the change's own log entry also writes the audit record. */
export function changes(method: Method, path: string, permission: Route["permission"], reach: Reach): Changing {
  return { method, path, permission, reach, query: noQuery, change: true, audit: "command" };
}
