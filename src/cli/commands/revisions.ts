// A job's revisions on the command line: `pawl job history --changes`, `pawl job diff` and `pawl job rollback`.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { JobRevision, RevisionChanges } from "../../protocol/revisions.ts";
import { changeText } from "../apply/print-plan.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";
import { limitOf, type LimitOptions } from "./paging.ts";
import { showDone } from "../format/results.ts";
import { makeOutputPrivate } from "../auth/private-file.ts";

const COMMIT_CHARS = 10;
const RUN_FILTERS = ["status", "type", "from", "to", "earlier"];

type RollbackOptions = GlobalOptions & { readonly to?: string; readonly ifRevision?: string };

export function addRevisions(job: Command, context: Context): void {
  job
    .command("diff")
    .argument("<job>")
    .argument("<from>", "a revision, as `pawl job history --changes` lists them")
    .argument("[to]", "the revision to compare it with; the current one by default")
    .description("show the differences between two revisions of a job")
    .action(async (id: string, from: string, to: string | undefined, options: GlobalOptions) => {
      makeOutputPrivate(context.io);
      const between = { from: parseRevision(from), ...(to !== undefined && { to: parseRevision(to) }) };
      const diff = await context.connect(options).jobs.diff(id, between);
      if (options.json) return context.out.json(diff);
      for (const line of diff.changes.length === 0 ? ["no differences"] : changeLines(diff)) context.out.line(line);
    });
  job
    .command("rollback")
    .argument("<job>")
    .description("roll a job back to an earlier revision")
    .option("--to <revision>", "the revision to go back to; by default the one before the last change")
    .option("--if-revision <revision>", "only if the job still has this revision")
    .action((id: string, options: RollbackOptions) => rollBack(id, options, context));
}

function parseRevision(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new PawlError("invalid", `a revision is a number like 3, not ${JSON.stringify(text)}; \`pawl job history --changes\` lists them`);
}

function changeLines({ changes, more }: RevisionChanges): string[] {
  const lines = changes.map((each) => (each.hidden === true ? "payload: changed (you aren't allowed to see payloads)" : changeText(each)));
  return more === undefined ? lines : [...lines, `and ${more} more`];
}

function authorOf({ by, apply }: JobRevision): string {
  if (apply === undefined) return plain(by ?? "-");
  const commit = apply.commit === null ? "" : `, commit ${apply.commit.replace(/^\w+/, (id) => id.slice(0, COMMIT_CHARS))}`;
  return plain(`${by === null ? "" : `${by} with `}apply ${apply.name}${commit}`);
}

function whatLines(revision: JobRevision): string[] {
  const { action, changes, truncated, same_as: sameAs } = revision;
  if (truncated === true) return [`${action} (earlier revisions aren't kept)`];
  if (changes.length === 0) return [revision.revision === null && action !== "deleted" ? `${action} by an operation` : action];
  return [...changeLines(revision), ...(sameAs === undefined ? [] : [`(same as revision ${sameAs})`])];
}

export async function showRevisions(id: string, options: GlobalOptions & LimitOptions, context: Context): Promise<void> {
  makeOutputPrivate(context.io);
  const { io, out } = context;
  const stray = RUN_FILTERS.find((name) => name in options);
  if (stray !== undefined) throw new PawlError("invalid", `--${stray} selects runs, so it can't be combined with --changes`);
  const limit = limitOf(options);
  const { revisions, managed } = await context.connect(options).jobs.revisions(id);
  const shown = revisions.slice(0, limit);
  const rows = shown.flatMap((each) => {
    const head = [String(each.revision ?? "-"), out.time(each.at) || "-", authorOf(each)];
    return whatLines(each).map((line, at) => [...(at === 0 ? head : ["", "", ""]), line]);
  });
  if (options.json) out.json(shown);
  else out.table(["REVISION", "WHEN", "BY", "CHANGE"], rows);
  if (revisions.length > limit) io.stderr.write(`there are more than ${limit}; raise --limit to see more\n`);
  if (options.json || managed === undefined || managed.changes.length === 0) return;
  const fields = managed.changes.map(({ field }) => field).join(", ");
  io.stderr.write(`note: ${plain(`it differs from what \`pawl apply --name ${managed.name}\` last applied: ${fields}`)}\n`);
}

/** Rolls back only if the job hasn't changed since it was read, so the printed diff is accurate. */
async function rollBack(id: string, options: RollbackOptions, context: Context): Promise<void> {
  const [wanted, expected] = [options.to, options.ifRevision].map((text) => (text === undefined ? undefined : parseRevision(text)));
  const { jobs } = context.connect(options);
  const { revision, revisions } = await jobs.revisions(id);
  const last = revisions.find(({ changes }) => changes.length > 0)?.revision ?? undefined;
  const to = wanted ?? revisions.find((each) => last !== undefined && each.revision !== null && each.revision < last)?.revision;
  if (to === undefined || to === null) throw new PawlError("unprocessable", `${id} has no earlier revision that differs`);
  const diff = await jobs.diff(id, { from: revision, to });
  showDone(await jobs.rollback(id, to, { revision: expected ?? revision }), options, context);
  if (options.json) return;
  const lines = diff.changes.length === 0 ? [`it already matched revision ${to}`] : [`back to revision ${to}:`];
  context.io.stderr.write(`${[...lines, ...changeLines(diff)].join("\n  ")}\n`);
}
