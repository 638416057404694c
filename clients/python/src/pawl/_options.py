"""Turns the library's options into the API's job fields."""

from __future__ import annotations

import importlib
import math
import re
import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from difflib import get_close_matches
from typing import Any

from ._errors import Rejected, invalid
from ._ids import concurrency_key_text
from ._job import Duration, delayed, duration, instant, to_timedelta

SETTINGS = (
    "retry", "timeout", "heartbeat_timeout", "priority", "queue", "concurrency_key", "max_concurrent", "delivery", "overlap", "misfire",
    "tags", "labels", "description", "owner", "rate", "burst", "keep", "expires",
)
RECURRING = ("cron", "every", "rrule", "when", "any_of")
_TIMES = ("in_", "at", *RECURRING)
_DETAILS = ("timezone", "anchor", "dst", "before", "after_end", "start_at", "end_at", "jitter", "max_executions", "calendar")
# test/library/schedule-fields.test.ts holds these against the API's.
SCHEDULE_OPTIONS = (*RECURRING, *_DETAILS)
ONE_OFF_OPTIONS = ("key", "in_", "at", "timezone", "traceparent", *SETTINGS)
ENQUEUE_OPTIONS = ("key", "in_", "at", *SCHEDULE_OPTIONS, "traceparent", *SETTINGS)
_RETRY_OPTIONS = ("attempts", "delay", "max_delay", "backoff", "multiplier", "jitter", "invalid")
_KEEP_OPTIONS = ("completed", "failed")
_KEEP_MIN = timedelta(seconds=1)
_DEFAULT_MAX_DELAY_SECONDS = 300
_API_NAMES = {"attempts": "max_attempts", "delay": "initial_delay"}
_DURATIONS = ("timeout", "heartbeat_timeout", "delay", "max_delay", "expires")
# Our names for the options that people know from other libraries.
_SYNONYMS = {"delay": "in_", "countdown": "in_", "eta": "at", "job_id": "key", "attempts": "retry", "max_retries": "retry"}
_TRACEPARENT = re.compile("00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}")


def check_names(options: Mapping[str, Any], names: Sequence[str]) -> None:
    for name in options:
        if name not in names:
            meant = get_close_matches(_SYNONYMS.get(name, name), names, 1)
            raise invalid(name, "unknown option; " + (f"did you mean {meant[0]}?" if meant else f"the options are {', '.join(names)}"))


def is_unique(given: object) -> bool:
    """Whether a job's key is taken only while the job is unfinished."""
    if given not in (None, "unfinished"):
        raise invalid("unique", f'must be "unfinished"; got {given!r}')
    return given is not None


def iso_duration(given: Duration | None, field: str) -> str | None:
    return None if given is None else duration(to_timedelta(given, field))


def _pick(options: Mapping[str, Any], names: Sequence[str]) -> dict[str, Any]:
    given = {name: options[name] for name in names if options.get(name) is not None}
    return {_API_NAMES.get(name, name): iso_duration(value, name) if name in _DURATIONS else value for name, value in given.items()}


def setting_fields(options: Mapping[str, Any], allowed: Sequence[str] = SETTINGS) -> dict[str, Any]:
    check_names(options, allowed)
    if functions := [name for name in SETTINGS if callable(options.get(name))]:
        raise invalid(functions[0], "must be a plain value, not a function; if it depends on the payload, pass it with each call")
    fields = _pick(options, SETTINGS)
    for name, example in ("retry", '{"attempts": 10}'), ("labels", '{"team": "shop"}'), ("keep", '{"completed": "1h"}'):
        if not isinstance(fields.get(name, {}), Mapping):
            raise invalid(name, f"must be a dict, like {example}")
    if "retry" in fields:
        check_names(fields["retry"], _RETRY_OPTIONS)
        fields["retry"] = _pick(fields["retry"], _RETRY_OPTIONS)
        if not isinstance(fields["retry"].get("invalid", False), bool):
            raise invalid("retry.invalid", "must be True or False")
    if "keep" in fields:
        check_names(fields["keep"], _KEEP_OPTIONS)
        fields["keep"] = {name: _keep_duration(given, name) for name, given in fields["keep"].items() if given is not None}
    if "concurrency_key" in fields:
        fields["concurrency_key"] = concurrency_key_text(fields["concurrency_key"])
    if "misfire" in fields:
        fields["misfire"] = {"policy": fields["misfire"]}
    if "tags" in fields:
        fields["placement"] = {"tags": fields.pop("tags")}
    return fields


def _keep_duration(given: Duration, field: str) -> str:
    span = to_timedelta(given, field)
    return duration(_KEEP_MIN if timedelta(0) <= span < _KEEP_MIN else span)


def queue_in(namespace: Callable[[], str], name: Any) -> Any:
    """A name like ":mail" stands for that queue of the namespace."""
    return namespace() + name if isinstance(name, str) and name.startswith(":") else name


def merge(defaults: Mapping[str, Any], own: Mapping[str, Any]) -> dict[str, Any]:
    return {**defaults, **own, **{name: {**defaults.get(name, {}), **own[name]} for name in ("retry", "labels", "keep") if name in own}}


