// Finds each session's live executions with one shared scan per log entry. Scanning once per session stalled the leader for half a second
// when many nodes left at once. A permanent index would cost more, because attempts start far more often than sessions end. An execution
// may have ended or changed sessions since the scan, so callers must recheck each row's session.

import type { NumberPool } from "./numberpool.ts";

type LiveColumns = { readonly pool: NumberPool; readonly session: Uint32Array };

/** Groups the rows of live executions by the session that runs their newest attempt. Each group is in ascending order. */
export function rowsBySession({ pool, session }: LiveColumns): Map<number, number[]> {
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
  /** The number of full scans so far. */
  looks = 0;
  private found: Map<number, number[]> | undefined;
  private newestToken = 0;

  /** Returns the session's rows in ascending order. Rescans if `newestToken` has changed, which means that new attempts started. */
  of(live: LiveColumns, session: number, newestToken: number): readonly number[] {
    if (this.found === undefined || this.newestToken !== newestToken) {
      this.found = rowsBySession(live);
      this.newestToken = newestToken;
      this.looks++;
    }
    return (this.found.get(session) ?? []).sort((one, other) => one - other);
  }

  /** Records that a session took over an attempt from its node's previous session. */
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
