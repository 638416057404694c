// Owns: that every text of every page is plain, so that none can forget it. What stands in a field that somebody edits stays as it is.

import { options } from "preact";
import { plain } from "../format/sanitize.ts";

function plainIn(value: unknown): unknown {
  if (typeof value === "string") return plain(value);
  return Array.isArray(value) ? value.map(plainIn) : value;
}

export function showPlain(): void {
  const before = options.vnode;
  options.vnode = (vnode): void => {
    const props = vnode.props as { children?: unknown; title?: unknown };
    if (props.children !== undefined) props.children = plainIn(props.children);
    if (typeof props.title === "string") props.title = plain(props.title);
    before?.(vnode);
  };
}
