// The commands that move, drop and give up the bodies of finished jobs (H34). apply/applybodies.ts has what they do.

import type { ByteWriter } from "../base/bytes.ts";
import type { Ranges } from "../base/ranges.ts";
import type { EarlyRemoval } from "./space.ts";

type Keyed = { readonly key: { readonly scope: string; readonly bodyHash: string } | undefined };

export type BodyCommand =
  /** Counts some more finished jobs (migrations/recount.ts). */
  | { readonly kind: "recount" }
  /** Drops these segments, if they have expired. */
  | { readonly kind: "dropBodies"; readonly segments: readonly number[] }
  | ({ readonly kind: "freeSpace"; readonly freeing: EarlyRemoval } & Keyed)
  /** Gives these finished jobs of earlier state versions their places. */
  | { readonly kind: "moveBodies"; readonly jobIds: readonly string[] }
  /** Takes a job's previous revision back into the state, because its segment is about to expire. */
  | { readonly kind: "carryBody"; readonly jobId: string; readonly place: number; readonly definition: Uint8Array }
  | ({ readonly kind: "giveUpBodies"; readonly ranges: Ranges } & Keyed)
  /** Gives up these history records, as well as the bodies. */
  | ({ readonly kind: "giveUpHistory"; readonly ranges: Ranges; readonly records: Ranges } & Keyed);

const kinds: ReadonlySet<string> = new Set<BodyCommand["kind"]>([
  "recount",
  "dropBodies",
  "freeSpace",
  "moveBodies",
  "carryBody",
  "giveUpBodies",
  "giveUpHistory",
]);

export function givingUp({ ranges, records }: { readonly ranges: Ranges; readonly records?: Ranges }, key: Keyed["key"]): BodyCommand {
  return records === undefined ? { kind: "giveUpBodies", key, ranges } : { kind: "giveUpHistory", key, ranges, records };
}

export function isOfBodies(command: { readonly kind: string }): command is BodyCommand {
  return kinds.has(command.kind);
}

/** The key of a keyed command has been written already. */
export function encodeBodyCommand(out: ByteWriter, command: BodyCommand): void {
  if (command.kind === "recount") return;
  if (command.kind === "dropBodies") return out.string(JSON.stringify(command.segments));
  if (command.kind === "freeSpace") return out.string(JSON.stringify(command.freeing));
  if (command.kind === "moveBodies") return out.string(JSON.stringify(command.jobIds));
  if (command.kind === "giveUpHistory") out.string(JSON.stringify(command.records));
  if (command.kind === "giveUpBodies" || command.kind === "giveUpHistory") return out.string(JSON.stringify(command.ranges));
  out.string(command.jobId);
  out.f64(command.place);
  out.bytes(command.definition);
}
