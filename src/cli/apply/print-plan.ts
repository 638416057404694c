// Formats a plan as text, with one block per item, or as JSON.

import { isObject } from "../../base/values.ts";
import type { ApplyCommit, FieldChange, PlannedItem } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { withTypedDurations } from "../format/duration-fields.ts";
import { plain, type Output, type Style } from "../output.ts";
import { itemKey } from "./entries.ts";
import { isChange, type FullPlan } from "./plan.ts";
import type { PlanEntry } from "./requests.ts";

const LINES_PER_WRITE = 2_000;
const COMMIT_CHARS = 10;

const markers: Readonly<Record<PlannedItem["action"], readonly [sign: string, style: Style]>> = {
  create: ["+", "green"],
  update: ["~", "yellow"],
  replace: ["-/+", "magenta"],
  remove: ["-", "red"],
  adopt: ["~", "yellow"],
  record: [" ", "gray"],
  none: [" ", "gray"],
};

export function commitText({ id, dirty }: ApplyCommit): string {
  return `commit ${plain(id.slice(0, COMMIT_CHARS))}${dirty === true ? " with uncommitted changes" : ""}`;
}

export function lastApplyText({ last_apply: last }: FullPlan, { time }: Output): string {
  return last === null ? "never applied" : `last applied ${last.by === "" ? "" : `by ${plain(last.by)} `}at ${time(last.at)}`;
}

export function showPlan(plan: FullPlan, prunes: boolean, out: Output): void {
  const commit = plan.last_apply?.commit;
  let lines = [`${out.paint("bold", plan.name)}: ${lastApplyText(plan, out)}${commit ? `, ${commitText(commit)}` : ""}`, ""];
  for (const item of [...plan.wanted, ...plan.left]) {
    if (item.plan.action === "record") continue;
    addBlock(lines, item, prunes, out);
    const loses = lossesOf(item, plan);
    if (loses !== undefined) lines.push(`    loses: ${plain(loses.join("; "))}`);
    if (lines.length < LINES_PER_WRITE) continue;
    out.line(lines.join("\n"));
    lines = [];
  }
  if (lines.at(-1) !== "") lines.push("");
  out.line([...lines, summaryText(plan, prunes)].join("\n"));
}

function lossesOf(item: PlanEntry, { atomic }: FullPlan): string[] | undefined {
  const { loses, keeps = [] } = item.plan;
  return loses === undefined || atomic.has(item) ? loses : [...keeps, ...loses];
}

export function deletedFirst({ wanted, atomic }: FullPlan): string[] {
  return wanted.filter((item) => item.plan.action === "replace" && !atomic.has(item)).map(({ name }) => name);
}

function addBlock(lines: string[], item: PlanEntry, prunes: boolean, { paint }: Output): void {
  const { action, changes = [], drift, adopted, note } = item.plan;
  const stays = action === "remove" && !prunes;
  const [sign, style] = stays ? (["?", "gray"] as const) : markers[action];
  const remarks = [
    drift && `drift: ${drift} by hand`,
    adopted && "adopted",
    stays && "no longer in the files; --prune deletes it",
    action === "replace" ? `replaced: ${note ?? "it runs after a job that is replaced"}` : note,
  ].filter((remark) => typeof remark === "string");
  lines.push(`${paint(style, `${sign} ${plain(itemKey(item))}`)}${remarks.length === 0 ? "" : ` (${plain(remarks.join("; "))})`}`);
  if (action === "create") addFields(lines, "", item.entry?.definition);
  for (const change of changes) lines.push(`    ${changeText(change)}${change.drift ? paint("red", "  (drift)") : ""}`);
}

function addFields(lines: string[], path: string, value: unknown): void {
  if (!isObject(value)) return void lines.push(plain(`    ${path}: ${valueText(value)}`));
  for (const name in value) if (path !== "" || name !== "job_id") addFields(lines, path === "" ? name : `${path}.${name}`, value[name]);
}

export function changeText({ field, from, to }: FieldChange): string {
  return plain(`${field}: ${valueText(withTypedDurations(field, from))} -> ${valueText(withTypedDurations(field, to))}`);
}

function valueText(value: unknown): string {
  const text = JSON.stringify(value) ?? "(not set)";
  // The limit is doubled to allow for escaping, so a value that the server has already shortened isn't cut again.
  const max = 2 * limits.applyValueMaxChars;
  return text.length > max ? `${text.slice(0, max).toWellFormed()}...` : text;
}

export type PlanCounts = Readonly<Record<"create" | "update" | "replace" | "delete" | "left" | "unchanged" | "drifted", number>>;

export function countsOf({ wanted, left, unchangedCount }: FullPlan, prunes: boolean): PlanCounts {
  const count = (...actions: readonly string[]): number => wanted.filter(({ plan }) => actions.includes(plan.action)).length;
  return {
    create: count("create"),
    update: count("update", "adopt"),
    replace: count("replace"),
    delete: prunes ? left.length : 0,
    left: prunes ? 0 : left.length,
    unchanged: unchangedCount,
    drifted: [...wanted, ...(prunes ? left : [])].filter(({ plan }) => plan.drift !== undefined).length,
  };
}

export function changeCount(counts: PlanCounts): number {
  return counts.create + counts.update + counts.replace + counts.delete;
}

function summaryText(plan: FullPlan, prunes: boolean): string {
  const counts = countsOf(plan, prunes);
  const adopt = plan.wanted.filter(({ plan: { action } }) => action === "adopt").length;
  const shown = { ...counts, adopt, update: counts.update - adopt };
  const words = {
    create: "to create",
    adopt: "to adopt unchanged",
    update: "to change",
    replace: "to replace",
    delete: "to delete",
    left: "no longer in the files",
    unchanged: "unchanged",
  } as const;
  const parts = Object.entries(words).flatMap(([name, text]) => {
    const count = shown[name as keyof typeof words];
    return count === 0 ? [] : `${count} ${text}`;
  });
  const drift = counts.drifted === 0 ? "" : ` This overwrites changes made by hand to ${counts.drifted} of them.`;
  return `${changeCount(counts) === 0 ? "Nothing to apply" : "Plan"}: ${parts.join(", ") || "no entries"}.${drift}`;
}

export function planAsJson(plan: FullPlan, prunes: boolean): object {
  const shown = (item: PlanEntry): object => {
    const {
      kind,
      name,
      entry,
      plan: { action, changes, drift, adopted, note },
    } = item;
    const replacement = action === "replace" && { atomic: plan.atomic.has(item), loses: lossesOf(item, plan) };
    const definition = action === "create" ? entry?.definition : undefined;
    return { kind, name, action, file: entry?.file, line: entry?.line, definition, changes, drift, adopted, note, ...replacement };
  };
  const items = [...plan.wanted.filter(({ plan: each }) => isChange(each) || each.note !== undefined), ...(prunes ? plan.left : [])];
  const left = prunes ? [] : plan.left.map(({ kind, name }) => ({ kind, name }));
  return { name: plan.name, last_apply: plan.last_apply, counts: countsOf(plan, prunes), items: items.map(shown), left };
}
