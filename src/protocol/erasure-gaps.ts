// Says why an erasure is incomplete (H50), in the same words in every interface.

type Gaps = {
  readonly refused: readonly { readonly message: string }[];
  readonly left?: readonly { readonly job_id: string; readonly reason: string }[] | undefined;
  readonly warnings?: readonly string[] | undefined;
};

/** One line for each gap, so none if the erasure is complete. `thorough` says how the reader asks for a thorough erasure. */
export function erasureGaps({ refused, left = [], warnings = [] }: Gaps, thorough: string): string[] {
  const why = (reason: string): string =>
    reason === "reused"
      ? "because its id was used again and may be somebody else's now; check it, and erase it by id"
      : `because this ${reason} may serve other people too; to erase it, ${thorough}`;
  const staying = left.map(({ job_id: id, reason }) => `${id} keeps its data, ${why(reason)}`);
  return [...refused.map(({ message }) => message), ...staying, ...warnings];
}

/** The first gaps, for a message. */
export function firstGaps(gaps: readonly string[]): string {
  const more = gaps.length - SHOWN_MAX;
  return `${gaps.slice(0, SHOWN_MAX).join(". ")}${more > 0 ? ` (and ${more} more)` : ""}`;
}

const SHOWN_MAX = 3;
