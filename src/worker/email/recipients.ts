// Tracks which recipients have received a message. The list is saved as the execution's checkpoint, so that a retry on any node can skip
// them. It holds indexes into payload.to, because the addresses could be too long to store or could come from a secret.

import { domainToASCII } from "node:url";
import type { MailAddress } from "../../base/mailaddress.ts";
import { checkpointText } from "../../handler/values.ts";
import type { RunContext } from "../executor.ts";

export class Recipients {
  private readonly all: readonly MailAddress[];
  private readonly save: RunContext["save"];
  private readonly delivered: Set<number>;

  constructor(all: readonly MailAddress[], { checkpoint, save }: RunContext) {
    this.all = all;
    this.save = save;
    const saved = (JSON.parse(checkpoint ?? "null") as { readonly delivered?: unknown } | null)?.delivered;
    this.delivered = new Set([...all.keys()].filter((position) => Array.isArray(saved) && saved.includes(position)));
  }

  get count(): number {
    return this.all.length;
  }

  get deliveredCount(): number {
    return this.delivered.size;
  }

  get pending(): string[] {
    return this.all.filter((_, position) => !this.delivered.has(position)).map(({ address }) => address);
  }

  /** Records the addresses that the server accepted in a partial delivery. */
  noteDelivered(accepted: readonly string[]): void {
    const mailboxes = new Set(accepted.map(mailboxOf));
    for (const [position, { address }] of this.all.entries()) if (mailboxes.has(mailboxOf(address))) this.delivered.add(position);
    this.save?.(checkpointText({ delivered: [...this.delivered] }));
  }
}

/** Normalizes an address, since it may be sent with its local part quoted or its domain in Punycode. */
function mailboxOf(address: string): string {
  const [local = "", domain = ""] = address.split("@");
  return `${local.replaceAll('"', "")}@${domainToASCII(domain) || domain.toLowerCase()}`;
}
