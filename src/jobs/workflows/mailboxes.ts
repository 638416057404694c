// The signals of one run (H40), in cold rows: one for the mailbox, and one for each unread value. A mailbox belongs to a step log, or to
// the tie of a job that has no run yet.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";
import { required, type StepLogs } from "./step-logs.ts";

/** `id` is a digest of the id that its sender gave it. */
export type UnreadSignal = {
  readonly number: number;
  readonly topic: string;
  readonly atMs: number;
  readonly bytes: number;
  readonly id?: string;
};

/** `count`, `bytes` and `ids` cover every signal that the run has received. `ids` also has the newest ones of the runs before it. */
export type Mailbox = {
  readonly key: string;
  readonly namespace: string;
  count: number;
  /** The number of the newest signal. */
  last: number;
  bytes: number;
  ids: string[];
  /** Oldest first. */
  unread: UnreadSignal[];
};

export class Mailboxes {
  /** Signals that this process has seen stored, and dropped unread. These counts aren't replicated. */
  received = 0;
  dropped = 0;
  private readonly cold: ColdRows;
  private readonly steps: Pick<StepLogs, "count">;
  private made = { index: 0, count: 0 };

  constructor(cold: ColdRows, steps: Pick<StepLogs, "count">) {
    this.cold = cold;
    this.steps = steps;
  }

  /** `index` is that of the entry that is being applied. The caller must write the mailbox afterward, as after `add` and `take`. */
  create(namespace: string, index: number): Mailbox {
    this.made = { index, count: this.made.index === index ? this.made.count + 1 : 0 };
    return { key: `${index.toString(36)}.${this.made.count}`, namespace, count: 0, last: 0, bytes: 0, ids: [], unread: [] };
  }

  has(key: string): boolean {
    return this.cold.get(coldKeys.mailbox(key)) !== undefined;
  }

  find(key: string): Mailbox {
    return JSON.parse(utf8Text(required(this.cold.get(coldKeys.mailbox(key))))) as Mailbox;
  }

  write(mailbox: Mailbox): void {
    this.cold.put(coldKeys.mailbox(mailbox.key), utf8Bytes(JSON.stringify(mailbox)));
  }

  add(mailbox: Mailbox, signal: UnreadSignal, value: string): void {
    mailbox.unread.push(signal);
    // A row can't be empty.
    this.cold.add(coldKeys.signal(mailbox.key, signal.number), utf8Bytes(` ${value}`));
    this.steps.count(mailbox.namespace, "bytes", signal.bytes);
  }

  valueOf({ key }: Mailbox, { number }: UnreadSignal): string {
    return utf8Text(required(this.cold.get(coldKeys.signal(key, number), "once"))).slice(1);
  }

  take(mailbox: Mailbox, signal: UnreadSignal): void {
    mailbox.unread = mailbox.unread.filter((each) => each !== signal);
    this.cold.del(coldKeys.signal(mailbox.key, signal.number));
    this.steps.count(mailbox.namespace, "bytes", -signal.bytes);
  }

  drop(key: string): void {
    const mailbox = this.find(key);
    this.dropped += mailbox.unread.length;
    for (const signal of mailbox.unread) this.take(mailbox, signal);
    this.cold.del(coldKeys.mailbox(key));
  }
}
