// Passes events from the state machine to this node's session and attached workers. On the leader, the dispatcher gets them too.

import type { LeaderDesk } from "../dispatch/desk.ts";
import type { Watcher } from "../jobs/state.ts";
import type { WorkerSession } from "../worker/session.ts";
import type { AttachedWorkers } from "./workers/attached.ts";

export type Listeners = {
  readonly session: WorkerSession | undefined;
  readonly attached: AttachedWorkers | undefined;
  readonly leadership: { readonly desk: LeaderDesk; concerns(session: number): void } | undefined;
};

export function watching(replica: Listeners, monotonicMs: () => number, marked: NonNullable<Watcher["marked"]>): Watcher {
  return {
    started: (slot, session) => {
      replica.session?.started(slot, session);
      replica.attached?.started(slot, session);
      replica.leadership?.concerns(session);
    },
    adopted: (slot, session) => replica.attached?.started(slot, session),
    stopped: (sequence, token, session, reason) => {
      replica.session?.stopped(sequence, token, reason);
      replica.attached?.stopped(sequence, token, session, reason);
      replica.leadership?.concerns(session);
    },
    settled: (sequence, token) => {
      replica.session?.settled(sequence, token);
      replica.attached?.settled(sequence, token);
    },
    sessionOpened: (node, incarnation, session) => {
      replica.session?.sessionOpened(node, incarnation, session);
      replica.attached?.sessionOpened(node, incarnation, session);
      replica.leadership?.desk.sessionOpened(node, session, monotonicMs());
    },
    sessionClosed: (session, ended) => {
      replica.session?.sessionClosed(session);
      replica.attached?.sessionClosed(session);
      replica.leadership?.desk.sessionClosed(session, ended);
    },
    marked,
  };
}
