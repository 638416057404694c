// Owns: addresses as texts: /jobs/ID?status=failed. Pure; what happens when the address changes is in router.ts. The node serves the page
// under the paths that api/dashboard.ts lists.

export type Place = { readonly parts: readonly string[]; readonly query: URLSearchParams };
export type Query = Readonly<Record<string, string | number | undefined>>;

export function placeOf(address: string): Place {
  const [path = "", search = ""] = address.split(/\?(.*)/s, 2);
  return {
    parts: path
      .split("/")
      .filter((part) => part !== "")
      .map(decoded),
    query: new URLSearchParams(search),
  };
}

/** An address that somebody typed may hold a lone %. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

/** The address of a page; what is undefined or empty is left out. */
export function to(parts: readonly string[], query: Query = {}): string {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) if (value !== undefined && value !== "") search.set(name, String(value));
  const path = parts.map(encodeURIComponent).join("/");
  return search.size === 0 ? `/${path}` : `/${path}?${search.toString()}`;
}
