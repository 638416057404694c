// The Cluster page's section on what holds work back, and how much room the leader has.

import { capitalize } from "../../base/values.ts";
import { loadSentences } from "../../descriptions/load.ts";
import type { ClusterLoad } from "../../protocol/health.ts";
import { Section } from "../ui/page-layout.tsx";

export function LoadPanel({ load, hasLeader }: { readonly load: ClusterLoad | undefined; readonly hasLeader: boolean }) {
  if (load === undefined && hasLeader) return null;
  const { limits, room } = load ? loadSentences(load) : { limits: ["unknown until the cluster has a leader"], room: undefined };
  return (
    <Section title="Load">
      {limits.map((text, at) => (
        <p key={at} class={load?.bottlenecks.length ? "why calm" : "note"}>
          {capitalize(text)
            .split("`")
            .map((part, place) => (place % 2 === 0 ? part : <code key={place}>{part}</code>))}
          .
        </p>
      ))}
      {room === undefined ? null : <p class="note soft">{capitalize(room)}.</p>}
    </Section>
  );
}
