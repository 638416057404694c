"""Hands outcomes to asyncio tasks one at a time, in the order of the step log, so that a race has the same winner in every attempt."""

from __future__ import annotations

import asyncio
import heapq

#: asyncio can't say when it is idle. Each level of nested tasks needs about three turns to get from one step to the next.
IDLE_TURNS = 32


async def until_loop_idle() -> None:
    for _ in range(IDLE_TURNS):
        await asyncio.sleep(0)


class Turns:
    def __init__(self) -> None:
        #: A heap. No two outcomes have the same position.
        self._waiting: list[tuple[int, asyncio.Future[None]]] = []
        self._passed = 0
        self._is_straight = True
        self._usher: asyncio.Task[None] | None = None

    @property
    def is_busy(self) -> bool:
        return self._usher is not None

    async def wait(self, position: int, is_root: bool) -> None:
        """A handler that takes the outcomes in order, in its own task, doesn't have to wait."""
        self._is_straight = self._is_straight and is_root and position == self._passed
        self._passed += 1
        if self._is_straight:
            return
        turn = asyncio.get_running_loop().create_future()
        heapq.heappush(self._waiting, (position, turn))
        self._usher = self._usher or asyncio.create_task(self._call_each())
        await turn

    async def _call_each(self) -> None:
        try:
            await until_loop_idle()
            while self._waiting:
                if not (turn := heapq.heappop(self._waiting)[1]).done():
                    turn.set_result(None)
                    await until_loop_idle()
        finally:
            self._usher = None
