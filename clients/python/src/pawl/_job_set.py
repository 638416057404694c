"""Counts, lists and changes the jobs of a type or queue in the connection's namespace."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import islice
from typing import Any, Generic, Literal, Protocol, TypeVar, Union

from ._caller import UNSET, Call
from ._client import Client
from ._definition import JobDefinition
from ._details import JobDetails, check_details, details_from
from ._errors import OutcomeUnknown, PawlError, Rejected, invalid
from ._ids import key_in
from ._log import log
from ._options import queue_in
from ._values import Mismatch, decode

P = TypeVar("P")
UnfinishedStatus = Literal["scheduled", "waiting", "running", "retrying", "sleeping", "paused"]
JobSetStatus = Union[UnfinishedStatus, Literal["failed", "completed", "cancelled"]]

UNFINISHED = ("scheduled", "waiting", "running", "retrying", "sleeping", "paused")
COUNTED = (*UNFINISHED, "failed")
SORTS = {None: None, "newest": "-time", "oldest": "time"}
LETTER_CURSOR = "t:"
PAGE_JOBS = 100
REFUSALS = ("not_found", "conflict", "superseded", "gone", "unprocessable")
# This many of the longest ids fit in a URL.
IDS_PER_REQUEST = 20
POLL_SECONDS = 0.05
IDLE_POLL_SECONDS = 0.5


@dataclass(frozen=True)
class JobSetCounts:
    """How many jobs are in each state. `waiting` ones are due but haven't started, and `failed` counts dead letters."""

    scheduled: int
    waiting: int
    running: int
    retrying: int
    sleeping: int
    paused: int
    failed: int
    #: With `completed=True`.
    completed: int | None = None
    #: With `status="cancelled"`.
    cancelled: int | None = None


@dataclass(frozen=True)
class JobSetEntry(Generic[P]):
    """A job, as `list` yields it."""

    id: str
    type: str
    #: None if the job has none, is part of a list or group, or has an id that was shortened to 128 characters.
    key: str | None
    status: JobSetStatus
    #: Plain JSON if it doesn't fit the definition's type, as after a change to your code.
    payload: P
    #: Why its last attempt failed.
    error: str | None
    labels: dict[str, str]
    #: With `details=True`.
    details: JobDetails[P] | None = None
    #: With `order`. Pass it as `after` to continue behind this job, from any process.
    cursor: str | None = None


@dataclass(frozen=True)
class JobSetRefusal:
    id: str
    code: str
    message: str


@dataclass(frozen=True)
class ReleasedSummaries:
    """`ids` has the first ten."""

    count: int
    ids: list[str]


@dataclass(frozen=True)
class JobSetChange:
    """What a bulk call did. `refusals` has the first ten of the selected jobs that it couldn't change."""

    changed: int
    refused: int
    refusals: list[JobSetRefusal]
    #: The first ten changes that may repeat or undo work, by job id. They are also logged.
    warnings: dict[str, str] = field(default_factory=dict)
    #: The summaries that run because the call cancelled their last items.
    released_summaries: ReleasedSummaries = field(default_factory=lambda: ReleasedSummaries(0, []))
    #: How many more it cancelled during an attempt that still runs. They aren't retried, and count as completed if that completes.
    left_running: int = 0


class Connection(Protocol):
    """What a set needs of `Pawl`, which imports this module."""

    client: Client

    def _own_namespace(self) -> str: ...
    def _pause(self, seconds: float) -> None: ...


