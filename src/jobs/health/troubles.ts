// Turns health findings into the problems that the `cluster` alert reports. An alert in any namespace receives them, so their texts never
// have private names. Only an alert in the problem's own namespace may get a text that does.

import { formatInstant } from "../../base/time.ts";
import { healthLimits } from "../../limits/health.ts";
import type { Trouble } from "../tables/settings.ts";
import type { Finding, HealthReport } from "./facts.ts";

/** Nothing can be sent without a majority or a disk, and a pause is somebody's decision. */
const SILENT: ReadonlySet<string> = new Set(["no_majority", "disk_stalled", "paused", "queue_paused"]);

/**
 * `known` lists the problems that were already reported. They keep their text, because PagerDuty finds an incident by it. A leader that
 * `isNew` hasn't watched long enough to know which runs are stuck.
 */
export function troublesOf(report: HealthReport, known: readonly Trouble[], isNew = false): Trouble[] {
  const problems = report.findings.filter((finding) => finding.class !== "note" && !SILENT.has(finding.code) && !finding.isPlanned);
  const byName = new Map(known.map((trouble) => [trouble.name, trouble]));
  const found = new Map<string, Trouble>();
  for (const group of Map.groupBy(problems, ({ code }) => code).values()) {
    const fullSize = found.size + healthLimits.alertedMax;
    for (const trouble of group.map((finding) => troubleOf(finding, report))) {
      const { name, text } = trouble;
      if (found.has(name) || (found.size >= fullSize && !byName.has(name))) continue;
      found.set(
        name,
        byName.get(name) ?? { ...trouble, text: numbered(text, new Set([...known, ...found.values()].map((each) => each.text))) },
      );
    }
  }
  const unknown = isNew ? known.map(({ name }) => name).filter((name) => name.startsWith("runs_stuck/")) : [];
  for (const name of [...report.findings.flatMap((finding) => hiddenBy(finding, known)), ...unknown]) {
    const trouble = byName.get(name);
    if (trouble !== undefined) found.set(name, trouble);
  }
  return [...found.values()];
}

/** How long a problem must last before it is reported. Some are normal while workers scale up or a deployment is under way. */
export function patienceMs({ name }: Trouble, usualMs: number): number {
  return /^(?:no_node|settings_differ|versions_differ)\//.test(name) ? healthLimits.slowAlertFactor * usualMs : usualMs;
}

/** Without their names, the problems of two namespaces read the same. Each still needs its own incident. */
function numbered(text: string, taken: ReadonlySet<string>): string {
  let candidate = text;
  for (let number = 2; taken.has(candidate); number++) candidate = `${text} (case ${number})`;
  return candidate;
}

function troubleOf(finding: Finding, report: HealthReport): Trouble {
  const { code, text, nodeId, subject, privacy } = finding;
  if (code === "clock_wrong") return { name: `clock/${nodeId}`, text };
  if (privacy === undefined) return memberTrouble(finding, report) ?? { name: `${code}/${subject ?? nodeId ?? ""}`, text };
  const { namespace, redacted, named } = privacy;
  if (named === undefined) return { name: `${code}/${namespace}/${redacted}`, text: redacted };
  return { name: `${code}/${namespace}/${named}`, text: redacted, own: { namespace, text: named } };
}

/** These names are stored, and a receiver finds an open incident by its text, so both differ from the finding's. */
function memberTrouble({ code, nodeId: id }: Finding, { members }: HealthReport): Trouble | undefined {
  if (code === "member_unreachable") return { name: `away/${id}`, text: `node ${id} is unreachable` };
  if (code === "disk_full") return { name: `disk/${id}`, text: `the disk of node ${id} is nearly full` };
  const end = code === "certificate_expires" ? members.find((member) => member.id === id)?.certificate : undefined;
  return end && { name: `certificate/${id}`, text: `${end.file} of node ${id} expires at ${formatInstant(end.expiresAtMs)}` };
}

/** A problem isn't resolved just because a worse one or a pause replaced it, or because its member can no longer report it. */
function hiddenBy({ code, nodeId, subject, privacy, isPlanned }: Finding, known: readonly Trouble[]): string[] {
  const among = (isHidden: (name: string) => boolean): string[] => known.map(({ name }) => name).filter(isHidden);
  if (code === "paused" || code === "queue_paused") {
    return among((name) => ["no_node/", "runs_stuck/"].some((start) => name.startsWith(privacy ? `${start}${privacy.namespace}/` : start)));
  }
  // An earlier state version reported one problem for the whole namespace.
  if (privacy?.named !== undefined && !isPlanned) return [`${code}/${privacy.namespace}/${privacy.redacted}`];
  if (code === "disk_full") return [`disk_low/${nodeId}`, `disk_filling/${nodeId}`];
  if (code === "limit_reached") return [`limit_near/${subject}`];
  if (code !== "member_unreachable") return [];
  return among(
    (name) => name.endsWith(`/${nodeId}`) || name.startsWith(`link_missing/${nodeId}/`) || /^(?:settings|versions)_differ\//.test(name),
  );
}
