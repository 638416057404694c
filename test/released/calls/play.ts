// Runs all compatibility calls against one build of Pawl, in its own folder.

import { join } from "node:path";
import { TOKEN } from "../../support/processes.ts";
import { callBench, callCommands } from "./commands.ts";
import { runEmbedding } from "./embedding.ts";
import { recordNames } from "./names.ts";
import { runProgram } from "./program.ts";
import { callRoutes } from "./routes.ts";
import { callSettings } from "./settings.ts";
import { World, type Build } from "./world.ts";

/** Returns the normalized response to each call. */
export async function play(build: Build, folder: string): Promise<Readonly<Record<string, unknown>>> {
  const world = await World.open(build, folder);
  try {
    await callRoutes(world);
    const keep = (call: string, answer: unknown): void => world.keep(call, answer);
    const ended = (jobId: string): Promise<void> => world.ended(jobId);
    await runProgram(build.client, { server: world.node.api, token: TOKEN, event: await world.newestEvent(), ended }, keep);
    await runEmbedding(build.pawl, join(folder, "embedded"), keep);
    await callCommands(world);
    await Promise.all([callBench(world), callSettings(world).then(() => recordNames(world))]);
    return world.answers;
  } finally {
    await world.close();
  }
}
