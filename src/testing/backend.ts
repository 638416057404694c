// Implements the API's Backend interface on a simulated cluster.

import type { Backend, OutputPart } from "../api/backend.ts";
import { PawlError } from "../base/errors.ts";
import { version } from "../base/version.ts";
import { answerFor } from "../cluster/overview.ts";
import type { Answered, Change, ChangeOrigin, ChangeReply, Query } from "../jobs/views.ts";
import { actorOf, keyOf } from "../api/requester.ts";
import type { Executor } from "../worker/executor.ts";
import { checkReferences } from "../worker/secrets/references.ts";
import type { Vault } from "../worker/secrets/vault.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { ignoreErrors } from "../base/fallbacks.ts";

const NAME = "simulation";
const NONCE = new Uint8Array(12);

export type SimulatedBackendParts = {
  readonly cluster: SimulatedCluster;
  readonly executors: ReadonlyMap<string, Executor>;
  /** The job types that only workers run. */
  readonly workerTypes: ReadonlySet<string>;
  readonly vault: Vault;
  isOver(): boolean;
};

function unsupported(what: string): PawlError {
  return new PawlError("unprocessable", `a simulated cluster doesn't support ${what}`);
}

export function simulatedBackend({ cluster, executors, workerTypes, vault, isOver }: SimulatedBackendParts): Backend {
  const leader = { now: async () => cluster.waits(), forTeams: async () => cluster.waits() };
  const refuse = async (): Promise<never> => {
    throw unsupported("membership changes or backups");
  };
  return {
    change: (change, origin) => submitChange(cluster, isOver(), change, origin),
    bulk: async (batch, origin) => {
      const { index, refused = [], existing } = await submitChange(cluster, isOver(), { kind: "create_many", batch }, origin);
      return { index, refused, existing };
    },
    query: async (query: Query): Promise<Answered> => {
      if (query.kind === "cluster" || query.kind === "bodies" || query.kind === "space") throw unsupported("cluster status");
      // There is no disk to wipe.
      if (query.kind === "erasures")
        return { answer: { kind: "erasures", erasures: [] }, appliedIndex: cluster.state.appliedIndex, ageMs: 0 };
      // An operation goes on while somebody polls it, even if the clock stands still.
      if (query.kind === "operations" && !isOver()) cluster.turn();
      const core = { queries: cluster.queries, replica: cluster, wheel: cluster.wheel };
      return { answer: await answerFor(query, core, leader, () => version), appliedIndex: cluster.state.appliedIndex, ageMs: 0 };
    },
    cluster: { change: refuse, checkRemoval: () => undefined, transfer: refuse, renewKey: refuse },
    backup: refuse,
    heartbeat: async (node, executionId, token) => cluster.heard(node, executionId, token),
    logs: async (executionId): Promise<readonly OutputPart[]> => {
      const found = await cluster.queries.answer({ kind: "execution", executionId }).catch(ignoreErrors());
      const kept = found?.kind === "execution" && found.execution?.removal !== undefined ? [] : await cluster.outputs.readAll(executionId);
      return kept.map(({ attempt, stream, text, omittedBytes }) => ({ attempt, stream, text, truncated: omittedBytes > 0 }));
    },
    usageOf: () => undefined,
    subscribe: () => () => undefined,
    loginState: () => ({ epoch: "", adminLogouts: "" }),
    watchPrincipals: (changed) => changed([]),
    health: () => ({ live: true, ready: true }),
    metrics: refuse,
    jobTypes: () => [...executors.keys(), ...workerTypes],
    validatePayload: (jobType, payload, isAlert) => {
      checkReferences(jobType, payload);
      executors.get(jobType)?.validate(payload, isAlert);
    },
    // A fixed nonce is safe, because the ciphertext never leaves the simulation.
    encrypt: async (namespace, name, value) => vault.encrypt(namespace, name, value, NONCE),
    reencrypted: () => undefined,
    canDecrypt: (namespace, name, ciphertext) => vault.decrypt(namespace, name, ciphertext) !== undefined,
    clusterKeys: () => vault.clusterKeys,
    memberApi: () => ({ selfId: NAME, clusterName: NAME, version }),
  };
}

async function submitChange(cluster: SimulatedCluster, isOver: boolean, change: Change, origin: ChangeOrigin): Promise<ChangeReply> {
  if (isOver) throw new PawlError("conflict", "the simulation is over: it is now read-only");
  return cluster.change({ ...change, by: actorOf(origin, NAME) }, keyOf(origin));
}
