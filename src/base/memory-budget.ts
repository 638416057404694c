// Bounds the memory that slow peers can tie up. Beyond the budget, the owner who has the most loses first: those of its buffers that have
// stalled, and then the largest. Cutting the oldest instead would let no transfer finish while the budget is full of healthy ones.

type Timer = { cancel(): void; unref?(): void };
type Timers = { after(delayMs: number, run: () => void): Timer };

/** A buffer. It is asked for its size, so one that has drained or closed needn't say so. */
export type Holder = { readonly owner: string; bytes(): number; cut(): void };

type Entry = { readonly holder: Holder; bytes: number; idleLooks: number };
type Account = { bytes: number; readonly entries: Entry[] };

const LOOK_MS = 1_000;
/** A buffer has stalled once it hasn't shrunk for this many looks. */
const STALLED_LOOKS = 5;
/** Finding whom to cut means measuring every buffer, so each round frees a little more than it must. */
const AFTER_CUTS = 7 / 8;

export class MemoryBudget {
  usedBytes = 0;
  cutCount = 0;
  private readonly system: Timers;
  private readonly maxBytes: number;
  private readonly stalledBytes: number;
  private readonly entries = new Map<Holder, Entry>();
  private looking: Timer | undefined;

  /** Each buffer that has stalled costs `stalledBytes` more. */
  constructor(system: Timers, maxBytes: number, stalledBytes = 0) {
    this.system = system;
    this.maxBytes = maxBytes;
    this.stalledBytes = stalledBytes;
  }

  /** Call this whenever the buffer may have grown. It may cut any buffer, including this one. */
  note(holder: Holder): void {
    const bytes = holder.bytes();
    if (bytes === 0) return this.forget(holder);
    this.resize(this.entries.getOrInsert(holder, { holder, bytes: 0, idleLooks: 0 }), bytes);
    if (this.usedBytes > this.maxBytes) this.makeRoom();
    this.lookLater();
  }

  /** Lets go of the buffer before the next look would. */
  forget(holder: Holder): void {
    const entry = this.entries.get(holder);
    if (entry === undefined) return;
    this.usedBytes -= this.costOf(entry);
    this.entries.delete(holder);
    if (this.entries.size > 0) return;
    this.looking?.cancel();
    this.looking = undefined;
  }

  private costOf({ bytes, idleLooks }: Entry): number {
    return idleLooks < STALLED_LOOKS ? bytes : bytes + this.stalledBytes;
  }

  private resize(entry: Entry, bytes: number, looks = 0): void {
    if (bytes === 0) return this.forget(entry.holder);
    this.usedBytes -= this.costOf(entry);
    entry.idleLooks = bytes < entry.bytes ? 0 : entry.idleLooks + looks;
    entry.bytes = bytes;
    this.usedBytes += this.costOf(entry);
  }

  private lookLater(): void {
    if (this.looking !== undefined || this.entries.size === 0) return;
    this.looking = this.system.after(LOOK_MS, () => {
      this.looking = undefined;
      for (const entry of this.entries.values()) this.resize(entry, entry.holder.bytes(), 1);
      if (this.usedBytes > this.maxBytes) this.makeRoom();
      this.lookLater();
    });
    this.looking.unref?.();
  }

  private makeRoom(): void {
    for (const entry of this.entries.values()) this.resize(entry, entry.holder.bytes());
    const accounts = [...Map.groupBy(this.entries.values(), ({ holder }) => holder.owner).values()].map((own) => this.accountOf(own));
    while (this.usedBytes > AFTER_CUTS * this.maxBytes) {
      const largest = accounts.reduce((most, other) => (other.bytes > most.bytes ? other : most));
      const entry = largest.entries.pop() as Entry;
      largest.bytes -= this.costOf(entry);
      this.forget(entry.holder);
      // An earlier cut may have closed the connection that it shares.
      if (entry.holder.bytes() === 0) continue;
      this.cutCount++;
      entry.holder.cut();
    }
  }

  /** The entry to cut first comes last. Of equal ones, that is the newest. */
  private accountOf(entries: Entry[]): Account {
    const stalled = ({ idleLooks }: Entry): number => Number(idleLooks >= STALLED_LOOKS);
    entries.sort((one, other) => stalled(one) - stalled(other) || one.bytes - other.bytes);
    return { bytes: entries.reduce((sum, entry) => sum + this.costOf(entry), 0), entries };
  }
}
