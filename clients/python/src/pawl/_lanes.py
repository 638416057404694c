"""Sends the changes to one job one at a time, in call order, so that a retry of an earlier change can't undo a later one."""

from __future__ import annotations

import math
import os
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from ._errors import OutcomeUnknown, PawlError, Rejected

# While sets arrive faster than they can be sent, this is the least time between two requests.
BUSY_GAP_SECONDS = 0.05


class _Change:
    """One call, or consecutive sets or enqueues that wait together."""

    def __init__(self, is_set: bool, is_keep: bool) -> None:
        self.is_set = is_set
        self.is_keep = is_keep
        self.is_open = is_set or is_keep
        self.calls: list[tuple[Callable[[], Any], Future[Any]]] = []
        self.is_busy = False
        self.sent_at = 0.0
        self.over = threading.Event()
        self.added_at = 0.0
        #: Set if it failed because the cluster was unreachable.
        self.outage: PawlError | None = None

    @property
    def send(self) -> Callable[[], Any]:
        """The newest set or the oldest enqueue stands for all."""
        return self.calls[0][0]

    def add(self, send: Callable[[], Any], reply: Future[Any]) -> None:
        self.is_busy, self.added_at = self.is_set and bool(self.calls), time.monotonic()
        self.calls.insert(0 if self.is_set else len(self.calls), (send, reply))

    def deliver(self) -> None:
        """If a call's contents are refused, only that call fails, and the next is sent."""
        while self.calls:
            try:
                result = self.send()
            except PawlError as error:
                if error.code not in ("invalid", "unprocessable", "too_large"):
                    raise
                self.calls.pop(0)[1].set_exception(error)
            else:
                for at, (_, reply) in enumerate(self.calls):
                    reply.set_result({**result, "status": "kept"} if self.is_keep and at > 0 else result)
                return


class Lanes:
    def __init__(self, retry_for: Callable[[], float | None]) -> None:
        """During an outage, a call that has waited for its whole `retry_for` fails with the one before it."""
        self._retry_for = retry_for
        # Each process has its own state, because a fork copies locks and waiting changes but not their threads.
        self._processes: dict[int, tuple[threading.Lock, dict[str, _Change]]] = {}

    def run(self, job_id: str, send: Callable[[], Any], *, is_set: bool = False, is_keep: bool = False) -> Any:
        lock, newest = self._processes.setdefault(os.getpid(), (threading.Lock(), {}))
        reply: Future[Any] = Future()
        with lock:
            change = before = newest.get(job_id)
            if change is None or not change.is_open or (change.is_set, change.is_keep) != (is_set, is_keep):
                change = newest[job_id] = _Change(is_set, is_keep)
            change.add(send, reply)
        if change is before:
            return reply.result()
        failure: Exception = OutcomeUnknown("io", "the call was interrupted")
        try:
            if before is not None:
                before.over.wait()
                if change.is_busy or before.is_busy:
                    time.sleep(max(0, before.sent_at + BUSY_GAP_SECONDS - time.monotonic()))
            with lock:
                change.is_open, change.sent_at = False, time.monotonic()
            if before is not None and before.outage is not None and change.sent_at - change.added_at >= (self._retry_for() or math.inf):
                raise Rejected(before.outage.code, before.outage.message)
            change.deliver()
        except Exception as error:
            failure = error
            change.outage = error if isinstance(error, PawlError) and error.code in ("unavailable", "no_quorum") else None
        finally:
            with lock:
                if newest.get(job_id) is change:
                    del newest[job_id]
            for _, each in change.calls:
                if not each.done():
                    each.set_exception(failure)
            change.over.set()
        return reply.result()
