// Forms for creating users and tokens. The one-time code or token is then shown in a separate dialog.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { option } from "../ui/filter.tsx";
import { toldCode } from "./actions.ts";
import { ROLES, grantOf, mayWords, tokenBody, tokenCommand, userBody, userCommand } from "./grants.ts";
import type { Granted, NewToken, NewUser } from "./grants.ts";
import { change, textOf } from "../app/api.ts";
import { notice, obstacle, type Notice } from "../actions/run-action.ts";
import { EVERY, grantObstacle } from "./permissions.ts";
import { me, rights } from "../app/session.ts";
import { Command } from "../ui/copy-command.tsx";
import { Text } from "../editor/text-field.tsx";
import { ErrorText, Section } from "../ui/page-layout.tsx";

type AfterProps = { readonly after: () => void };
type MadeToken = { readonly name: string; readonly token: string | null };

/** Returns the first namespace where the user can grant access, or "" for all namespaces. */
export function ownSpace(): string {
  const [first = ""] = rights.value.where("access:admin") ?? [];
  return first;
}

export function AddUser({ after }: AfterProps) {
  const [typed, type] = useState<NewUser>({ name: "", role: "submitter", space: ownSpace() });
  const put = (changes: Partial<NewUser>): void => type((was) => ({ ...was, ...changes }));
  const add = async (): Promise<Notice> => {
    const made = await change<{ name: string; code: string | null }>("Creating the user", "POST", "/users", userBody(typed));
    put({ name: "" });
    return toldCode(made, location.origin);
  };
  return (
    <Making title="Add a user" id="add-user" label="Add the user" add={add} after={after} why={cannot(typed)} command={userCommand(typed)}>
      <Text label="Name" hint="anna" value={typed.name} set={(name) => put({ name })} />
      <Grant granted={typed} put={put} />
    </Making>
  );
}

export function AddToken({ after }: AfterProps) {
  const isUser = me.value?.via === "login" && me.value.company !== true;
  const mayGive = obstacle({ permission: "access:admin" }) === undefined;
  const first: NewToken = { name: "", role: "submitter", space: ownSpace(), ends: "90d", isOwn: isUser && !mayGive };
  const [typed, type] = useState(first);
  const put = (changes: Partial<NewToken>): void => type((was) => ({ ...was, ...changes }));
  const add = async (): Promise<Notice> => {
    const { name, token } = await change<MadeToken>("Creating the token", "POST", "/tokens", tokenBody(typed));
    put({ name: "" });
    if (token === null)
      return { text: `${name} was created, but the response that contained it was lost. Delete it and create another one.`, isBad: true };
    return { text: `The token ${name} was created`, once: { name: "The token", secret: token } };
  };
  const why = typed.isOwn ? undefined : cannot(typed);
  return (
    <Making title="Add a token" id="add-token" label="Add the token" add={add} after={after} why={why} command={tokenCommand(typed)}>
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
      {typed.isOwn ? null : <Grant granted={typed} put={put} />}
      <Text label="Expires after" hint="365d" value={typed.ends} set={(ends) => put({ ends })} />
    </Making>
  );
}

export function cannot(granted: Granted): string | undefined {
  const space = granted.space.trim() || EVERY;
  return obstacle({ permission: "access:admin" }, space) ?? grantObstacle(rights.value, [grantOf(granted)]);
}

export function Grant({ granted, put }: { readonly granted: Granted; readonly put: (changes: Partial<Granted>) => void }) {
  return (
    <>
      <label class="field">
        <span>Role</span>
        <select value={granted.role} onChange={(event) => put({ role: event.currentTarget.value })}>
          {ROLES.map((role) => option([role, role]))}
        </select>
        <small class="soft">{mayWords(grantOf(granted))}</small>
      </label>
      <Text label="Namespace" hint="all" value={granted.space} set={(space) => put({ space })} />
    </>
  );
}

type MakingProps = AfterProps & {
  readonly title: string;
  readonly id: string;
  readonly label: string;
  readonly add: () => Promise<Notice>;
  readonly why: string | undefined;
  readonly command: string;
  readonly children: ComponentChildren;
};

/** A form that explains why its submit button is disabled, and shows the equivalent command. */
export function Making({ title, id, label, add, after, why, command, children }: MakingProps) {
  const { error, isBusy, submit } = useAddForm(add, after, why);
  return (
    <Section title={title} id={id}>
      <form onSubmit={submit}>
        <div class="fields">{children}</div>
        <ErrorText error={error} />
        <div class="acts save">
          <button class="first" aria-disabled={isBusy || why !== undefined} title={why}>
            {isBusy ? "Adding…" : label}
          </button>
          {why === undefined ? null : <span class="soft">{why}</span>}
        </div>
        <Command text={command} />
      </form>
    </Section>
  );
}

/** Submits one request at a time. Submitting is disabled while `why` is set. */
export function useAddForm(add: () => Promise<Notice>, after: () => void, why: string | undefined) {
  const [error, fail] = useState<string>();
  const [isBusy, busy] = useState(false);
  const make = async (): Promise<void> => {
    fail(undefined);
    try {
      notice.value = await add();
      after();
    } catch (failure) {
      fail(textOf(failure));
    }
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    if (isBusy || why !== undefined) return;
    busy(true);
    void make().finally(() => busy(false));
  };
  return { error, isBusy, submit };
}
