// The headers with which clients and members tell the copies of a change apart (H56).

/** Of a request: the call's random id, a dot, and the number of this copy, from 0. */
export const CALL_HEADER = "pawl-call";
/** Of the response to a check: "1" if the check's own `Pawl-Call` arrived, and "0" if it had none, or a proxy dropped it. */
export const COPIES_HEADER = "pawl-copies";

export type CallCopy = { readonly id: string; readonly copy: number };

export function callHeader({ id, copy }: CallCopy): string {
  return `${id}.${copy}`;
}

/** A malformed header is ignored, as older members ignore every one. */
export function parseCallHeader(header: unknown): CallCopy | undefined {
  const found = typeof header === "string" ? /^([\w-]{16,64})\.(\d{1,4})$/.exec(header) : null;
  return found === null ? undefined : { id: found[1] as string, copy: Number(found[2]) };
}
