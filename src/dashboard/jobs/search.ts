// The bounds of a search for jobs.

/** After this many requests, the list stops and offers to continue. */
export const PAGES_MAX = 2_000;
export const SEARCH_MAX_CHARS = 256;
export const DEBOUNCE_MS = 120;
