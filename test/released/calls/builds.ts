// The builds of Pawl that the compatibility tests can use. Commands run inside the test process, which is a hundred times faster.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { realSystem, type System } from "../../../src/system.ts";
import { ranWith, type RunOptions } from "../../cli/helpers.ts";
import { root } from "../../support/processes.ts";
import { calledAtMs, type Build } from "./world.ts";

export async function releasedBuild(folder: string): Promise<Build> {
  const load = async (file: string): Promise<unknown> => import(pathToFileURL(join(folder, "dist", file)).href);
  const { run: program } = (await load("cli/program.js")) as { run: NonNullable<RunOptions["program"]> };
  const system = datedSystem();
  return {
    folder,
    pawl: (await load("index.js")) as Build["pawl"],
    client: (await load("client/index.js")) as Build["client"],
    run: (argv, options) => ranWith(argv, { ...options, system, program }),
  };
}

function datedSystem(): System {
  const aheadMs = calledAtMs - Date.now();
  return { ...realSystem, wallMs: () => realSystem.wallMs() + aheadMs };
}

export async function currentBuild(): Promise<Build> {
  const system = datedSystem();
  return {
    folder: root,
    pawl: await import("pawl"),
    client: await import("pawl/client"),
    run: (argv, options) => ranWith(argv, { ...options, system }),
  };
}
