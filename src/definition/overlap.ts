// The exception to the overlap policy `skip`: it doesn't apply to triggered runs.

type Limits = {
  readonly overlap: string;
  readonly maxConcurrent?: number | null | undefined;
  readonly concurrencyKey?: string | null | undefined;
};

/** Whether a triggered run starts beside an unfinished one, although a scheduled run would be skipped. */
export function triggersOverlap({ overlap, maxConcurrent, concurrencyKey }: Limits): boolean {
  if (overlap !== "skip") return false;
  return typeof concurrencyKey === "string" ? (maxConcurrent ?? 1) > 1 : typeof maxConcurrent !== "number";
}
