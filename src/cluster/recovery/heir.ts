// Owns: the cluster that goes on from the state of another one, with one node as its only voter: restored from a backup (H15), or made by
// force from what is left. What becomes of the state is decided by its entry (src/jobs/apply/applyrestored.ts), what is written where by
// offlinerestore.ts and remains.ts.
// (K1) Membership and `restored` are one synced write of the log, committed by it: before it the disk holds what it held, after it the
//      ordinary start goes on.
// (K2) A clock behind the newest time in the state is refused: tokens would not be above those of an earlier life (H5b).

import { ByteWriter } from "../../base/bytes.ts";
import { PawlError } from "../../base/errors.ts";
import type { Ranges } from "../../base/ranges.ts";
import { TOKEN_FLOOR_END, tokenFloorAt } from "../../base/token.ts";
import { beginEntry, encodeCommand } from "../../jobs/command.ts";
import type { Command, RestoredCommand } from "../../jobs/command.ts";
import { PAUSED_BY_RESTORE, predecessorsOf } from "../../jobs/lineage.ts";
import type { Capacity, State } from "../../jobs/state.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import type { MemberAddresses } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { RAISE_TO_SERVED } from "../../migrations/outdated-state.ts";
import { encodeMembership } from "../../raft/membership.ts";
import type { Entry } from "../../raft/types.ts";
import type { Disk, Soon } from "../../storage/disk.ts";
import { encodePlace } from "../members/members.ts";

/** The cluster that begins. */
export type Heir = {
  readonly self: MemberAddresses;
  readonly clusterId: string;
  readonly atMs: number;
  /** Tokens are above this counter besides; 0 for none. */
  readonly tokenFloor: number;
  readonly catchUp: boolean;
  /** Nothing starts until somebody lets the cluster go on: the earlier one may still run. */
  readonly paused?: boolean | undefined;
  /** Its backup lacks the bodies at these places, so nobody is to wait for them. */
  readonly lostBodies?: Ranges;
  /** Takes rows as they are, even if they differ from their checkpoint. */
  readonly acceptDamage?: boolean | undefined;
  /** Its settings name no other member. That counts only if the log has no membership. */
  readonly isAlone?: boolean;
};

/** A disk that no node uses. */
export type DiskUse = { readonly disk: Disk; readonly soon: Soon; readonly capacity: Capacity };

/** What the new cluster begins with. */
type Inheritance = Pick<RestoredCommand, "reason" | "isWhole"> & { readonly state: Pick<State, "clusterId" | "settings"> };

/** Two entries, at `index` and the next one, after which the cluster is another one and this node its only voter. */
export function beginning(heir: Heir, { state, reason, isWhole = false }: Inheritance, index: number, term: number): Entry[] {
  const { self, clusterId, atMs, catchUp, paused } = heir;
  const places = new Map([[self.id, encodePlace({ peer: self.peer, api: self.api })]]);
  const membership = encodeMembership({ voters: [[self.id]], learners: [], places });
  const tokenFloor = Math.max(tokenFloorAt(atMs), heir.tokenFloor);
  const next = "correct --token-floor or this machine's clock";
  if (tokenFloor >= TOKEN_FLOOR_END) throw new PawlError("invalid", `the token floor is too high; ${next}`);
  const out = new ByteWriter();
  beginEntry(out, { clockMs: atMs, elapsedMs: 0 });
  // First, because the restore itself may finish jobs.
  if (heir.lostBodies?.length) out.raw(encodeCommand({ kind: "giveUpBodies", key: undefined, ranges: heir.lostBodies }));
  out.raw(encodeCommand({ kind: "restored", reason, clusterId, atMs, catchUp, tokenFloor, isWhole }));
  // The leader raises it further: a service's hold isn't in this command's environment.
  out.raw(encodeCommand(RAISE_TO_SERVED));
  const predecessors = [...predecessorsOf(state), { clusterId: state.clusterId, untilMs: atMs, reason }];
  const text = JSON.stringify(predecessors.slice(-limits.predecessorsMax));
  out.raw(encodeCommand({ kind: "put", key: undefined, name: settingNames.predecessors, text }));
  if (paused === true) out.raw(encodeCommand(haltOf("restored with --paused", atMs)));
  return [
    { index, term, kind: "membership", data: membership },
    { index: index + 1, term, kind: "command", data: out.take() },
  ];
}

function haltOf(reason: string, atMs: number): Command {
  return { kind: "put", key: undefined, name: settingNames.halt, text: JSON.stringify({ reason, by: PAUSED_BY_RESTORE, atMs }) };
}

/** (K2) */
export function checkClock(atMs: number, newestMs: number): void {
  if (atMs >= newestMs) return;
  const times = `it shows ${new Date(atMs).toISOString()}, but the latest time in the data is ${new Date(newestMs).toISOString()}`;
  throw new PawlError("conflict", `this machine's clock is behind: ${times}; correct it so that fencing tokens don't repeat`);
}
