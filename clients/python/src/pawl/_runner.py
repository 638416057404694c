"""Runs handlers in threads or on an asyncio loop, and stops those on the loop. Python can't stop a thread."""

from __future__ import annotations

import asyncio
import inspect
import queue
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import partial
from typing import Any, Optional, Protocol

from ._attempt import Attempt, Cancelled, GiveUp, Report, Retry
from ._contexts import StartingContext
from ._django import SharedConnections, close_old_connections, forget_caches, open_caches
from ._log import log
from ._steps import run_now

Handler = Callable[[Attempt], Any]
#: Returns why an attempt must not start, if anything. It can block.
Obstacle = Callable[[Attempt], Optional[str]]
Caught = tuple[type[BaseException], ...]

# How long the tasks that handlers left behind get to end.
LOOP_CLOSE_SECONDS = 1.0
RETRY_WAIT_MAX_MS = 3_600_000

# The calls that the current async handler has running in threads.
_thread_calls: ContextVar[set[Future[Any]]] = ContextVar("pawl_thread_calls")


class _HandlerThreads(ThreadPoolExecutor):
    """Notes each handler's calls of asyncio.to_thread(), because cancelling the handler doesn't stop them."""

    def submit(self, *args: Any, **kwargs: Any) -> Future[Any]:
        future = super().submit(*args, **kwargs)
        if (calls := _thread_calls.get(None)) is not None:
            calls.add(future)
            future.add_done_callback(calls.discard)
        return future


def is_inside_handler() -> bool:
    return any(frame.f_code in (call_handler.__code__, await_handler.__code__) for frame, _ in traceback.walk_stack(sys._getframe(1)))


def is_async(handler: Handler) -> bool:
    return inspect.iscoroutinefunction(handler) or inspect.iscoroutinefunction(type(handler).__call__)


@contextmanager
def own_loop() -> Iterator[asyncio.AbstractEventLoop]:
    """An event loop in a daemon thread, so that a handler that blocks it or ignores its cancellation can't keep the worker running."""
    loop = asyncio.new_event_loop()
    loop.set_default_executor(_HandlerThreads(thread_name_prefix="asyncio"))
    over = loop.create_future()

    def work() -> None:
        asyncio.set_event_loop(loop)
        while not over.done():
            # A task that calls sys.exit() stops the loop. The handler that awaits it gets the exception too, and fails.
            with suppress(SystemExit, KeyboardInterrupt):
                loop.run_until_complete(over)
        tasks = asyncio.all_tasks(loop)
        for task in tasks:
            task.cancel()
        loop.run_until_complete(asyncio.gather(*tasks, return_exceptions=True))
        loop.run_until_complete(loop.shutdown_asyncgens())
        loop.close()

    thread = threading.Thread(target=work, name="pawl-loop", daemon=True)
    thread.start()
    try:
        yield loop
    finally:
        loop.call_soon_threadsafe(over.set_result, None)
        thread.join(LOOP_CLOSE_SECONDS)


class Processes(Protocol):
    def run(self, attempt: Attempt) -> Report: ...
    def stop(self, attempt: Attempt) -> None: ...


