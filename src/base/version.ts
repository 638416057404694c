// Pawl's version, read from package.json.

import { readOwn } from "./packed.ts";

export const version = (JSON.parse(Buffer.from(readOwn("package.json")).toString()) as { version: string }).version;

// How Pawl's clients and workers introduce themselves. Some firewalls block requests without a User-Agent.

/** The version is written out, because the job library can't read files. A test compares it with the package's. */
export const USER_AGENT = "pawl/0.7.0";
