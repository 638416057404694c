// Loads a built checkout's libraries through the `exports` of its package.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as Jobs from "../../../src/library/index.ts";
import type * as Testing from "../../../src/testing/index.ts";
import { healthProbe, type HealthProbe } from "./health-probe.ts";

export type Build = { readonly jobs: typeof Jobs; readonly testing: typeof Testing; readonly probe: HealthProbe };

type Manifest = { readonly exports: Readonly<Record<string, { readonly default: string } | undefined>> };

export async function loadBuild(checkout: string): Promise<Build> {
  const { exports } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8")) as Manifest;
  const load = async <Module>(name: string): Promise<Module> => {
    const file = exports[`./${name}`]?.default;
    if (file === undefined) throw new Error(`${checkout} doesn't export pawl/${name}`);
    return (await import(pathToFileURL(join(checkout, file)).href)) as Module;
  };
  return { jobs: await load("jobs"), testing: await load("testing"), probe: await healthProbe(checkout) };
}
