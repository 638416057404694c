"""The items of `enqueue_many`, and what acts on the jobs of one such call by its key."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import datetime, tzinfo
from typing import Any, Generic, TypeVar

from ._caller import UNSET
from ._client import Client
from ._errors import Rejected, invalid
from ._ids import Key, key_text
from ._job import Duration
from ._log import log
from ._options import time_fields
from ._results import JobHandle

#: The longest ids still fit into a query.
_IDS_PER_READ = 50
_FAILED = ("failed", "unknown")
_FINISHED = (*_FAILED, "completed", "cancelled", "missed", "skipped")

P = TypeVar("P")


class JobItem(Generic[P]):
    """One payload of `enqueue_many` with its own key, time or labels. The key is one like that of `enqueue`, and the labels are added."""

    __slots__ = ("payload", "key", "_time", "_labels")

    def __init__(
        self, payload: P, *, key: Key = UNSET, in_: Duration | None = None, at: datetime | str = UNSET, timezone: str | tzinfo | None = None,
        labels: Mapping[str, str] | None = None,
    ) -> None:
        if labels is not None and not isinstance(labels, Mapping):
            raise invalid("labels", 'must be a dict, like {"user": "42"}')
        self.payload = payload
        self.key = key if key is UNSET else key_text(key)
        self._time = in_, at, timezone
        self._labels = labels

    def _fields(self, common: Mapping[str, Any], labels: Mapping[str, str], now: datetime) -> dict[str, Any]:
        """`common` has the list's time. Its `at` or `timezone` may be incomplete without an item's."""
        in_, at, zone = self._time
        own: dict[str, Any] = {"in_": in_} if at is UNSET else {"in_": in_, "at": at}
        time = common if in_ is None and at is UNSET else own
        fields = time_fields({**time, "timezone": common.get("timezone") if zone is None and in_ is None else zone}, now)
        return fields if self._labels is None else {**fields, "labels": {**labels, **self._labels}}


@dataclass(frozen=True)
class GroupMember:
    """An item of a group, or its summary."""

    id: str
    status: str
    error: str | None = None


@dataclass(frozen=True)
class GroupSnapshot:
    """A group's current state. `counts` has the number of items with each status."""

    counts: dict[str, int]
    items: list[GroupMember]
    summary: GroupMember | None


class GroupHandle:
    """What `Pawl.group` returns."""

    def __init__(self, client: Client, send: Callable[..., Any], handle: Callable[[str], JobHandle[Any]]) -> None:
        self._routes = client.job_groups
        self._send = send
        self._handle = handle

    def status(self) -> GroupSnapshot:
        """Returns the status of the items and the summary. Raises with the code "not_found" if there is no such group."""
        found = self._send(self._routes.get)
        return GroupSnapshot(found["counts"], [_member(item) for item in found["items"]], found["summary"] and _member(found["summary"]))

    def cancel(self, *, running: bool = False) -> int:
        """Cancels the unfinished items and summary, and returns how many. Running attempts go on to their end, unless `running`."""
        try:
            return int(self._send(self._routes.cancel, running="cancel" if running else "leave")["cancelled"])
        except Rejected as error:
            if error.code != "not_found":
                raise
            return 0

    def summarize(self) -> JobHandle[Any]:
        """Runs the summary again with the items' newest outcomes, once they have all finished."""
        reply = self._send(self._routes.summarize)
        if "warning" in reply:
            log.warning("%s", reply["warning"])
        return self._handle(reply["job_id"])


def _member(job: Any) -> GroupMember:
    return GroupMember(job["job_id"], job["status"], job.get("error"))


def ids_to_run_again(client: Client, ids: list[str]) -> set[str]:
    """What a call has to run again of a list that is unique only while it is unfinished: all of it, if it has finished.

    A list that runs again begins with its first item, so whatever ended before that item's time was left over by a call that broke off.
    """
    found: list[Any] = []
    for start in range(0, len(ids), _IDS_PER_READ):
        found += client.jobs.list(job_ids=",".join(ids[start : start + _IDS_PER_READ]))
        if not found:
            break
    finished = [job for job in found if _has_finished(client, job)]
    if len(finished) < len(found):
        began = next((job["schedule_time"] for job in found if job["job_id"] == ids[0]), None)
        finished = [job for job in finished if began and job["end_time"] and _time(job["end_time"]) < _time(began)]
    return {job["job_id"] for job in finished}


def _has_finished(client: Client, job: Any) -> bool:
    """As for a single job, a dead letter with stored steps is unfinished."""
    if job["status"] not in _FAILED:
        return job["status"] in _FINISHED
    letter = next(iter(client.dead_letters.list(prefix=job["job_id"], limit=1)), None)
    return letter is None or letter["job_id"] != job["job_id"] or "steps" not in letter


def _time(text: str) -> datetime:
    return datetime.fromisoformat(text.replace("Z", "+00:00"))
