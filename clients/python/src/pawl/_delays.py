"""Remembers which times were counted from this machine's clock, for the header Pawl-Clock. With it, a single node whose machine's clock is
wrong still keeps a delay. A job must stay plain JSON, so its time is recognized by identity: a copy, such as an outbox row, is an instant."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from datetime import datetime

SWEEP_MIN = 4_096
# Readings that are further apart have a step of the clock between them.
SPREAD_MAX_MS = 3_600_000

# Each entry keeps its text alive, so that no other object gets the same id.
_readings: dict[int, tuple[str, int]] = {}
_sweep_at = SWEEP_MIN


class TimedBody(bytes):
    """A request's body, with the value of its Pawl-Clock."""

    clock: str


def counted_from(now: datetime, time: str) -> str:
    _readings[id(time)] = (time, int(now.timestamp()) * 1000 + now.microsecond // 1000)
    if len(_readings) > _sweep_at:
        _forget_unused()
    return time


def _forget_unused() -> None:
    """A string can't have a weak reference, so this counts its references. A Python that doesn't count them keeps only the newest."""
    global _sweep_at
    unused = (object(), 0)
    for key, entry in list(_readings.copy().items())[: -SWEEP_MIN // 2]:
        if not hasattr(sys, "getrefcount") or sys.getrefcount(entry[0]) <= sys.getrefcount(unused[0]):
            _readings.pop(key, None)
    _sweep_at = max(SWEEP_MIN, 2 * len(_readings))


def reading_of(job: object) -> int | None:
    """Also takes a signal, whose job is its `start`."""
    if not isinstance(job, dict):
        return None
    entry = _readings.get(id(job.get("schedule_time")))
    return reading_of(job.get("start")) if entry is None else entry[1]


def with_clock(body: bytes, readings: Sequence[int | None]) -> bytes:
    """`readings` has an item for each job. The earliest one is sent, so that no delay ends early."""
    known = [each for each in readings if each is not None]
    if not known:
        return body
    current = {each for each in known if abs(each - known[-1]) <= SPREAD_MAX_MS}
    lines = "".join("1" if each in current else "0" for each in readings)
    timed = TimedBody(body)
    timed.clock = f"{min(current)}; lines={lines}" if "0" in lines else str(min(current))
    return timed
