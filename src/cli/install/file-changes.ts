// Compares a generated file with a copy that may have been edited. The member list in pawl.toml is treated separately from the rest of the
// file: it is updated even in an edited copy, and a running node doesn't need a restart for it.

/** "members": only the entries of other members change. "conflict": both the generated text and the copy have changed. */
export type FileChange = { readonly kind: "none" | "members" | "restart" | "conflict"; readonly text: string };

const MEMBER = /\n\[\[cluster\.members\]\]\nid = "(.*)"\npeer = ".*"\napi = ".*"\n/g;

/** Maps each member's id to its entry. */
export function memberEntries(text: string): ReadonlyMap<string, string> {
  return new Map([...text.matchAll(MEMBER)].map(([entry, id = ""]) => [id, entry]));
}

export function withEntries(text: string, entries: Iterable<string>): string {
  const first = text.search(MEMBER);
  return first < 0 ? text : text.slice(0, first) + [...entries].join("") + text.slice(first).replaceAll(MEMBER, "");
}

/** The entry of the node that these settings are for. It determines where the node listens. */
export function ownEntry(text: string): string | undefined {
  return memberEntries(text).get(/^\[node\]\nid = "(.*)"$/m.exec(text)?.[1] ?? "");
}

/** `isBase` recognizes the text that was generated last time. The result has the text that the copy should get. */
export function fileChange(wanted: string, existing: string | undefined, isBase: (text: string) => boolean): FileChange {
  if (existing === undefined) return { kind: "restart", text: wanted };
  if (isBase(wanted)) return { kind: "none", text: existing };
  if (isBase(withEntries(wanted, memberEntries(existing).values()))) {
    const kind = ownEntry(wanted) === ownEntry(existing) ? "members" : "restart";
    return { kind, text: withEntries(existing, memberEntries(wanted).values()) };
  }
  return existing === wanted || isBase(existing) ? { kind: "restart", text: wanted } : { kind: "conflict", text: existing };
}

export function hasSameIds(some: readonly string[], others: readonly string[]): boolean {
  return some.length === others.length && some.every((id) => others.includes(id));
}
