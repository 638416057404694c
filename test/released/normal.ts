// Normalizes responses by masking what varies between runs: ids, tokens, log positions, times, addresses and human-readable text.

// oxfmt-ignore
/** Fields that are always masked. */
const varying = new Set([
  "cluster_id", "term", "commit_index", "applied_index", "match_index", "lag", "clock_skew_ms", "fencing_token", "lateness_ms", "session",
  "cursor", "bytes", "index", "tokens_above", "prefix", "last_index", "checkpoint_index", "per_second", "p50_ms", "p95_ms", "p99_ms",
  "max_ms", "version", "cpu_ms", "offered", "disk_free_bytes", "load",
]);
const INSTANT = /^\d{4}-\d\d-\d\dT/;
const EXECUTION_ID = /^[a-z0-9]{8}-[a-z0-9]{1,3}$/;
const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

export type Run = {
  /** Strings specific to this run, as [text, placeholder] pairs. */
  readonly names: readonly (readonly [string, string])[];
  readonly fromMs: number;
  readonly toMs: number;
};

export function normalize(value: unknown, run: Run): unknown {
  if (typeof value === "string") return normalizeText(value, run);
  if (Array.isArray(value)) return value.map((each) => normalize(each, run));
  if (typeof value !== "object" || value === null) return value;
  // Errors are compared by code, so that their wording can improve.
  const isRefusal = "code" in value;
  const fields = Object.entries(value).filter(([name]) => !isRefusal || !["message", "detail", "title", "errors"].includes(name));
  return Object.fromEntries(fields.map(([name, each]) => [name, normalizeField(name, each, run)]));
}

function normalizeField(name: string, value: unknown, run: Run): unknown {
  if (value === null || value === undefined) return value;
  if (varying.has(name)) return `<${name}>`;
  return name === "error" && typeof value === "string" ? "<error>" : normalize(value, run);
}

function normalizeText(text: string, { names, fromMs, toMs }: Run): string {
  if (EXECUTION_ID.test(text)) return "<execution>";
  if (UUID.test(text)) return "<id>";
  const atMs = INSTANT.test(text) ? Date.parse(text) : Number.NaN;
  if (atMs >= fromMs && atMs < toMs) return "<now>";
  return names.reduce((plain, [own, name]) => plain.replaceAll(own, name), text).replaceAll(/cursor=[^&>]+/g, "cursor=<cursor>");
}