class JobSet(Generic[P]):
    """What `Pawl.jobs` returns. A change goes through the jobs that exist when it begins, and goes on even if your process exits.

    With `dry_run`, a change only counts the selected jobs in `changed`. The real call can still refuse some of them.
    """

    def __init__(self, pawl: Connection, job: JobDefinition[P, Any] | None = None, *, queue: str | None = None) -> None:
        self._pawl = pawl
        self._job = job
        self._queue = queue

    def counts(
        self, *, status: JobSetStatus = UNSET, labels: Mapping[str, str] = UNSET, error: str = UNSET, id: str = UNSET, completed: bool = False
    ) -> JobSetCounts:
        """Exact. `completed` adds the completed jobs that haven't expired. With a `status`, the other counts are 0.

        The first count of a label reads all its jobs, and later ones are cheap enough to call every second.
        """
        given = _list_filter(status, labels, error, id)
        wanted = dict.fromkeys([*(COUNTED if status is UNSET else [status]), *(["completed"] if completed else [])])
        count: dict[str, Any] = {}
        if id is not UNSET:
            count = {name: sum(1 for _ in self._entries({**given, "status": name}, {"limit": PAGE_JOBS}, None, False)) for name in wanted}
        query = {**self._scope(), "status": ",".join(wanted), "labels": _labels_text(given), "error": given.get("error")}
        while id is UNSET and not count.get("complete"):
            count = self._pawl.client._caller.json(Call("GET", "/api/v1/counts/statuses", {**query, "cursor": count.get("cursor")}))
        return JobSetCounts(**{**dict.fromkeys(COUNTED, 0), **{name: count[name] for name in wanted}})

    def list(
        self, *, status: JobSetStatus = UNSET, labels: Mapping[str, str] = UNSET, error: str = UNSET, id: str = UNSET,
        details: bool = False, order: Literal["newest", "oldest"] | None = None, limit: int | None = None, after: str | None = None,
    ) -> Iterator[JobSetEntry[P]]:
        """Fetches pages as you iterate. Without a status, it yields the unfinished jobs, and then the dead letters.

        With `order`, finished jobs go by when they finished, dead letters by when they failed, and others by when they were created.
        `after` is the `cursor` of the previous page's last job.
        """
        check_details(details)
        _check_paging(order, limit, after, id)
        paging = {"sort": SORTS[order] if id is UNSET else None, "limit": min(limit or PAGE_JOBS, PAGE_JOBS)}
        return islice(self._entries(_list_filter(status, labels, error, id), paging, after, details), limit)

    def pause(self, *, labels: Mapping[str, str] = UNSET, dry_run: bool = False) -> JobSetChange:
        """Keeps the jobs from starting until you resume them. Runs that have begun continue, retries included. Later jobs aren't paused."""
        return self._operate("pause", _filter(UNSET, (), labels), dry_run)

    def resume(self, *, labels: Mapping[str, str] = UNSET, dry_run: bool = False) -> JobSetChange:
        """Lets paused jobs start again, also those that an operator has paused."""
        return self._operate("resume", _filter(UNSET, (), labels), dry_run)

    def redrive(
        self, *, status: Literal["failed"] = "failed", labels: Mapping[str, str] = UNSET, error: str = UNSET,
        steps: Literal["resume", "fresh"] | None = None, id: str = UNSET, force: bool = False, retry: Sequence[str] | None = None,
        dry_run: bool = False,
    ) -> JobSetChange:
        """Continues dead letters, with their keys, steps and checkpoints. With `steps="fresh"`, they start over.

        `force` includes jobs whose work may have been undone. With `id`, `retry` resumes and runs these failed steps or children again.
        """
        select = _filter(status, ("failed",), labels, error, id)
        if id is not UNSET:
            choice = _without_none({"steps": steps, "force": force or None, "retry": retry})
            return self._decide(select, dry_run, lambda: self._pawl.client.dead_letters.redrive(id, **choice))
        if retry is not None:
            raise invalid("retry", "needs the id of one job")
        return self._operate("redrive", {**select, "status": None}, dry_run, steps=steps, force=force or None)

    def wake(
        self, *, status: Literal["retrying", "sleeping", "scheduled"] = "retrying", labels: Mapping[str, str] = UNSET, dry_run: bool = False
    ) -> JobSetChange:
        """Ends the backoffs of retrying jobs, without adding a run. To end sleeps or delays instead, pass their status."""
        return self._operate("wake", _filter(status, ("retrying", "sleeping", "scheduled"), labels), dry_run)

    def cancel(
        self, *, status: UnfinishedStatus = UNSET, labels: Mapping[str, str] = UNSET, running: bool = False, final: bool = False,
        dry_run: bool = False,
    ) -> JobSetChange:
        """Cancels unfinished jobs, but no alerts, and with a `status` no recurring jobs. Running attempts go on, unless `running`.

        `final` keeps the keys taken. Without a `status`, it also cancels the jobs that have failed, and a workflow runs its `on_cancel`.
        """
        select = _filter(status, UNFINISHED, labels)
        select["counted_as"] = select.pop("status", None)
        if select["counted_as"] is not None:
            select["recurring"] = False
        if running:
            select["deleted"] = True
        return self._operate("cancel", select, dry_run, running="cancel" if running else "leave", final=final or None)

    def set_aside(
        self, *, status: Literal["failed"] = "failed", labels: Mapping[str, str] = UNSET, error: str = UNSET, reason: str | None = None,
        id: str = UNSET, dry_run: bool = False,
    ) -> JobSetChange:
        """Takes dead letters off the list, without running them. The `reason` is stored with each run."""
        select = _filter(status, ("failed",), labels, error, id)
        if id is not UNSET:
            return self._decide(select, dry_run, lambda: self._pawl.client.dead_letters.put_aside(id, reason=reason))
        return self._operate("put_aside", {**select, "status": None}, dry_run, reason=reason)

    def _decide(self, select: Mapping[str, Any], dry_run: bool, send: Callable[[], Any]) -> JobSetChange:
        """Changes one dead letter, and reports it as a bulk operation would."""
        if next(self.list(**select), None) is None:
            return JobSetChange(0, 0, [])
        if dry_run:
            return JobSetChange(1, 0, [])
        try:
            warning = send().get("warning")
        except Rejected as error:
            if error.code not in REFUSALS:
                raise
            return JobSetChange(0, 1, [JobSetRefusal(select["id"], error.code, error.message)])
        return _logged(JobSetChange(1, 0, [], {select["id"]: warning} if warning else {}))

    def _scope(self) -> dict[str, Any]:
        namespace = self._pawl._own_namespace
        return {"namespace": namespace(), "job_type": self._job and self._job.type, "queue": queue_in(namespace, self._queue)}

    def _read(self, route: str, **query: Any) -> Iterator[Any]:
        yield from self._pawl.client._caller.pages(Call("GET", f"/api/v1/{route}", {**self._scope(), **query}))

    def _entries(self, given: Mapping[str, Any], paging: Mapping[str, Any], after: str | None, details: bool) -> Iterator[JobSetEntry[P]]:
        status, id = given.get("status"), given.get("id")
        paging = {**paging, "labels": _labels_text(given)}
        content = {"payload": True, "details": details or None}
        if status != "failed" and not (status is None and after and after.startswith(LETTER_CURSOR)):
            which = {"status": status} if status in ("completed", "cancelled") else {"counted_as": status or ",".join(UNFINISHED)}
            for job in self._read("jobs", **which, **paging, **content, job_ids=id, cursor=after):
                yield self._entry(job, status or job["counted_as"], job)
            after = None
        if status not in ("failed", None):
            return
        letters = self._read("dead-letters", **paging, error=given.get("error"), prefix=id, cursor=after)
        if id is not None:
            # An id sorts before all others that begin with it.
            letters = (letter for letter in islice(letters, 1) if letter["job_id"] == id)
        while by_id := {letter["job_id"]: letter for letter in islice(letters, min(paging["limit"], IDS_PER_REQUEST))}:
            # A dead letter keeps the type that failed, and its job may have another by now.
            for job in self._read("jobs", job_ids=",".join(by_id), job_type=None, **content):
                yield self._entry(job, "failed", by_id[job["job_id"]])

    def _payload(self, holder: Any) -> Any:
        payload = holder.get("payload")
        try:
            return payload if self._job is None else decode(self._job._kinds[0], payload, "payload")
        except Mismatch:
            # Such a job may have failed for that very reason, so it must still be listed.
            return payload

    def _entry(self, job: Any, status: Any, listed: Any) -> JobSetEntry[P]:
        key = key_in(job["job_id"], job["namespace"], job["job_type"])
        details = details_from({**job["details"], "payload": self._payload(job["details"])}) if "details" in job else None
        return JobSetEntry(
            job["job_id"], job["job_type"], key, status, self._payload(job), listed["error"], job["labels"], details, listed.get("cursor")
        )

    def _operate(self, action: str, select: Mapping[str, Any], dry_run: bool, **options: Any) -> JobSetChange:
        client = self._pawl.client
        options["dry_run"] = bool(dry_run) or None
        body = {"action": action, "select": _without_none({**self._scope(), **select}), **_without_none(options)}
        operation = client.request("POST", "/api/v1/operations", body)
        stalls = 0
        while operation["status"] == "running":
            self._pawl._pause(POLL_SECONDS if stalls < 10 else IDLE_POLL_SECONDS)
            before = operation["left"], operation["done"]
            try:
                operation = client.operations.get(operation["operation_id"])
            except PawlError as error:
                # The operation has begun, so a failure to follow it says nothing about what it changed.
                raise OutcomeUnknown(error.code, error.message)._because(error.reason) from error
            stalls = stalls + 1 if before == (operation["left"], operation["done"]) else 0
        if operation["status"] != "done":
            stopped = f"operation {operation['operation_id']} was stopped after it had changed {operation['done']} jobs"
            raise OutcomeUnknown("conflict", f"{stopped}: {operation['reason']}")
        refusals = [JobSetRefusal(each["job_id"], each["code"], each["message"]) for each in operation["refusals"]]
        warnings = {each["job_id"]: each["message"] for each in operation.get("warnings", [])}
        released = operation.get("released_summaries", {"count": 0, "job_ids": []})
        summaries = ReleasedSummaries(released["count"], released["job_ids"])
        return _logged(JobSetChange(operation["done"], operation["refused"], refusals, warnings, summaries, operation.get("left_running", 0)))


