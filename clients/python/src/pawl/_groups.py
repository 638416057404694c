"""Acts on the jobs of one `enqueue_many` call by its key."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ._client import Client
from ._errors import Rejected
from ._results import JobHandle
from ._runner import log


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
