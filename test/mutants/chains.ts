// Mutants for job chains, where each run must follow the matching upstream run.

import { mutant, SEEDS, type Mutant } from "./mutant.ts";

const plays = "test/jobs/chains.test.ts";
const graphs = "test/jobs/chaingraphs.test.ts";
const links = "src/jobs/chains/table.ts";
const following = "src/jobs/chains/dependencies.ts";
const spans = "src/jobs/chains/spans.ts";

export const chains: readonly Mutant[] = [
  mutant("H18c", "a job that is added after an end gets no result", plays, {
    file: "src/jobs/chains/linking.ts",
    find: "? ending + KEPT : ending",
    put: "? ending : ending",
  }),
  mutant("H18c", "a schedule that ended with a failure counts as a success", plays, {
    file: "src/jobs/apply/executions.ts",
    find: "isUntold ? jobs.lastEnding(job) : undefined",
    put: "undefined",
  }),
  mutant("H18f", "a join takes any end of each upstream job", SEEDS, {
    file: links,
    find: "edges.length > 1 && Boolean",
    put: "edges.length > 1_000 && Boolean",
  }),
  mutant("H18f", "a join goes back to an older run", graphs, { file: links, find: "  chain.done = Math.max(chain.done, to);\n", put: "" }),
  mutant("H18f", "a mid-chain redrive counts for the newest run", graphs, {
    file: following,
    find: "isRedrive && repeated !== 0",
    put: "false",
  }),
  mutant("H18f", "a mid-chain trigger counts for no run", plays, { file: links, find: "  if (isRun) chain.last = span;\n", put: "" }),
  mutant("H18f", "an end for an older run replaces a newer one", plays, {
    file: spans,
    find: "first.to > second.to ? [first, second] : [second, first]",
    put: "[second, first]",
  }),
  mutant("H18f", "the redrive of a first job that runs once begins a new count", plays, {
    file: following,
    find: "repeated !== 0 && isOver(state, job)",
    put: "false",
  }),
  mutant("H18f", "a join whose last ends don't match waits forever", plays, {
    file: links,
    find: "return edges.length > 1 && edges.every(({ upstream }) => upstream === 0)",
    put: "return false && edges.every(({ upstream }) => upstream === 0)",
  }),
  mutant("H18f", "a join waits for a run that both succeeds and fails", plays, {
    file: "src/jobs/chains/dependencies.ts",
    find: " && (asks & CONTRADICTION) !== CONTRADICTION",
    put: "",
  }),
  mutant("H18b", "a fan-out continues while a job's last run is created", plays, {
    file: "src/jobs/apply/applyitems.ts",
    find: "  links.budget = 0;\n",
    put: "",
  }),
  mutant("H18h", "a revived job's final row depends on process memory", plays, {
    file: "src/jobs/apply/executions.ts",
    find: "!isBack && ",
    put: "",
  }),
  mutant("H22d", "a job is resumed by a clock that has gone back since", "test/planner/operations.test.ts", {
    file: "src/cluster/upkeep/operations.ts",
    find: "isResuming && clockMs < this.computedAtMs",
    put: "false",
  }),
  mutant("H18g", "a busy job doesn't catch up on the runs that it missed", graphs, {
    file: spans,
    find: "{ ...stays, from: goes.from }",
    put: "stays",
  }),
  mutant("H18g", "a job doesn't catch up on the runs that it skipped for overlap", graphs, {
    file: links,
    find: "chain.skippedFrom = isRun ? 0 : span.from;",
    put: "",
  }),
  mutant("H18g", "a join drops an end that reaches beyond its run", plays, {
    file: links,
    find: "edge.ends.filter(({ to }) => to > common.to)",
    put: "edge.ends.filter(({ from }) => from > common.to)",
  }),
  mutant("H18g", "joins keep any number of ends together", plays, {
    file: following,
    find: " && links.extraEnds < limits.extraEndsMax",
    put: "",
  }),
  mutant("H18h", "after a restart a live run counts for no run", graphs, {
    file: "src/jobs/state.ts",
    find: "    this.links.unnotedSequence = this.lastSequence;\n",
    put: "",
  }),
  mutant("H18h", "a run from before the upgrade is taken for a run of the first job", plays, {
    file: "src/jobs/chains/dependencies.ts",
    find: "chainOf(state, job)?.first ? unnumbered : { from: sequence, to: sequence }",
    put: "{ from: sequence, to: sequence }",
  }),
];
