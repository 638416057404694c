// The differences in schedules that this build makes on purpose. Empty the list when LAST_RELEASE moves.
// An entry must say why no correct program suffers. That the manual can be read that way isn't enough. If a correct program would wait
// longer, be refused, lose a run or miss an alert, restore the release's behavior instead.

import type { Difference } from "./compare.ts";
import type { Program } from "./program.ts";
import { withoutEvidence, withoutTickets } from "./turned-off.ts";

export type Intended = {
  readonly whyNoProgramSuffers: string;
  /** Keep it narrow, because whatever it covers goes unreported. */
  covers(difference: Difference, program: Program): boolean;
  /** With this, the entry holds only if some runs start later, but none of them later than in this variant on the release. */
  readonly startsLike?: (program: Program) => Program;
  /** For a change whose effects spread too far to describe: turns it off in the loaded build, which must then agree with the release. */
  readonly turnOff?: (checkout: string) => Promise<void>;
};

export const intended: readonly Intended[] = [
  {
    whyNoProgramSuffers: "These notes are new advice. A note changes neither the cluster's health nor any alert.",
    covers: ({ kind, subject }) => kind === "health" && /^note (?:slots_full|schedule_too_fast)$/.test(subject),
  },
  {
    whyNoProgramSuffers:
      "An alert in a spare slot no longer takes a turn from its queue, so these jobs start as they do on the release without alerts. " +
      "With them, the alert's turn can happen to move slow jobs into the time when they fail at once, or to swap two priorities' turns.",
    covers: ({ kind }, { nodes }) => (kind === "later" || kind === "alert") && nodes !== undefined,
    startsLike: (program) => ({ ...program, hasNoAlerts: true }),
  },
  {
    whyNoProgramSuffers:
      "A queue's runs that are due in the same millisecond start in the order in which they were added, and a new job no longer " +
      "takes the place of a cancelled one. The release promised no order among the former, and the oldest first for the latter. " +
      "No run is held back for another, so only which of them goes first can differ.",
    covers: () => false,
    turnOff: withoutTickets,
  },
  {
    whyNoProgramSuffers:
      "New runs avoid a worker that fails what others complete. Other runs then meet that worker, and all later turns shift, as they " +
      "do on the release if a job comes seconds later. test/released/failing-workers.test.ts compares the totals instead.",
    covers: () => false,
    turnOff: withoutEvidence,
  },
];
