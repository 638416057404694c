// Owns: when this node last had word of a majority: on a follower from its leader, on a leader from so many followers. It decides how long
// callers wait for an answer and nothing else; who may lead is the business of src/raft.

import { limits } from "../../limits.ts";
import type { Raft } from "../../raft/raft.ts";
import type { RaftStatus } from "../../raft/types.ts";

export class Contact {
  private readonly heardAtMs = new Map<string, number>();
  /** Of a follower: when its leader was last heard. Of a leader, and of one that was: when a majority last was. */
  private quorumAtMs = Number.NEGATIVE_INFINITY;

  /** A message of consensus came. */
  heard(from: string, nowMs: number): void {
    this.heardAtMs.set(from, nowMs);
  }

  /** It was the leader's, of this node's term. */
  heardLeader(nowMs: number): void {
    this.quorumAtMs = nowMs;
  }

  /** Whether nothing is heard of a majority any more, as far as one can know. */
  isLost(raft: Pick<Raft, "status" | "patienceMs">, nowMs: number): boolean {
    return this.silentMs(raft.status(), nowMs) > limits.electionTimeoutMs + raft.patienceMs;
  }

  /** How long there was no word of a majority. */
  silentMs({ role, peers }: Pick<RaftStatus, "role" | "peers">, nowMs: number): number {
    if (role === "leader") {
      const voters = peers.filter((peer) => !peer.learner);
      const latest = voters.map(({ id }) => this.heardAtMs.get(id) ?? Number.NEGATIVE_INFINITY).sort((a, b) => b - a);
      // With itself, this many others are a majority.
      const others = Math.floor((voters.length + 1) / 2);
      this.quorumAtMs = Math.max(this.quorumAtMs, others === 0 ? nowMs : (latest[others - 1] as number));
    }
    return nowMs - this.quorumAtMs;
  }
}

type Told = { readonly commit: number; readonly term: number; readonly atMs: number };

/**
 * How old a replica's state is, for callers that read without asking the leader: how long ago a leader spoke of a commit index that is
 * applied here. A leader knows what is committed once it has committed an entry of its own term; before that its word says nothing.
 */
export class Freshness {
  private freshMs = Number.NEGATIVE_INFINITY;
  /** The word that waits for its index to be applied. */
  private told: Told | undefined;
  private ledMs = Number.NEGATIVE_INFINITY;

  /** The leader of the present term said that the log is committed up to `commit`. */
  heard(commit: number, term: number, nowMs: number): void {
    this.told ??= { commit, term, atMs: nowMs };
  }

  /** `termOf`: the term of an entry of the log. True when this replica has caught up for the first time. */
  applied(appliedIndex: number, termOf: (index: number) => number | undefined): boolean {
    const { told, freshMs: before } = this;
    if (!told || told.commit > appliedIndex) return false;
    if (termOf(told.commit) === told.term) this.freshMs = told.atMs;
    this.told = undefined;
    return before === Number.NEGATIVE_INFINITY && this.freshMs !== before;
  }

  /** When a leader spoke of what is not applied here yet; Infinity when all is. */
  get behindSinceMs(): number {
    return this.told?.atMs ?? Number.POSITIVE_INFINITY;
  }

  /** This replica leads, and heard a majority at that time. */
  led(atMs: number): void {
    this.ledMs = atMs;
  }

  get hasCaughtUp(): boolean {
    return this.freshMs !== Number.NEGATIVE_INFINITY;
  }

  ageMs(nowMs: number): number {
    return nowMs - Math.max(this.freshMs, this.ledMs);
  }
}
