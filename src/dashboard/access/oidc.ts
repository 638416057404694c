// OIDC login in the browser: the redirect to the provider and back, and silent renewal of an expired session.

import { signal } from "@preact/signals";
import { fetchApi } from "../app/api.ts";
import { writeStored, readStored } from "../app/preferences.ts";
import type { Me } from "../app/types.ts";

const RETURN_PATH = "/login/company";
/** A URL with this fragment starts an OIDC login. We use it when the login has to move to a new tab or to the canonical URL. */
const START = "#company";
/** Storage key for the OIDC session's expiry time, by the node's clock. Cleared on logout. */
const EXPIRES = "pawl.company";
/** If a session ends more than this long before it expires, we assume that someone ended it on purpose and don't renew it. */
const CLOCK_SLACK_MS = 60_000;
const BACK_MAX_CHARS = 512;

/** The dashboard URL registered with the provider, or undefined if OIDC is off on this node. */
export const oidcUrl = signal<string | undefined>(undefined);
export const clusterName = signal<string | undefined>(undefined);

/** The callback URL of `pawl login`, set while the page asks for consent. */
export const cliCallbackUrl = signal<string | undefined>(undefined);

let dirtyPath: string | undefined;

const currentPath = (): string => `${location.pathname}${location.search}`;

export function hasUnsavedInput(): boolean {
  return dirtyPath === location.pathname;
}

export function watchInput(): void {
  addEventListener("input", ({ target }) => {
    if (target instanceof Element && target.closest("form") !== null && target.closest(".signin") === null) dirtyPath = location.pathname;
  });
}

export function rememberSession(me: Me | undefined): void {
  writeStored(EXPIRES, me?.company === true ? (me.expires_at ?? "") : "");
}

export function onSessionInOtherTab(run: () => void): void {
  addEventListener("storage", ({ key, newValue }) => {
    if (key === EXPIRES && newValue !== "") run();
  });
}

export async function goToProvider(isSilent = false): Promise<void> {
  if (hasUnsavedInput()) return void open(`${oidcUrl.value}/${START}`, "_blank", "noopener");
  // First switch to the origin that the provider will redirect back to, because the login cookie has to be set there.
  if (location.origin !== oidcUrl.value) return location.assign(`${oidcUrl.value}${currentPath()}${START}`);
  const body = { flow: "dashboard", silent: isSilent, back: currentPath().length > BACK_MAX_CHARS ? "/" : currentPath() };
  location.assign((await fetchApi<{ url: string }>("/auth/company/begin", { method: "POST", body })).body.url);
}

/** Removes the `START` fragment from the URL, and returns whether it was there. */
export function takeStartMark(): boolean {
  if (location.hash !== START) return false;
  history.replaceState(null, "", currentPath());
  return true;
}

/** Called when nobody is logged in. Redirects to the provider at most once per session, so it can't loop. */
export async function offerOidcLogin(isRequested: boolean): Promise<void> {
  const offer = await fetchApi<{ dashboard_url?: string; cluster_name?: string }>("/auth/company").catch(() => undefined);
  oidcUrl.value = offer?.body.dashboard_url;
  clusterName.value = offer?.body.cluster_name;
  const hasExpired = Date.parse(readStored(EXPIRES) ?? "") - CLOCK_SLACK_MS <= Date.now();
  if (oidcUrl.value === undefined || !(isRequested || hasExpired) || hasUnsavedInput()) return;
  rememberSession(undefined);
  await goToProvider(!isRequested);
}

export function isBackFromProvider(): boolean {
  return location.pathname === RETURN_PATH;
}

/** Redeems the provider's response and clears it from the URL. Returns false if the response is meant for `pawl login`. */
export async function finishOidcLogin(): Promise<boolean> {
  const answer = location.search;
  history.replaceState(null, "", "/");
  const port = /^[\w-]+\.(\d{4,5})$/.exec(new URLSearchParams(answer).get("state") ?? "")?.[1];
  if (port !== undefined) {
    cliCallbackUrl.value = `http://127.0.0.1:${port}/pawl-login${answer}`;
    return false;
  }
  const { body } = await fetchApi<{ back: string }>("/auth/company/finish", { method: "POST", body: { answer } });
  history.replaceState(null, "", body.back);
  dispatchEvent(new PopStateEvent("popstate"));
  return true;
}
