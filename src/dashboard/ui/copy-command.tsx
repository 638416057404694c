// A command line with a copy button.

import { useState } from "preact/hooks";

export function Copy({ text, label = "Copy" }: { readonly text: string; readonly label?: string }) {
  const [status, setStatus] = useState<string | undefined>(undefined);
  const copy = (): void => {
    // The clipboard API needs a secure origin. Without one, the user can still select the text.
    const done = navigator.clipboard?.writeText(text) ?? Promise.reject(new Error("no clipboard"));
    done.then(
      () => setStatus("Copied"),
      () => setStatus("Copy it manually"),
    );
  };
  return (
    <button type="button" class="plain" onClick={copy} onBlur={() => setStatus(undefined)}>
      {status ?? label}
    </button>
  );
}

export function Command({ text }: { readonly text: string }) {
  return (
    <p class="command">
      <code>{text}</code>
      <Copy text={text} />
    </p>
  );
}
