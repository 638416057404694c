"""Sends the outbox's committed rows from a Django process, over a database connection of its own."""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from contextvars import Context
from functools import partial
from typing import Any

from django.apps import apps
from django.core.files import locks
from django.db import connections, router

from .._client import Client
from .._errors import PawlError
from .._log import outbox_log
from .._options import is_recurring
from .._outbox_connection import QUERY_SECONDS, SenderConnection
from ..outbox import Round, Sender, _Change, _delete, _fetch, _Row, _Verdicts

#: How long a process keeps its sender's connection for the next commit.
LINGER_SECONDS = 10.0
TICK_SECONDS = 0.05
#: The codes of refusals that are about the values of a call.
CALLERS_FAULT = ("invalid", "unprocessable", "too_large")


def outbox_model() -> Any:
    return apps.get_model("pawl", "OutboxRow")


def outbox_database() -> str:
    return str(router.db_for_write(outbox_model()))


class DjangoSender(Sender):
    def __init__(self, client: Client) -> None:
        self._alias = outbox_database()
        super().__init__(partial(connections.create_connection, self._alias), client)
        self._last_id: int | None = None
        self._has_more = False
        #: By job, the row that has set or cancelled it in this round.
        self._settled: dict[str, int] = {}

    def send_committed(self) -> None:
        """Sends what is there now, except for rows that must wait. It ends even if others keep adding rows."""
        self._last_id = None
        while self._send() != Round(0, 0) and self._has_more and not self._stopped.is_set():
            pass

    def _deliver(self, database: SenderConnection, rows: Sequence[_Row], verdicts: _Verdicts) -> None:
        if rows and self._last_id is None:
            self._last_id = database.run(lambda connection: _fetch(connection.cursor(), "SELECT MAX(id) FROM pawl_outbox"))[0][0]
        self._has_more = bool(rows) and rows[-1].id < (self._last_id or 0)
        self._settled = {}
        try:
            super()._deliver(database, rows, verdicts)
        finally:
            if self._settled:
                database.run(self._delete_outdated)

    def _send_alone(self, change: _Change, declares: bool, hold: bool) -> PawlError | None:
        """The application has committed the new schedule, so if Pawl refuses that, the old one must not go on in its place."""
        refusal, schedule = super()._send_alone(change, declares, hold), change.job.get("schedule")
        if refusal is None and change.action in ("replace", "cancel"):
            self._settled[change.row.job_id] = change.row.id
        is_series = change.action == "replace" and isinstance(schedule, dict) and (is_recurring(schedule) or "before" in schedule)
        if is_series and refusal is not None and refusal.code in CALLERS_FAULT and not change.row.is_followed:
            super()._send_alone(change._replace(action="cancel", instructions={}), False, False)
        return refusal

    def _delete_outdated(self, connection: Any) -> None:
        """A refused row stays until its job is set or cancelled."""
        query = f"SELECT id, job_id FROM pawl_outbox WHERE error IS NOT NULL AND job_id IN ({', '.join('?' * len(self._settled))})"
        refused = _fetch(connection.cursor(), query, *self._settled)
        _delete(connection.cursor(), [row_id for row_id, job_id in refused if row_id < self._settled.get(job_id, 0)])

    def _send_rows(self, job_ids: Sequence[str]) -> _Verdicts:
        with _turn_on_sqlite(connections[self._alias]):
            return super()._send_rows(job_ids)


@contextmanager
def _turn_on_sqlite(database: Any) -> Iterator[None]:
    """Senders take turns through a lock in the database. SQLite has none that would leave the application free to write."""
    if database.vendor != "sqlite" or database.is_in_memory_db():
        yield
        return
    with open(f"{database.settings_dict['NAME']}-pawl".removeprefix("file:"), "ab") as file:
        until = time.monotonic() + QUERY_SECONDS
        while not locks.lock(file, locks.LOCK_EX | locks.LOCK_NB):
            if time.monotonic() >= until:
                raise TimeoutError("another sender holds the outbox")
            time.sleep(TICK_SECONDS)
        try:
            yield
        finally:
            locks.unlock(file)


class Courier:
    """Sends after each commit, in a thread, so that no request waits for Pawl. What it fails to send stays for the worker."""

    def __init__(self, client: Client) -> None:
        self._client = client
        # Each process has its own, because a fork copies locks but not their threads. The lock is held while the thread runs.
        self._processes: dict[int, tuple[threading.Lock, threading.Event]] = {}

    def wake(self) -> None:
        running, wanted = self._processes.setdefault(os.getpid(), (threading.Lock(), threading.Event()))
        wanted.set()
        if running.acquire(blocking=False):
            # Not a daemon, so that a script sends its rows before it exits.
            # The thread serves all requests, so it must not inherit this one's context, as threads do in a free-threaded Python.
            threading.Thread(target=Context().run, args=(self._run, running, wanted), name="pawl-courier", daemon=False).start()

    def _run(self, running: threading.Lock, wanted: threading.Event) -> None:
        while True:
            try:
                with closing(DjangoSender(self._client)) as sender:
                    while _is_wanted_soon(wanted):
                        wanted.clear()
                        sender.send_committed()
            except Exception as error:
                wanted.clear()
                outbox_log.warning("can't send the outbox now, so the worker will: %s", error)
            running.release()
            if not (wanted.is_set() and running.acquire(blocking=False)):
                return


def _is_wanted_soon(wanted: threading.Event) -> bool:
    until = time.monotonic() + LINGER_SECONDS
    while not wanted.wait(TICK_SECONDS):
        if time.monotonic() >= until or not threading.main_thread().is_alive():
            return False
    return True
