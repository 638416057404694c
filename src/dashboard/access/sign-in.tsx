// The login dialog, shown over the current page so unsaved input survives. Accepts a password, a one-time code or the admin token.

import { useState } from "preact/hooks";
import { errorMessage } from "../app/api.ts";
import { clusterName, oidcUrl, goToProvider, hasUnsavedInput } from "./oidc.ts";
import { invitation, me, loginError, signIn, type SignInRequest } from "../app/session.ts";
import { writeStored, readStored } from "../app/preferences.ts";
import { ErrorText } from "../ui/page-layout.tsx";
import { LastingDialog } from "../ui/form-dialog.tsx";

type LoginMethod = "token" | "password" | "code";
const EMPTY_FORM = { token: "", name: "", password: "", code: "", next: "" };
type FormValues = Readonly<typeof EMPTY_FORM>;

const METHOD_LABELS: Readonly<Record<LoginMethod, string>> = {
  token: "the admin token",
  password: "name and password",
  code: "a one-time code",
};
const PASSWORD_MIN_CHARS = 10;

function initialMethod(): LoginMethod {
  if (invitation.value !== undefined) return "code";
  return readStored("pawl.name") === null ? "token" : "password";
}

/** Returns the credentials to send, or a validation message. */
function toCredentials(way: LoginMethod, { token, name, password, code, next }: FormValues): SignInRequest | string {
  if (way === "token") return token.trim() === "" ? "Enter the admin token." : { token: token.trim() };
  if (way === "password") {
    if (name.trim() === "") return "Enter your name.";
    return password === "" ? "Enter your password." : { name: name.trim(), password };
  }
  const given = invitation.value?.code ?? code.trim();
  if (given === "") return "Enter your one-time code.";
  return next.length < PASSWORD_MIN_CHARS
    ? `Choose a password of ${PASSWORD_MIN_CHARS} characters or more.`
    : { code: given, password: next };
}

export function SignIn({ again }: { readonly again: boolean }) {
  const [way, go] = useState<LoginMethod>(initialMethod);
  const [typed, setTyped] = useState<FormValues>({ ...EMPTY_FORM, name: readStored("pawl.name") ?? "" });
  const [missing, setMissing] = useState<string>();
  const [isBusy, setBusy] = useState(false);
  const put = (changes: Partial<FormValues>): void => setTyped((previous) => ({ ...previous, ...changes }));
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (isBusy) return;
    const credentials = toCredentials(way, typed);
    setMissing(typeof credentials === "string" ? credentials : undefined);
    if (typeof credentials === "string") return;
    setBusy(true);
    await signIn(credentials);
    setBusy(false);
    const { value: now } = me;
    if (loginError.value === undefined && now !== undefined && way !== "token") writeStored("pawl.name", now.name);
  };
  const switchMethod = (other: LoginMethod): void => {
    go(other);
    setMissing(undefined);
    loginError.value = undefined;
    invitation.value = undefined;
  };
  const wrong = missing ?? loginError.value;
  return (
    <LastingDialog class="signin" aria-labelledby="signin">
      <form onSubmit={(event) => void submit(event)}>
        <div class="home">
          <svg viewBox="0 0 22 22" aria-hidden="true">
            <path d="M0 20V18.5L10.5 10v8.5L21 10v10zM12.5 2H21v5.3L12.5 14.2z" />
          </svg>
          Pawl <span>{clusterName.value}</span>
        </div>
        <h2 id="signin">{invitation.value !== undefined ? "Choose a password" : again ? "You are logged out" : "Log in to Pawl"}</h2>
        <OidcButton />
        <p class="soft">{methodHint(way, again).replace(/^With/, oidcUrl.value === undefined ? "With" : "Or with")}</p>
        <ErrorText error={wrong} look="failed" />
        <Fields way={way} typed={typed} put={put} />
        <div class="acts">
          <button class={oidcUrl.value === undefined ? "first" : undefined} aria-disabled={isBusy}>
            {isBusy ? "Logging in…" : "Log in"}
          </button>
          {me.value === undefined || again ? null : (
            <button type="button" onClick={() => switchMethod(way)}>
              Stay logged in as {me.value.name}
            </button>
          )}
        </div>
        <p class="soft">{help[way]}</p>
        <p class="soft">
          Or log in with{" "}
          {(Object.keys(METHOD_LABELS) as LoginMethod[])
            .filter((other) => other !== way)
            .map((other, i) => (
              <span key={other}>
                {i === 0 ? "" : " or "}
                <button type="button" class="link" onClick={() => switchMethod(other)}>
                  {METHOD_LABELS[other]}
                </button>
              </span>
            ))}
        </p>
      </form>
    </LastingDialog>
  );
}

function OidcButton() {
  if (oidcUrl.value === undefined || invitation.value !== undefined) return null;
  const go = (): void => void goToProvider().catch((error: unknown) => (loginError.value = errorMessage(error)));
  return (
    <div class="acts">
      <button type="button" class="first" onClick={go}>
        Log in with your company account{hasUnsavedInput() ? ", in a new tab" : ""}
      </button>
    </div>
  );
}

function methodHint(way: LoginMethod, again: boolean): string {
  if (invitation.value !== undefined) return "Your link is valid. From now on, log in with your name and this password.";
  if (again) return "This page won't update until you log in again.";
  if (way === "token") return "With the cluster's admin token.";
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

type FieldsProps = { readonly way: LoginMethod; readonly typed: FormValues; readonly put: (changes: Partial<FormValues>) => void };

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
      <Field label="New password" name="next" of="new-password" typed={typed} put={put} note={`${PASSWORD_MIN_CHARS} characters or more`} />
    </>
  );
}

type FieldProps = Omit<FieldsProps, "way"> & {
  readonly label: string;
  readonly name: keyof FormValues;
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
