// What nodes offer to jobs, as the API shows it.

/** The resources that a Kubernetes worker offers by default. They are shown as having no limit. */
export const UNLIMITED_OFFER = { cpu: 100_000, memory_mb: 16_777_216 } as const;
