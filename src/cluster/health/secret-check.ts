// Counts the secrets that this node's cluster keys can't decrypt, as after a restore without the key. New secrets always use the current
// key, so a clean result holds until the keys change.

import { utf8Text } from "../../base/bytes.ts";
import type { StoredSecret } from "../../jobs/run-secrets.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { limits } from "../../limits.ts";
import { healthLimits } from "../../limits/health.ts";
import type { System } from "../../system.ts";
import type { ColdPages } from "../answers/stores.ts";

type CheckParts = {
  readonly cold: ColdPages;
  readonly system: Pick<System, "monotonicMs">;
  /** The keys' fingerprints. Empty while the node waits for the current key. */
  keys(): readonly string[];
  failed(error: unknown): void;
};

export class SecretCheck {
  /** The latest counts, by namespace. */
  unreadable: ReadonlyMap<string, number> | undefined;
  private readonly parts: CheckParts;
  private checked: { readonly keys: readonly string[]; readonly untilMs: number } | undefined;
  private scanning: Promise<void> | undefined;
  private isStopped = false;

  constructor(parts: CheckParts) {
    this.parts = parts;
  }

  get isPending(): boolean {
    return this.unreadable === undefined && this.scanning !== undefined;
  }

  /** Scans again if the counts may be out of date. */
  async refresh(): Promise<void> {
    const { checked, parts } = this;
    const keys = parts.keys();
    if (keys.length === 0 || (checked?.keys === keys && parts.system.monotonicMs() < checked.untilMs)) return;
    this.scanning ??= this.scan(keys)
      .catch(parts.failed)
      .finally(() => (this.scanning = undefined));
    await this.scanning;
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.scanning;
  }

  private async scan(keys: readonly string[]): Promise<void> {
    const { cold, system } = this.parts;
    const beganMs = system.monotonicMs();
    const counts = new Map<string, number>();
    for (let gt: string | undefined = coldKeys.secrets; gt !== undefined;) {
      if (this.isStopped) return;
      const rows: [string, Uint8Array][] = await cold.page({ gt, lt: `${coldKeys.secrets}\u{10ffff}`, limit: healthLimits.secretsPerPage });
      for (const [name, value] of rows) {
        const [namespace = ""] = name.slice(coldKeys.secrets.length).split("/");
        const [, keyId = ""] = (JSON.parse(utf8Text(value)) as StoredSecret).sealed.split(".");
        if (!keys.some((key) => key.startsWith(keyId))) counts.set(namespace, (counts.get(namespace) ?? 0) + 1);
      }
      gt = rows.at(-1)?.[0];
    }
    // If the key was rotated meanwhile, re-encrypted secrets only looked unreadable.
    if (this.parts.keys() !== keys) return;
    const restMs = Math.max(healthLimits.secretsRescanMs, limits.countsRest * (system.monotonicMs() - beganMs));
    this.unreadable = counts;
    this.checked = { keys, untilMs: counts.size === 0 ? Infinity : beganMs + restMs };
  }
}
