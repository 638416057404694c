// The differences in schedules that this build makes on purpose. Empty the list when LAST_RELEASE moves.
// An entry must say why no correct program suffers. That the manual can be read that way isn't enough. If a correct program would wait
// longer, be refused, lose a run or miss an alert, restore the release's behavior instead.

import type { Difference } from "./compare.ts";
import type { Program } from "./program.ts";

export type Intended = {
  readonly whyNoProgramSuffers: string;
  /** Keep it narrow, because whatever it covers goes unreported. */
  covers(difference: Difference, program: Program): boolean;
};

export const intended: readonly Intended[] = [
  {
    whyNoProgramSuffers: "These notes are new advice. A note changes neither the cluster's health nor any alert.",
    covers: ({ kind, subject }) => kind === "health" && /^note (?:slots_full|schedule_too_fast|node_failing)$/.test(subject),
  },
];
