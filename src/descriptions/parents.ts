// Says whom a job belongs to, and how that job has ended. A failed child needs nobody if its workflow has completed.

import type { ParentView } from "../definition/actions.ts";
import { nameWithId } from "../definition/job-names.ts";

const ROLES = { child: "a child of", hook: "a hook of", item: "an item of the group with the summary" };
const STATES: Readonly<Record<string, string>> = {
  unfinished: "hasn't finished",
  completed: "has completed",
  failed: "has failed",
  unknown: "has an unknown outcome",
};

export function parentText({ role, jobId, name, status }: ParentView): string {
  const state = status === undefined || role === "hook" ? "" : `, which ${STATES[status] ?? `was ${status}`}`;
  return `It is ${ROLES[role]} ${nameWithId(name, jobId)}${state}.`;
}
