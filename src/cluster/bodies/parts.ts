// What the parts of a replica that look after bodies have in common.

import type { State } from "../../jobs/state.ts";
import type { Raft } from "../../raft/raft.ts";
import type { BodyStore } from "../../storage/bodies.ts";
import type { HistoryStore } from "../../storage/history.ts";
import type { System } from "../../system.ts";
import type { ColdPages } from "../answers/stores.ts";
import type { BodyFrame } from "./frames.ts";

export type BodyParts = {
  readonly self: string;
  readonly raft: Pick<Raft, "status" | "membership">;
  readonly state: State;
  readonly store: BodyStore;
  readonly system: Pick<System, "monotonicMs" | "wallMs" | "random" | "after">;
  readonly space: { readonly isLow: boolean };
  readonly cold: ColdPages;
  readonly history: HistoryStore;
  /** Returns false if the frame was dropped. */
  send(to: string, frame: BodyFrame): boolean;
  wake(): void;
  failed(error: unknown): void;
  note(message: string): void;
};

const memberLists = new WeakMap<object, readonly string[]>();

/** The leader asks in every turn. */
export function membersOf({ raft }: Pick<BodyParts, "raft">): readonly string[] {
  const { membership } = raft.membership();
  const members = memberLists.get(membership) ?? [...new Set([...membership.voters.flat(), ...membership.learners])].sort();
  memberLists.set(membership, members);
  return members;
}
