// The runs that keep their place in their key's order although an attempt has failed (H46). Each is in memory and has one cold row.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";
import type { KeyId } from "./ids.ts";

/** `sinceMs` ranks the run among those with its key. */
export type KeptPlace = { readonly key: KeyId; readonly sinceMs: number };

const NONE: ReadonlySet<number> = new Set();

export class KeptPlaces {
  /** By live row. */
  private readonly rows = new Map<number, KeptPlace>();
  private readonly byKey = new Map<KeyId, Set<number>>();
  private readonly cold: ColdRows;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  of(slot: number): KeptPlace | undefined {
    return this.rows.size === 0 ? undefined : this.rows.get(slot);
  }

  /** The iteration order can differ between replicas. */
  withKey(key: KeyId | undefined): ReadonlySet<number> {
    return (key !== undefined && this.rows.size > 0 && this.byKey.get(key)) || NONE;
  }

  add(slot: number, { key, sinceMs }: KeptPlace): void {
    this.cold.put(coldKeys.keptPlace(slot), utf8Bytes(JSON.stringify({ key, sinceMs })));
    this.remember(slot, { key, sinceMs });
  }

  restore(slot: number, value: Uint8Array): void {
    this.remember(slot, JSON.parse(utf8Text(value)) as KeptPlace);
  }

  drop(slot: number): KeptPlace | undefined {
    const place = this.of(slot);
    if (place === undefined) return undefined;
    const others = this.byKey.get(place.key) as Set<number>;
    others.delete(slot);
    if (others.size === 0) this.byKey.delete(place.key);
    this.rows.delete(slot);
    this.cold.del(coldKeys.keptPlace(slot));
    return place;
  }

  private remember(slot: number, place: KeptPlace): void {
    this.rows.set(slot, place);
    this.byKey.set(place.key, (this.byKey.get(place.key) ?? new Set<number>()).add(slot));
  }
}
