// Distributes the cluster key, which protects secrets and sessions, to all members over peer links. The state holds only its fingerprint,
// so the key never appears in a log, snapshot or backup.
// (K1) A key becomes active when its fingerprint is committed, which happens only after every member has stored the key on disk. Any later
//      leader, new member or restarted node can therefore get it.
// (K2) If several nodes offer a key at once, only one wins, because each proposal names the fingerprint it replaces.
// (K3) Old keys are kept until nothing is encrypted with them, and are included when a member requests the key.
// (K4) A new key is generated if there is none, or if no member has the active key, as after a restore without it.

import { digest } from "../../base/checksum.ts";
import { PawlError } from "../../base/errors.ts";
import type { KeyUse } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import type { Change } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { Raft } from "../../raft/raft.ts";
import type { System } from "../../system.ts";

const ASK = "key?";
const TOLD = "key!";
const OFFER = "key+";
const KEPT = "key=";

/** This node's keys on disk, newest first. */
export type KeyFile = { read(): readonly string[]; write(keys: readonly string[]): void; draw(): string };

type Keeper = {
  readonly state: Pick<State, "clusterId" | "version" | "settings">;
  readonly raft: Pick<Raft, "circle">;
  readonly leads: boolean;
  submit(change: Change, key: KeyUse | undefined, bytes: number, answer: (outcome: unknown) => void): void;
};

export type ClusterKeyParts = {
  readonly system: System;
  readonly self: string;
  readonly file: KeyFile;
  keeper(): Keeper | undefined;
  send(to: string, message: readonly unknown[]): boolean;
  /** Called with the active key followed by older keys, or with an empty list if this node lacks the active key. */
  changed(keys: readonly string[]): void;
};

type Done = (error?: PawlError) => void;
type Offer = { readonly key: string; readonly from: string; readonly by: Set<string>; isOrdered: boolean; done?: Done };
/** `forgotten` lists the fingerprints of unneeded old keys. They are named explicitly, since a new key may be in flight. */
type InForce = { readonly fingerprint: string; readonly forgotten?: readonly string[] };

export function fingerprintOf(key: string): string {
  return digest(key).slice(0, 16);
}

export class ClusterKey {
  private readonly parts: ClusterKeyParts;
  private keys: readonly string[];
  private told = "";
  private offered: Offer | undefined;
  /** A "fingerprint member" pair for each member that reported not having that key. */
  private readonly lacking = new Set<string>();
  /** The key setting's value when this node last had the active key, and its value after the latest entry. */
  private settled = "";
  private seen = "";
  private awaited: { readonly text: string; readonly done: Done } | undefined;
  private timer: { cancel(): void } | undefined;

  constructor(parts: ClusterKeyParts) {
    this.parts = parts;
    this.keys = parts.file.read();
  }

  start(): void {
    this.look();
    this.lookLater();
  }

  private lookLater(): void {
    this.timer?.cancel();
    const waitMs = this.settled === "" ? limits.clusterKeyLookMs : limits.settledLookMs;
    this.timer = this.parts.system.after(waitMs, () => this.start(), "roughly");
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }

  /** Called after entries are applied, since the active key may have changed. */
  applied(): void {
    const said = this.parts.keeper()?.state.settings.get(settingNames.key) ?? this.seen;
    if (said === this.seen || this.timer === undefined) return;
    this.seen = said;
    this.settled = "";
    this.start();
  }

  private look(): void {
    const keeper = this.parts.keeper();
    if (keeper === undefined || keeper.state.clusterId === "" || keeper.state.version < 2) return;
    const said = keeper.state.settings.get(settingNames.key);
    if (said !== "" && said === this.settled && this.offered === undefined && this.awaited === undefined) return;
    const { fingerprint: inForce, forgotten = [] } = inForceIn(keeper);
    const needed = this.keys.filter((key) => !forgotten.includes(fingerprintOf(key)));
    if (needed.length < this.keys.length && this.find(inForce) !== undefined) this.write(needed);
    this.tell(keeper);
    if (this.offered !== undefined) return this.offer(keeper, this.offered);
    if (this.find(inForce) !== undefined) {
      this.settled = said;
      return;
    }
    const others = this.others(keeper);
    if (inForce !== "") for (const id of others) this.parts.send(id, [ASK, inForce]);
    const isLost = inForce !== "" && others.every((id) => this.lacking.has(`${inForce} ${id}`));
    if (keeper.leads && (inForce === "" || isLost)) this.begin(keeper, inForce === "" ? this.keys[0] : undefined);
  }

  private begin(keeper: Keeper, key = this.parts.file.draw(), done: Done = () => undefined): void {
    this.keep([key]);
    this.offered = { key, from: keeper.state.settings.get(settingNames.key), by: new Set(), isOrdered: false, done };
    this.offer(keeper, this.offered);
  }