def _logged(change: JobSetChange) -> JobSetChange:
    for message in change.warnings.values():
        log.warning("%s", message)
    return change


def _filter(status: Any, statuses: tuple[str, ...], labels: Any, error: Any = UNSET, id: Any = UNSET) -> dict[str, Any]:
    """A filter that is None by mistake is refused, because the call would otherwise select every job."""
    if status is not UNSET and status not in statuses:
        raise invalid("status", f"must be {' or '.join(statuses)}")
    for name, text in ("error", error), ("id", id):
        if text is not UNSET and not (isinstance(text, str) and text):
            raise invalid(name, "must be a text")
    if labels is not UNSET and not (isinstance(labels, Mapping) and all(isinstance(value, str) for value in labels.values())):
        raise invalid("labels", "must be a dict whose values are texts")
    given = {"status": status, "labels": labels if labels is UNSET else dict(labels), "error": error, "id": id}
    return {name: value for name, value in given.items() if value is not UNSET}


def _list_filter(status: Any, labels: Any, error: Any, id: Any) -> dict[str, Any]:
    given = _filter(status, (*COUNTED, "completed", "cancelled"), labels, error, id)
    if "error" in given and status != "failed":
        raise invalid("error", 'only applies with status="failed"')
    return given


def _labels_text(given: Mapping[str, Any]) -> str | None:
    return ",".join(re.sub(r"[,\\]", r"\\\g<0>", f"{name}={value}") for name, value in given.get("labels", {}).items()) or None


def _check_paging(order: Any, limit: Any, after: Any, id: Any) -> None:
    if order not in tuple(SORTS):
        raise invalid("order", 'must be "newest" or "oldest"')
    if limit is not None and (type(limit) is not int or limit < 1):
        raise invalid("limit", "must be a whole number from 1")
    if after is not None and not (isinstance(after, str) and after.startswith(("s:", LETTER_CURSOR))):
        raise invalid("after", "must be the `cursor` of a listed job")
    if after is not None and (order is None or id is not UNSET):
        raise invalid("after", "needs an `order`, and no `id`")


def _without_none(values: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in values.items() if value is not None}
