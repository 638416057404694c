// The name of a scheduled backup's file: pawl-20270104T060000Z-CLUSTERID-INDEX.pawl.

export type Named = { readonly name: string; readonly clusterId: string; readonly index: number; readonly takenAtMs: number };

export const NAME_PREFIX = "pawl-";
const NAME = /^pawl-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ)-([\w-]+)-(\d{1,15})\.pawl$/;

export function nameOf({ clusterId, takenAtMs }: Pick<Named, "clusterId" | "takenAtMs">, index: number): string {
  return `${NAME_PREFIX}${new Date(takenAtMs).toISOString().replaceAll(/[:-]|\.\d+/g, "")}-${clusterId}-${index}.pawl`;
}

export function parseName(name: string): Named | undefined {
  const [clusterId, index] = NAME.exec(name)?.slice(-2) ?? [];
  const takenAtMs = Date.parse(name.replace(NAME, "$1-$2-$3:$4:$5"));
  return clusterId === undefined || Number.isNaN(takenAtMs) ? undefined : { name, clusterId, index: Number(index), takenAtMs };
}

export const MARKER_PREFIX = "attempt-";
/** If a marker can't be deleted, a second one with this suffix says that its attempt is over. */
export const ENDED_SUFFIX = "_ended";

/** An attempt's marker keeps others from deleting shared objects, until the attempt has timed out. */
export function markerName(expiresAtMs: number, attemptId: string): string {
  return `${MARKER_PREFIX}${Math.ceil(expiresAtMs)}-${attemptId}`;
}

export function expiryOf(marker: string): number | undefined {
  const [, digits] = /\/attempt-(\d+)-\w+$/.exec(marker) ?? [];
  return digits === undefined ? undefined : Number(digits);
}
