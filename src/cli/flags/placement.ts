// Converts `--node` to the tag node:NAME, and formats the CLI's output for jobs that run on every node.

import { PawlError } from "../../base/errors.ts";
import type { JobCopies } from "../../client/copies.ts";
import type { Job } from "../../client/index.ts";
import { isName, nameExpected } from "../../config/keys.ts";
import { nodeTag } from "../../definition/copies.ts";
import { recordOf, type JobBody } from "./payload.ts";
import { plain } from "../output.ts";
import { pawlCommand } from "../../base/values.ts";

/** Adds the --node values to the job's placement. With several nodes, the job can run on any of them. */
export function withNodes(fields: JobBody, typed: readonly string[] | undefined): JobBody {
  if (typed === undefined) return fields;
  const nodes = [...new Set(typed.flatMap((text) => text.split(",")).map((name) => name.trim()))];
  const wrong = nodes.find((name) => !isName(name));
  if (wrong !== undefined) throw new PawlError("invalid", `--node: expected a node's name (${nameExpected}), got ${JSON.stringify(wrong)}`);
  const tags = (recordOf(fields["placement"])["tags"] ?? []) as readonly string[];
  if (nodes.length > 1 && tags.length > 0) throw new PawlError("invalid", "--tag works with one --node, but not with several");
  return { ...fields, placement: { tags: [...tags, ...nodes.map(nodeTag)], mode: nodes.length > 1 ? "any" : "all" } };
}

/** Rows for `pawl job get`: a summary, then one row per node. */
export function copyRows({ text, nodes = [] }: JobCopies): string[][] {
  const each = nodes.map(({ job_id: id, status, reason, warning }) => {
    return ["", plain(`${id} ${reason ? `has no room: ${reason}` : status}${warning ? ` with a warning: ${warning}` : ""}`)];
  });
  return [["copies", plain(text)], ...each];
}

/** For an every-node job, returns a hint that its runs are listed under its per-node copies. Undefined for other jobs. */
export function runsAreOnNodes({ job_id: id, copies }: Job, verb: "history" | "logs"): string | undefined {
  if (copies === undefined) return undefined;
  const copy = copies.nodes?.find(({ status }) => status === "failed") ?? copies.nodes?.[0];
  const example = copy === undefined ? "" : ` Each node has its own runs, for example: ${pawlCommand`job ${[verb]} ${copy.job_id}`}`;
  return plain(`${id} runs on every node: ${copies.text}.${example}`);
}

/** Returns a note that each node will run the job at a different time. Applies only to every-node jobs with jitter. */
export function ownTimesNote(jobId: string, { every_node: isEveryNode, schedule }: JobBody): string | undefined {
  if (isEveryNode !== true || recordOf(schedule)["jitter"] === undefined) return undefined;
  return plain(`each node has its own delay; to see the times: pawl job ls --prefix ${jobId}@`);
}

/** Returns a note that a job still runs on every node after its at-boot schedule was replaced. The user may not expect that. */
export function stillEveryNodeNote({ job_id: id, every_node: isEveryNode, schedule }: Job): string | undefined {
  if (isEveryNode !== true || schedule?.at_boot === true) return undefined;
  return plain(
    `note: ${id} still runs on every node that matches it. To run it on one: ${pawlCommand`job update ${id} --unset every_node`}`,
  );
}
