"""The outbox sender's connection. A driver's call can't be interrupted, so a thread of its own makes them, and the sender can leave it."""

from __future__ import annotations

import contextlib
import sqlite3
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future, wait
from queue import Empty, SimpleQueue
from typing import Any, TypeVar

from ._moments import Moment

T = TypeVar("T")

# The lock is renewed this often. The database frees it after LOCK_SECONDS of silence, before another sender's query gives up.
RENEW_SECONDS = 5
LOCK_SECONDS = 20
QUERY_SECONDS = 30
# How long a sender that stops still waits for its database.
STOP_SECONDS = 2
_TICK_SECONDS = 0.2


class SenderConnection:
    def __init__(self, connect: Callable[[], Any], stopped: threading.Event) -> None:
        #: While this is set, the thread keeps the lock alive.
        self.holds_lock = False
        self._connect = connect
        self._stopped = stopped
        self._connection: Any = None
        self._heard = Moment()
        self._requests: SimpleQueue[tuple[Callable[[Any], Any], Future[Any]] | None] = SimpleQueue()
        self._thread = threading.Thread(target=self._serve, name="pawl-outbox", daemon=True)
        self._is_inline = False
        self._thread.start()

    def open(self) -> None:
        self._is_inline = self.run(_is_bound_elsewhere)

    def run(self, work: Callable[[Any], T]) -> T:
        """Calls `work` with the driver's connection, and raises TimeoutError if that takes too long."""
        if self._is_inline:
            return work(self._connection)
        reply: Future[T] = Future()
        self._requests.put((work, reply))
        until = time.monotonic() + QUERY_SECONDS
        while wait([reply], _TICK_SECONDS).not_done:
            if self._stopped.is_set():
                until = min(until, time.monotonic() + STOP_SECONDS)
            if time.monotonic() >= until:
                raise TimeoutError("the database doesn't respond, or another sender holds the outbox")
        return reply.result()

    def check_lock(self) -> None:
        """Raises if the lock has expired, as it does while this process is frozen. Any thread can call it."""
        if self.holds_lock and not self._is_inline and self._heard.age() > 2 * RENEW_SECONDS:
            self.run(_ping)

    def close(self) -> None:
        if self._is_inline:
            with contextlib.suppress(Exception):
                self._connection.close()
        self._requests.put(None)
        self._thread.join(_TICK_SECONDS)

    def _serve(self) -> None:
        while (request := self._next_request()) is not None:
            work, reply = request
            try:
                if self._connection is None:
                    self._connection = self._connect()
                reply.set_result(work(self._connection))
                self._heard = Moment()
            except Exception as error:
                reply.set_exception(error)
        with contextlib.suppress(Exception):
            self._connection.close()

    def _next_request(self) -> tuple[Callable[[Any], Any], Future[Any]] | None:
        while True:
            try:
                return self._requests.get(timeout=RENEW_SECONDS)
            except Empty:
                if self.holds_lock:
                    return _ping, Future()


def _is_bound_elsewhere(connection: Any) -> bool:
    """A SQLite connection that was opened earlier works only in its own thread. It has no network that could stall."""
    try:
        connection.cursor()
    except sqlite3.ProgrammingError:
        return True
    return False


def _ping(connection: Any) -> None:
    cursor = connection.cursor()
    cursor.execute("SELECT 1")
    cursor.fetchall()