  /** The two steps of key rotation: replace the key, then drop the old keys once nothing needs them (K3). */
  renew(step: "replace" | "drop_earlier", done: Done): void {
    const keeper = this.parts.keeper();
    const inForce = keeper && inForceIn(keeper).fingerprint;
    if (keeper !== undefined && keeper.state.version < 2) {
      return done(new PawlError("upgrade_pending", "there is no cluster key until every member runs the same newer version of Pawl"));
    }
    if (keeper === undefined || !inForce || this.offered !== undefined) {
      return done(new PawlError("unavailable", "the members are still agreeing on a key; retry shortly"));
    }
    const timer = this.parts.system.after(limits.proposalTimeoutMs, () => this.giveUp(keeper, done));
    const ended: Done = (error) => {
      timer.cancel();
      done(error);
    };
    if (step === "replace") return this.begin(keeper, undefined, ended);
    const forgotten = this.keys.map(fingerprintOf).filter((each) => each !== inForce);
    this.order(keeper, { fingerprint: inForce, forgotten }, keeper.state.settings.get(settingNames.key), ended);
  }

  private giveUp(keeper: Keeper, done: Done): void {
    const { by, isOrdered = true } = this.offered ?? {};
    const missing = this.others(keeper)
      .filter((id) => by?.has(id) !== true)
      .join(", ");
    if (isOrdered) return done(new PawlError("timeout", "timed out; the key may or may not have been replaced", { outcome: "unknown" }));
    this.offered = undefined;
    done(new PawlError("unavailable", `the key is unchanged: every member must receive the new one first, and ${missing} did not answer`));
  }

  /** Sends the key to every member, then proposes it once all have stored it (K1, K2). */
  private offer(keeper: Keeper, offer: Offer): void {
    const { key, from, by } = offer;
    // Once proposed, the change may be our own, applied before its response arrived. Let the response decide.
    if (!offer.isOrdered && keeper.state.settings.get(settingNames.key) !== from) {
      this.offered = undefined;
      return offer.done?.(new PawlError("conflict", "someone else replaced the key in the meantime"));
    }
    const missing = this.others(keeper).filter((id) => !by.has(id));
    for (const id of missing) this.parts.send(id, [OFFER, key]);
    if (missing.length > 0 || offer.isOrdered) return;
    offer.isOrdered = true;
    this.order(keeper, { fingerprint: fingerprintOf(key) }, from, (error) => offer.done?.(error));
  }

  /** Calls `done` once this node has applied the change, so its main thread encrypts with the new key from then on. */
  private order(keeper: Keeper, value: InForce, from: string, done: Done): void {
    keeper.submit({ kind: "set", name: settingNames.key, value, what: "secrets", from }, undefined, 0, (outcome) => {
      this.offered = undefined;
      if (outcome instanceof PawlError) return done(outcome);
      this.awaited = { text: JSON.stringify(value), done };
      this.tell(keeper);
    });
  }

  private others({ raft }: Keeper): string[] {
    return [...raft.circle().ids].filter((id) => id !== this.parts.self);
  }

  private find(fingerprint: string): string | undefined {
    return this.keys.find((key) => fingerprintOf(key) === fingerprint);
  }

  private keep(keys: readonly string[]): void {
    const fresh = keys.filter((key) => !this.keys.includes(key));
    if (fresh.length > 0) this.write([...fresh, ...this.keys].slice(0, limits.clusterKeysKept));
  }

  private write(keys: readonly string[]): void {
    this.parts.file.write(keys);
    this.keys = keys;
    this.settled = "";
    if (this.timer !== undefined) this.lookLater();
  }

  private tell(keeper: Keeper): void {
    this.tellKeys(inForceIn(keeper).fingerprint);
    const { awaited } = this;
    if (awaited?.text !== keeper.state.settings.get(settingNames.key)) return;
    this.awaited = undefined;
    awaited.done();
  }

  private tellKeys(inForce: string): void {
    const first = this.find(inForce);
    const keys = first === undefined ? [] : [first, ...this.keys.filter((key) => key !== first)];
    const now = keys.join();
    if (now === this.told) return;
    this.told = now;
    this.parts.changed(keys);
  }

  /** Handles a peer's message, or returns false if it isn't about keys. Messages from non-members are ignored. */
  take(from: string, [kind, text, told]: readonly unknown[]): boolean {
    if (kind !== ASK && kind !== TOLD && kind !== OFFER && kind !== KEPT) return false;
    const keeper = this.parts.keeper();
    if (keeper === undefined || typeof text !== "string" || !keeper.raft.circle().ids.has(from)) return true;
    if (kind === ASK) this.parts.send(from, [TOLD, text, this.find(text) === undefined ? "" : this.keys.join(" ")]);
    if (kind === OFFER) {
      this.keep([text]);
      this.parts.send(from, [KEPT, fingerprintOf(text)]);
    }
    if (kind === KEPT && this.offered !== undefined && fingerprintOf(this.offered.key) === text) this.offered.by.add(from);
    if (kind === TOLD && told === "") this.lacking.add(`${text} ${from}`);
    const keys = kind === TOLD && typeof told === "string" ? told.split(" ") : [];
    if (keys.some((key) => fingerprintOf(key) === text)) this.keep(keys);
    if (kind === TOLD || kind === KEPT) this.look();
    return true;
  }
}

function inForceIn({ state }: Keeper): InForce {
  const text = state.settings.get(settingNames.key);
  return text === "" ? { fingerprint: "" } : (JSON.parse(text) as InForce);
}
