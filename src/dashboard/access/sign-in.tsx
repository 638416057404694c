// The login dialog, shown over the current page so unsaved input survives. Accepts a password, a one-time code or the admin token.

import { useEffect, useRef, useState } from "preact/hooks";
import { textOf } from "../app/api.ts";
import { companyUrl, goToProvider, hasUnsavedInput } from "./oidc.ts";
import { invitation, me, refusal, signIn, type Proof } from "../app/session.ts";
import { keep, kept } from "../app/preferences.ts";

type Way = "token" | "password" | "code";
type Typed = { readonly token: string; readonly name: string; readonly password: string; readonly code: string; readonly next: string };

const OTHERS: Readonly<Record<Way, string>> = { token: "the admin token", password: "name and password", code: "a one-time code" };
const SHORTEST = 10;

function firstWay(): Way {
  if (invitation.value !== undefined) return "code";
  return kept("pawl.name") === null ? "token" : "password";
}

/** Returns the credentials to send, or a validation message. */
function proofOf(way: Way, { token, name, password, code, next }: Typed): Proof | string {
  if (way === "token") return token.trim() === "" ? "Enter the admin token." : { token: token.trim() };
  if (way === "password") {
    if (name.trim() === "") return "Enter your name.";
    return password === "" ? "Enter your password." : { name: name.trim(), password };
  }
  const given = invitation.value?.code ?? code.trim();
  if (given === "") return "Enter your one-time code.";
  return next.length < SHORTEST ? `Choose a password of ${SHORTEST} characters or more.` : { code: given, password: next };
}

export function SignIn({ again }: { readonly again: boolean }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [way, go] = useState<Way>(firstWay);
  const [typed, type] = useState<Typed>({ token: "", name: kept("pawl.name") ?? "", password: "", code: "", next: "" });
  const [missing, miss] = useState<string>();
  const [isAsking, asking] = useState(false);
  useEffect(() => dialog.current?.showModal(), []);
  const put = (changes: Partial<Typed>): void => type((was) => ({ ...was, ...changes }));
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (isAsking) return;
    const proof = proofOf(way, typed);
    miss(typeof proof === "string" ? proof : undefined);
    if (typeof proof === "string") return;
    asking(true);
    await signIn(proof);
    asking(false);
    const { value: now } = me;
    if (refusal.value === undefined && now !== undefined && way !== "token") keep("pawl.name", now.name);
  };
  const turn = (other: Way): void => {
    go(other);
    miss(undefined);
    refusal.value = undefined;
    invitation.value = undefined;
  };
  const wrong = missing ?? refusal.value;
  return (
    <dialog ref={dialog} class="signin" aria-labelledby="signin" onCancel={(event) => event.preventDefault()}>
      <form onSubmit={(event) => void submit(event)}>
        <h2 id="signin">{invitation.value !== undefined ? "Choose a password" : again ? "You are logged out" : "Log in to Pawl"}</h2>
        <CompanyButton />
        <p class="soft">{aboutWay(way, again).replace(/^With/, companyUrl.value === undefined ? "With" : "Or with")}</p>
        {wrong === undefined ? null : (
          <p class="failed" role="alert">
            {wrong}
          </p>
        )}
        <Fields way={way} typed={typed} put={put} />
        <div class="acts">
          <button class={companyUrl.value === undefined ? "first" : undefined} aria-disabled={isAsking}>
            {isAsking ? "Logging in…" : "Log in"}
          </button>
          {me.value === undefined || again ? null : (
            <button type="button" onClick={() => turn(way)}>
              Stay logged in as {me.value.name}
            </button>
          )}
        </div>
        <p class="soft">{help[way]}</p>
        <p class="soft">
          Or log in with{" "}
          {(Object.keys(OTHERS) as Way[])
            .filter((other) => other !== way)
            .map((other, i) => (
              <span key={other}>
                {i === 0 ? "" : " or "}
                <button type="button" class="link" onClick={() => turn(other)}>
                  {OTHERS[other]}
                </button>
              </span>
            ))}
        </p>
      </form>
    </dialog>
  );
}

function CompanyButton() {
  if (companyUrl.value === undefined || invitation.value !== undefined) return null;
  const go = (): void => void goToProvider().catch((error: unknown) => (refusal.value = textOf(error)));
  return (
    <div class="acts">
      <button type="button" class="first" onClick={go}>
        Log in with your company account{hasUnsavedInput() ? ", in a new tab" : ""}
      </button>
    </div>
  );
}

function aboutWay(way: Way, again: boolean): string {
  if (invitation.value !== undefined) return "Your link is valid. From now on, log in with your name and this password.";
  if (again) return "This page won't update until you log in again.";
  if (way === "token") return "With the cluster's admin token. You only need to enter it once in this browser.";
  return way === "password" ? "With your name and password." : "With the one-time code you were given. You'll also choose a password.";
}

const help = {
  token: (
    <>
      The token is in the file <code>admin.token</code> in a node's data directory. <code>pawl dev</code> prints its path.
    </>
  ),
  password: (
    <>
      Forgot your password? Ask an admin for a one-time code: <code>pawl user code NAME</code>
    </>
  ),
  code: (
    <>
      Code expired or already used? Ask an admin for a new one: <code>pawl user code NAME</code>
    </>
  ),
};

type FieldsProps = { readonly way: Way; readonly typed: Typed; readonly put: (changes: Partial<Typed>) => void };

function Fields({ way, typed, put }: FieldsProps) {
  if (way === "token") return <Field label="Admin token" name="token" of="current-password" typed={typed} put={put} />;
  if (way === "password")
    return (
      <>
        <Field label="Name" name="name" of="username" typed={typed} put={put} isShown />
        <Field label="Password" name="password" of="current-password" typed={typed} put={put} />
      </>
    );
  return (
    <>
      {invitation.value === undefined ? <Field label="Code" name="code" of="one-time-code" typed={typed} put={put} isShown /> : null}
      <Field label="New password" name="next" of="new-password" typed={typed} put={put} note={`${SHORTEST} characters or more`} />
    </>
  );
}

type FieldProps = Omit<FieldsProps, "way"> & {
  readonly label: string;
  readonly name: keyof Typed;
  /** The autocomplete hint for password managers. */
  readonly of: "username" | "current-password" | "new-password" | "one-time-code";
  readonly isShown?: boolean;
  readonly note?: string;
};

function Field({ label, name, of, typed, put, isShown = false, note }: FieldProps) {
  const shared = {
    name,
    autocomplete: of,
    autocapitalize: "none",
    spellcheck: false,
    value: typed[name],
    onInput: (event: { readonly currentTarget: HTMLInputElement }) => put({ [name]: event.currentTarget.value }),
  } as const;
  return (
    <label class="field">
      <span>{label}</span>
      {isShown ? <input type="text" {...shared} /> : <input type="password" {...shared} />}
      {note === undefined ? null : <small class="soft">{note}</small>}
    </label>
  );
}
