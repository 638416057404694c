// The filters that the lists offer, and how they are read from the URL.

import { joinLabels } from "../../base/label-lists.ts";

export type Facet = {
  /** The URL parameter. */
  readonly name: string;
  readonly label: string;
  /** Maps every possible value to its wording. Without this, any text is a value. */
  readonly values?: Readonly<Record<string, string>>;
  /** The API path that lists values, or "suggestions" if the node completes them. */
  readonly source?: string;
  /** The kind of value, if links set this filter and the filter bar only shows it. */
  readonly fromLink?: "time" | "text";
};
export type Choice = { readonly facet: Facet; readonly value?: string };

export const LABEL: Facet = { name: "label", label: "Label", source: "suggestions" };
export const NAMESPACE: Facet = { name: "namespace", label: "Namespace", source: "/namespaces" };
export const TYPE: Facet = { name: "type", label: "Type", source: "/job-types" };
export const SHARED: readonly Facet[] = [LABEL, NAMESPACE, TYPE];

export function valuesOf(words: string): Readonly<Record<string, string>> {
  return Object.fromEntries(words.split(" ").map((word) => [word, word]));
}

export function wordingOf({ values = {} }: Facet, value: string): string {
  return Object.hasOwn(values, value) ? (values[value] ?? value) : value;
}

/** In the URL and in filters, labels are separated by line breaks, because a value may have any other character. */
export const labelsIn = (lines: string): readonly string[] => lines.split("\n").filter(Boolean);

/** A job has one value for each name, so the new label replaces any with its name. */
export function withLabel(lines: string, label: string): string {
  return [...labelsIn(lines).filter((each) => each.split("=")[0] !== label.split("=")[0]), label].join("\n");
}

/** Words like customer=acme-1 or team="data science" select exactly that label, and not acme-10. In quotes, they're ordinary text. */
export function searchIn(query: URLSearchParams): { readonly search: string; readonly label: string } {
  const words: readonly string[] = query.get("q")?.match(/(?:[\w./-]+=)?"[^"]+"(?!\S)|\S+/g) ?? [];
  const typed = words.filter((word) => /^[a-z\d][\w./-]*=./i.test(word));
  const labels = new Set([...labelsIn(query.get("label") ?? ""), ...typed.map((word) => word.replace(/^([^=]+=)"(.+)"$/, "$1$2"))]);
  return { search: words.filter((word) => !typed.includes(word)).join(" "), label: [...labels].join("\n") };
}

/** Returns the API parameters that all lists share. */
export function sharedFilters(query: URLSearchParams): Readonly<Record<"match" | "labels" | "namespace" | "job_type", string>> {
  const { search: match, label } = searchIn(query);
  return { match, labels: joinLabels(labelsIn(label)), namespace: query.get("namespace") ?? "", job_type: query.get("type") ?? "" };
}

/** Returns the values that contain all the words of `text`, with an exact match first. */
export function choicesOf(facet: Facet, values: readonly string[], text: string): readonly Choice[] {
  const words = text.toLowerCase().split(/\s+/);
  return [...new Set(values)]
    .filter((value) => facet !== TYPE || !/~(?:workflow|atMostOnce)$/.test(value))
    .filter((value) => facet.source === "suggestions" || words.every((word) => wordingOf(facet, value).toLowerCase().includes(word)))
    .sort((a, b) => Number(b === text) - Number(a === text))
    .map((value) => ({ facet, value }));
}
