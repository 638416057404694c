// The current user and their permissions. A one-time code arrives in the URL fragment, and is removed before anything else runs.

import { computed, signal } from "@preact/signals";
import { Problem, ask, signedOut, textOf } from "./api.ts";
import * as company from "../access/oidc.ts";
import { follow, forget } from "./live-stats.ts";
import { rightsOf } from "../access/permissions.ts";
import type { Me } from "./types.ts";

const AGAIN_MS = 1_000;
const RIGHTS_EVERY_MS = 30_000;

export const me = signal<Me | undefined>(undefined);
export const rights = computed(() => rightsOf(me.value));
/** False until the initial session check has finished. */
export const isKnown = signal(false);
/** The last login or logout error. */
export const refusal = signal<string | undefined>(undefined);
/** The code from an invitation link, held until the user has chosen a password. */
export const invitation = signal<{ readonly code: string } | undefined>(undefined);

export type Proof =
  | { readonly token: string }
  | { readonly code: string }
  | { readonly code: string; readonly password: string }
  | { readonly name: string; readonly password: string };

export async function startSession(): Promise<void> {
  const isToSignIn = location.pathname === "/login";
  const code = (isToSignIn ? /^#(?:code=)?([^&]+)$/ : /^#code=([^&]+)$/).exec(location.hash)?.[1];
  if (isToSignIn || code !== undefined) history.replaceState(null, "", isToSignIn ? "/" : `${location.pathname}${location.search}`);
  if (code !== undefined) {
    await signIn({ code: decodeURIComponent(code) });
  } else if (company.isBackFromProvider()) {
    const outcome = await company.finishCompanyLogin().catch(textOf);
    if (outcome === false) return;
    await whoAmI();
    if (outcome !== true) refusal.value = outcome;
  } else await whoAmI();
  await followCompanySession();
  isKnown.value = true;
  setInterval(() => void lookAgain(), RIGHTS_EVERY_MS);
}

/** Renews an OIDC session when it expires. One tab redirects to the provider, and the others pick up the new session. */
async function followCompanySession(): Promise<void> {
  const offer = (isAsked: boolean): Promise<void> => {
    return company.offerCompany(isAsked).catch((error: unknown) => void (refusal.value = textOf(error)));
  };
  const isAsked = company.takeStartMark();
  company.watchInput();
  company.onSessionInOtherTab(() => void (signedOut.value && whoAmI()));
  if (signedOut.value) await offer(isAsked);
  let wasOut = signedOut.value;
  signedOut.subscribe((isOut) => {
    if (isOut && !wasOut) void offer(false);
    wasOut = isOut;
  });
}

async function lookAgain(): Promise<void> {
  if (me.value === undefined || signedOut.value || document.hidden) return;
  try {
    const { body } = await ask<Me>("/auth/me");
    if (JSON.stringify(body) !== JSON.stringify(me.value)) me.value = body;
  } catch (error) {
    // Network errors are reported by the connection banner.
    if (error instanceof Problem && error.status === 401) signedOut.value = true;
  }
}

export async function signIn(proof: Proof): Promise<void> {
  refusal.value = undefined;
  let refused: string | undefined;
  try {
    await ask("/auth/login", { method: "POST", body: "password" in proof ? { ...proof, cookie: true } : proof });
    invitation.value = undefined;
  } catch (error) {
    refused = textOf(error);
    const needsPassword = error instanceof Problem && error.field === "password";
    if (needsPassword && "code" in proof && !("password" in proof)) {
      invitation.value = { code: proof.code };
      refused = undefined;
    }
  }
  // A user who opens an already used link may still be logged in.
  if (refused === undefined || ("code" in proof && !("password" in proof))) await whoAmI();
  const isAsked = me.value === undefined || signedOut.value || invitation.value !== undefined;
  if (refused !== undefined && isAsked) refusal.value = refused;
}

/** Retries until the node responds, since it may still be starting. */
async function whoAmI(): Promise<void> {
  for (;;) {
    try {
      const { body } = await ask<Me>("/auth/me");
      if (body.name !== me.value?.name) forget();
      me.value = body;
      company.rememberSession(body);
      signedOut.value = false;
      refusal.value = undefined;
      return follow(true);
    } catch (error) {
      if (error instanceof Problem && error.status === 401) {
        signedOut.value = true;
        return;
      }
      refusal.value = textOf(error);
      await new Promise((resolve) => setTimeout(resolve, AGAIN_MS));
    }
  }
}

/** Ends all of the user's sessions and starts a new one in this browser. */
export async function changePassword(password: string, next: string): Promise<void> {
  await ask("/auth/password", { method: "POST", body: { password, new_password: next } });
  await whoAmI();
}

export async function signOut(): Promise<void> {
  refusal.value = undefined;
  try {
    await ask("/auth/logout", { method: "POST" });
    follow(false);
    company.rememberSession(undefined);
    me.value = undefined;
    signedOut.value = true;
  } catch (error) {
    refusal.value = `You are still logged in: ${textOf(error)}`;
  }
}
