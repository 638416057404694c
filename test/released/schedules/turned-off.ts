// Makes a build break ties between waiting runs as the last release does, which has no tickets (src/planner/tickets.ts).

import { existsSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as TicketsModule from "../../../src/planner/tickets.ts";

export async function withoutTickets(checkout: string): Promise<void> {
  const file = join(checkout, "dist", "planner", "tickets.js");
  if (!existsSync(file)) return;
  const { Tickets } = (await import(pathToFileURL(file).href)) as typeof TicketsModule;
  Tickets.prototype.numberAt = () => 0;
  Tickets.prototype.isHeldBy = () => true;
}