def default_cap_seconds(retry: Mapping[str, Any]) -> float | None:
    """The default of max_delay, if it cuts one of this policy's delays."""
    if "max_delay" in retry or retry.get("backoff") == "fixed":
        return None
    # The cluster explains what is wrong with an invalid policy.
    with suppress(TypeError, ValueError, ArithmeticError, Rejected):
        first = to_timedelta(retry.get("initial_delay", 1), "delay").total_seconds()
        cap = max(first, _DEFAULT_MAX_DELAY_SECONDS)
        if (retry.get("max_attempts", 3) - 2) * math.log(retry.get("multiplier", 2)) > math.log(cap / first):
            return cap
    return None


def time_fields(options: Mapping[str, Any], now: datetime) -> dict[str, Any]:
    """A job that is due now gets no time, so that the cluster's clock decides."""
    given = [name for name in _TIMES if options.get(name) is not None]
    if len(given) > 1:
        raise invalid(given[1], f"can't be combined with {given[0]}")
    if not given and (missing := [name for name in _TIMES[1:] if name in options]):
        raise invalid(missing[0], "is None; to run the job now, leave the option out")
    details = [name for name, value in options.items() if name in _DETAILS and value is not None]
    if given in ([], ["in_"]):
        if details:
            raise invalid(details[0], "needs at or a schedule, such as cron")
        delay = to_timedelta(options["in_"], "in_") if given else timedelta()
        return {"schedule_time": delayed(now, delay)} if delay > timedelta() else {}
    if given == ["at"] and not details:
        return {"schedule_time": _time_text(options["at"], "at", options)}
    if given != ["at"] and "key" not in options:
        raise invalid("key", "a recurring job needs a key, or every call would add another schedule")
    # The cluster refuses this too, but only once an outbox's transaction has committed.
    if given == ["every"] and "timezone" in details and "anchor" not in details and "start_at" not in details:
        raise invalid("anchor", 'every with a timezone needs the first day and the local time to run at, like "2027-01-04T09:00"')
    return {"schedule": _schedule_fields(options, given + details)}


def is_recurring(options: Mapping[str, Any]) -> bool:
    return any(options.get(name) is not None for name in RECURRING)


def _schedule_fields(options: Mapping[str, Any], names: Sequence[str]) -> dict[str, Any]:
    return {name: _schedule_value(name, options[name], options) for name in names if options[name] is not None}


def _schedule_value(name: str, value: Any, options: Mapping[str, Any]) -> Any:
    if name in ("at", "anchor", "start_at", "end_at"):
        return _time_text(value, name, options)
    if name in ("every", "jitter"):
        return iso_duration(value, name)
    if name == "before":
        # A text stays as it is, because "1d" is a calendar day and "24h" isn't.
        span = to_timedelta(value, name)
        is_days = isinstance(value, timedelta) and span.days > 0 and span == timedelta(span.days)
        return value if isinstance(value, str) else f"P{span.days}D" if is_days else duration(span)
    if name == "rrule" and not all(isinstance(line, str) for line in (value if isinstance(value, (list, tuple)) else [value])):
        raise invalid(name, "must be a text, or a list of its lines; for a rule of dateutil, pass str(rule)")
    if name == "any_of":
        if not isinstance(value, (list, tuple)) or not all(isinstance(rule, Mapping) for rule in value):
            raise invalid(name, 'must be a list, like [{"cron": "0 9 * * *"}]')
        return [_schedule_fields(rule, list(rule)) for rule in value]
    return str(value) if name == "timezone" else value


def _time_text(time: object, field: str, options: Mapping[str, Any]) -> str:
    if isinstance(time, str):
        return time
    if isinstance(time, datetime) and time.utcoffset() is not None:
        return instant(time)
    if isinstance(time, datetime) and options.get("timezone") is not None:
        return time.isoformat(timespec="seconds")
    raise invalid(field, f"must be a datetime with a time zone, or a local one with timezone, or use in_ for a delay; got {time!r}")


def expires_from_now(job: Mapping[str, Any]) -> bool:
    return "expires" in job and "schedule" not in job and "schedule_time" not in job


def as_written_at(job: dict[str, Any], now: datetime) -> dict[str, Any]:
    """For an outbox row, which may be sent long after it was written. A signal's row has its job in `start`."""
    if "start" in job:
        return {**job, "start": as_written_at(job["start"], now)}
    if (schedule := job.get("schedule")) is None:
        return {**job, "schedule_time": instant(now)} if expires_from_now(job) else job
    return {**job, "schedule": {**schedule, "as_of": instant(now)}} if "rrule" in schedule or "before" in schedule else job


def traceparent_of(given: object) -> str | None:
    """Defaults to the active OpenTelemetry span. A malformed value is dropped, because it may come from a stranger's request header."""
    if given is None and "opentelemetry.trace" in sys.modules:
        span = importlib.import_module("opentelemetry.trace").get_current_span().get_span_context()
        given = f"00-{span.trace_id:032x}-{span.span_id:016x}-{span.trace_flags:02x}"
    return given if isinstance(given, str) and _TRACEPARENT.fullmatch(given) else None
