"""Tells what an async handler is waiting for. asyncio has no public way to ask, so whatever isn't recognized here counts as busy."""

from __future__ import annotations

import asyncio
import sys
import threading
from collections.abc import Collection, Container, Iterable, Iterator
from contextlib import suppress
from enum import IntEnum
from traceback import walk_stack
from types import FrameType
from typing import Any, Literal

from ._reachability import are_private


class Activity(IntEnum):
    #: It can go on only once one of the run's outcomes arrives.
    PARKED = 0
    #: It is behind a lock or queue, which may belong to this run or to another.
    BLOCKED = 1
    BUSY = 2


class Parking:
    """`seconds_left` is the time until the attempt's timeout."""

    def __init__(self, outcomes: Container[object], seconds_left: float) -> None:
        self._outcomes = outcomes
        self._seconds_left = seconds_left
        # What the search has passed. Locks are kept by id, because a reference would make them look shared.
        self._waiting: set[asyncio.Task[Any]] = set()
        self._lock_ids: set[int] = set()

    def of_handler(self, root: asyncio.Task[Any], attempt: object) -> Activity:
        """A task that the handler doesn't await yet may also be on its way to a step."""
        if (activity := self._of(root, ())) is not Activity.PARKED:
            return activity
        for task in asyncio.all_tasks():
            frames = _frames_of(task)
            if frames and _is_lock(frames[-1]) and _uses(frames, attempt) and self._of(task, ()) is not Activity.PARKED:
                return Activity.BLOCKED
        return activity

    def is_behind_own_locks(self, attempt: object) -> bool:
        """After `of_handler`: whether only the run's waiting tasks can reach the locks and queues that hold it up."""
        for task in asyncio.all_tasks() - self._waiting:
            if _uses(_frames_of(task), attempt):
                self._of(task, ())
        if self._has_timer_for(self._waiting):
            return False
        coroutines = [each for task in self._waiting for each in _coroutines_of(task)]
        return are_private(self._lock_ids, [*coroutines, *(each.cr_frame for each in coroutines)], attempt)

    def blocked_tasks(self) -> list[asyncio.Task[Any]]:
        return [task for task in self._waiting if any(map(_is_lock, _frames_of(task)[-1:]))]

    def is_loop_stalled(self) -> bool:
        """Whether the event loop has no timer and no other task that could release a lock."""
        timers = getattr(asyncio.get_running_loop(), "_scheduled", None)
        others = asyncio.all_tasks() - {asyncio.current_task()}
        is_timed = timers is None or not all(each.cancelled() for each in timers)
        return not is_timed and all(self._of(task, ()) is not Activity.BUSY for task in others)

    def _of(self, future: Any, above: tuple[object, ...]) -> Activity:
        path = (*above, future)
        if future is None or future.done() or future in above:
            return Activity.BUSY
        if future in self._outcomes:
            return Activity.PARKED
        if isinstance(future, asyncio.Task):
            if (activity := self._of_task(future, path)) is not Activity.BUSY:
                self._waiting.add(future)
            return activity
        if hasattr(future, "_children"):
            return self._of_all(future._children, path)
        shields = (each for each in callbacks_of(future) if getattr(each, "__qualname__", "").startswith("shield."))
        return self._of_wrapped(next((closure_of(each).get("inner") for each in shields), None), path)

    def _of_task(self, task: asyncio.Task[Any], above: tuple[object, ...]) -> Activity:
        waiter, frames = getattr(task, "_fut_waiter", None), _frames_of(task)
        if waiter is None or waiter.done() or not frames or isinstance(waiter, asyncio.Task) or hasattr(waiter, "_children"):
            return self._of(waiter, above)
        path, names = (*above, waiter), frames[-1].f_locals
        module, function = _place_of(frames[-1])
        if module == "asyncio.tasks" and "fs" in names:
            return self._of_all(names["fs"], path)
        if (module, function) == ("asyncio.tasks", "wait_for") and "waiter" in names:
            return self._of_wrapped(names["fut"], path)
        if module.startswith(("asyncio.taskgroups", "anyio._backends")) and hasattr(names.get("self"), "_tasks"):
            return self._of_all(names["self"]._tasks, path)
        if len(frames) > 1 and _place_of(frames[-2]) == ("asyncio.tasks", "_wait_for_one"):
            # as_completed() waits on a queue, which the callbacks of its tasks fill.
            feeders = [each for each in asyncio.all_tasks() if any(_refers(one, [names["self"]]) for one in callbacks_of(each))]
            if feeders:
                return self._of_all(feeders, path)
        if not _is_lock(frames[-1]):
            return self._of(waiter, above)
        self._lock_ids.add(id(names.get("self")))
        return Activity.BLOCKED

    def _of_all(self, futures: Iterable[Any], path: tuple[object, ...]) -> Activity:
        return max((self._of(each, path) for each in futures if not each.done()), default=Activity.BUSY)

    def _of_wrapped(self, inner: object, path: tuple[object, ...]) -> Activity:
        """Behind shield() or wait_for(), a timeout of asyncio may still let the handler finish in this attempt."""
        return Activity.BUSY if inner is None or self._has_timer_for(path) else self._of(inner, path)

    def _has_timer_for(self, futures: Collection[object]) -> bool:
        """Whether a timer may end one of these before the attempt's timeout."""
        loop = asyncio.get_running_loop()
        if (timers := getattr(loop, "_scheduled", None)) is None:
            return True
        soon = (each for each in timers if not each.cancelled() and each.when() < loop.time() + self._seconds_left)
        return any(_refers(each._callback, futures, each._args) for each in soon)


