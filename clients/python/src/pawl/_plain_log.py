"""Stands in for a cluster that can't make a job's run a workflow, because its state version is below 8.

The protocol of plain steps has no open waits. So each try of a step takes an attempt, a sleep begins when its attempt ends, and the job's
timeout applies to the attempt.
"""

from __future__ import annotations

from datetime import datetime, timezone
from typing import Any

from ._job import instant
from ._step_policy import RETRIES_MAX, TIMEOUT_MAX_MS, Policy

#: Whether a try is the last depends on its attempt, and not on this policy.
PLAIN_POLICY = Policy(
    {"max_attempts": RETRIES_MAX, "backoff": "fixed", "initial_ms": 0, "max_ms": 0, "multiplier": 1, "jitter": 0}, TIMEOUT_MAX_MS
)


class PlainLog:
    def __init__(self) -> None:
        #: What the steps that need another try have raised, by name.
        self.errors: dict[str, BaseException] = {}
        #: A resume replays the stored failures of such a log. So one is stored only once the handler goes on from it.
        self.failures: list[dict[str, Any]] = []
        self.sleeps: list[dict[str, Any]] = []

    def snooze(self) -> dict[str, Any]:
        if not self.sleeps:
            return {"outcome": "snoozed", "retry_after": "0s"}
        sleep = self.sleeps[0]
        if "until_ms" in sleep:
            until = datetime.fromtimestamp(sleep["until_ms"] / 1000, timezone.utc)
            return {"outcome": "snoozed", "sleep": sleep["name"], "until": instant(until)}
        return {"outcome": "snoozed", "sleep": sleep["name"], "retry_after": f"{sleep['for_ms']}ms"}
