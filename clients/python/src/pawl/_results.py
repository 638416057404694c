"""Reads how a job's run stands, and waits for its result."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Generic, Literal, TypeVar

from ._caller import TRANSIENT, Call, Caller, backoff, read_json, segment
from ._changes import JOBS
from ._details import JobDetails
from ._errors import JobFailed, PawlError, Rejected
from ._job import Duration, to_timedelta

R = TypeVar("R")
OnProgress = Callable[[Any], object]

WAIT_MAX_SECONDS = 25.0
# How much longer than the requested wait a member can stay silent.
MARGIN_SECONDS = 5.0


@dataclass(frozen=True)
class JobSnapshot:
    """How far a job has got. `done` means that the run is over, successfully or not. `progress` and `result` are plain JSON."""

    done: bool
    status: str
    progress: Any = None
    result: Any = None
    result_omitted: str | None = None
    error: str | None = None
    #: While the run isn't over, why its previous attempt ended.
    last_error: str | None = None
    #: What a workflow waits for, each with a `name` and a `kind`.
    waits: list[dict[str, Any]] | None = None
    #: With `details=True`. Its payload is plain JSON.
    details: JobDetails[Any] | None = None
    #: With `output=True`: what the run's attempts have logged, and the tracebacks of their errors.
    output: str | None = None


@dataclass(frozen=True)
class JobHandle(Generic[R]):
    """A job that the cluster has stored. Another process can wait for it with `id` and `receipt`."""

    id: str
    #: What the call did. After a lost response, a new job with a key can show as "kept".
    status: Literal["submitted", "kept", "replaced", "unchanged"]
    #: Comes from `set`. It selects the first run that started after that call and wasn't replaced.
    receipt: str | None
    _wait: Callable[..., R] = field(repr=False, compare=False)

    def result(self, timeout: Duration | None = None, *, on_progress: OnProgress | None = None) -> R:
        """Waits for the run, retries included. Raises JobFailed if it doesn't complete. After a TimeoutError, the job goes on."""
        return self._wait(timeout=timeout, on_progress=on_progress)


def read_outcome(get: Callable[[Call], Any], job_id: str, receipt: str | None, wait: float = 0, seen: object = None) -> Any:
    query = {"wait": f"{round(wait * 1000)}ms", "receipt": receipt, "seen": seen}
    return get(Call("GET", f"{JOBS}/{segment(job_id)}/result", query, timeout=wait + MARGIN_SECONDS, wait=wait))


def read_output(get: Callable[[Call], Any], execution_id: str | None) -> str:
    """A run that hasn't begun has no output yet, and an old one no longer."""
    try:
        parts = get(Call("GET", f"/api/v1/executions/{segment(execution_id)}/logs")) if execution_id else []
    except Rejected as error:
        if error.code not in ("not_found", "gone"):
            raise
        return ""
    return "".join(part["text"] for part in parts)


def wait_for_outcome(caller: Caller, job_id: str, receipt: str | None, timeout: Duration | None, on_progress: OnProgress | None) -> Any:
    """Keeps trying through an outage of any length, until the timeout."""
    seconds = float("inf") if timeout is None else to_timedelta(timeout, "timeout").total_seconds()
    deadline = time.monotonic() + seconds
    seen = None if on_progress is None else "0"
    turn, failures = caller.avoid_silent(), 0
    while True:
        asked_at, failure, pause = time.monotonic(), None, 0.0
        try:
            wait = max(0.001, min(WAIT_MAX_SECONDS, deadline - asked_at))
            outcome = read_outcome(lambda call: caller.once(turn, call, read_json), job_id, receipt, wait, seen)
        except PawlError as error:
            if error.code not in TRANSIENT:
                raise
            turn = caller.turn = (turn + 1) % len(caller.servers)
            asked = min(error._not_before - asked_at, WAIT_MAX_SECONDS) if len(caller.servers) == 1 else 0
            failure, pause, failures = error, max(asked, backoff(failures)), failures + 1
        else:
            if outcome["done"]:
                return outcome
            failures = 0
            if on_progress is not None and outcome.get("seen", seen) != seen:
                seen = outcome["seen"]
                if "progress" in outcome:
                    on_progress(outcome["progress"])
        if time.monotonic() >= deadline:
            raise TimeoutError(f"got no result for {job_id} within {seconds:g} seconds; the job isn't cancelled") from failure
        time.sleep(max(0, min(asked_at + pause, deadline) - time.monotonic()))


def result_of(job_id: str, outcome: Any) -> Any:
    if (status := outcome["status"]) != "completed":
        raise JobFailed(outcome.get("error") or f"{job_id} ended as {status}", job_id, status, outcome.get("execution_id"))
    if outcome.get("result_omitted"):
        raise Rejected("gone", f"{job_id} completed, but its result was omitted: {outcome['result_omitted']}")
    return outcome.get("result")
