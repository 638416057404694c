// Text fields for the job form, with inline errors that block saving.

import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect, useId, useState } from "preact/hooks";
import { Problem, errorMessage } from "../app/api.ts";
import type { Fields } from "./draft.ts";
import { parseLocalTime, offsetMinutes } from "../format/timestamps.ts";
import { assignErrors, type FieldRefusal } from "./field-errors.ts";
import { zoneName } from "../app/preferences.ts";

/** Merges changes into the definition. An undefined value removes the field. */
export type Change = (changes: Fields) => void;

type Texts = ReadonlyMap<string, string>;
const NONE: Texts = new Map();
/** Server errors by field. Each is cleared when its field is edited. */
const serverErrors = signal(NONE);
const previewErrors = signal(NONE);

const fieldsShown = (): readonly HTMLElement[] => [...document.querySelectorAll<HTMLElement>(".editor [data-field]")];
const labelOf = (field: HTMLElement): string => field.closest("label")?.querySelector("span")?.textContent ?? "";

function onScreen(errors: readonly FieldRefusal[]): ReturnType<typeof assignErrors> {
  return assignErrors(errors, new Map(fieldsShown().map((each) => [each.dataset["field"] ?? "", labelOf(each)])));
}

export function fieldErrorsOf(failure: unknown): readonly FieldRefusal[] {
  if (!(failure instanceof Problem)) return [{ field: "", detail: errorMessage(failure) }];
  if (failure.code === "exists") return [{ field: "job_id", detail: "A job with this name already exists" }];
  // A preview reports fields like schedules.0.cron.
  const own = (text: string): string => text.replace(/^schedules\.\d+/, "schedule");
  const errors = failure.errors ?? [{ field: failure.field ?? "", detail: failure.message }];
  return errors.map(({ field, detail }) => ({ field: own(field), detail: own(detail) }));
}

/** Shows each error at its field and focuses the first such field. Returns a summary, including errors that match no field. */
export function showFieldErrors(errors: readonly FieldRefusal[]): string | undefined {
  const { placed, others } = onScreen(errors);
  serverErrors.value = placed;
  const wrong = fieldsShown().filter((each) => placed.has(each.dataset["field"] ?? ""));
  focusField(wrong[0] ?? null);
  const named = wrong.length === 0 ? [] : [`Not saved. Check ${wrong.map((each) => `“${labelOf(each)}”`).join(", ")}.`];
  return [...named, ...others].join(" ") || undefined;
}

/** Shows each schedule preview error next to its field. Returns false if any error has no field on the screen. */
export function showPreviewErrors(errors: readonly FieldRefusal[]): boolean {
  const { placed, others } = onScreen(errors);
  previewErrors.value = placed;
  return others.length === 0;
}

export function clearFieldErrors(): void {
  serverErrors.value = NONE;
}

/** Focuses the first field with invalid input and returns an error message, or undefined if all fields are valid. */
export function findInvalidInput(): string | undefined {
  const odd = document.querySelector<HTMLElement>(".editor [data-odd]");
  if (odd === null) return undefined;
  focusField(odd);
  return `Not saved. “${odd.dataset["odd"]}” has an invalid value.`;
}

function unfold(element: HTMLElement | null): void {
  const details = element?.closest("details");
  if (details) details.open = true;
}

function focusField(element: HTMLElement | null): void {
  unfold(element);
  element?.focus();
}

/** Optional fields. They stay in the page while folded, so that a field with an error can open its fold. */
export function Fold({ title, note, children }: Readonly<{ title: string; note?: string | undefined; children: ComponentChildren }>) {
  return (
    <details class="options">
      <summary>
        {title} <span class="soft">{note}</span>
      </summary>
      {children}
    </details>
  );
}

/** Holds a field's text as typed, and replaces it only if `value` changes elsewhere. `read` returns undefined for invalid text. */
export function useFieldText<T>(value: T | undefined, write: (value: T) => string, read: (text: string) => T | undefined) {
  const formatted = value === undefined ? "" : write(value);
  const [text, type] = useState(formatted);
  useEffect(() => {
    if (read(text) !== value) type(formatted);
  }, [value]);
  return [text, type] as const;
}

type FieldProps = {
  readonly label: string;
  /** The field's name in the API. Server errors about that name are shown next to this field. */
  readonly field?: string | undefined;
  readonly note?: string | undefined;
  /** A validation error. While it is set, the input isn't applied and the form can't be saved. */
  readonly odd?: string | undefined;
  /** The current text, used to detect unsaved changes. */
  readonly text?: string;
  readonly control: (attributes: object) => ComponentChildren;
};

export function Field({ label, field, note, odd, text, control }: FieldProps) {
  const id = useId();
  const [first] = useState(text);
  // Validate only after the user edits this field. Otherwise, a stored value that the field can't represent would block the whole form.
  const [isTouched, setTouched] = useState(false);
  const wrong = isTouched ? odd : undefined;
  const error = wrong ?? (field === undefined ? undefined : (serverErrors.value.get(field) ?? previewErrors.value.get(field)));
  const below = error ?? note;
  useEffect(() => {
    if (error !== undefined) unfold(document.getElementById(id));
  }, [error]);
  const typed = (): void => {
    setTouched(true);
    if (field !== undefined && serverErrors.value.has(field))
      serverErrors.value = new Map([...serverErrors.value].filter(([name]) => name !== field));
  };
  return (
    <label class="field" onInput={typed} onKeyUp={({ key }) => /^\d$/.test(key) && setTouched(true)}>
      <span id={`${id}-label`}>{label}</span>
      {control({
        "aria-labelledby": `${id}-label`,
        "aria-describedby": below === undefined ? undefined : id,
        "aria-invalid": error !== undefined,
        "data-field": field,
        "data-odd": wrong === undefined ? undefined : label,
        "data-draft": isTouched && text !== first && text !== "" ? "" : undefined,
      })}
      {below === undefined ? null : (
        <small id={id} class={error === undefined ? "soft" : "failed"}>
          {below}
        </small>
      )}
    </label>
  );
}

