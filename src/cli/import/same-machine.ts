// Refuses the jobs of one machine's file that the cluster would run on another machine, or as another user.

import { ignoreErrors } from "../../base/fallbacks.ts";
import type { Client, Node } from "../../client/index.ts";
import { refusing, type ImportedFile, type ImportedJob } from "./imported-jobs.ts";
import { nodeIn, runsOnEveryNode, tagsOf } from "./placement.ts";
import type { SourceOptions } from "./source.ts";

type Choices = Pick<SourceOptions, "isOneNode" | "runAs">;

const CHOOSE = "so choose where: --node NAME, --tag TAG, --every-node, or --one-node for any one";

export async function onSameMachine(imported: ImportedFile, choices: Choices, client: Client): Promise<ImportedFile> {
  if (!imported.jobs.some((each) => mayRoam(each, choices) || userOf(each, choices) !== undefined)) return imported;
  const nodes = await client.nodes.list().catch(ignoreErrors("forbidden"));
  return refusing(imported, (each) => whyElsewhere(each, choices, nodes));
}

/** `nodes` is undefined if the caller may not list them. */
export function whyElsewhere(each: ImportedJob, choices: Choices, nodes: readonly Node[] | undefined): string | undefined {
  const tags = tagsOf(each.job);
  const fitting = nodes?.filter(
    ({ node_id: id, types, tags: own }) =>
      (types?.includes(each.job.job_type) ?? true) && tags.every((tag) => own.includes(tag) || nodeIn([tag]) === id),
  );
  if (mayRoam(each, choices) && fitting === undefined) return `it ran on one machine, and you may not list the nodes, ${CHOOSE}`;
  if (mayRoam(each, choices) && (fitting?.length ?? 0) > 1) return `it ran on one machine, but several nodes could run it, ${CHOOSE}`;
  const user = userOf(each, choices);
  const other = fitting?.find((node) => node.shell_user !== user);
  if (user === undefined || (other === undefined && (fitting?.length ?? 0) > 0)) return undefined;
  const now =
    other?.shell_user === undefined ? "Pawl can't tell who would run it" : `${other.node_id} runs commands as ${other.shell_user}`;
  return `it ran as ${user}, but ${now}; add --run-as root, which runs each job as its own user`;
}

function mayRoam({ job, isOfOneMachine }: ImportedJob, { isOneNode }: Choices): boolean {
  return isOfOneMachine === true && isOneNode !== true && tagsOf(job).length === 0 && !runsOnEveryNode(job);
}

function userOf({ formerUser }: ImportedJob, { runAs }: Choices): string | undefined {
  return runAs === undefined ? formerUser : undefined;
}
