// Owns: which live executions a session has been given, found by looking through all of them once for whoever asks in one entry: where many
// nodes go together, a look for each of them held up the leader for half a second.
// - Derived, and forgotten with the entry: nothing is kept up at each start, of which there are far more than of sessions that end.
// - A row may have ended or moved since it was found: who asks looks at its session again.

import type { NumberPool } from "./numberpool.ts";

/** Of the table of live executions. */
type Given = { readonly pool: NumberPool; readonly session: Uint32Array };

/** Rows in ascending order, by the session that has their newest attempt. */
export function rowsBySession({ pool, session }: Given): Map<number, number[]> {
  const found = new Map<number, number[]>();
  for (let row = pool.nextUsed(0); row !== 0; row = pool.nextUsed(row)) {
    const of = session[row] as number;
    if (of === 0) continue;
    const rows = found.get(of);
    if (rows === undefined) found.set(of, [row]);
    else rows.push(row);
  }
  return found;
}

export class SessionRows {
  /** How often all were looked through. */
  looks = 0;
  private found: Map<number, number[]> | undefined;
  private newestToken = 0;

  /** In ascending order. `newestToken`: with another one more was started since the last look. */
  of(live: Given, session: number, newestToken: number): readonly number[] {
    if (this.found === undefined || this.newestToken !== newestToken) {
      this.found = rowsBySession(live);
      this.newestToken = newestToken;
      this.looks++;
    }
    return (this.found.get(session) ?? []).sort((one, other) => one - other);
  }

  /** A session took over what an earlier one of its node has begun. */
  moved(row: number, session: number): void {
    if (this.found === undefined) return;
    const rows = this.found.get(session);
    if (rows === undefined) this.found.set(session, [row]);
    else rows.push(row);
  }

  forget(): void {
    this.found = undefined;
  }
}
