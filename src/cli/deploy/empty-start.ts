// Remembers that a folder's cluster has existed, so that a deploy to machines that have all lost their data doesn't pass for a repair.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PawlError } from "../../base/errors.ts";
import { unlessRefused } from "../../base/fallbacks.ts";
import { orElse, shellQuote } from "../../base/values.ts";
import { writeDurably } from "../../config/durable.ts";
import { promptVisible } from "../auth/password-prompt.ts";
import { places } from "../install/service.ts";
import type { Io } from "../output.ts";
import type { DeployFacts, Goal } from "./facts.ts";
import { forecast } from "./planner.ts";

const CLUSTER_ID_FILE = "cluster-id";

export function knownClusterId(folder: string): string | undefined {
  return orElse(() => readFileSync(join(folder, CLUSTER_ID_FILE), "utf8").trim() || undefined, undefined);
}

/** A folder that can't be written still deploys. */
export function rememberCluster(folder: string, { cluster, views }: DeployFacts): void {
  const id = cluster && views.get(cluster.leader)?.clusterId;
  if (id && id !== knownClusterId(folder)) orElse(() => writeDurably(join(folder, CLUSTER_ID_FILE), `${id}\n`), undefined);
}

/** Whether the next steps form a cluster from machines that have no cluster's data. */
export function startsEmpty(facts: DeployFacts, goal: Goal): boolean {
  const isEmpty = facts.machines.every(({ id, hasData }) => !hasData || facts.views.get(id)?.clusterId === "");
  return facts.cluster === undefined && isEmpty && unlessRefused(() => forecast(facts, goal).hasCluster) === true;
}

export function emptyStartWarning(folder: string, clusterId: string, [first = "", ...others]: Goal["planned"]): string {
  const deploy = `pawl cluster deploy ${shellQuote(folder)}`;
  const files = `--s3-env s3.env --cluster-key cluster.key --config ${places.settings}`;
  const restore = `pawl restore s3://BUCKET/FOLDER/latest --running --replace ${files}`;
  return [
    `warning: no machine has the data of the cluster ${clusterId}, so this starts an empty one, without jobs, secrets or tokens.`,
    "To restore a backup instead (see docs/backup.md):",
    `  ${deploy} --only ${first}`,
    `  on ${first}, stop the service and run: sudo ${restore}`,
    `  ${deploy}${others.length === 0 ? "" : ` --resync ${others.join(",")}`}`,
    "",
  ].join("\n");
}

/** Only a person at a terminal can agree. */
export async function confirmEmptyStart(folder: string, io: Io, mayAsk: boolean): Promise<void> {
  const answer = mayAsk && io.stdout.isTTY === true ? await promptVisible(io, "Start an empty cluster? [y/N] ") : undefined;
  if (/^y(?:es)?$/i.test(answer?.trim() ?? "")) return;
  const next = `restore a backup, or delete ${join(folder, CLUSTER_ID_FILE)} to start over`;
  throw new PawlError("conflict", `every machine has lost its data, and no empty cluster was started; ${next}`);
}
