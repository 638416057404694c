// How a shell job says that its background processes may outlive its command, as they do under cron.

/** This is an environment variable rather than a payload field, so that members and workers of every version accept the job. */
export const KEEP_BACKGROUND = "KEEP_BACKGROUND_PROCESSES";
export const keepingBackground = { [KEEP_BACKGROUND]: "1" } as const;
