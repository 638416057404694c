// Distributes the cluster key, which protects secrets and sessions, to all members over peer links. The state holds only the key's
// fingerprint, so the key itself never appears in a log, snapshot or backup.
// (K1) A key becomes active when its fingerprint is committed, which happens only after every member has stored the key on disk. Any later
//      leader, new member or restarted node can therefore get the key.
// (K2) If several nodes offer a key at once, only one wins, because each proposal names the fingerprint that it replaces.
// (K3) Old keys are kept until nothing is encrypted with them. A member that requests the active key receives the old keys too.
// (K4) A new key is generated if the cluster has none yet, or if no member has the active key (for example, after a restore).

import { digest } from "../../base/checksum.ts";
import { PawlError } from "../../base/errors.ts";
import { correctByTrial } from "../../base/one-bit.ts";
import type { KeyUse } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import type { Change } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { isOutdated } from "../../migrations/outdated-state.ts";
import type { Raft } from "../../raft/raft.ts";
import type { System } from "../../system.ts";

const REQUEST = "key?";
const RESPONSE = "key!";
const OFFER = "key+";
const STORED = "key=";

/** This node's keys on disk, newest first. `lost` is called before a new key replaces one that no member has (K4). */
export type KeyFile = { read(): readonly string[]; write(keys: readonly string[]): void; draw(): string; lost?(): void };

type ReplicaView = {
  readonly state: Pick<State, "clusterId" | "version" | "settings">;
  readonly raft: Pick<Raft, "circle">;
  readonly leads: boolean;
  submit(change: Change, key: KeyUse | undefined, bytes: number, answer: (outcome: unknown) => void): void;
};

export type ClusterKeyParts = {
  readonly system: System;
  readonly self: string;
  readonly file: KeyFile;
  keeper(): ReplicaView | undefined;
  send(to: string, message: readonly unknown[]): boolean;
  /** Called with the active key followed by older keys, or with an empty list if this node lacks the active key. */
  changed(keys: readonly string[]): void;
};

type Done = (error?: PawlError) => void;
type Offer = { readonly key: string; readonly from: string; readonly by: Set<string>; isOrdered: boolean; done?: Done };
/**
 * `forgotten` lists the keys to delete, by fingerprint. We can't just delete all inactive keys, because a new key is inactive while it is
 * being distributed.
 */
type KeySetting = { readonly fingerprint: string; readonly forgotten?: readonly string[] };

export function fingerprintOf(key: string): string {
  return digest(key).slice(0, 16);
}

