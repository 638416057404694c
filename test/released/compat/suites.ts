// Which test files run against which builds.

type Age = "released" | "current";
export type Pairing = {
  readonly name: string;
  readonly server: Age;
  readonly packages: Age;
  /** CI draws a share of these. Each runs one cluster at a time, and passes on a busy machine. */
  readonly rotating: readonly string[];
  /** Only `npm run compat` runs these. */
  readonly rest: readonly string[];
};
export type Run = { readonly pairing: Pairing; readonly name: string };

const under = (folder: string, names: string): string[] => names.split(" ").map((name) => `${folder}/${name}`);

/** Tests in which a library, a worker or the client talks to a real server. */
const overNetwork = [...under("python", "cases cluster outbox"), "library/cluster", ...under("process", "steps workers results")];

export const pairings: readonly Pairing[] = [
  {
    name: "upgraded",
    server: "current",
    packages: "current",
    rotating: [
      ...under("python", "client outbox languages"),
      ...under("process", "embed take-steps exit-codes clean-up erasure hooks opaque-values"),
      ...under("library", "steps stepped actions children declarations hooks hosts job-set outbox queues signals strict workflows"),
      ...under("library", "details erasure families key-order settings stop-work"),
      ...under("testing", "simulate upsert traces example onerun setup"),
      ...under("docs", "examples recipes"),
      ...under("cli", "job operation access dependencies fieldtable logs members outage queue schedule secret wait erase selection"),
    ],
    rest: [
      "example/shop",
      ...under("python", "cases cluster manual package"),
      ...under("library", "package cluster applications"),
      ...under(
        "process",
        "apply roles steps workers httpworkers results revisions replacing everynode copycombos steering-steps neighbors",
      ),
      ...under("process", "import import-fields pause credentials workerwarnings worker-members current-backup dependencies failover"),
      ...under("process", "families large-values free-space stopping damage"),
      ...under("cli", "alertverdicts calendar times exitcodes importing/quoting importing/timer"),
    ],
  },
  {
    name: "old-packages",
    server: "current",
    packages: "released",
    rotating: ["python/languages"],
    rest: overNetwork,
  },
  {
    name: "old-server",
    server: "released",
    packages: "current",
    rotating: [],
    rest: overNetwork,
  },
];

export function runsIn(list: "rotating"): readonly Run[] {
  return pairings.flatMap((pairing) => pairing[list].map((name) => ({ pairing, name })));
}
