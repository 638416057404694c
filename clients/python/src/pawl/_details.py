"""One view of a job, as `status` and `list` give it with `details=True`."""

from __future__ import annotations

from dataclasses import dataclass, fields
from datetime import datetime
from typing import Any, Generic, Literal, TypeVar

from ._errors import invalid

P = TypeVar("P")


@dataclass(frozen=True)
class CurrentStep:
    name: str
    started_at: datetime


@dataclass(frozen=True)
class DeadLetterDetails:
    error: str
    failed_at: datetime
    #: The job was set again or changed since, so its payload may not be the one that failed.
    superseded: bool


@dataclass(frozen=True)
class HookDetails:
    """A hook is a job of its own."""

    name: Literal["on_failure", "on_cancel"]
    id: str
    status: str
    error: str | None = None
    waiting_for: str | None = None


@dataclass(frozen=True)
class JobDetails(Generic[P]):
    """A job and its current run. Of a recurring job, that is the newest run. A job that was set again has none until it is due."""

    status: str
    payload: P
    created_at: datetime
    #: How often the run's handler has started, which includes waking from a sleep. None if unknown, as after a restore.
    attempts: int | None
    due_at: datetime | None = None
    #: When the running or last attempt began. None between attempts.
    started_at: datetime | None = None
    finished_at: datetime | None = None
    #: The next attempt, the end of a sleep, or else the next scheduled time.
    next_run_at: datetime | None = None
    progress: Any = None
    #: The oldest step in flight, once it has run for a second.
    current_step: CurrentStep | None = None
    #: What holds the job back, in words.
    waiting_for: str | None = None
    #: How the run really ended. It is "completed" for a job that was cancelled too late.
    outcome: str | None = None
    result: Any = None
    result_omitted: str | None = None
    #: Why the run didn't complete, or why its last attempt failed.
    error: str | None = None
    dead_letter: DeadLetterDetails | None = None
    #: The hook that holds this job back, or else that of its run or dead letter.
    hook: HookDetails | None = None
    #: The workflow that called this job, or the job whose hook it is.
    parent_id: str | None = None
    #: The job has changed or run again since this run. If the run has ended, `payload` is None.
    superseded: bool = False
    #: When the run's first step or wait began, if that was in an earlier attempt. A workflow's duration counts from here.
    first_started_at: datetime | None = None


NESTED = {"current_step": CurrentStep, "dead_letter": DeadLetterDetails, "hook": HookDetails}
HOOK_NAMES = {"onFailure": "on_failure", "onCancel": "on_cancel"}


def check_details(details: object) -> None:
    if details is not None and not isinstance(details, bool):
        raise invalid("details", "must be True or False")


def details_from(sent: dict[str, Any], kind: Any = JobDetails) -> Any:
    if kind is HookDetails:
        sent = {**sent, "name": HOOK_NAMES.get(sent["name"], sent["name"])}
    return kind(**{field.name: _value(field.name, sent.get(field.name)) for field in fields(kind)})


def _value(name: str, sent: Any) -> Any:
    if name == "superseded":
        return bool(sent)
    if sent is not None and name.endswith("_at"):
        return datetime.fromisoformat(sent.replace("Z", "+00:00"))
    return details_from(sent, NESTED[name]) if sent is not None and name in NESTED else sent
