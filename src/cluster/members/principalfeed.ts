// Pushes user and token changes to the main thread, which authenticates callers and closes the streams of revoked ones.

import type { State } from "../../jobs/state.ts";
import type { Principal } from "../../jobs/tables/principals.ts";

export class PrincipalFeed {
  private readonly tell: (rows: readonly Principal[]) => void;
  private state: State | undefined;
  private seen = 0;

  constructor(publish: (rows: readonly Principal[]) => void) {
    this.tell = publish;
  }

  /** Called after each entry. Sends the full list, since it is small and rarely changes. */
  look(state: State): void {
    const { principals } = state;
    if (state === this.state && principals.changes === this.seen) return;
    this.state = state;
    this.seen = principals.changes;
    this.tell([...principals.rows.values()]);
  }
}
