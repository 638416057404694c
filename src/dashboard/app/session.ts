// Tracks the current user and their permissions. At startup, the first step is to remove any one-time login code from the URL fragment.

import { computed, signal } from "@preact/signals";
import { Problem, fetchApi, signedOut, errorMessage } from "./api.ts";
import * as company from "../access/oidc.ts";
import { setLiveUpdates, resetLiveStats } from "./live-stats.ts";
import { rightsOf } from "../access/permissions.ts";
import type { Me } from "./types.ts";

const RETRY_MS = 1_000;
const RIGHTS_POLL_MS = 30_000;

export const me = signal<Me | undefined>(undefined);
export const rights = computed(() => rightsOf(me.value));
/** False until the initial session check has finished. */
export const isSessionLoaded = signal(false);
/** The last login or logout error. */
export const loginError = signal<string | undefined>(undefined);
/** The code from an invitation link, held until the user has chosen a password. */
export const invitation = signal<{ readonly code: string } | undefined>(undefined);

export type SignInRequest =
  | { readonly token: string }
  | { readonly code: string }
  | { readonly code: string; readonly password: string }
  | { readonly name: string; readonly password: string };

export async function startSession(): Promise<void> {
  const isLoginPage = location.pathname === "/login";
  const code = (isLoginPage ? /^#(?:code=)?([^&]+)$/ : /^#code=([^&]+)$/).exec(location.hash)?.[1];
  if (isLoginPage || code !== undefined) history.replaceState(null, "", isLoginPage ? "/" : `${location.pathname}${location.search}`);
  if (code !== undefined) {
    await signIn({ code: decodeURIComponent(code) });
  } else if (company.isBackFromProvider()) {
    const outcome = await company.finishOidcLogin().catch(errorMessage);
    if (outcome === false) return;
    await whoAmI();
    if (outcome !== true) loginError.value = outcome;
  } else await whoAmI();
  await watchOidcSession();
  isSessionLoaded.value = true;
  setInterval(() => void refreshUser(), RIGHTS_POLL_MS);
}

/** Renews an OIDC session when it expires. One tab redirects to the provider, and the others pick up the new session. */
async function watchOidcSession(): Promise<void> {
  const offer = (needsLogin: boolean): Promise<void> =>
    company.offerOidcLogin(needsLogin).catch((error: unknown) => void (loginError.value = errorMessage(error)));
  const needsLogin = company.takeStartMark();
  company.watchInput();
  company.onSessionInOtherTab(() => void (signedOut.value && whoAmI()));
  if (signedOut.value) await offer(needsLogin);
  let wasOut = signedOut.value;
  signedOut.subscribe((isOut) => {
    if (isOut && !wasOut) void offer(false);
    wasOut = isOut;
  });
}

async function refreshUser(): Promise<void> {
  if (me.value === undefined || signedOut.value || document.hidden) return;
  try {
    const { body } = await fetchApi<Me>("/auth/me");
    if (JSON.stringify(body) !== JSON.stringify(me.value)) me.value = body;
  } catch (error) {
    // Network errors are reported by the banner.
    if (error instanceof Problem && error.status === 401) signedOut.value = true;
  }
}

export async function signIn(credentials: SignInRequest): Promise<void> {
  loginError.value = undefined;
  let failure: string | undefined;
  try {
    await fetchApi("/auth/login", { method: "POST", body: "password" in credentials ? { ...credentials, cookie: true } : credentials });
    invitation.value = undefined;
  } catch (error) {
    failure = errorMessage(error);
    const needsPassword = error instanceof Problem && error.field === "password";
    if (needsPassword && "code" in credentials && !("password" in credentials)) {
      invitation.value = { code: credentials.code };
      failure = undefined;
    }
  }
  // A login link may have been rejected because the user has already logged in with it. So check for a session in that case too.
  if (failure === undefined || ("code" in credentials && !("password" in credentials))) await whoAmI();
  const needsLogin = me.value === undefined || signedOut.value || invitation.value !== undefined;
  if (failure !== undefined && needsLogin) loginError.value = failure;
}

/** Retries until the node responds, since it may still be starting. */
async function whoAmI(): Promise<void> {
  for (;;) {
    try {
      const { body } = await fetchApi<Me>("/auth/me");
      if (body.name !== me.value?.name) resetLiveStats();
      me.value = body;
      company.rememberSession(body);
      signedOut.value = false;
      loginError.value = undefined;
      return setLiveUpdates(true);
    } catch (error) {
      if (error instanceof Problem && error.status === 401) {
        signedOut.value = true;
        return;
      }
      loginError.value = errorMessage(error);
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }
}

/** Ends all of the user's sessions and starts a new one in this browser. */
export async function changePassword(password: string, next: string): Promise<void> {
  await fetchApi("/auth/password", { method: "POST", body: { password, new_password: next } });
  await whoAmI();
}

export async function signOut(): Promise<void> {
  loginError.value = undefined;
  try {
    await fetchApi("/auth/logout", { method: "POST" });
    setLiveUpdates(false);
    company.rememberSession(undefined);
    me.value = undefined;
    signedOut.value = true;
  } catch (error) {
    loginError.value = `You are still logged in: ${errorMessage(error)}`;
  }
}
