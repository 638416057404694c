// A state machine with a pool of Kubernetes workers, for tests of H31.

import type { ClassSpec, JobSpec } from "../../src/definition/spec.ts";
import type { AttachFields, WorkerOffer } from "../../src/jobs/attach.ts";
import type { PodAttempt, PodWrite } from "../../src/jobs/pods/types.ts";
import type { ExecutionView } from "../../src/jobs/views.ts";
import { showLive } from "../../src/jobs/views/show.ts";
import { at, Machine, NOON, spec } from "./machine.ts";

export const pod = { namespace: "jobs", name: "pawl-1", uid: "u1" };
export const poolOffer = { types: ["container"], namespaces: [], version: "1", cpuMilli: 0, memoryMib: 0, pool: "k" };
export const poolWorker = { turn: 1, newest: 0, slots: 4, lostAfterMs: 15_000, tags: ["template:default"], held: [] };

export class Pool extends Machine {
  private births = 0;

  constructor() {
    super();
    this.entry([{ kind: "raiseVersion", to: 4 }]);
    this.attach("a");
  }

  session(node: string): number {
    return this.state.nodes.find(node)?.session ?? 0;
  }

  /** Attaches a new worker process named `node`, replacing any earlier process with that name. Returns the new session. */
  attach(node: string, offer: Partial<WorkerOffer> = {}, rest: Partial<AttachFields> = {}): number {
    const process = { node, birth: ++this.births, connection: this.births, replaces: this.session(node) };
    this.entry([{ kind: "attach", ...poolWorker, ...process, ...rest, offer: { ...poolOffer, ...offer } }]);
    return this.session(node);
  }

  lose(node: string): void {
    this.entry([{ kind: "nodeLost", session: this.session(node) }]);
  }

  /** Starts a job on the worker `a`. */
  run(jobId: string, policy: Partial<ClassSpec> = {}, rest: Partial<JobSpec> = {}): PodAttempt {
    this.create(jobId, spec(at(NOON), { jobType: "container", delivery: "at_most_once", ...policy }, rest), NOON);
    this.fire(jobId, 0, this.session("a"));
    const [{ live }, [slot = 0]] = [this.state, this.liveOf(jobId)];
    return { sequence: live.sequence[slot] as number, token: live.token[slot] as number, adoptions: 0 };
  }

  bound(...job: Parameters<Pool["run"]>): PodAttempt {
    const attempt = this.run(...job);
    this.write(attempt, { pod });
    return attempt;
  }

  write(attempt: PodAttempt, fields: Partial<PodWrite>): boolean {
    return (
      this.one({ kind: "pod", key: undefined, text: JSON.stringify({ ...attempt, serial: 1, waiting: "", ...fields }) }).kind === "done"
    );
  }

  adopt(attempt: PodAttempt, session: number): void {
    this.entry([{ kind: "adopt", text: JSON.stringify([{ ...attempt, session }]) }]);
  }

  view(jobId: string): ExecutionView {
    return showLive(this.state, this.only(jobId), jobId);
  }
}
