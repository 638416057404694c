// Company login in the browser: the way to the provider and back, and signing in again without a click when a session has expired.

import { signal } from "@preact/signals";
import { ask } from "../app/api.ts";
import { keep, kept } from "../app/preferences.ts";
import type { Me } from "../app/types.ts";

const RETURN_PATH = "/login/company";
/** In an address, this starts a company login. It is how a login moves to the dashboard's official address, or to a new tab. */
const START = "#company";
/** When this browser's company session expires, by the node's clock. Empty after signing out. */
const EXPIRES = "pawl.company";
/** A session that ends earlier than this before its time was ended on purpose, and is not renewed. */
const CLOCK_SLACK_MS = 60_000;
const BACK_MAX_CHARS = 512;

/** The address that the provider knows; undefined if this node has no company login. */
export const companyUrl = signal<string | undefined>(undefined);

/** Where `pawl login` waits for the provider's answer, while the page asks whether to send it there. */
export const handOverTo = signal<string | undefined>(undefined);

let typedAt: string | undefined;

const here = (): string => `${location.pathname}${location.search}`;

/** Leaving the page would lose what was typed into one of its forms. */
export function hasUnsavedInput(): boolean {
  return typedAt === location.pathname;
}

export function watchInput(): void {
  addEventListener("input", ({ target }) => {
    if (target instanceof Element && target.closest("form") !== null && target.closest(".signin") === null) typedAt = location.pathname;
  });
}

export function rememberSession(me: Me | undefined): void {
  keep(EXPIRES, me?.company === true ? (me.expires_at ?? "") : "");
}

export function onSessionInOtherTab(run: () => void): void {
  addEventListener("storage", ({ key, newValue }) => {
    if (key === EXPIRES && newValue !== "") run();
  });
}

export async function goToProvider(isSilent = false): Promise<void> {
  if (hasUnsavedInput()) return void open(`${companyUrl.value}/${START}`, "_blank", "noopener");
  // The cookie of a pending login must belong to the address that the provider returns to.
  if (location.origin !== companyUrl.value) return location.assign(`${companyUrl.value}${here()}${START}`);
  const body = { flow: "dashboard", silent: isSilent, back: here().length > BACK_MAX_CHARS ? "/" : here() };
  location.assign((await ask<{ url: string }>("/auth/company/begin", { method: "POST", body })).body.url);
}

/** Removes the mark from the address, and returns whether it was there. */
export function takeStartMark(): boolean {
  if (location.hash !== START) return false;
  history.replaceState(null, "", here());
  return true;
}

/** Called when nobody is signed in. It goes to the provider at most once for each session, so it can't loop. */
export async function offerCompany(isAsked: boolean): Promise<void> {
  const offer = await ask<{ dashboard_url?: string }>("/auth/company").catch(() => undefined);
  companyUrl.value = offer?.body.dashboard_url;
  const hasExpired = Date.parse(kept(EXPIRES) ?? "") - CLOCK_SLACK_MS <= Date.now();
  if (companyUrl.value === undefined || !(isAsked || hasExpired) || hasUnsavedInput()) return;
  rememberSession(undefined);
  await goToProvider(!isAsked);
}

export function isBackFromProvider(): boolean {
  return location.pathname === RETURN_PATH;
}

/** Takes the provider's answer out of the address and redeems it. Returns false if it belongs to `pawl login` (see `handOverTo`). */
export async function finishCompanyLogin(): Promise<boolean> {
  const answer = location.search;
  history.replaceState(null, "", "/");
  const port = /^[\w-]+\.(\d{4,5})$/.exec(new URLSearchParams(answer).get("state") ?? "")?.[1];
  if (port !== undefined) {
    handOverTo.value = `http://127.0.0.1:${port}/pawl-login${answer}`;
    return false;
  }
  const { body } = await ask<{ back: string }>("/auth/company/finish", { method: "POST", body: { answer } });
  history.replaceState(null, "", body.back);
  dispatchEvent(new PopStateEvent("popstate"));
  return true;
}
