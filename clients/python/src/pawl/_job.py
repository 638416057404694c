"""Builds a job's JSON from Python values."""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import datetime, timedelta, timezone
from typing import Any, Union, cast
from uuid import UUID

from ._delays import counted_from
from ._errors import invalid
from .types import NewJob

#: A timedelta, a number of seconds, or text like "1h30m".
Duration = Union[timedelta, float, str]

_TRIGGERS = ("schedule_time", "schedule", "depends_on", "alert")
_DURATIONS = (
    "timeout", "heartbeat_timeout", "keep_output", "retry.initial_delay", "retry.max_delay", "misfire.within", "schedule.every",
    "keep.completed", "keep.failed",
)
_UNITS = {
    "ms|msecs?|milliseconds?": 0.001, "s|secs?|seconds?": 1, "m|mins?|minutes?": 60, "h|hrs?|hours?": 3600, "d|days?": 86_400,
    "w|weeks?": 604_800,
}


def job(
    job_type: str, payload: Any = None, *, job_id: str | UUID | None = None, at: datetime | timedelta | str | None = None, **fields: Any
) -> NewJob:
    """Returns a job as the API takes it. It is due now, unless you pass `at`, `schedule`, `depends_on` or `alert`.

    `at` is a datetime with a time zone, a timedelta from now, or RFC 3339 text. `fields` are those of docs/job-fields.md;
    you can write their durations as timedelta or seconds, and None leaves a field out.
    """
    built = plain_fields({"job_id": job_id, "job_type": job_type, **fields})
    if at is not None and "schedule_time" in built:
        raise ValueError("pass either at or schedule_time")
    if at is None and not has_trigger(built):
        at = timedelta()
    if at is not None:
        built["schedule_time"] = delayed(datetime.now(timezone.utc), at) if isinstance(at, timedelta) else _plain(at)
    if payload is not None:
        built["payload"] = payload
    return cast(NewJob, built)


def plain_fields(fields: Mapping[str, Any]) -> dict[str, Any]:
    return {name: _plain(value, name) for name, value in fields.items() if value is not None}


def has_trigger(fields: Mapping[str, Any]) -> bool:
    return any(fields.get(name) is not None for name in _TRIGGERS)


def with_time(fields: Mapping[str, Any]) -> dict[str, Any]:
    return dict(fields) if has_trigger(fields) else {**fields, "schedule_time": delayed(datetime.now(timezone.utc), timedelta())}


def to_timedelta(given: Duration, field: str) -> timedelta:
    try:
        if isinstance(given, bool):
            raise TypeError(given)
        return given if isinstance(given, timedelta) else timedelta(seconds=_seconds(given) if isinstance(given, str) else given)
    except (TypeError, ValueError, OverflowError):
        raise invalid(field, f'must be a timedelta, a number of seconds, or text like "1h30m"; got {given!r}') from None


def _seconds(text: str) -> float:
    # In ISO 8601, an M before the T means months, which have no fixed length.
    if re.fullmatch(r"P(\d+[WD])*(T[\d.HMS]+)?", text):
        text = text[1:].replace("T", "").lower()
    if not re.fullmatch(rf"(\d+(\.\d+)? ?({'|'.join(_UNITS)}) ?)+", text):
        raise ValueError(text)
    return sum(float(count) * size for unit, size in _UNITS.items() for count in re.findall(rf"([\d.]+) ?(?:{unit})(?![a-z])", text))


def instant(time: datetime) -> str:
    if time.utcoffset() is None:
        raise ValueError(f"{time} has no time zone; add tzinfo, or call .astimezone() for this machine's")
    return time.astimezone(timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def delayed(now: datetime, delay: timedelta) -> str:
    return counted_from(now, instant(now + delay))


def duration(span: timedelta) -> str:
    return f"PT{span.total_seconds():.3f}".rstrip("0").rstrip(".") + "S"


def _plain(value: Any, path: str = "") -> Any:
    if path in _DURATIONS and type(value) in (int, float):
        return duration(to_timedelta(value, path))
    if isinstance(value, UUID):
        return str(value)
    if isinstance(value, datetime):
        return instant(value)
    if isinstance(value, timedelta):
        return duration(value)
    if isinstance(value, dict):
        return {name: _plain(each, f"{path}.{name}") for name, each in value.items()}
    return [_plain(each) for each in value] if isinstance(value, (list, tuple)) else value
