"""Decides whether a handler has caught a step's error, or whether only a parallel branch of it is going on.

A branch is an asyncio task, a call in a thread pool, or a thread. Storing a failure makes it permanent, so a sibling must not cause that.
"""

from __future__ import annotations

import asyncio
import sys
import threading
from collections.abc import Iterable, Iterator
from contextlib import suppress
from traceback import walk_stack, walk_tb
from types import FrameType


def current_branch() -> object:
    with suppress(RuntimeError):
        if (task := asyncio.current_task()) is not None:
            return task
    # A pool's thread goes on to the next call after one has failed, so the frame of the call stands for the branch.
    calls = (frame for frame in _stack() if frame.f_globals.get("__name__") == "concurrent.futures.thread")
    return next(calls, threading.current_thread())


def is_cancelling(branch: object) -> bool:
    """Whether a task gets CancelledError on its next turn. Task.cancelling() needs Python 3.11."""
    waiter = getattr(branch, "_fut_waiter", None)
    return bool(getattr(branch, "_must_cancel", False) or (waiter is not None and waiter.cancelled()))


def is_timing_out() -> bool:
    """Whether the caller is being cancelled because asyncio.wait_for() or asyncio.timeout() has expired."""
    for frame in _stack():
        place = (frame.f_globals.get("__name__"), frame.f_code.co_name)
        if place == ("asyncio.timeouts", "_on_timeout"):
            return True
        # Before Python 3.12, wait_for() also passes on a cancellation of its own task.
        if place == ("asyncio.tasks", "wait_for") and (waiter := frame.f_locals.get("waiter")) is not None:
            return not waiter.cancelled()
    return False


def _stack() -> Iterator[FrameType]:
    return (frame for frame, _ in walk_stack(sys._getframe(1)))


class Failure:
    """Create it in the branch that failed. `root` is the handler's own branch, and `busy` are those in the middle of a step."""

    def __init__(self, error: Exception, root: object, busy: Iterable[object]) -> None:
        self.error = error
        self._root = root
        self._branch = current_branch()
        self._siblings = set(busy)
        if isinstance(self._branch, asyncio.Task):
            self._siblings.update(task for task in asyncio.all_tasks() if task is not root and not _awaits(task, self._branch))

    def is_caught(self, before_sleep: bool) -> bool:
        """Ask in the branch that is about to begin a step or a sleep."""
        branch = current_branch()
        if branch is self._root and isinstance(self._branch, asyncio.Task):
            # asyncio sets this while nobody has retrieved a task's exception.
            return not getattr(self._branch, "_log_traceback", False)
        if branch is self._branch or (before_sleep and branch is self._root) or self.is_in(sys.exc_info()[1]):
            return True
        if not {frame for frame, _ in walk_tb(self.error.__traceback__)}.isdisjoint(_stack()):
            return True
        # A task that is no sibling was created after the failure. A pool's call may have been queued long before.
        return branch not in self._siblings and (self._root in (branch, self._branch) or isinstance(branch, asyncio.Task))

    def is_unseen(self) -> bool:
        """Whether the error ended a thread or a pool's call. Reading a future's result raises it again, which extends its traceback."""
        outermost = self.error.__traceback__
        return outermost is not None and outermost.tb_frame.f_globals.get("__name__") in ("concurrent.futures.thread", "threading")

    def is_in(self, error: BaseException | None) -> bool:
        grouped = getattr(error, "exceptions", None)
        return error is self.error or (isinstance(grouped, tuple) and any(map(self.is_in, grouped)))


def _awaits(future: object, task: object) -> bool:
    """gather() can return an error without raising it, and asyncio has no public way to ask who will get it."""
    awaited = getattr(future, "_children", None) or [getattr(future, "_fut_waiter", None)]
    return future is task or any(each is not None and _awaits(each, task) for each in awaited)
