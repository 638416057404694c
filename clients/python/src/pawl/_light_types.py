"""Finds the job types whose handlers end soon and hardly use the processor, which Pawl then sends to the worker in groups.

Each type is charged with all the processor time of the process, because handlers share its interpreter.
"""

from __future__ import annotations

import time
from collections.abc import Callable

WINDOW_SECONDS = 1.0
EXPIRY_SECONDS = 2.0
COUNT_MIN = 5
MEAN_SECONDS = 0.05
PROCESSOR_SECONDS = 0.004
TYPES_MAX = 4


class LightTypes:
    def __init__(self, processor_time: Callable[[], float] = time.process_time) -> None:
        self.types: list[str] = []
        self._processor_time = processor_time
        self._tallies: dict[str, tuple[int, float]] = {}
        self._since: tuple[float, float] | None = None

    def ended(self, job_type: str, seconds: float, now: float) -> None:
        self.expire(now)
        began, used = self._since = self._since or (now, self._processor_time())
        self._add(job_type, seconds)
        if now - began < WINDOW_SECONDS:
            return
        self._since = (now, self._processor_time())
        least = max(COUNT_MIN, (self._since[1] - used) / PROCESSOR_SECONDS)
        self.types = [name for name, (count, total) in self._tallies.items() if count >= least and total <= count * MEAN_SECONDS][:TYPES_MAX]
        self._tallies.clear()

    def expire(self, now: float) -> None:
        """The jobs that come after a pause may be unlike those before it."""
        if self._since is not None and now - self._since[0] >= EXPIRY_SECONDS:
            self._since, self.types, self._tallies = None, [], {}

    def running(self, job_type: str, seconds: float) -> None:
        """A long attempt counts before it ends."""
        if seconds >= WINDOW_SECONDS:
            self._add(job_type, float("inf"))
            self.types = [each for each in self.types if each != job_type]

    def _add(self, job_type: str, seconds: float) -> None:
        count, total = self._tallies.get(job_type, (0, 0.0))
        self._tallies[job_type] = (count + 1, total + seconds)
