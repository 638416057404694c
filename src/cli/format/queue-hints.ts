// Tells somebody who wants to stop a job type which queue to pause. Only a queue's pause holds new jobs, retries and sleeping runs.

import { advice } from "../../base/values.ts";
import { splitAbilityType } from "../../base/abilities.ts";
import type { Client } from "../../client/index.ts";
import { plain } from "../output.ts";
import { bestEffort } from "./results.ts";

const NAMED_MAX = 5;

/** Judges by one page of the type's jobs. Undefined if that is empty. */
export async function howToHold(type: string, namespace: string | undefined, { jobs }: Client): Promise<string | undefined> {
  const page = await bestEffort(jobs.page({ job_type: type, ...(namespace !== undefined && { namespace }) }));
  const ways: string[] = [];
  for (const queue of [...new Set(page?.items.flatMap((job) => job.queue ?? []))].slice(0, NAMED_MAX)) {
    const types = (await bestEffort(jobs.types({ queue }))) ?? [];
    const others = types.map((each) => each.job_type).filter((name) => name !== type && splitAbilityType(name) === undefined);
    const names = `${others.slice(0, NAMED_MAX).join(", ")}${others.length > NAMED_MAX ? ", ..." : ""}`;
    ways.push(`${advice`queue pause ${queue}`} holds everything in that queue${others.length > 0 ? `, including ${names}` : ""}`);
  }
  return ways.length === 0 ? undefined : plain(ways.join("; "));
}
