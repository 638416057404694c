// Lists the cluster's problems, each with the command that helps.

import type { ClusterHealth } from "../../client/types.ts";
import { problemSentence } from "../overview/health.ts";

/** The Cluster page explains these elsewhere, in more detail. */
const EXPLAINED: ReadonlySet<string> = new Set(["no_majority", "certificate_expires", "paused"]);

export function Problems({ health }: { readonly health: ClusterHealth | undefined }) {
  return (
    <>
      {health?.problems
        .filter(({ code }) => !EXPLAINED.has(code))
        .map((problem) => (
          <p key={problem.text} class={problem.class === "critical" ? "why" : "why odd"}>
            <b>{problemSentence(problem)}.</b> <code>{problem.command}</code>
          </p>
        ))}
    </>
  );
}
