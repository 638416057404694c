// Updates the data directory's list of members whenever the membership changes.

import { messageOf } from "../base/errors.ts";
import { decodePlace } from "../cluster/members/members.ts";
import type { Replica } from "../cluster/replica.ts";
import { writeKnownMembers } from "../config/known-members.ts";
import { isOutdated } from "../migrations/outdated-state.ts";

/** Returns a function to call after log entries are applied. */
export function memberNotes(dataDir: string, warn: (fields: object, message: string) => void): (replica: Replica | undefined) => void {
  let notedIndex = -1;
  return (replica) => {
    if (replica === undefined || isOutdated(replica.state)) return;
    const { index, membership } = replica.raft.membership();
    if (index === notedIndex || index > replica.state.appliedIndex || !replica.hasCaughtUp) return;
    notedIndex = index;
    const apis = [...membership.places].flatMap(([id, place]) => (id === replica.id ? [] : (decodePlace(place)?.api ?? [])));
    try {
      writeKnownMembers(dataDir, apis);
    } catch (error) {
      warn({ reason: messageOf(error) }, "can't save the members' addresses, so `pawl resync` may need --server");
    }
  };
}
