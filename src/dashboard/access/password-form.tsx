// The form for changing the current user's password.

import { useState } from "preact/hooks";
import { textOf } from "../app/api.ts";
import { notice } from "../actions/run-action.ts";
import { changePassword, me } from "../app/session.ts";
import { Command } from "../ui/copy-command.tsx";
import { ErrorText } from "../ui/page-layout.tsx";

export function NewPassword() {
  const [typed, type] = useState({ present: "", next: "" });
  const [error, fail] = useState<string>();
  const [isBusy, busy] = useState(false);
  const save = async (): Promise<void> => {
    if (typed.present === "" || typed.next === "") return fail("Enter your current password and a new one.");
    busy(true);
    try {
      await changePassword(typed.present, typed.next);
      type({ present: "", next: "" });
      fail(undefined);
      notice.value = { text: "Your password was changed. You are logged out everywhere else." };
    } catch (failure) {
      fail(textOf(failure));
    }
    busy(false);
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    if (!isBusy) void save();
  };
  return (
    <details class="commands">
      <summary>Change your password</summary>
      <form onSubmit={submit}>
        <input type="text" name="username" autocomplete="username" value={me.value?.name ?? ""} hidden readOnly />
        <label class="field">
          <span>Current password</span>
          <input
            type="password"
            autocomplete="current-password"
            value={typed.present}
            onInput={({ currentTarget: { value } }) => type((was) => ({ ...was, present: value }))}
          />
        </label>
        <label class="field">
          <span>New password</span>
          <input
            type="password"
            autocomplete="new-password"
            value={typed.next}
            onInput={({ currentTarget: { value } }) => type((was) => ({ ...was, next: value }))}
          />
          <small class="soft">10 characters or more</small>
        </label>
        <ErrorText error={error} />
        <div class="acts save">
          <button aria-disabled={isBusy}>{isBusy ? "Saving…" : "Change password"}</button>
        </div>
        <Command text="pawl password" />
      </form>
    </details>
  );
}
