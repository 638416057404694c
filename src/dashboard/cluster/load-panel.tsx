// The Cluster page's section on what holds work back, and how much room the leader has.

import { capitalize } from "../../base/values.ts";
import { loadSentences } from "../../descriptions/load.ts";
import type { ClusterLoad } from "../../protocol/health.ts";
import { Section } from "../ui/page-layout.tsx";

export function LoadPanel({ load }: { readonly load: ClusterLoad | undefined }) {
  if (load === undefined) return null;
  const { limits, room } = loadSentences(load);
  return (
    <Section title="Load">
      {limits.map((text, at) => (
        <p key={at} class={load.bottlenecks.length === 0 ? "note" : "why calm"}>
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
