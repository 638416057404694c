// An operator's two ways to free disk space (H49): dropping the bodies of the oldest days, and letting retention catch up.

import type { Ranges } from "../../base/ranges.ts";

/** Days are counted from 1970-01-01 UTC. */
export type EarlyRemoval =
  | { readonly what: "bodies"; readonly throughDay: number; readonly ranges: Ranges }
  | { readonly what: "days"; readonly throughDay: number };

/** `bytes` estimates what dropping their bodies frees on this member. */
export type BodyUse = { readonly jobs: number; readonly bytes: number };

/** `kept` counts the bodies that stay, because waiting or redrivable jobs need them. */
export type DropPlan = BodyUse & { readonly ranges: Ranges; readonly kept: number };

/** Everything up to `throughDay` is past its retention. `overdueDays` of those days are still there. */
export type RetentionLag = { readonly retentionDays: number; readonly throughDay: number; readonly overdueDays: number };

/** What a drop can't reach. `isMoving` says that some finished jobs' payloads are on their way to the files, where it can. */
export type DatabaseUse = { readonly waiting: BodyUse; readonly deadLetters: BodyUse; readonly isMoving: boolean };

export type SpaceView = DatabaseUse & {
  readonly today: number;
  readonly days: readonly (BodyUse & { readonly day: number })[];
  /** The size of this member's files that still have dropped bodies. */
  readonly pendingBytes: number;
  readonly lag: RetentionLag;
  readonly plan: DropPlan | undefined;
};
