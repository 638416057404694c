// Decrypts an attempt's secrets for its executor, and masks them in its output, result and error.

import { jsonOrText } from "../../handler/values.ts";
import { limits } from "../../limits.ts";
import type { OutputSink, RunOutcome } from "../executor.ts";
import { unprocessable } from "../payload.ts";
import type { Vault } from "./vault.ts";
import { Mask, MaskedOutput } from "./mask.ts";
import type { SecretOf } from "./references.ts";

export type EncryptedSecrets = {
  readonly namespace: string;
  readonly sealed: Readonly<Record<string, string>>;
  readonly urlSecret?: string | undefined;
};

export class OpenedSecrets {
  readonly output: MaskedOutput;
  private readonly mask: Mask;
  private readonly namespace: string;
  private readonly values = new Map<string, string>();
  private readonly unreadable = new Set<string>();

  constructor({ namespace, sealed, urlSecret = "" }: EncryptedSecrets, vault: Pick<Vault, "decrypt">, output: OutputSink) {
    this.namespace = namespace;
    for (const [name, text] of Object.entries(sealed)) {
      const value = vault.decrypt(namespace, name, text);
      if (value === undefined) this.unreadable.add(name);
      else this.values.set(name, value);
    }
    // Servers quote a request's path in their errors, and that is the secret part of a webhook's URL.
    const { pathname = "", search = "" } = URL.parse(this.values.get(urlSecret) ?? "") ?? {};
    const parts = [pathname, search.slice(1)].filter((part) => part.length >= limits.secretMinBytes);
    this.mask = new Mask([...this.values, ...parts.map((part) => [urlSecret, part] as const)]);
    this.output = new MaskedOutput(this.mask, output);
  }

  readonly secretOf: SecretOf = (name) => {
    const value = this.values.get(name);
    if (value !== undefined) return value;
    const exists = this.unreadable.has(name);
    const why = exists ? "was encrypted with a different cluster key: set it again" : "doesn't exist: create it with `pawl secret set`";
    throw unprocessable("payload", `the secret ${name} in ${this.namespace} ${why}`);
  };

  readonly maskText = (text: string): string => this.mask.text(text);

  masked(outcome: RunOutcome): RunOutcome {
    this.output.end();
    if (!outcome.ok) return { ...outcome, error: this.mask.text(outcome.error) };
    // Masking a number leaves text that is no longer JSON.
    return outcome.result === undefined ? outcome : { ...outcome, result: JSON.stringify(jsonOrText(this.mask.text(outcome.result))) };
  }
}
