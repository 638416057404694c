// Dashboard actions for users, tokens and secrets.

import { operand } from "../../base/values.ts";
import type { Action, ActionResult } from "../actions/actions.ts";
import { explainGrants } from "./grants.ts";
import { change, fetchApi } from "../app/api.ts";
import { parseGrants } from "./permissions.ts";
import type { AccessToken, Secret, User } from "../app/types.ts";

const userPath = (name: string): string => `/users/${encodeURIComponent(name)}`;

type CodeResponse = { readonly name: string; readonly code: string | null };

/** Shows the link and the command for a user's first login. */
export function loginCodeNotice({ name, code }: CodeResponse, origin: string): ActionResult {
  if (code === null) return { text: `${name} has a new code, but the response that contained it was lost. Create another one.` };
  return {
    text: `${name} can log in with this link once, within an hour`,
    once: {
      name: "The link",
      secret: `${origin}/login#${code}`,
      others: [{ label: "Or in a terminal:", text: `pawl login --server ${origin} --code ${code}` }],
    },
  };
}

const GRANTS_HELP =
  "Roles are viewer, submitter, operator and admin. Enter one per namespace, or use @* for all, like submitter@reports viewer@*";

export function userActions(
  { name: own, grants }: User,
  me: string | undefined,
): { readonly set: Action; readonly code: Action; readonly remove: Action } {
  return {
    set: {
      name: "set-user",
      label: "Edit grants",
      title: "Edit the grants of",
      permission: "access:admin",
      asks: [{ name: "grants", label: "Grants", value: grants.join(" "), hint: "submitter@reports", says: explainGrants }],
      about: `${GRANTS_HELP}. These replace all of ${own}'s current grants immediately.`,
      command: (name, values) => ["pawl", "user", "set", operand(name), ...grantOptions(values?.["grants"] ?? grants.join(" "))],
      call: async (name, values = {}) => {
        const next = parseGrants(values["grants"] ?? "");
        if (next.toSorted().join() === grants.toSorted().join()) return { text: `No changes to ${name}.` };
        const { body: now } = await fetchApi<User>(userPath(name), { isDecisive: true });
        if (now.grants.join() !== grants.join())
          throw new Error("Someone changed these grants in the meantime. Close this dialog and review them.");
        await change(`Updating ${name}`, "PUT", userPath(name), { grants: next });
        return { text: `${name} ${explainGrants(next.join(" ")).replace(/^M/, "m")}.` };
      },
    },
    code: {
      name: "user-code",
      label: "New code",
      permission: "access:admin",
      command: (name) => ["pawl", "user", "code", operand(name)],
      call: async (name) =>
        loginCodeNotice(await change<CodeResponse>(`Creating a code for ${name}`, "POST", `${userPath(name)}/code`), location.origin),
    },
    remove: {
      name: "delete-user",
      label: "Delete",
      permission: "access:admin",
      warning:
        own === me
          ? "This is you. You will be logged out, and your personal tokens will lose access. The jobs you created are kept."
          : "This user and their personal tokens lose access. The jobs they created are kept.",
      command: (name) => ["pawl", "user", "rm", operand(name)],
      call: async (name) => {
        await change(`Deleting ${name}`, "DELETE", userPath(name));
        return { text: `${name} was deleted.` };
      },
    },
  };
}

function grantOptions(text: string): readonly string[] {
  const grants = text.split(/[\s,]+/).filter((grant) => grant !== "");
  return (grants.length === 0 ? ["none"] : grants).flatMap((grant) => ["--grant", grant]);
}

/** Users can always delete their own tokens. */
export function deleteTokenAction({ owner }: AccessToken, me: string | undefined): Action {
  return {
    name: "delete-token",
    label: "Delete",
    permission: owner !== null && owner === me ? undefined : "access:admin",
    warning: "Programs that use it lose access immediately.",
    command: (name) => ["pawl", "token", "rm", operand(name)],
    call: async (name) => {
      await change(`Deleting the token ${name}`, "DELETE", `/tokens/${encodeURIComponent(name)}`);
      return { text: `The token ${name} was deleted.` };
    },
  };
}

/** Strips the trailing newline, which isn't stored as part of a secret. */
export function trimSecret(text: string): string {
  return text.replace(/\r?\n$/, "");
}

export function secretActions({ namespace }: Pick<Secret, "namespace">): { readonly replace: Action; readonly remove: Action } {
  return {
    replace: {
      name: "set-secret",
      label: "Replace",
      permission: "secrets:write",
      asks: [{ name: "value", label: "New value", note: "It can't be viewed after you save it", isNeeded: true, isHidden: true }],
      about: "Jobs use the new value from their next attempt.",
      command: (name) => ["pawl", "secret", "set", name, "--namespace", namespace],
      call: async (name, values = {}) => {
        const value = trimSecret(values["value"] ?? "");
        await change(`Setting ${name}`, "PUT", `/secrets/${encodeURIComponent(name)}`, { namespace, value });
        return { text: `${name} has a new value.` };
      },
    },
    remove: {
      name: "delete-secret",
      label: "Delete",
      permission: "secrets:write",
      warning: "Jobs that use it will fail until it is set again.",
      command: (name) => ["pawl", "secret", "rm", name, "--namespace", namespace],
      call: async (name) => {
        await change(`Deleting ${name}`, "DELETE", `/secrets/${encodeURIComponent(name)}?namespace=${encodeURIComponent(namespace)}`);
        return { text: `${name} was deleted.` };
      },
    },
  };
}
