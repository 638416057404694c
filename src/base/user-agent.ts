// How Pawl's clients and workers introduce themselves. Some firewalls block requests without a User-Agent.

/** The version is written out, because the job library can't read files. A test compares it with the package's. */
export const USER_AGENT = "pawl/0.8.0";