export class ClusterKey {
  private readonly parts: ClusterKeyParts;
  private keys: readonly string[];
  private told = "";
  private offered: Offer | undefined;
  /** Has a "<fingerprint> <member>" entry for each key that a member has reported as missing. */
  private readonly lacking = new Set<string>();
  /** `seen` is the key setting's latest value. `settled` was its value the last time that this node had the active key. */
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
    const setting = this.parts.keeper()?.state.settings.get(settingNames.key) ?? this.seen;
    if (setting === this.seen || this.timer === undefined) return;
    this.seen = setting;
    this.settled = "";
    this.start();
  }

  private look(): void {
    const replica = this.parts.keeper();
    if (replica === undefined || replica.state.clusterId === "" || isOutdated(replica.state)) return;
    const setting = replica.state.settings.get(settingNames.key);
    if (setting !== "" && setting === this.settled && this.offered === undefined && this.awaited === undefined) return;
    const { fingerprint: active, forgotten = [] } = readKeySetting(replica);
    if (active !== "" && this.find(active) === undefined) this.correct(active);
    const needed = this.keys.filter((key) => !forgotten.includes(fingerprintOf(key)));
    if (needed.length < this.keys.length && this.find(active) !== undefined) this.write(needed);
    this.tell(replica);
    if (this.offered !== undefined) return this.offer(replica, this.offered);
    if (this.find(active) !== undefined) {
      this.settled = setting;
      return;
    }
    const others = this.others(replica);
    if (active !== "") for (const id of others) this.parts.send(id, [REQUEST, active]);
    const isLost = active !== "" && others.every((id) => this.lacking.has(`${active} ${id}`));
    if (replica.leads && isLost) this.parts.file.lost?.();
    if (replica.leads && (active === "" || isLost)) this.begin(replica, active === "" ? this.keys[0] : undefined);
  }

  /** A key with a flipped bit would count as lost, and every secret with it (K4). */
  private correct(fingerprint: string): void {
    for (const [at, key] of this.keys.entries()) {
      const bytes = Buffer.from(key);
      if (correctByTrial(bytes, () => fingerprintOf(bytes.toString()) === fingerprint)) this.write(this.keys.with(at, bytes.toString()));
    }
  }

  private begin(replica: ReplicaView, key = this.parts.file.draw(), done: Done = () => undefined): void {
    this.keep([key]);
    this.offered = { key, from: replica.state.settings.get(settingNames.key), by: new Set(), isOrdered: false, done };
    this.offer(replica, this.offered);
  }

  /** Runs one of the two steps of key rotation: replacing the key, or dropping the old keys once nothing needs them (K3). */
  renew(step: "replace" | "drop_earlier", done: Done): void {
    const replica = this.parts.keeper();
    const active = replica && readKeySetting(replica).fingerprint;
    if (replica === undefined || !active || this.offered !== undefined) {
      return done(new PawlError("unavailable", "the members are still agreeing on a key; retry shortly"));
    }
    const timer = this.parts.system.after(limits.proposalTimeoutMs, () => this.giveUp(replica, done));
    const ended: Done = (error) => {
      timer.cancel();
      done(error);
    };
    if (step === "replace") return this.begin(replica, undefined, ended);
    const forgotten = this.keys.map(fingerprintOf).filter((each) => each !== active);
    this.order(replica, { fingerprint: active, forgotten }, replica.state.settings.get(settingNames.key), ended);
  }

  private giveUp(replica: ReplicaView, done: Done): void {
    const { by, isOrdered = true } = this.offered ?? {};
    const missing = this.others(replica)
      .filter((id) => by?.has(id) !== true)
      .join(", ");
    if (isOrdered) return done(new PawlError("timeout", "timed out; the key may or may not have been replaced", { outcome: "unknown" }));
    this.offered = undefined;
    done(new PawlError("unavailable", `the key is unchanged: every member must receive the new one first, and ${missing} did not answer`));
  }

  /** Sends the key to every member, then proposes its fingerprint once all of them have stored the key (K1, K2). */
  private offer(replica: ReplicaView, offer: Offer): void {
    const { key, from, by } = offer;
    // Check for a conflict only before proposing. Afterward, a changed key setting may be the result of our own proposal.
    if (!offer.isOrdered && replica.state.settings.get(settingNames.key) !== from) {
      this.offered = undefined;
      return offer.done?.(new PawlError("conflict", "someone else replaced the key in the meantime"));
    }
    const missing = this.others(replica).filter((id) => !by.has(id));
    for (const id of missing) this.parts.send(id, [OFFER, key]);
    if (missing.length > 0 || offer.isOrdered) return;
    offer.isOrdered = true;
    this.order(replica, { fingerprint: fingerprintOf(key) }, from, (error) => offer.done?.(error));
  }

  /** Proposes the key setting. Calls `done` only after this node applies it, so the main thread has the new key by then. */
  private order(replica: ReplicaView, value: KeySetting, from: string, done: Done): void {
    replica.submit({ kind: "set", name: settingNames.key, value, what: "secrets", from }, undefined, 0, (outcome) => {
      this.offered = undefined;
      if (outcome instanceof PawlError) return done(outcome);
      this.awaited = { text: JSON.stringify(value), done };
      this.tell(replica);
    });
  }

  private others({ raft }: ReplicaView): string[] {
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

  private tell(replica: ReplicaView): void {
    this.tellKeys(readKeySetting(replica).fingerprint);
    const { awaited } = this;
    if (awaited?.text !== replica.state.settings.get(settingNames.key)) return;
    this.awaited = undefined;
    awaited.done();
  }

  private tellKeys(active: string): void {
    const first = this.find(active);
    const keys = first === undefined ? [] : [first, ...this.keys.filter((key) => key !== first)];
    const now = keys.join();
    if (now === this.told) return;
    this.told = now;
    this.parts.changed(keys);
  }

  /** Handles a peer's message, or returns false if it isn't about keys. Messages from non-members are ignored. */
  take(from: string, [kind, text, payload]: readonly unknown[]): boolean {
    if (kind !== REQUEST && kind !== RESPONSE && kind !== OFFER && kind !== STORED) return false;
    const replica = this.parts.keeper();
    if (replica === undefined || typeof text !== "string" || !replica.raft.circle().ids.has(from)) return true;
    if (kind === REQUEST) this.parts.send(from, [RESPONSE, text, this.find(text) === undefined ? "" : this.keys.join(" ")]);
    if (kind === OFFER) {
      this.keep([text]);
      this.parts.send(from, [STORED, fingerprintOf(text)]);
    }
    if (kind === STORED && this.offered !== undefined && fingerprintOf(this.offered.key) === text) this.offered.by.add(from);
    if (kind === RESPONSE && payload === "") {
      // A look asks every member again, so looking after each "no" would multiply the messages until no leader can be elected.
      if (this.lacking.has(`${text} ${from}`)) return true;
      this.lacking.add(`${text} ${from}`);
    }
    const keys = kind === RESPONSE && typeof payload === "string" ? payload.split(" ") : [];
    if (keys.some((key) => fingerprintOf(key) === text)) this.keep(keys);
    if (kind === RESPONSE || kind === STORED) this.look();
    return true;
  }
}

export function readKeySetting({ state }: Pick<ReplicaView, "state">): KeySetting {
  const text = state.settings.get(settingNames.key);
  return text === "" ? { fingerprint: "" } : (JSON.parse(text) as KeySetting);
}
