// Lists the cluster's problems and notes, each with the command that helps.

import type { ClusterHealth } from "../../client/types.ts";
import { problemSentence } from "../overview/health.ts";

/** The Cluster page explains these elsewhere, in more detail. */
const EXPLAINED: ReadonlySet<string> = new Set(["no_majority", "certificate_expires", "paused"]);
/** Advice on the setup, which would never go away in many clusters, and what the table of members shows. */
const LEFT_OUT: ReadonlySet<string> = new Set(["no_backups", "no_cluster_alert", "voter_count", "member_drained"]);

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
      {health?.notes
        .filter(({ code }) => !LEFT_OUT.has(code))
        .map(({ text, command }) => (
          <p key={text} class="why calm">
            Note: {text}. <code>{command}</code>
          </p>
        ))}
    </>
  );
}
