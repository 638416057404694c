// Checks I14 using the reference state's audit log: no node applies a change made with a revoked token, and every change is audited.

import { utf8Text } from "../../src/base/bytes.ts";
import type { State } from "../../src/jobs/state.ts";
import { hashRecord } from "../../src/jobs/access/audit-log.ts";
import type { Book, StoredAuditRecord } from "../../src/jobs/access/audit-record.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { demand } from "./oracle.ts";

export class Tokens {
  private readonly state: State;
  private readonly seen: Record<Book, number> = { access: 0, work: 0 };
  private readonly last: Record<Book, string> = { access: "", work: "" };
  /** Maps the name of each revoked token to the log index at which it was revoked. */
  private readonly gone = new Map<string, number>();
  done = 0;

  constructor(state: State) {
    this.state = state;
  }

  /** Called after each entry is applied. */
  entry(index: number): void {
    for (const record of [...this.fresh("work"), ...this.fresh("access")]) {
      const { principal, action, target = "" } = record;
      const goneAt = this.gone.get(principal);
      const isThere = goneAt === undefined || goneAt === index;
      demand(isThere, "I14", `${principal} was taken away at ${goneAt}, and did ${action} ${target} at ${index}`);
      if (action === "token.delete") this.gone.set(target, index);
      if (principal !== "admin") this.done++;
    }
  }

  private fresh(book: Book): StoredAuditRecord[] {
    const found: StoredAuditRecord[] = [];
    for (const last = this.state.audit.last(book); this.seen[book] < last;) {
      const stored = this.state.cold.get(coldKeys.audit(book, ++this.seen[book]));
      demand(stored !== undefined, "I14", `record ${this.seen[book]} of ${book} is missing`);
      const record = JSON.parse(utf8Text(stored as Uint8Array)) as StoredAuditRecord;
      const isWhole = record.previous === this.last[book] && hashRecord(record) === record.hash;
      demand(isWhole, "I14", `record ${record.number} of ${book} breaks the chain`);
      this.last[book] = record.hash;
      found.push(record);
    }
    return found;
  }
}
