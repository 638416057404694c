// What the pages call each figure. The names in a record are short, and stay the same because lookups depend on them.

import type { Figure } from "./figure.ts";

type Rewording = readonly [recorded: RegExp | string, shown: string];

/** Applied in order, to the names of both rows and columns. */
const NAMES: readonly Rewording[] = [
  ["core of the leader alone", "the leader's scheduler thread, without dashboards"],
  ["core of the leader, more with them", "time that the dashboards add to that thread"],
  [/^of its work/, "the added time, as a share of its work"],
  [/(^|nodes' )core\b/, "$1scheduler thread"],
  [/(^|nodes' )face\b/, "$1API thread"],
  [/(^|nodes' )storage$/, "$1storage threads"],
  [/(^|nodes' )v8$/, "$1V8 threads"],
  ["thread held", "thread blocked"],
  [/^loaded$/, "jobs created in bulk"],
  [/^drained/, "jobs completed"],
  [/^(due|started)$/, "runs $1"],
  [/^(sent|answered)$/, "requests $1"],
  [/^(p50|p99|longest)$/, "response time, $1"],
  ["runs while firing", "runs completed after loading"],
  [/^get while/, "reading one job while"],
  [/while (firing|they fire|jobs fire)/, "while jobs run"],
  ["votes again", "time until it can vote in elections"],
  ["ready again, able to lead", "time until it is ready"],
  ["first job due later starts", "time until a newly due job starts"],
  ["killed, and ready again after", "from a restart until it is ready"],
  [/^most unfinished/, "largest backlog"],
  [/^file-mapped$/, "file-mapped memory"],
  [/^a lone step of (\d+)/, "time per step in a single run of $1 steps"],
  [/^processor, (command|node)$/, "processor time of the $1"],
  [/^first look/, "first request"],
  [/: (one, )?the last of all/, ": only the last job matches"],
  [/: none\b/, ": no match"],
  [/: many\b/, ": many matches"],
  [/^jobs that failed last/, "jobs whose last run failed"],
  [/^jobs that were cancelled last/, "jobs whose last run was cancelled"],
  [/^search again/, "repeated search"],
  ["what this node is called", "a minimal request (`/auth/me`)"],
  [/^alone$/, "a single node"],
  [/^one of three$/, "one node of three"],
];

/** For names that are clear only together with their unit. */
const BY_NAME_AND_UNIT: Readonly<Record<string, Partial<Figure>>> = {
  "nodes; cores": { figure: "processor use of all nodes" },
  "application; cores": { figure: "processor use of the application" },
  "processor time; us": { unit: "µs/run" },
  "completed; /s": { unit: "runs/s" },
  "due; jobs": { figure: "jobs due" },
  "core; ms": { figure: "scheduler thread, processor time" },
};

/** A table's first column is named after its first row. */
const ROW_KINDS: readonly Rewording[] = [
  [/^(until|minute|quarter) \d/, "period"],
  [/^[\d,]+\/s$/, "request rate"],
  [/^[\d,]+ (jobs|dead letters)$/, "size"],
  [/^(list of|first request|jobs whose|search|while jobs run:)/, "query"],
  [/^(while|before) /, "phase"],
  [/^(leader|a single node)$/, "node"],
  [/^one node$/, "system"],
  [/^(plan|pause)\b/, "command"],
];

export function labelled(recorded: Figure): Figure {
  const plain = {
    ...recorded,
    ...(recorded.of !== undefined && { of: plainName(recorded.of) }),
    figure: plainName(recorded.figure),
    unit: plainUnit(recorded.unit),
    ...BY_NAME_AND_UNIT[`${recorded.figure}; ${recorded.unit}`],
  };
  const isCount = plain.unit === "terms" || plain.figure.split(" ").includes(plain.unit);
  return isCount ? { ...plain, unit: "" } : plain;
}

function plainName(recorded: string): string {
  return NAMES.reduce((name, [from, to]) => name.replace(from, to), recorded);
}

export function plainUnit(recorded: string): string {
  return recorded
    .replace(/\bus\b/, "µs")
    .replace(/^\/s$/, "per second")
    .replace(/\ba job$/, "per job")
    .replace(/^times$/, "×");
}

/** Sets a comparison's row letter or number apart from its name. */
export function comparedName(recorded: string): string {
  return recorded
    .replace(/^([A-E1-5]) /, "($1) ")
    .replace("its size", "size of the backlog")
    .replace("with producers and workers", "processor time with producers and workers");
}

export function rowKind(firstRow: string): string {
  return ROW_KINDS.find(([pattern]) => firstRow.match(pattern))?.[1] ?? "workload";
}
