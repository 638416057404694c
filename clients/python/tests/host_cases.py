"""A worker with the handlers of test/library/host-cases.ts, which says how each must end."""

import builtins
import copy
import json
import time
from typing import Any

import pawl

HALF_EMOJI = "a\ud83d"
DEEP = json.loads("[" * 100 + "]" * 100)
RESERVED = {"__proto__": 1, "constructor": 2}
jobs = pawl.connect()


class Backport(Exception):
    """Stands in for ExceptionGroup before Python 3.11."""

    def __init__(self, message, exceptions):
        super().__init__(message)
        self.exceptions = tuple(exceptions)


def throw(error):
    raise error


def checkpoint(attempt):
    if attempt.number > 1:
        return attempt.checkpoint
    attempt.save_checkpoint([HALF_EMOJI, RESERVED, DEEP])
    raise OSError


def steps(attempt):
    first = attempt.step("first", lambda: attempt.number)
    attempt.sleep("rest", "1ms")
    return first


def stop_reason(attempt):
    try:
        attempt.sleep(60)
    except pawl.Cancelled as reason:
        return type(reason).__name__


def returns_when_cancelled(attempt):
    jobs.client.executions.cancel(attempt.execution_id)
    stop_reason(attempt)


CASES = {
    "nothing": lambda _: None,
    "context": lambda attempt: [attempt.number, attempt.namespace, attempt.labels, attempt.inputs, attempt.upstream],
    "half_emoji": lambda _: HALF_EMOJI,
    "deep": lambda _: DEEP,
    "too_deep": lambda _: json.loads("[" * 300 + "]" * 300),
    "reserved_keys": lambda _: RESERVED,
    "page": lambda _: "x" * 200_000,
    "large": lambda _: "x" * 300_000,
    "not_json": lambda _: object(),
    "map": lambda _: {"totals": {1: 2}},
    "nan": lambda _: [float("nan")],
    "throws": lambda _: throw(OSError(HALF_EMOJI)),
    "several_errors": lambda _: throw(getattr(builtins, "ExceptionGroup", Backport)("", [OSError(f"refused by {each}") for each in "ab"])),
    "gives_up": lambda _: throw(pawl.GiveUp("no")),
    "uncounted": lambda attempt: attempt.number > 2 or throw(pawl.Retry(after=0.001, count=False)),
    "checkpoint": checkpoint,
    "large_progress": lambda attempt: attempt.progress("x" * 5000) or True,
    "steps": steps,
    "ends_at_timeout": stop_reason,
    "finishes_late": lambda attempt: attempt.cancelled or time.sleep(1.5) or "done",
    "returns_when_cancelled": returns_when_cancelled,
    "timeout_reason": lambda attempt: attempt.checkpoint or throw(OSError(attempt.save_checkpoint(stop_reason(attempt)))),
    "logs_omitted": lambda attempt: "300002" in json.dumps([attempt.upstream, repr(attempt.upstream), copy.deepcopy(attempt.upstream)]),
    "reads_omitted": lambda attempt: attempt.upstream[0].get("result", 0),
}


@pawl.define_job("on-python")
def run(name: str, attempt: pawl.Attempt) -> Any:
    return CASES[name](attempt)


@pawl.define_workflow("flow-on-python")
def workflow(_: object, attempt: pawl.Attempt) -> object:
    early, late = attempt.wait_for("early", timeout="1h"), attempt.wait_for("late", timeout="1h")
    result = attempt.call("good", run, "half_emoji")
    try:
        return attempt.call("bad", run, "gives_up")
    except pawl.JobFailed as error:
        return [early and early.value, late and late.value, result, error.status]


if __name__ == "__main__":
    jobs.worker([run, workflow]).run()
