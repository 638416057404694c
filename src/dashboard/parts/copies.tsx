// A job that runs on every node: its copy on each of them, and from a copy the way back.

import type { ComponentChildren } from "preact";
import { to } from "../router.ts";
import type { Job } from "../types.ts";
import { Empty, Section } from "./frame.tsx";
import { State } from "./state.tsx";

type Copies = NonNullable<Job["copies"]>;

/** For statuses that no run has. */
const looks: Readonly<Record<string, { readonly state: string; readonly word: string }>> = {
  no_copy: { state: "missed", word: "No copy" },
  draining: { state: "paused", word: "Draining" },
  scheduled: { state: "scheduled", word: "Not yet run" },
};

export function CopyList({ copies: { nodes = [] } }: { readonly copies: Copies }): ComponentChildren {
  return (
    <div>
      <Section title="On each node">
        {nodes.length === 0 ? (
          <Empty>No node matches it yet.</Empty>
        ) : (
          <table class="stack">
            <thead>
              <tr>
                <th>Last run</th>
                <th aria-sort="ascending">Node</th>
                <th>Copy</th>
              </tr>
            </thead>
            <tbody>
              {nodes.map(({ node_id: node, job_id: id, status, reason, warning }) => (
                <tr key={node}>
                  <td class="fit">
                    <State {...(looks[status] ?? { state: warning === undefined ? status : "warned" })} />
                  </td>
                  <td class="fit">
                    <a href={to(["nodes", node])}>{node}</a>
                  </td>
                  <td class="cut">{reason ?? <a href={to(["jobs", id])}>{id}</a>}</td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
      </Section>
    </div>
  );
}

export function CopyOf({ parent }: { readonly parent: string }): ComponentChildren {
  return (
    <p class="about">
      This is one node's copy of <a href={to(["jobs", parent])}>{parent}</a>. To change or delete it, go there.
    </p>
  );
}
