// Sends state changes to the main thread. That thread needs the users, tokens and logins to authenticate callers, and the known job types
// to validate jobs.

import { epochOf, type LoginState } from "../../jobs/access/logins.ts";
import type { State } from "../../jobs/state.ts";
import { knownTypes, settingNames } from "../../jobs/tables/settings.ts";
import type { CoreToFace } from "../port.ts";
import type { Principal } from "../../jobs/access/principals.ts";
import { scopedTypes } from "../../jobs/access/scoped-workers.ts";

export class FaceFeed {
  private readonly post: (message: CoreToFace) => void;
  private readonly principals: PrincipalFeed;
  private logins: LoginState | undefined;
  private scopedTypes = "";
  private types = "";
  private erasureId = 0;

  constructor(post: (message: CoreToFace) => void) {
    this.post = post;
    this.principals = new PrincipalFeed((rows) => post({ kind: "principals", rows }));
  }

  look(state: State): void {
    const epoch = epochOf(state.clusterId);
    const adminLogouts = state.settings.get(settingNames.adminLogouts);
    if (epoch !== this.logins?.epoch || adminLogouts !== this.logins.adminLogouts) {
      this.logins = { epoch, adminLogouts };
      this.post({ kind: "logins", logins: this.logins });
    }
    if (state.erasures.newestIndex > this.erasureId)
      this.post({ kind: "erased", erasureId: (this.erasureId = state.erasures.newestIndex) });
    this.principals.look(state);
    const types = state.settings.get(settingNames.types);
    const scoped = state.settings.get(settingNames.scopedTypes);
    if (types === this.types && scoped === this.scopedTypes) return;
    this.scopedTypes = scoped;
    this.types = types;
    const lists = [knownTypes(state.settings), ...scopedTypes(state.settings).values()];
    this.post({ kind: "job_types", types: [...new Set(lists.flat())] });
  }
}

/** Sends user and token changes to the main thread, which authenticates callers and closes the streams of revoked callers. */
class PrincipalFeed {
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
