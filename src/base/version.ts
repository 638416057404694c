// Pawl's version, read from package.json.

import { readOwn } from "./packed.ts";

export const version = (JSON.parse(Buffer.from(readOwn("package.json")).toString()) as { version: string }).version;
