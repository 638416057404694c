// Keeps a pause and a resume of the same jobs in the order in which they were accepted (H22k).

import type { OperationRow, Selection } from "../../jobs/tables/operations.ts";

const OPPOSITES: Readonly<Record<string, string>> = { pause: "resume", resume: "pause" };

/** `namespacesOf` returns where the operation's author may change jobs, or undefined for everywhere. */
export function followsOpposite(
  later: OperationRow,
  all: Iterable<OperationRow>,
  namespacesOf: (operation: OperationRow) => ReadonlySet<string> | undefined,
): boolean {
  if (OPPOSITES[later.action] === undefined || later.isDry === true) return false;
  const reachOf = (operation: OperationRow): ReadonlySet<string> | undefined =>
    operation.select.namespace === undefined ? namespacesOf(operation) : new Set([operation.select.namespace]);
  return [...all].some((earlier) => {
    const isOpposite = earlier.action === OPPOSITES[later.action] && earlier.isDry !== true;
    if (!isOpposite || earlier.endedAtMs !== 0 || earlier.number > later.number || areDisjoint(earlier.select, later.select)) return false;
    const [one, other] = [reachOf(earlier), reachOf(later)];
    return one === undefined || other === undefined || [...one].some((namespace) => other.has(namespace));
  });
}

/** Whether the filters themselves show that no job matches both. */
function areDisjoint(one: Selection, other: Selection): boolean {
  const differ = (own: string | undefined, others: string | undefined): boolean => (own ?? others) !== (others ?? own);
  const [{ prefix = "", labels = {} }, { prefix: otherPrefix = "" }] = [one, other];
  if (!prefix.startsWith(otherPrefix) && !otherPrefix.startsWith(prefix)) return true;
  return differ(one.jobType, other.jobType) || Object.entries(labels).some(([name, value]) => differ(value, other.labels?.[name]));
}