export type TextProps = Pick<FieldProps, "label" | "field" | "note" | "odd"> & {
  readonly value: string;
  readonly set: (text: string) => void;
  readonly hint?: string;
  readonly list?: string;
  readonly type?: "text" | "url" | "datetime-local";
  /** Renders a masked multi-line field, for secrets such as key files. */
  readonly isHidden?: boolean;
};

export function Text({ value, set, hint, list, type = "text", odd, isHidden = false, ...others }: TextProps) {
  // Browsers report an empty value for a date without a time, so track that case separately.
  const [isPartial, setPartial] = useState(false);
  const shared = {
    // Drop the seconds if they are ":00", as the browser does. If our text differed from the browser's, rendering would overwrite the field
    // and erase a partly typed year.
    value: type === "datetime-local" ? value.replace(/^(.{16}):00$/, "$1") : value,
    placeholder: hint,
    spellcheck: false,
    autocomplete: "off",
    onInput: (event: { readonly currentTarget: { readonly value: string } }) => set(event.currentTarget.value),
  } as const;
  const check = ({ currentTarget: it }: { readonly currentTarget: HTMLInputElement }): void => setPartial(it.validity?.badInput);
  // Also validate when the user presses Enter, because Enter submits the form without firing a blur event.
  const checks = {
    onBlur: check,
    onKeyDown: (event: KeyboardEvent & Parameters<typeof check>[0]): void => void (event.key === "Enter" && check(event)),
  };
  const control = (attributes: object): ComponentChildren =>
    isHidden ? (
      <textarea {...attributes} {...shared} class="hidden" rows={3} />
    ) : (
      <input {...attributes} {...shared} {...checks} type={type} list={list} />
    );
  return <Field {...others} text={value} odd={odd ?? (isPartial ? "Enter both a date and a time" : undefined)} control={control} />;
}

type AreaProps = Pick<TextProps, "label" | "field" | "note" | "odd" | "value" | "set" | "hint">;

export function TextArea({ value, set, hint, ...others }: AreaProps) {
  const control = (attributes: object): ComponentChildren => (
    <textarea
      {...attributes}
      rows={Math.min(12, Math.max(2, value.split("\n").length))}
      value={value}
      placeholder={hint}
      spellcheck={false}
      onInput={(event) => set(event.currentTarget.value)}
    />
  );
  return <Field {...others} text={value} control={control} />;
}

type InstantProps = Pick<TextProps, "label" | "field" | "note" | "value"> & { readonly set: (instant: string | undefined) => void };

export function Instant(props: InstantProps) {
  return <InstantIn key={zoneName.value} zone={zoneName.value} {...props} />;
}

function InstantIn({ zone, label, value, set, ...others }: InstantProps & { readonly zone: string }) {
  const write = (atMs: number): string => new Date(atMs + offsetMinutes(atMs, zone) * 60_000).toISOString().slice(0, 19);
  const read = (typed: string): number | undefined => (/^[1-9]\d{3}-/.test(typed) ? parseLocalTime(typed, zone) : undefined);
  const [text, type] = useFieldText(Number.isNaN(Date.parse(value)) ? undefined : Date.parse(value), write, read);
  const put = (typed: string): void => {
    type(typed);
    const atMs = read(typed);
    if (atMs !== undefined) set(new Date(atMs).toISOString());
    else if (typed === "") set(undefined);
  };
  const odd = text !== "" && read(text) === undefined ? "Enter a four-digit year" : undefined;
  return <Text {...others} label={`${label} (${zone})`} type="datetime-local" value={text} set={put} odd={odd} />;
}

type NumberProps = Pick<TextProps, "label" | "hint" | "note" | "field"> & {
  readonly value: unknown;
  readonly set: (value: number | undefined) => void;
  /** Allows up to three decimal places. */
  readonly hasParts?: boolean;
};

const parseInteger = (text: string): number | undefined => (/^\s*\d{1,15}\s*$/.test(text) ? Number(text) : undefined);

const parseDecimal = (text: string): number | undefined => (/^\s*\d{1,9}(\.\d{1,3})?\s*$/.test(text) ? Number(text) : undefined);

export function NumberField({ value, set, hasParts = false, ...others }: NumberProps) {
  const read = hasParts ? parseDecimal : parseInteger;
  const [text, type] = useFieldText(typeof value === "number" ? value : undefined, String, read);
  const put = (typed: string): void => {
    type(typed);
    if (typed.trim() === "" || read(typed) !== undefined) set(read(typed));
  };
  const isInvalid = text.trim() !== "" && read(text) === undefined;
  return (
    <Text {...others} value={text} set={put} odd={isInvalid ? `Enter a ${hasParts ? "number, like 0.5" : "whole number"}` : undefined} />
  );
}
