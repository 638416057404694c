"""Limits and pauses the queues of the application's namespace. It acts as their owner even with an admin's token."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any

from ._caller import UNSET
from ._errors import Rejected, invalid
from ._job import to_timedelta
from ._job_set import Connection, JobSet
from ._options import queue_in


@dataclass(frozen=True)
class QueuePause:
    """Who paused a queue, and why."""

    by: str
    reason: str
    is_by_operator: bool


@dataclass(frozen=True)
class QueueSnapshot:
    """The limits in effect: yours, or an operator's if those are stricter."""

    concurrency: int | None = None
    rate: str | None = None
    burst: int = 0
    fair: bool = False
    paused: QueuePause | None = None


class QueueHandle:
    """What `Pawl.queue` returns. Changing a queue needs the permission queues:write."""

    def __init__(self, pawl: Connection, name: str) -> None:
        if not isinstance(name, str) or not name:
            raise invalid("name", 'must be the name of a queue, like "shop:mail"')
        self._pawl = pawl
        self._routes = pawl.client.queues
        self._given_name = name
        self._namespace = pawl._own_namespace

    @property
    def _name(self) -> str:
        name: str = queue_in(self._namespace, self._given_name)
        return name

    def set(
        self, *, concurrency: int | None = UNSET, rate: str | None = UNSET, burst: int | None = UNSET, fair: bool = UNSET,
    ) -> QueueSnapshot:
        """Changes your limits for the queue. What you leave out stays as it is, and None removes a limit. An operator's apply too."""
        _check_count(concurrency, "concurrency", 1)
        _check_count(burst, "burst", 0)
        fields = {"max_concurrent": concurrency, "rate_limit": _rate_limit(rate, burst), "fair": fair}
        body: Any = {name: value for name, value in fields.items() if value is not UNSET}
        return _snapshot(self._routes.set(self._name, body, namespace=self._namespace()))

    def pause(self, *, reason: str = "") -> None:
        """Keeps runs from starting until you resume the queue. Attempts in progress continue."""
        self._routes.pause(self._name, reason=reason, namespace=self._namespace())

    def resume(self) -> None:
        """Ends your pause. Raises with the code "forbidden" while an operator has paused the queue."""
        self._routes.resume(self._name, namespace=self._namespace())

    def status(self) -> QueueSnapshot:
        """Returns the queue's limits and pause."""
        try:
            return _snapshot(self._routes.get(self._name))
        except Rejected as error:
            # A queue exists only while it has jobs or settings.
            if error.code != "not_found" or self._name.partition(":")[0] != self._namespace():
                raise
            return QueueSnapshot()

    def jobs(self) -> JobSet[Any]:
        """Your namespace's jobs in the queue, to count, list or change them."""
        return JobSet(self._pawl, queue=self._given_name)


def _check_count(value: Any, field: str, least: int) -> None:
    if value is not UNSET and value is not None and (not isinstance(value, int) or value < least):
        raise invalid(field, f"must be a whole number of at least {least}, or None")


def _rate_limit(rate: str | None, burst: int | None) -> Any:
    more = {} if burst is UNSET else {"burst": burst}
    if rate is UNSET:
        return more or UNSET
    if rate is None:
        return None
    found = re.fullmatch("([0-9]+)/([0-9]+)?([smhd])", rate) if isinstance(rate, str) else None
    if found is None:
        raise invalid("rate", 'must be a number of starts per period, like "100/1m"')
    return {"count": int(found[1]), "per": f"{found[2] or 1}{found[3]}", **more}


def _snapshot(queue: Any) -> QueueSnapshot:
    rate, paused = queue["rate_limit"], queue["paused"]
    is_by_operator = queue.get("operator", queue)["paused"] is not None
    return QueueSnapshot(
        queue["max_concurrent"],
        rate and f"{rate['count']}/{_period(to_timedelta(rate['per'], 'rate').total_seconds())}",
        rate["burst"] if rate else 0,
        queue.get("fair", False),
        paused and QueuePause(paused["by"], paused["reason"], is_by_operator),
    )


def _period(seconds: float) -> str:
    unit, size = next(((unit, size) for unit, size in (("d", 86_400), ("h", 3_600), ("m", 60)) if seconds % size == 0), ("s", 1))
    return f"{seconds / size:.10g}{unit}"
