// Turns off a loaded build's changes whose effects spread through a whole schedule, so that the rest can be compared exactly.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as FitnessModule from "../../../src/dispatch/fitness.ts";
import type * as TicketsModule from "../../../src/planner/tickets.ts";

async function moduleOf<Module>(checkout: string, path: string): Promise<Module | undefined> {
  const file = join(checkout, "dist", path);
  return existsSync(file) ? ((await import(pathToFileURL(file).href)) as Module) : undefined;
}

/** Breaks ties between waiting runs as the last release does. */
export async function withoutTickets(checkout: string): Promise<void> {
  const tickets = (await moduleOf<typeof TicketsModule>(checkout, "planner/tickets.js"))?.Tickets.prototype;
  if (tickets === undefined) return;
  tickets.numberAt = () => 0;
  tickets.isHeldBy = () => true;
}

/** Keeps the leader from learning which nodes fail. */
export async function withoutEvidence(checkout: string): Promise<void> {
  const fitness = (await moduleOf<typeof FitnessModule>(checkout, "dispatch/fitness.js"))?.NodeFitness.prototype;
  if (fitness !== undefined) fitness.ended = () => undefined;
}
