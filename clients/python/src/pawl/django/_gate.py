"""Keeps a worker from starting an attempt whose cancellation was committed before Pawl handed it out.

Such a row is either still in the outbox, or Pawl has it, because a row is deleted only after Pawl has confirmed it. So the gate looks at
the outbox first, and then asks Pawl.
"""

from __future__ import annotations

import math
import threading
import time
from contextlib import suppress
from functools import partial
from typing import Any

from django.db import connections

from .._attempt import Attempt
from .._client import Client
from .._erasures import erasure_row_id
from .._errors import Rejected
from .._log import log
from .._outbox_connection import QUERY_SECONDS, SenderConnection
from ..outbox import _change_of, _fetch, _Row
from ._sending import outbox_database

#: Marks a job that may be set all the time. If each `set` stopped an attempt, it would never run.
DEBOUNCED_LABEL = "pawl-debounced"
#: A job can start while the very row that set it is still in the table, so rows get a moment to leave.
WAIT_SECONDS = 2.0
POLL_SECONDS = 0.02
WARN_SECONDS = 30.0


class Gate:
    def __init__(self, client: Client) -> None:
        self._client = client
        self._connect = partial(connections.create_connection, outbox_database())
        self._lock = threading.Lock()
        self._database: SenderConnection | None = None
        self._warned_at = -math.inf

    def obstacle(self, attempt: Attempt) -> str | None:
        """Returns why the attempt must be handed back. Pawl then ends the run if it was cancelled, and otherwise offers it again."""
        # An erasure waits for hooks.
        if "~" in attempt.job_type:
            return None
        try:
            return self._in_outbox(attempt) or self._in_pawl(attempt)
        except Exception as error:
            if time.monotonic() - self._warned_at >= WARN_SECONDS:
                self._warned_at = time.monotonic()
                log.warning("starting no tasks, because it can't tell which were cancelled: %s", error)
            return "its worker can't tell whether it was cancelled"

    def _in_outbox(self, attempt: Attempt) -> str | None:
        """Rows that arrive meanwhile were committed after the attempt was handed out."""
        until = min(time.monotonic() + WAIT_SECONDS, attempt._hand_back_at)
        waiting = self._stopping_rows(attempt)
        while waiting:
            # An erasure waits for this attempt.
            if "erase" in waiting.values() or time.monotonic() >= until:
                return "a change of its job waits in the outbox"
            time.sleep(POLL_SECONDS)
            waiting = {row_id: action for row_id, action in self._stopping_rows(attempt).items() if row_id in waiting}
        return None

    def _in_pawl(self, attempt: Attempt) -> str | None:
        verdict = self._client.executions.verify(attempt.execution_id, fencing_token=attempt._token)
        withdrawn = verdict.get("withdrawn")
        is_wanted = withdrawn is None or (withdrawn == "replaced" and DEBOUNCED_LABEL in attempt.labels)
        return None if is_wanted and verdict["newest"] and verdict["status"] == "running" else "it was withdrawn before it started"

    def _stopping_rows(self, attempt: Attempt) -> dict[int, str]:
        """Returns the action of each row that may cancel or move the run, by its id."""
        stopping = ("cancel", "cancel_with_dependants", *(() if DEBOUNCED_LABEL in attempt.labels else ("replace",)))
        actions = {}
        for row in self._rows([attempt.job_id, *(erasure_row_id(f"{name}={value}") for name, value in attempt.labels.items())]):
            with suppress(Rejected):
                change = _change_of(row)
                if change.action in stopping or (change.action == "erase" and change.job.get("cancel")):
                    actions[row.id] = change.action
        return actions

    def _rows(self, job_ids: list[str]) -> list[_Row]:
        def read(connection: Any) -> list[_Row]:
            query = f"SELECT id, job_id, job FROM pawl_outbox WHERE error IS NULL AND job_id IN ({', '.join('?' * len(job_ids))})"
            rows = _fetch(connection.cursor(), query, *job_ids)
            # Without autocommit, the next query could see the same snapshot.
            connection.rollback()
            return [_Row(*row) for row in rows]

        if not self._lock.acquire(timeout=QUERY_SECONDS):
            raise TimeoutError("the database doesn't respond")
        try:
            self._database = self._database or SenderConnection(self._connect, threading.Event())
            return self._database.run(read)
        except Exception:
            self.close()
            raise
        finally:
            self._lock.release()

    def close(self) -> None:
        database, self._database = self._database, None
        if database is not None:
            database.close()
