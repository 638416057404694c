// Every place that holds a finished job's data, and what `keep`, expiry and an erasure do there (H50). The manual shows this table, and the
// tests search each place. A new copy of a job's data needs a row here.

import { coldKeys } from "./tables/cold.ts";

export type RemovalCause = "keep" | "expiry" | "erasure";

export const fates = {
  removed: "removed",
  unneeded: "removed once no job needs it",
  sent: "removed once it is sent",
  rolled: "removed within two days",
  wiped: "removed by the next wipe",
  hidden: "hidden",
  stays: "stays",
} as const;

export type DataPlace = Readonly<Record<RemovalCause, keyof typeof fates>> & {
  readonly name: string;
  readonly holds: string;
  /** How its paths in the data directory begin, or the keys of its rows. */
  readonly files?: string;
  readonly rows?: readonly string[];
  /** The causes for which the leader has to look through those rows, because nothing leads from a job to them. */
  readonly searchedFor?: readonly RemovalCause[];
};

const atOnce = { keep: "removed", expiry: "removed", erasure: "removed" } as const;
const withWipe = { ...atOnce, erasure: "wiped" } as const;

export const dataPlaces: readonly DataPlace[] = [
  { name: "Bodies", holds: "payload, labels, results, inputs, timelines", files: "bodies/", ...withWipe },
  { name: "Job rows", holds: "payloads that aren't in bodies", rows: ["ended/", "dead/", "carried/"], ...atOnce },
  { name: "Steps, signals and checkpoint", holds: "those of a dead letter", rows: ["steps/", "mail/", "family/"], ...atOnce },
  {
    name: "Batches",
    holds: "the payloads of jobs that were sent together",
    rows: [coldKeys.definitionBlocks],
    searchedFor: ["expiry", "erasure"],
    ...withWipe,
  },
  {
    name: "Run details",
    holds: "results, inputs and timelines that aren't in bodies",
    rows: [coldKeys.abouts],
    searchedFor: ["expiry", "erasure"],
    ...atOnce,
    keep: "unneeded",
  },
  { name: "Alerts", holds: "error texts that wait to be sent", rows: ["alert/"], ...atOnce, keep: "sent", expiry: "sent" },
  { name: "New backups", holds: "whatever the places above still have", ...withWipe },
  { name: "History", holds: "error texts", files: "history/", ...withWipe, keep: "stays" },
  { name: "Output", holds: "what attempts logged", files: "output/", ...withWipe, keep: "hidden", expiry: "wiped" },
  { name: "Log", holds: "recent changes", files: "log-", ...withWipe, keep: "rolled", expiry: "rolled" },
  { name: "Database files", holds: "old versions of rows", files: "state-", ...withWipe, keep: "wiped", expiry: "wiped" },
];

export function rowsSearchedFor(cause: RemovalCause): string[] {
  return dataPlaces.flatMap(({ rows = [], searchedFor }) => (searchedFor?.includes(cause) ? rows : []));
}