def current_branch() -> object:
    """An asyncio task, a call in a thread pool, or a thread."""
    with suppress(RuntimeError):
        if (task := asyncio.current_task()) is not None:
            return task
    # A pool's thread goes on to the next call after one has failed, so the frame of the call stands for the branch.
    calls = (frame for frame in _stack() if frame.f_globals.get("__name__") == "concurrent.futures.thread")
    return next(calls, threading.current_thread())


def canceller() -> Literal["timeout", "group", "handler"]:
    """Who is cancelling a future right now: an expired asyncio.wait_for() or asyncio.timeout(), a task group, or the handler's own code."""
    for frame in _stack():
        module, function = _place_of(frame)
        if (module, function) == ("asyncio.timeouts", "_on_timeout"):
            return "timeout"
        # Before Python 3.12, wait_for() also passes on a cancellation of its own task.
        if (module, function) == ("asyncio.tasks", "wait_for") and (waiter := frame.f_locals.get("waiter")) is not None:
            return "handler" if waiter.cancelled() else "timeout"
        if module.startswith(("asyncio.taskgroups", "anyio._backends")):
            return "group"
    return "handler"


def _stack() -> Iterator[FrameType]:
    return (frame for frame, _ in walk_stack(sys._getframe(1)))


def callbacks_of(future: object) -> list[Any]:
    return [callback for callback, _ in getattr(future, "_callbacks", None) or ()]


def closure_of(function: Any) -> dict[str, Any]:
    with suppress(AttributeError, TypeError, ValueError):
        return {name: cell.cell_contents for name, cell in zip(function.__code__.co_freevars, function.__closure__)}
    return {}


def _refers(callback: object, targets: Iterable[object], arguments: Iterable[object] = ()) -> bool:
    return not set(map(id, targets)).isdisjoint(map(id, [*arguments, *_referents_of(callback)]))


def _referents_of(callback: object) -> Iterator[object]:
    yield (owner := getattr(callback, "__self__", None))
    yield from getattr(owner, "__dict__", {}).values()
    yield from closure_of(callback).values()


def _coroutines_of(task: asyncio.Task[Any]) -> Iterator[Any]:
    coroutine: Any = task.get_coro()
    while getattr(coroutine, "cr_frame", None) is not None:
        yield coroutine
        coroutine = coroutine.cr_await


def _frames_of(task: asyncio.Task[Any]) -> list[FrameType]:
    return [each.cr_frame for each in _coroutines_of(task)]


def _uses(frames: Iterable[FrameType], attempt: object) -> bool:
    return any(each is attempt for frame in frames for each in frame.f_locals.values())


def _place_of(frame: FrameType) -> tuple[str, str]:
    return frame.f_globals.get("__name__", ""), frame.f_code.co_name


def _is_lock(frame: FrameType) -> bool:
    module, function = _place_of(frame)
    return module in ("asyncio.queues", "asyncio.locks") or (module.startswith("anyio._backends") and "thread" not in function)
