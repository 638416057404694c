// Reads the [login] settings, which enable OIDC login.

import type { CompanySettings } from "../base/oidc.ts";
import { messageOf } from "../base/errors.ts";
import { limits } from "../limits.ts";
import { readAuthorities } from "./authorities.ts";
import { keys, type KeySpec } from "./keys.ts";
import { isLoginOrigin, sessionMsIn } from "./loginvalues.ts";
import { refuse } from "./place.ts";
import { placeIn, settingOf, type Setting, type Sources } from "./settings.ts";

export function loginOf(sources: Sources, pathOf: (setting: Setting<string>) => string): { readonly login?: CompanySettings } {
  const text = (key: KeySpec): string | undefined => settingOf<string>(sources, key)?.value;
  const missing = (key: KeySpec, given: KeySpec): never => refuse(placeIn(sources.toml), key, `required when ${given.path} is set`);
  const issuer = text(keys.loginIssuer);
  if (issuer === undefined) return text(keys.loginClientId) === undefined ? {} : missing(keys.loginIssuer, keys.loginClientId);
  const clientId = text(keys.loginClientId) ?? missing(keys.loginClientId, keys.loginIssuer);
  const url = text(keys.loginDashboardUrl) ?? text(keys.alertsDashboardUrl) ?? "";
  if (!isLoginOrigin(url)) missing(keys.loginDashboardUrl, keys.loginIssuer);
  const [deviceId, deviceSecret] = [text(keys.loginDeviceClientId), text(keys.loginDeviceClientSecret)];
  if (deviceId === undefined && deviceSecret !== undefined) missing(keys.loginDeviceClientId, keys.loginDeviceClientSecret);
  const caFile = settingOf<string>(sources, keys.loginCaFile);
  const login = {
    issuer,
    clientId,
    clientSecret: text(keys.loginClientSecret),
    dashboardUrl: new URL(url).origin,
    sessionMaxMs: sessionMsIn(text(keys.loginSessionMax) ?? "") ?? limits.companySessionDefaultMs,
    groupsClaim: text(keys.loginGroupsClaim) ?? "groups",
    nameClaim: text(keys.loginNameClaim),
    scopes: settingOf<readonly string[]>(sources, keys.loginScopes)?.value,
    proxy: text(keys.loginProxy),
    ca: caFile && loadCa(pathOf(caFile), caFile),
    ...(deviceId !== undefined && { deviceClient: { clientId: deviceId, clientSecret: deviceSecret } }),
  };
  return { login };
}

function loadCa(file: string, { place }: Setting<string>): string {
  try {
    return readAuthorities(file);
  } catch (error) {
    return refuse(place, keys.loginCaFile, messageOf(error), "use a PEM file with the certificate of your provider's CA");
  }
}
