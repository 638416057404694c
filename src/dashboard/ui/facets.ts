// The filters that the lists offer, and how they are read from the URL.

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

/** A word like customer=acme-1 selects exactly that label, and not acme-10. In quotes, it's ordinary text. */
export function searchIn(query: URLSearchParams): { readonly search: string; readonly label: string } {
  const words: readonly string[] = query.get("q")?.match(/"[^"]+"(?!\S)|\S+/g) ?? [];
  const chip = query.get("label") ?? "";
  const label = chip || (words.find((word) => /^[a-z\d][\w./-]*=./i.test(word)) ?? "");
  return { search: words.filter((word) => word !== label).join(" "), label };
}

/** A list takes one label, so any further one is searched for as text. */
export function inexactLabel(query: URLSearchParams): string {
  return searchIn(new URLSearchParams({ q: searchIn(query).search })).label;
}

/** Returns the API parameters that all lists share. */
export function sharedFilters(query: URLSearchParams): Readonly<Record<"match" | "label" | "namespace" | "job_type", string>> {
  const { search: match, label } = searchIn(query);
  return { match, label, namespace: query.get("namespace") ?? "", job_type: query.get("type") ?? "" };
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
