// Forms for creating users and tokens. The one-time code or token is then shown in a separate dialog.

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { parseGrant } from "../../jobs/access.ts";
import { option } from "../ui/filter.tsx";
import { loginCodeNotice } from "./actions.ts";
import { ROLES, TOKEN_ROLES, grantOf, explainGrants, tokenBody, tokenCommand, userBody, userCommand } from "./grants.ts";
import type { GrantInput, NewToken, NewUser } from "./grants.ts";
import { change, errorMessage } from "../app/api.ts";
import { notice, disabledReason, type Notice } from "../actions/run-action.ts";
import { ALL_NAMESPACES, whyCannotGrant } from "./permissions.ts";
import { me, rights } from "../app/session.ts";
import { Text } from "../editor/text-field.tsx";
import { FormDialog } from "../ui/form-dialog.tsx";
import { catchUp } from "../app/freshness.ts";

export type CreateProps = { readonly close: () => void };
type TokenResponse = { readonly name: string; readonly token: string | null };

/** Returns the first namespace where the user can grant access, or "" for all namespaces. */
export function defaultNamespace(): string {
  const [first = ""] = rights.value.where("access:admin") ?? [];
  return first;
}

export function AddUser(props: CreateProps) {
  const [typed, setForm] = useState<NewUser>({ name: "", role: "submitter", space: defaultNamespace() });
  const put = (changes: Partial<NewUser>): void => setForm((previous) => ({ ...previous, ...changes }));
  const add = async (): Promise<Notice> => {
    const created = await change<{ name: string; code: string | null }>("Creating the user", "POST", "/users", userBody(typed));
    return loginCodeNotice(created, location.origin);
  };
  return (
    <CreateForm
      title="Add a user"

      label="Add the user"
      add={add}
      {...props}
      why={grantError(typed)}
      command={userCommand(typed)}
    >
      <Text label="Name" hint="anna" value={typed.name} set={(name) => put({ name })} />
      <GrantFields granted={typed} put={put} />
    </CreateForm>
  );
}

export function AddToken(props: CreateProps) {
  const isUser = me.value?.via === "login" && me.value.company !== true;
  const mayGive = disabledReason({ permission: "access:admin" }) === undefined;
  const first: NewToken = { name: "", role: "submitter", space: defaultNamespace(), ends: "90d", isOwn: isUser && !mayGive };
  const [typed, setForm] = useState(first);
  const put = (changes: Partial<NewToken>): void => setForm((previous) => ({ ...previous, ...changes }));
  const add = async (): Promise<Notice> => {
    const { name, token } = await change<TokenResponse>("Creating the token", "POST", "/tokens", tokenBody(typed));
    if (token === null)
      return { text: `${name} was created, but the response that contained it was lost. Delete it and create another one.`, isBad: true };
    return { text: `The token ${name} was created`, once: { name: "The token", secret: token } };
  };
  const why = typed.isOwn ? undefined : grantError(typed);
  return (
    <CreateForm title="Add a token" label="Add the token" add={add} {...props} why={why} command={tokenCommand(typed)}>
      {isUser && mayGive ? (
        <label class="field">
          <span>For</span>
          <select value={typed.isOwn ? "own" : "program"} onChange={(event) => put({ isOwn: event.currentTarget.value === "own" })}>
            <option value="own">myself, with my permissions</option>
            <option value="program">a program</option>
          </select>
        </label>
      ) : null}
      <Text label="Name" hint={typed.isOwn ? "laptop" : "ci"} value={typed.name} set={(name) => put({ name })} />
      {typed.isOwn ? null : <GrantFields granted={typed} put={put} roles={TOKEN_ROLES} />}
      <Text label="Expires after" hint="365d" value={typed.ends} set={(ends) => put({ ends })} />
    </CreateForm>
  );
}

export function grantError(granted: GrantInput): string | undefined {
  const space = granted.space.trim() || ALL_NAMESPACES;
  if (parseGrant(grantOf(granted)) === undefined) return "A namespace can contain only lowercase letters, digits and inner hyphens";
  return disabledReason({ permission: "access:admin" }, space) ?? whyCannotGrant(rights.value, [grantOf(granted)]);
}

type GrantProps = {
  readonly granted: GrantInput;
  readonly put: (changes: Partial<GrantInput>) => void;
  readonly roles?: readonly string[];
};

export function GrantFields({ granted, put, roles = ROLES }: GrantProps) {
  return (
    <>
      <label class="field">
        <span>Role</span>
        <select value={granted.role} onChange={(event) => put({ role: event.currentTarget.value })}>
          {roles.map((role) => option([role, role]))}
        </select>
        <small class="soft">{explainGrants(grantOf(granted))}</small>
      </label>
      <Text label="Namespace" hint="all" value={granted.space} set={(space) => put({ space })} />
    </>
  );
}

type CreateFormProps = CreateProps & {
  readonly title: string;
  readonly label: string;
  readonly add: () => Promise<Notice>;
  readonly why: string | undefined;
  readonly command: string;
  readonly children: ComponentChildren;
};

/** A dialog that creates something. If `why` is set, it is the reason that the form can't be submitted. */
export function CreateForm({ add, why, children, ...dialog }: CreateFormProps) {
  const [error, setError] = useState<string>();
  const [isBusy, setBusy] = useState(false);
  const isOpen = useRef(true);
  useEffect(() => () => void (isOpen.current = false), []);
  const submit = async (): Promise<void> => {
    setError(undefined);
    setBusy(true);
    try {
      notice.value = await add();
      if (isOpen.current) dialog.close();
      catchUp();
    } catch (failure) {
      if (!isOpen.current) notice.value = { text: `${dialog.title}: ${errorMessage(failure)}`, isBad: true };
      setError(errorMessage(failure));
      setBusy(false);
    }
  };
  return (
    <FormDialog {...dialog} error={error} isReady={!isBusy && why === undefined} submit={submit}>
      {children}
      {why === undefined ? null : <p class="soft">{why}</p>}
    </FormDialog>
  );
}
