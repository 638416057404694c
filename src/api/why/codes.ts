// Owns: the codes of causes: what an answer to "why?" can be.

// oxfmt-ignore
export const codes = [
  "ran", "running", "cancelled", "skipped", "missed", "unknown", "waiting", "will_run", "not_made", "ended", "deleted", "paused",
  "clock_change", "outside_window", "holiday", "not_due", "aged_out",
] as const;
