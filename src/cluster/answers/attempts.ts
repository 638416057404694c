// Rebuilds the list of an execution's attempts from recent events. This node keeps events in a ring buffer, so an attempt may be missing if
// it is old or ran before a restart. Each attempt's error also comes from the events. The last attempt uses the error stored in the state
// instead, if that error is known to come from that attempt.

import { parseExecutionId, tokenText } from "../../base/token.ts";
import type { StoredEvent } from "../../jobs/tables/eventlog.ts";
import type { State } from "../../jobs/state.ts";
import type { AttemptView, ExecutionView } from "../../jobs/views.ts";
import type { Read } from "./slices.ts";
import { limits } from "../../limits.ts";
import { textMeans } from "../../migrations/old-errors.ts";

const STEP_EVENTS = 32_768;

const endings: Readonly<Partial<Record<StoredEvent["type"], AttemptView["status"]>>> = {
  "execution.retrying": "retried",
  "execution.sleeping": "slept",
  "execution.completed": "completed",
  "execution.failed": "failed",
  "execution.cancelled": "cancelled",
  "execution.unknown": "unknown",
};

/** For the last attempt, uses the times that its node measured instead of the log's timestamps. Listings show the same times. */
function withRecordedTimes(attempt: AttemptView, { attempt: last, startAtMs, endAtMs }: ExecutionView): AttemptView {
  const isRecorded = attempt.attempt === last && !["running", "retried", "slept", "deferred"].includes(attempt.status);
  return isRecorded && startAtMs !== undefined && endAtMs !== undefined ? { ...attempt, startAtMs, endAtMs } : attempt;
}

export class Attempts {
  private readonly state: State;

  constructor(state: State) {
    this.state = state;
  }

  async add(read: Read, execution: ExecutionView): Promise<ExecutionView> {
    const { state } = this;
    const { events } = state;
    const sequence = parseExecutionId(state.idSpace, execution.executionId) ?? 0;
    const slot = state.live.find(sequence);
    const hadLosses = slot !== 0 && state.live.lossesOf(slot) !== 0;
    const found: StoredEvent[] = [];
    let below = events.count;
    const step = (): boolean => {
      below = events.lookBack(sequence, below, STEP_EVENTS, found);
      return below === 0;
    };
    while (!(await read.run(step)));
    const attempts = this.attemptsIn(found.reverse(), execution).slice(-limits.attemptsMax);
    const last = attempts.at(-1);
    const isErrorFromLast = last?.endAtMs !== undefined && !hadLosses && (last.status === "retried" || last.status === "failed");
    if (last && isErrorFromLast && last.error === undefined) attempts[attempts.length - 1] = { ...last, error: execution.error };
    return { ...execution, attempts: attempts.map((each) => withRecordedTimes(each, execution)) };
  }

  private attemptsIn(events: readonly StoredEvent[], { removal }: ExecutionView): AttemptView[] {
    const {
      nodes,
      shard,
      events: { attemptErrors },
    } = this.state;
    const attempts: AttemptView[] = [];
    for (const { type, atMs, attempt, token, node } of events) {
      const last = attempts.at(-1);
      const status = endings[type];
      if (type === "execution.started") {
        const nodeId = nodes.number(node)?.id;
        attempts.push({ attempt, fencingToken: tokenText(token, shard), nodeId, startAtMs: atMs, status: "running" });
      } else if (status !== undefined && last?.status === "running") {
        const error = status === "retried" && removal !== "erased" ? attemptErrors.of(token) : undefined;
        const isDeferred = textMeans("no_room_for_steps", error);
        attempts[attempts.length - 1] = {
          ...last,
          endAtMs: atMs,
          status: isDeferred ? "deferred" : status,
          ...(error !== undefined && { error }),
        };
      }
    }
    return attempts;
  }
}
