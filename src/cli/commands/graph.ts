// `pawl job graph`: shows a job's dependency chain.

import type { Command } from "commander";
import type { Context, GlobalOptions } from "../context.ts";
import { limitOf, type LimitOptions } from "./paging.ts";
import type { JobGraph } from "../../client/index.ts";
import { plain, statusText, type Paint } from "../output.ts";
import { runText, type TableView } from "../views.ts";

const LIMIT_DEFAULT = "30";

export function addGraph(job: Command, context: Context): void {
  job
    .command("graph")
    .argument("<job>")
    .description("show the chain that a job is part of")
    .option("--limit <n>", "maximum number of jobs to show, nearest first", LIMIT_DEFAULT)
    .action(async (id: string, options: GlobalOptions & LimitOptions) => {
      const limit = limitOf(options);
      const graph = await context.connect(options).jobs.graph(id);
      if (options.json) return context.out.json(graph);
      const { head, rows, left } = graphTable(graph, id, limit, context.out.paint);
      context.out.table(head, rows);
      if (left > 0) context.io.stderr.write(`${left} more in this chain; raise --limit, or use --json for all that the server returns\n`);
    });
}

// Renders a job's dependency graph as indented trees: first its upstream jobs, then its dependents.
// (G1) The nearest jobs come first. Among siblings, jobs that may need attention come first. Omitted jobs are shown as a count.
// (G2) A job reachable by several paths is shown in full once, and only by name after that.

type Node = JobGraph["nodes"][number];
type Edge = JobGraph["edges"][number];
type Side = "from" | "to";

/** In the result, `left` says how many jobs were left out of the table. */
export function graphTable(graph: JobGraph, jobId: string, limit: number, paint: Paint): TableView & { readonly left: number } {
  const view = new GraphRows(graph, jobId, limit, paint);
  const own = view.rowOf(jobId, 0, "");
  const [before, after] = [view.rowsFrom(jobId, "from"), view.rowsFrom(jobId, "to")];
  const headed = (text: string, rows: readonly string[][]): string[][] => (rows.length === 0 ? [] : [[paint("gray", text)], ...rows]);
  const alone = before.length + after.length === 0 ? [[paint("gray", "no job runs before or after it")]] : [];
  return {
    head: ["JOB", "STATUS", "LAST RUN", "NEEDS"],
    rows: [own, ...headed("runs after", before), ...headed("followed by", after), ...alone],
    left: view.left,
  };
}

class GraphRows {
  private readonly nodes: ReadonlyMap<string, Node>;
  private readonly edges: Readonly<Record<Side, ReadonlyMap<string, readonly Edge[]>>>;
  private readonly chosen: ReadonlySet<string>;
  private readonly shown = new Set<string>();
  private readonly paint: Paint;
  readonly left: number;

  constructor({ nodes, edges, more }: JobGraph, jobId: string, limit: number, paint: Paint) {
    this.paint = paint;
    this.nodes = new Map(nodes.map((node) => [node.job_id, node]));
    const sorted = [...edges].sort((a, b) => this.rank(a) - this.rank(b));
    this.edges = { from: Map.groupBy(sorted, ({ to }) => to), to: Map.groupBy(sorted, ({ from }) => from) };
    this.chosen = this.nearest(jobId, limit + 1);
    this.left = nodes.length - this.chosen.size + more;
  }

  /** Sorts failed dependencies first, then pending ones, then those that are met (G1). */
  private rank({ from, met }: Edge): number {
    const failed = this.nodes.get(from)?.last_status === "failed" || this.nodes.get(from)?.last_status === "unknown";
    return met ? 2 : failed ? 0 : 1;
  }

  private nearest(jobId: string, max: number): ReadonlySet<string> {
    const chosen = new Set([jobId]);
    const around: (readonly [string, Side])[] = [
      [jobId, "from"],
      [jobId, "to"],
    ];
    for (const [id, side] of around) {
      for (const edge of this.edges[side].get(id) ?? []) {
        if (chosen.has(edge[side]) || chosen.size >= max) continue;
        chosen.add(edge[side]);
        around.push([edge[side], side]);
      }
    }
    return chosen;
  }

  rowOf(jobId: string, depth: number, needs: string): string[] {
    const node = this.nodes.get(jobId);
    const status = node?.running ? node.state : (node?.detail ?? node?.status ?? "");
    const last = node?.last_status ?? "";
    return ["  ".repeat(depth) + plain(jobId), statusText(this.paint, status), statusText(this.paint, last), needs];
  }

  rowsFrom(jobId: string, side: Side, depth = 1): string[][] {
    const edges = this.edges[side].get(jobId) ?? [];
    const rows = edges.filter((edge) => this.chosen.has(edge[side])).flatMap((edge) => this.rowsOf(edge, side, depth));
    const others = edges.filter((edge) => !this.chosen.has(edge[side])).length;
    return others === 0 ? rows : [...rows, [this.paint("gray", `${"  ".repeat(depth)}and ${others} more`)]];
  }

  private rowsOf(edge: Edge, side: Side, depth: number): string[][] {
    const jobId = edge[side];
    const run = this.nodes.get(edge.to)?.awaited_run;
    const awaited = run === undefined ? "" : ` for run ${plain(runText(run))}`;
    const needs = `${edge.on} of ${plain(edge.from)}${edge.met ? ", done" : awaited}`;
    if (this.shown.has(jobId)) return [["  ".repeat(depth) + plain(jobId), this.paint("gray", "see above"), "", needs]];
    this.shown.add(jobId);
    return [this.rowOf(jobId, depth, needs), ...this.rowsFrom(jobId, side, depth + 1)];
  }
}