class Runner:
    """Calls `ended` exactly once for each attempt that it starts, and never from within `start` or `cancel`.

    Each attempt begins in a copy of the context in which the runner was created.
    With a `pool`, each thread only waits for a process. `threads` is how many of the caller's own threads call `work`.
    """

    def __init__(
        self, handlers: Mapping[str, Handler], loop: asyncio.AbstractEventLoop | None, ended: Callable[[Report], None],
        pool: Processes | None = None, threads: int = 0, obstacle: Obstacle | None = None,
    ) -> None:
        self._context = StartingContext(forget_caches)
        self._obstacle = obstacle
        self._pool = pool
        self._handlers = handlers
        self._async_types = {job_type for job_type, handler in handlers.items() if is_async(handler)}
        self._loop = loop
        self._loop_thread: int | None = None
        self._ended = ended
        self._queue: queue.SimpleQueue[Attempt | None] = queue.SimpleQueue()
        self._django = SharedConnections()
        self._threads = threads
        self._tasks: dict[Attempt, asyncio.Task[Report]] = {}

    def start(self, attempt: Attempt, running: int) -> None:
        """`running` counts the attempts that run now, including this one."""
        attempt._started_at = time.monotonic()
        if self._loop is not None and attempt.job_type in self._async_types:
            # Waking the loop costs a system call, which its own thread can do without.
            soon = self._loop.call_soon if threading.get_ident() == self._loop_thread else self._loop.call_soon_threadsafe
            soon(self._start_task, attempt, context=self._context.copy())
            return
        if self._threads < running:
            # Daemon threads, so that a handler that never returns can't keep the process from exiting.
            threading.Thread(target=self.work, name=f"pawl-handler-{self._threads}", daemon=True).start()
            self._threads += 1
        self._queue.put(attempt)

    def cancel(self, attempt: Attempt) -> None:
        if self._pool is not None:
            self._pool.stop(attempt)
        elif self._loop is not None and attempt.job_type in self._async_types:
            self._loop.call_soon_threadsafe(self._cancel_task, attempt)

    def close(self) -> None:
        for _ in range(self._threads):
            self._queue.put(None)

    def work(self) -> None:
        if self._pool is not None:
            run = self._pool.run
        else:
            run = partial(self._call, self._context.copy().run(StartingContext, open_caches))
        while (attempt := self._queue.get()) is not None:
            why = self._obstacle(attempt) if self._obstacle else None
            self._ended(attempt._declined(why) if why else run(attempt))

    def _call(self, context: StartingContext, attempt: Attempt) -> Report:
        handler = self._handlers[attempt.job_type]
        close_old_connections()
        report = context.copy().run(call_handler, handler, attempt, threading.current_thread()) if attempt._begin() else attempt._declined()
        close_old_connections()
        return report

    def _start_task(self, attempt: Attempt) -> None:
        def done(task: asyncio.Task[Report]) -> None:
            del self._tasks[attempt]
            # `_await` catches a cancellation, unless it comes before the handler is called.
            self._ended(attempt._declined() if task.cancelled() else task.result())

        self._loop_thread = threading.get_ident()
        self._django.check()
        self._tasks[attempt] = asyncio.create_task(self._await(attempt))
        self._tasks[attempt].add_done_callback(done)

    def _cancel_task(self, attempt: Attempt) -> None:
        if attempt in self._tasks and self._tasks[attempt].cancel():
            attempt._has_heard_stop = True

    async def _await(self, attempt: Attempt) -> Report:
        if self._obstacle and (why := await asyncio.to_thread(self._obstacle, attempt)):
            return attempt._declined(why)
        calls: set[Future[Any]] = set()
        _thread_calls.set(calls)
        report = await await_handler(self._handlers[attempt.job_type], attempt) if attempt._begin() else attempt._declined()
        if attempt._reason is not None:
            with suppress(asyncio.CancelledError):
                await asyncio.gather(*map(asyncio.wrap_future, calls.copy()), return_exceptions=True)
        return report


def call_handler(handler: Handler, attempt: Attempt, branch: object, caught: Caught = (BaseException,)) -> Report:
    attempt._branch = branch
    result = error = None
    try:
        result = finished(handler(attempt))
    except caught as raised:
        error = raised
    attempt._has_returned = True
    return _report(attempt, result, error, run_now(attempt._steps.finish(error, blocks=True)) if attempt._steps else None)


async def await_handler(handler: Handler, attempt: Attempt, caught: Caught = (BaseException,)) -> Report:
    attempt._branch, attempt._loop_thread = asyncio.current_task(), threading.get_ident()
    result = error = None
    try:
        result = finished(await handler(attempt))
    except caught as raised:
        error = raised
    attempt._has_returned = True
    return _report(attempt, result, error, await attempt._steps.finish(error, blocks=False) if attempt._steps else None)


def _report(attempt: Attempt, result: object, error: BaseException | None, decided: dict[str, Any] | None) -> Report:
    if (steps := attempt._steps) is not None:
        if decided is None and error is None:
            error = steps.unawaited_error()
        if error is not None and (decided or {}).get("outcome") != "snoozed" and not (isinstance(error, Retry) and not error._counts):
            steps.blame(error)
    if decided is not None:
        return attempt._ended(decided, {}, {})
    try:
        return attempt._completed(result) if error is None else _failure(attempt, error)
    except BaseException as raised:
        return _failure(attempt, raised)


def finished(result: object) -> object:
    """Refuses a result that stands for work which hasn't run."""
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError("the handler returned a coroutine; await it, and declare the handler and its decorators with async def")
    if inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError("the handler returned a generator, whose code hasn't run; use return instead of yield")
    return result


def _is_cancellation(error: BaseException) -> bool:
    # A TaskGroup wraps the Cancelled that a step raises.
    if type(error).__name__ == "BaseExceptionGroup":
        return all(map(_is_cancellation, getattr(error, "exceptions")))
    return isinstance(error, (Cancelled, asyncio.CancelledError))


def _failure(attempt: Attempt, error: BaseException) -> Report:
    was_stopped = attempt.cancelled and _is_cancellation(error)
    try:
        if not was_stopped and not isinstance(error, (GiveUp, Retry)):
            log.error("attempt %d of job %s (execution %s) failed", attempt.number, attempt.job_id, attempt.execution_id, exc_info=error)
        if isinstance(error, Retry) and error._counts and error._after_ms > RETRY_WAIT_MAX_MS:
            log.warning("job %s: Retry waits at most an hour, whatever max_delay is; to wait longer, pass count=False", attempt.job_id)
        return attempt._failed(error, was_stopped)
    except BaseException:
        # Describing an exception runs its own code. Without a report, the attempt would keep its thread for ever.
        return attempt._failed(GiveUp(type(error).__name__) if isinstance(error, GiveUp) else Retry(type(error).__name__), was_stopped)
