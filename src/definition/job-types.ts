// Tells Pawl's own job types from those that run a user's handler.

export const BUILT_IN_TYPES: ReadonlySet<string> = new Set(["noop", "http", "shell", "container", "email"]);
