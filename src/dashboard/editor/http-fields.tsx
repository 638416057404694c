// The fields that the job form shows for an HTTP job.

import type { ComponentChildren } from "preact";
import { isObject } from "../../base/values.ts";
import { formatHeaders, parseHeaders, methodOf, withField, type Fields } from "./draft.ts";
import { Choice } from "./policy-fields.tsx";
import { TextArea, type Change } from "./text-field.tsx";
import { MultilineField } from "./multiline-field.tsx";

const METHODS = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"];

export function Request({ fields, change }: { readonly fields: Fields; readonly change: Change }): ComponentChildren {
  const payload = isObject(fields["payload"]) ? fields["payload"] : {};
  const method = methodOf(fields);
  const stored = payload["body"] ?? "";
  const body = typeof stored === "string" ? stored : JSON.stringify(stored, null, 2);
  const put =
    (name: string) =>
    (text: string): void =>
      change({ payload: withField(payload, name, text) });
  // Set the method explicitly. Otherwise, clearing the body would switch the job from POST to GET.
  const putBody = (text: string): void => change({ payload: withField({ method, ...payload }, "body", text) });
  const putHeaders = (headers: Fields): void => {
    const { headers: _, ...others } = payload;
    change({ payload: Object.keys(headers).length === 0 ? others : { ...others, headers } });
  };
  const methods = Object.fromEntries([...METHODS, method].map((each) => [each, each]));
  return (
    <>
      <Choice label="Method" field="payload.method" value={method} words={methods} set={put("method")} />
      <MultilineField
        label="Headers"
        field="payload.headers"
        hint="x-team: billing"
        told={formatHeaders(payload)}
        read={parseHeaders}
        set={putHeaders}
        odd="Enter one per line, like x-team: billing"
      />
      {body === "" && ["GET", "HEAD"].includes(method) ? null : (
        <TextArea label="Body" field="payload.body" hint='{"month": 11}' value={body} set={putBody} note={bodyNote(body, payload)} />
      )}
    </>
  );
}

function bodyNote(body: string, payload: Fields): string | undefined {
  if (body === "" || /^content-type:/im.test(formatHeaders(payload))) return undefined;
  if (!/^\s*[[{]/.test(body)) return "Sent as plain text";
  try {
    JSON.parse(body);
    return "Sent as JSON";
  } catch {
    return "This isn't valid JSON, so it is sent as plain text";
  }
}
