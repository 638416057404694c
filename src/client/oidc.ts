// Client calls for OIDC login and for mapping groups to grants.

import type * as schemas from "../protocol/access.ts";
import type { ClientCall } from "./caller.ts";
import type { ChangeOptions } from "./types.ts";
import type { Override, Shape } from "../protocol/derive.ts";

export type MappedGroup = Shape<typeof schemas.group>;
export type CompanyBegun = Override<Shape<typeof schemas.begun>, { pending: string }>;
export type CompanyFinished = Required<Omit<Shape<typeof schemas.finished>, "back">> | Shape<typeof schemas.waiting>;

export type CompanyCalls = {
  readonly groups: {
    list(): Promise<MappedGroup[]>;
    /** Replaces the group's grants. */
    map(group: string, grants: readonly string[], options?: ChangeOptions): Promise<MappedGroup>;
    unmap(group: string, options?: ChangeOptions): Promise<{ status: "deleted"; name: string }>;
  };
  /** The steps of `pawl login`. They need no token. */
  readonly companyLogin: {
    offer(): Promise<{ enabled: boolean; dashboard_url?: string; cluster_name?: string }>;
    begin(how: { flow: "browser"; port: number } | { flow: "device" }): Promise<CompanyBegun>;
    /** `answer` is the query string of the browser's redirect. Omit it for the device flow. */
    finish(pending: string, answer?: string): Promise<CompanyFinished>;
  };
};

export function oidcCalls(json: <T>(call: ClientCall) => Promise<T>): CompanyCalls {
  const login = "/api/v1/auth/company";
  const groupChange = (group: string, options: ChangeOptions | undefined): Omit<ClientCall, "method"> => {
    return { path: `/api/v1/groups/${encodeURIComponent(group)}`, change: true, idempotencyKey: options?.idempotencyKey };
  };
  return {
    groups: {
      list: () => json({ method: "GET", path: "/api/v1/groups" }),
      map: (group, grants, options) => json({ method: "PUT", ...groupChange(group, options), body: { grants } }),
      unmap: (group, options) => json({ method: "DELETE", ...groupChange(group, options) }),
    },
    companyLogin: {
      offer: () => json({ method: "GET", path: login }),
      begin: (how) => json({ method: "POST", path: `${login}/begin`, body: how }),
      finish: (pending, answer) => json({ method: "POST", path: `${login}/finish`, body: { pending, answer } }),
    },
  };
}
