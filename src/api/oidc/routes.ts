// The OIDC login routes and their metric. The implementation (flows.ts) is loaded on the first login.

import type { CompanySettings } from "../../base/oidc.ts";
import { PawlError } from "../../base/errors.ts";
import { Exposition } from "../../base/exposition.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { noQuery } from "../schemas.ts";
import { checkSite } from "../routes/sign-in.ts";
import type { OidcOutcome, OidcParts, Flows } from "./flows.ts";
import * as forms from "../../protocol/access.ts";

export type OidcService = { readonly routes: readonly Route[]; metrics(): string };

export function companyMetrics(counts: Readonly<Record<string, number>>): string {
  const help = "Company logins at this node, by outcome: ok, refused, no_access or provider_error.";
  return new Exposition().labelled("pawl_company_logins_total", "counter", help, "outcome", Object.entries(counts)).text;
}

export function createOidc(settings: CompanySettings | undefined, parts: OidcParts): OidcService {
  const counts: Record<OidcOutcome, number> = { ok: 0, refused: 0, no_access: 0, provider_error: 0 };
  let loaded: Promise<Flows> | undefined;
  const flows = (): Promise<Flows> => {
    if (settings === undefined) throw new PawlError("not_found", "company login isn't set up on this node: it has no login.issuer setting");
    return (loaded ??= import("./flows.ts").then(({ Flows }) => new Flows(settings, parts, counts)));
  };
  const path = `${PREFIX}/auth/company`;
  const open = { permission: "public", reach: "any", change: false, query: noQuery } as const;
  return {
    metrics: () => companyMetrics(counts),
    routes: [
      route({
        ...open,
        method: "GET",
        path,
        answers: { 200: forms.offer },
        summary: "Returns the cluster's name, and whether this node offers company login",
        handle: () => ({
          body: {
            enabled: settings !== undefined,
            dashboard_url: settings?.dashboardUrl,
            cluster_name: parts.rows.backend.memberApi().clusterName,
          },
        }),
      }),
      route({
        ...open,
        method: "POST",
        path: `${path}/begin`,
        body: forms.begin,
        answers: { 200: forms.begun },
        summary: "Begins a company login, and returns the provider's page to open",
        handle: async (call) => {
          checkSite(call);
          return (await flows()).begin(call);
        },
      }),
      route({
        ...open,
        method: "POST",
        path: `${path}/finish`,
        body: forms.finish,
        isSecret: true,
        answers: { 200: forms.finished, 202: forms.waiting },
        summary: "Finishes a company login, at any member. The dashboard gets a cookie, the command line a token",
        handle: async (call) => {
          checkSite(call);
          return (await flows()).finish(call);
        },
      }),
    ],
  };
}
