"""Builds a job's JSON from Python values."""

from __future__ import annotations

from datetime import datetime, timedelta, timezone
from typing import Any, cast

from .types import NewJob

_TRIGGERS = ("schedule_time", "schedule", "depends_on", "alert")


def job(
    job_type: str, payload: Any = None, *, job_id: str | None = None, at: datetime | timedelta | str | None = None, **fields: Any
) -> NewJob:
    """Returns a job as the API takes it. It is due now, unless you pass `at`, `schedule`, `depends_on` or `alert`.

    `at` is a datetime with a time zone, a timedelta from now, or RFC 3339 text. `fields` are those of docs/job-fields.md;
    you can write their durations as timedelta, and None leaves a field out.
    """
    built = {name: _plain(value) for name, value in {"job_id": job_id, "job_type": job_type, **fields}.items() if value is not None}
    if at is not None and "schedule_time" in built:
        raise ValueError("pass either at or schedule_time")
    if at is None and not any(name in built for name in _TRIGGERS):
        at = timedelta()
    if at is not None:
        built["schedule_time"] = _plain(datetime.now(timezone.utc) + at if isinstance(at, timedelta) else at)
    if payload is not None:
        built["payload"] = payload
    return cast(NewJob, built)


def instant(time: datetime) -> str:
    if time.utcoffset() is None:
        raise ValueError(f"{time} has no time zone; add tzinfo, or call .astimezone() for this machine's")
    return time.astimezone(timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def duration(span: timedelta) -> str:
    return f"PT{span.total_seconds():.3f}".rstrip("0").rstrip(".") + "S"


def _plain(value: Any) -> Any:
    if isinstance(value, datetime):
        return instant(value)
    if isinstance(value, timedelta):
        return duration(value)
    if isinstance(value, dict):
        return {name: _plain(each) for name, each in value.items()}
    return [_plain(each) for each in value] if isinstance(value, (list, tuple)) else value
