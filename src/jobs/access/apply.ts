// Applies and audits changes on behalf of a principal (a user or token). Also applies changes to secrets, users and tokens.
// (A1) If a principal's rights changed after a command was authorized, the command is ignored and the leader must authorize it again. So
//      once a revocation is acknowledged, no change by that principal gets through on any node.
// - A repeated Idempotency-Key gets its original response even after a revocation, because the change was already made.
// - A change and its audit record are written atomically. Commands that have no effect aren't audited.

import { ByteReader, utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { limits } from "../../limits.ts";
import { takeActor, takeKey } from "../command.ts";
import { groupGrantsIn } from "./company-groups.ts";
import { refused, stale, type Reply } from "../reply.ts";
import type { StoredSecret } from "../run-secrets.ts";
import type { State } from "../state.ts";
import { isSuperseded } from "../tables/call-copies.ts";
import { coldKeys } from "../tables/cold.ts";
import { seenKey } from "../tables/keys.ts";
import { settingNames } from "../tables/settings.ts";
import type { PrincipalFields } from "./principals.ts";
import { Bulk } from "../bulk.ts";

export function applyAs(
  state: State,
  index: number,
  body: ByteReader,
  apply: (kind: number, body: ByteReader, length: number) => Reply | undefined,
): Reply | undefined {
  const { actor, event } = takeActor(body);
  const kind = body.u8();
  const inner = body.raw(body.u32());
  if (isSuperseded(state, actor.call)) return refused("call_superseded");
  const isCurrent = actor.number === 0 || state.principals.indexOf(actor.number) === actor.index;
  if (!isCurrent && !isRepeated(state, inner)) return stale;
  state.changedBy = actor.principal;
  const reply = apply(kind, new ByteReader(inner), inner.length);
  state.changedBy = undefined;
  // Don't audit a repeated request, which changes nothing. We can recognize a repeat because its reply has an earlier entry's index.
  if (reply?.kind !== "done" || reply.index !== index) return reply;
  if (changedNothing(reply, inner)) return reply;
  const { principal, via, from, node } = actor;
  if (event.book === "work" && state.audit.count(state.clockMs, principal, event)) return reply;
  const { book, ...what } = event;
  state.audit.add(book, { atMs: state.clockMs, principal, via, from, node, ...what });
  return reply;
}

/** Whether every job of a batch with `if_exists` was refused or left as it was. */
function changedNothing({ existing, refused: refusals = [] }: Extract<Reply, { kind: "done" }>, inner: Uint8Array): boolean {
  if (existing === undefined) return false;
  const untouched = refusals.length + existing.filter(({ status }) => status === "kept" || status === "unchanged").length;
  if (untouched === 0) return false;
  const input = new ByteReader(inner);
  takeKey(input);
  return untouched === new Bulk(input.bytes()).count;
}

function isRepeated(state: State, inner: Uint8Array): boolean {
  const key = takeKey(new ByteReader(inner));
  return key !== undefined && seenKey(state, key) !== undefined;
}

/** Whether a ciphertext was encrypted with the current key. The node that encrypted it may have missed a key rotation. */
function usesCurrentKey({ settings }: State, ciphertext: string): boolean {
  const text = settings.get(settingNames.key);
  if (text === "" || ciphertext === "") return true;
  const [, keyId = ""] = ciphertext.split(".");
  return keyId !== "" && (JSON.parse(text) as { readonly fingerprint: string }).fingerprint.startsWith(keyId);
}

export function applySecret(state: State, body: ByteReader, index: number): Reply {
  const [namespace, name, by, sealed, from] = [body.string(), body.string(), body.string(), body.string(), body.string()];
  const { cold, clockMs } = state;
  const key = coldKeys.secret(namespace, name);
  const stored = cold.get(key);
  const done = { kind: "done", status: "changed", jobId: undefined, sequence: undefined, index } as const;
  if (!usesCurrentKey(state, sealed)) return refused("cluster_key_replaced");
  if (from !== "") {
    const present = stored && (JSON.parse(utf8Text(stored)) as StoredSecret);
    if (present?.sealed !== from) return refused("secret_changed", { name, namespace });
    cold.put(key, utf8Bytes(JSON.stringify({ ...present, sealed })));
    return done;
  }
  if (sealed === "") {
    if (stored === undefined) return refused("no_such_secret", { name, namespace });
    cold.del(key);
    state.secrets--;
    return done;
  }
  if (stored === undefined && state.secrets >= limits.secretsMax) {
    return refused("too_many_secrets", { max: limits.secretsMax });
  }
  if (stored === undefined) state.secrets++;
  const revision = stored === undefined ? 1 : (JSON.parse(utf8Text(stored)) as StoredSecret).revision + 1;
  cold.put(key, utf8Bytes(JSON.stringify({ revision, atMs: clockMs, by, sealed } satisfies StoredSecret)));
  return done;
}

export function applyPrincipal(state: State, body: ByteReader, index: number): Reply {
  const number = body.u32();
  const from = body.f64();
  const by = body.string();
  const text = body.string();
  const { principals, clockMs } = state;
  const present = principals.rows.get(number);
  const done = { kind: "done", status: "changed", jobId: undefined, sequence: undefined, index } as const;
  if (number !== 0 && present?.index !== from) return refused("changed_meanwhile");
  if (text === "") {
    principals.remove(number);
    if (present?.kind === "group") regrant(state, index);
    return done;
  }
  const fields = JSON.parse(text) as PrincipalFields;
  const taken = principals.named(fields.name);
  if (taken !== undefined && taken.number !== number) return refused("principal_exists", { kind: taken.kind, name: fields.name });
  if (present === undefined && principals.rows.size >= limits.principalsMax) {
    return refused("too_many_principals", { max: limits.principalsMax });
  }
  const base = present ?? { number: principals.last + 1, madeAtMs: clockMs, madeBy: by };
  principals.put({ ...fields, number: base.number, index, madeAtMs: base.madeAtMs, madeBy: base.madeBy });
  if (fields.kind === "group" || fields.company !== undefined) regrant(state, index);
  return done;
}

/**
 * Recomputes OIDC users' grants from their groups (H19f). Updating a user's `index` forces their pending changes to be authorized again
 * (A1).
 */
function regrant({ principals }: State, index: number): void {
  const grantsOf = groupGrantsIn(principals.rows.values());
  for (const row of principals.rows.values()) {
    const grants = row.company && grantsOf(row.company.groups);
    if (grants !== undefined && grants.join() !== row.grants.join()) principals.put({ ...row, grants, index });
  }
}
