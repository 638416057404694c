// Which test files run against which builds. Names under meaning/ are this checkout's black-box tests, and all others are the release's.

type Age = "released" | "current";
export type Pairing = {
  readonly name: string;
  readonly server: Age;
  readonly packages: Age;
  /** Together, these must take less than five minutes on two cores. Slow files come first. */
  readonly inCi: readonly string[];
  readonly rest: readonly string[];
};

const under = (folder: string, names: string): string[] => names.split(" ").map((name) => `${folder}/${name}`);

/** Tests in which a library, a worker or the client talks to a real server. */
const overNetwork = [...under("python", "cases cluster outbox"), "library/cluster", ...under("process", "steps workers results")];

export const pairings: readonly Pairing[] = [
  {
    name: "upgraded",
    server: "current",
    packages: "current",
    inCi: [
      ...under("python", "client outbox languages"),
      ...under("meaning", "input types library server scheduler builds"),
      ...under("process", "embed take-steps exit-codes"),
      ...under("library", "steps stepped"),
      ...under("testing", "simulate upsert traces example onerun setup"),
      "docs/examples",
      ...under("cli", "job operation access dependencies fieldtable logs members outage queue schedule secret wait"),
    ],
    rest: [
      "example/shop",
      ...under("python", "cases cluster manual package"),
      ...under("library", "package cluster"),
      ...under("process", "apply roles steps workers httpworkers results revisions replacing everynode copycombos steering-steps"),
      ...under("process", "import import-fields pause credentials workerwarnings worker-members current-backup dependencies failover"),
      ...under("cli", "alertverdicts calendar times exitcodes importing/quoting importing/timer"),
    ],
  },
  {
    name: "old-packages",
    server: "current",
    packages: "released",
    inCi: ["python/languages", ...under("meaning", "library server builds")],
    rest: overNetwork,
  },
  { name: "old-server", server: "released", packages: "current", inCi: under("meaning", "library server builds"), rest: overNetwork },
  // The release must pass the black-box tests too, so that nobody can edit them along with the code.
  {
    name: "control",
    server: "released",
    packages: "released",
    inCi: under("meaning", "library server scheduler"),
    rest: ["meaning/types"],
  },
];
