"""Tells how much time has passed for other machines. time.monotonic() stands still while this one sleeps, or its platform has paused it."""

from __future__ import annotations

import time


class Moment:
    """If the clock is set forward, a moment seems older than it is. So ask only where that is the safe mistake."""

    __slots__ = ("monotonic", "_wall")

    def __init__(self) -> None:
        self.monotonic, self._wall = time.monotonic(), time.time()

    def age(self) -> float:
        return max(time.monotonic() - self.monotonic, time.time() - self._wall)
