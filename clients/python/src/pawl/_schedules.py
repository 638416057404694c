"""`set_schedules`, which builds each job as `set` would, and sends the whole list in one request."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, fields
from datetime import tzinfo
from typing import Any, Generic, Literal

from ._caller import UNSET, Call, json_body
from ._client import Client
from ._definition import JobDefinition, P
from ._errors import invalid
from ._ids import Key
from ._job import Duration
from ._log import log
from ._options import SCHEDULE_OPTIONS, SETTINGS, check_names, is_recurring


class Schedule(Generic[P]):
    """One recurring job of a set. `key` defaults to the set's name, so you need it only to schedule one type twice."""

    def __init__(
        self, job: JobDefinition[P, Any], payload: P = UNSET, *, key: Key = UNSET, cron: str | None = None, every: Duration | None = None,
        timezone: str | tzinfo | None = None, **settings: Any,
    ) -> None:
        check_names(settings, (*SCHEDULE_OPTIONS, *SETTINGS))
        self._job = job
        self._payload = payload
        self._options: dict[str, Any] = {"cron": cron, "every": every, "timezone": timezone, **settings}
        if not is_recurring(self._options):
            raise invalid("cron", "a schedule needs cron or every, or else rrule, when or any_of")
        if key is not UNSET:
            self._options["key"] = key


@dataclass(frozen=True)
class ScheduleChanges:
    """What `set_schedules` did. "outdated" means that the set has a higher `version`, and was left as it is. The lists have job ids."""

    status: Literal["changed", "unchanged", "outdated"]
    version: int
    created: list[str]
    updated: list[str]
    removed: list[str]


def build_schedules(name: str, schedules: Iterable[Schedule[Any]], build: Callable[..., dict[str, Any]]) -> list[dict[str, Any]]:
    jobs: dict[str, dict[str, Any]] = {}
    for at, schedule in enumerate(schedules):
        if not isinstance(schedule, Schedule):
            raise invalid(f"schedules.{at}", f"must be like pawl.Schedule(job, cron=...); got {schedule!r}")
        job = build(schedule._job, schedule._payload, {"key": name, **schedule._options})
        if jobs.setdefault(job["job_id"], job) is not job:
            raise invalid(f"schedules.{at}.key", "an earlier schedule has this type and key; give each a key of its own")
    return list(jobs.values())


def send_schedules(client: Client, body: dict[str, Any]) -> ScheduleChanges:
    call = Call("POST", "/api/v1/schedule-sets", body=json_body(body))
    reply = client._caller.json(call)
    changes = ScheduleChanges(**{field.name: reply[field.name] for field in fields(ScheduleChanges)})
    if changes.status == "outdated":
        log.warning(
            "the schedules %r weren't changed, because their version is %d, above %d. After a rollback, run `%s`, and restart",
            body["name"], changes.version, body["version"], f"pawl schedule reset {body['name']} --namespace {body['namespace']}",
        )
    return changes
