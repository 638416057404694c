"""Queues jobs within a database transaction: `add` and `cancel` write a row, and a `Sender` passes committed rows on to Pawl.

A row is deleted only after Pawl has confirmed it, so a crash sends it again, and Pawl recognizes the job's id.
Cancelling frees that id. So two rows with the same id never share a round: the first is deleted for good before the second is sent.
A row that has a later one leaves its job on hold, so the job starts only after its last row.
An erasure has a round to itself, so that a resent one can't take what a later row has added.
"""

from __future__ import annotations

import argparse
import importlib
import inspect
import itertools
import json
import logging
import os
import re
import signal
import sqlite3
import sys
import threading
import uuid
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, suppress
from datetime import datetime, timezone
from typing import Any, NamedTuple, cast

from ._caller import TRANSIENT, backoff, json_body
from ._changes import BEING_CANCELLED, Changes
from ._client import Client
from ._databases import connector
from ._delays import counted_from
from ._erasures import ERASURE_ROW, Erasure, ErasureIncomplete, checked_label
from ._errors import PawlError, Rejected
from ._job import with_time
from ._log import outbox_log
from ._outbox_connection import LOCK_SECONDS, QUERY_SECONDS, SenderConnection
from ._outbox_rows import JOBS_MAX, DeferredRows, order_keys, subjects_of
from .types import NewJob

__all__ = ["Round", "Sender", "add", "cancel"]

ROUND_ROWS_MAX = 500
# Each row of `set` has its own idempotency key, and so its own request. This many are under way at once.
REQUESTS_MAX = 16
# After so many rows that a proxy refuses on their own, it probably refuses everything.
BLOCKED_ROWS_MAX = 3
# These refusals say nothing against the row itself, so it stays first in line.
_TEMPORARY = TRANSIENT | {"capacity", "disk_full", "upgrade_pending", "unauthorized", "config", "internal", "io"}
_INSTRUCTIONS = {
    "if_exists": str, "at_latest": str, "declare_type": bool, "idempotency_key": str, "cancel": bool, "running": bool, "restart": bool,
    "keep_signals": bool, "signal": bool, "final": bool, "due_now": bool,
}
# A repeat of these could run a job again, so their rows have an idempotency key.
_REPLACING = ("replace", "keep_unfinished")
# MySQL's error numbers for a function that doesn't exist.
_NO_SUCH_FUNCTION = (1305, 1370)


def add(cursor: Any, job: NewJob) -> str:
    """Inserts a job that `pawl.job` built. Returns its id, a random one if it has none.

    `cursor` has your transaction open: a DB-API cursor, or a SQLAlchemy session or connection. It can also be a function that inserts a
    row, which it gets as a dict with `job_id` and `job`.
    """
    job_id = job.get("job_id") or uuid.uuid4().hex
    # As ASCII, which a column of any character set can store.
    text = json.dumps(json.loads(json_body(job)), separators=(",", ":"))
    _insert(cursor, job_id, text)
    return job_id


def cancel(cursor: Any, job_id: str) -> None:
    """Cancels a job, and the jobs that run after it, if the transaction of this cursor commits."""
    _insert(cursor, job_id, None)


def _insert(target: Any, job_id: str, job: str | None) -> None:
    row = {"job_id": job_id, "job": job}
    if any(kind.__module__.startswith("sqlalchemy.") for kind in type(target).__mro__):
        if hasattr(target, "raw_connection"):
            raise TypeError("that would insert the row outside your transaction; pass its session or connection")
        statement = importlib.import_module("sqlalchemy").text("INSERT INTO pawl_outbox (job_id, job) VALUES (:job_id, :job)")
        result = target.execute(statement, row)
    elif hasattr(target, "execute"):
        result = _execute(target, "INSERT INTO pawl_outbox (job_id, job) VALUES (?, ?)", job_id, job)
    elif hasattr(result := target(row), "compile"):
        raise TypeError("your function returned a statement, which inserts nothing; pass it to your session's execute()")
    # Nobody would await it, so the transaction would commit without the row.
    if inspect.isawaitable(result):
        if inspect.iscoroutine(result):
            result.close()
        raise TypeError("the outbox can't await; with an async driver, collect the rows with outbox(rows.append), and insert them yourself")


class Round(NamedTuple):
    sent: int
    refused: int


class _Row(NamedTuple):
    id: int
    job_id: str
    job: Any
    #: The job has a later row.
    is_followed: bool = False


class _Change(NamedTuple):
    """What a row asks for. `instructions` is the `pawl` object in its JSON."""

    row: _Row
    action: str
    job: dict[str, Any]
    instructions: dict[str, Any]


# By row id: None if Pawl has it, or else why it never will.
_Verdicts = dict[int, "PawlError | None"]


class Sender:
    """Sends the outbox's rows in order. `connect` returns a new DB-API connection, which the sender then owns."""

    _requests_max = REQUESTS_MAX

    def __init__(self, connect: Callable[[], Any], client: Client | None = None) -> None:
        self._connect = connect
        self._client = client or Client()
        self._changes = Changes(self._client)
        self._holding = Changes(self._client, hold=True)
        self._connection: SenderConnection | None = None
        self._deferred = DeferredRows()
        self._blocked = 0
        self._stopped = threading.Event()

    def run(self, poll_seconds: float = 0.2) -> None:
        """Sends rows until `stop` is called. While the database or Pawl is unavailable, it logs that and retries."""
        failures = 0
        while not self._stopped.is_set():
            try:
                is_idle = self._send() == Round(0, 0)
                failures = 0
                self._stopped.wait(poll_seconds if is_idle else 0)
            except Exception as error:
                if failures % 30 == 0 and not self._stopped.is_set():
                    outbox_log.warning("can't send the outbox, and will keep trying: %s", error)
                self._stopped.wait(backoff(failures))
                failures += 1
        self.close()

    def stop(self) -> None:
        self._stopped.set()

    def close(self) -> None:
        connection, self._connection = self._connection, None
        if connection is not None:
            connection.close()

    def send(self) -> Round:
        """Sends up to 500 rows. If it raises, the rows that Pawl hasn't confirmed stay for the next call."""
        sent = self._send()
        if sent == Round(0, 0) and (reason := self._deferred.reason) is not None:
            self._deferred = DeferredRows()
            raise reason
        return sent

    def _send(self) -> Round:
        self._deferred.release_if_due()
        try:
            return self._round()
        except PawlError as error:
            # Jobs on hold may fill the very quota that the next row waits for, so their remaining rows go ahead of it.
            job_ids = self._changes.jobs_on_hold(ROUND_ROWS_MAX) if error.code == "capacity" else None
            while job_ids and not self._stopped.is_set() and self._round(job_ids) != Round(0, 0):
                pass
            raise

    def _round(self, job_ids: Sequence[str] = ()) -> Round:
        """Goes on to the next rows if all of these have to wait."""
        while True:
            deferred = len(self._deferred.job_ids)
            verdicts = self._send_rows(job_ids)
            if len(self._deferred.job_ids) >= JOBS_MAX:
                raise cast(PawlError, self._deferred.reason)
            if verdicts or len(self._deferred.job_ids) == deferred:
                refused = sum(verdict is not None for verdict in verdicts.values())
                return Round(len(verdicts) - refused, refused)

    def _send_rows(self, job_ids: Sequence[str]) -> _Verdicts:
        verdicts: _Verdicts = {}
        try:
            if (database := self._connection) is None:
                database = self._connection = SenderConnection(self._connect, self._stopped)
                database.open()
                database.run(_turn_off_autocommit)
            release = database.run(lambda connection: _wait_for_turn(connection.cursor()))
            database.holds_lock = True
            rows = database.run(lambda connection: _next_rows(connection.cursor(), job_ids, sorted(self._deferred.job_ids)))
            try:
                self._deliver(database, rows, verdicts)
            finally:
                database.holds_lock = False
                database.run(lambda connection: _settle(connection, rows, verdicts, release))
        except BaseException:
            self.close()
            raise
        return verdicts

    def _deliver(self, database: SenderConnection, rows: Sequence[_Row], verdicts: _Verdicts) -> None:
        changes = []
        for row in rows:
            try:
                changes.append(_change_of(row))
            except Rejected as refusal:
                verdicts[row.id] = self._not_applied(row, refusal)
        can_hold = any(row.is_followed for row in rows) and self._changes.jobs_on_hold(1) is not None
        self._blocked = 0

        def kind_of(change: _Change) -> tuple[str, bool, bool]:
            return change.action, bool(change.instructions.get("declare_type")), can_hold and change.row.is_followed

        for (action, declares, hold), same in itertools.groupby(changes, kind_of):
            for group in [list(same)] if action in ("create", "keep") else _groups(same, action in _REPLACING):
                self._send_group(database, group, declares, hold, verdicts)

    def _send_group(self, database: SenderConnection, group: Sequence[_Change], declares: bool, hold: bool, verdicts: _Verdicts) -> None:
        """A proxy refuses a whole batch for one row that it dislikes, so each row of such a batch then gets a request of its own."""
        group = [change for change in group if change.row.id not in verdicts and not self._deferred.holds_back(change.job)]
        if not group:
            return
        database.check_lock()
        first = group[0]
        if first.action == "erase":
            return self._send_erasure(database, first, verdicts)
        try:
            if first.action in ("create", "keep"):
                self._submit(group, declares, hold, verdicts)
            else:
                self._send_together(database, group, declares, hold, verdicts)
        except Rejected as refusal:
            if not refusal._is_gateways or refusal.code in TRANSIENT or self._blocked >= BLOCKED_ROWS_MAX:
                raise
            if len(group) > 1:
                for change in group:
                    self._send_group(database, [change], declares, hold, verdicts)
            elif refusal.code == "too_large":
                verdicts[first.row.id] = self._not_applied(first.row, refusal)
            else:
                self._blocked += 1
                self._deferred.add(first.row.id, first.job, refusal)

    def _send_together(self, database: SenderConnection, group: Sequence[_Change], declares: bool, hold: bool, verdicts: _Verdicts) -> None:
        """An executor would accept no work once the main thread has ended, and a script's rows may still be on their way then."""
        unsent = iter(group)
        failures: list[BaseException] = []

        def send() -> None:
            try:
                while not failures and (change := next(unsent, None)) is not None:
                    database.check_lock()
                    verdicts[change.row.id] = self._send_alone(change, declares, hold)
            except BaseException as error:
                failures.append(error)

        with ExitStack() as threads:
            for _ in group[1 : self._requests_max]:
                (thread := threading.Thread(target=send, name="pawl-rows", daemon=True)).start()
                threads.callback(thread.join)
            send()
        if failures:
            raise failures[0]

    def _send_erasure(self, database: SenderConnection, change: _Change, verdicts: _Verdicts) -> None:
        subjects = {change.job["label"]}
        try:
            obstacle = self._try_erasure(database, change, subjects)
        except ErasureIncomplete as error:
            verdicts[change.row.id] = error
        except Rejected as refusal:
            if refusal._is_gateways and refusal.code not in TRANSIENT:
                self._deferred.add(change.row.id, change.job, refusal, subjects)
            # A conflict means that its jobs kept changing.
            elif refusal.code in _TEMPORARY or refusal.code == "conflict":
                raise
            else:
                verdicts[change.row.id] = refusal
        else:
            if obstacle is None:
                verdicts[change.row.id] = None
            else:
                self._deferred.add(change.row.id, change.job, Rejected("conflict", obstacle), subjects)

    def _try_erasure(self, database: SenderConnection, change: _Change, subjects: set[str]) -> str | None:
        """Returns what it has to wait for, if anything. `subjects` gets its jobs' ids, since a `set` needn't repeat a label."""
        request = {name: value for name, value in change.job.items() if name != "job_id"}

        def run(**more: bool) -> Erasure:
            erasure = Erasure(self._client, {**request, **more}).run()
            subjects.update(erasure.jobs.erased, erasure.jobs.refused)
            return erasure

        query = f"SELECT id, job_id, job FROM pawl_outbox WHERE error IS NULL AND id < ? LIMIT {ROUND_ROWS_MAX}"
        earlier = database.run(lambda connection: _fetch(connection.cursor(), query, change.row.id))
        if earlier:
            run(dry_run=True)
        theirs = set()
        for row in earlier:
            with suppress(Rejected):
                theirs.update(subjects_of(_change_of(_Row(*row)).job))
        if len(earlier) == ROUND_ROWS_MAX or theirs & subjects:
            return "it follows a row that waits"
        erasure = run()
        database.run(lambda connection: _delete_refused(connection.cursor(), change, subjects))
        if erasure.running is not None and request.get("cancel"):
            return f"its erasure needs {erasure.running} to end"
        erasure.checked()
        return None

    def _not_applied(self, row: _Row, verdict: PawlError | None) -> PawlError | None:
        """A job's last row ends its hold. If that row changes nothing, the job goes on as the earlier rows left it."""
        if not row.is_followed:
            self._changes.release(str(row.job_id))
        return verdict

    def _send_alone(self, change: _Change, declares: bool, hold: bool) -> PawlError | None:
        key, changes = change.instructions.get("idempotency_key"), self._holding if hold else self._changes
        try:
            if change.action in _REPLACING:
                latest, restart = change.instructions.get("at_latest"), change.instructions.get("restart", False)
                keeps_signals = change.instructions.get("keep_signals")
                if change.instructions.get("due_now") and isinstance(time := change.job.get("schedule_time"), str):
                    counted_from(datetime.now(timezone.utc), time)
                changes.replace(json_body(change.job), latest, key, declares, restart, change.action, keeps_signals)
            elif change.action == "signal":
                fields = {name: value for name, value in change.job.items() if name != "job_id"}
                changes.signal(change.job["job_id"], fields, key, hold)
            elif change.action == "cancel":
                changes.cancel(change.job["job_id"], key, change.instructions.get("running", False), change.instructions.get("final", False))
            else:
                self._client.jobs.cancel(change.job["job_id"], dependants="cancel", hold=hold or None)
        except Rejected as refusal:
            # Unlike other shortages, a run's own limit on signals doesn't pass.
            if refusal._is_gateways or (refusal.code in _TEMPORARY and refusal.field != "signal"):
                raise
            return None if refusal.code == "not_found" and change.action.startswith("cancel") else self._not_applied(change.row, refusal)
        return None

    def _submit(self, group: Sequence[_Change], declares: bool, hold: bool, verdicts: _Verdicts) -> None:
        jobs: list[Any] = [change.job for change in group]
        is_keep, changes = group[0].action == "keep", self._holding if hold else self._changes
        lines = changes.keep_many(jobs, declares and is_keep) if is_keep or hold else self._client.jobs.submit_many(jobs)
        # After a crash, all of these jobs may exist already. One look saves a release for each.
        may_be_held = not is_keep and any("error" in line for line in lines) and self._changes.jobs_on_hold(1)
        obstacle: PawlError | None = None
        for (row, _, job, _), line in zip(group, lines):
            error = cast("dict[str, Any]", line).get("error")
            if error is None:
                verdicts[row.id] = None
            elif error["code"] == "exists" and not is_keep:
                verdicts[row.id] = self._not_applied(row, None) if may_be_held else None
            elif error.get("reason") == BEING_CANCELLED:
                self._deferred.add(row.id, job, Rejected(error["code"], error["message"])._because(BEING_CANCELLED))
            elif error["code"] in _TEMPORARY:
                obstacle = obstacle or Rejected(error["code"], error["message"])
            # Behind an obstacle, a job may have been refused only because it runs after the one that is waiting.
            elif obstacle is None and not self._deferred.holds_back(job):
                verdicts[row.id] = self._not_applied(row, Rejected(error["code"], error["message"]))
        if obstacle is not None:
            raise obstacle


def _groups(changes: Iterable[_Change], may_share: bool) -> Iterator[list[_Change]]:
    """Splits rows into those that can be sent at once. Jobs with one concurrency key must arrive in their order."""
    group: list[_Change] = []
    keys: set[str] = set()
    for change in changes:
        own = order_keys(change.job)
        if group and (not may_share or not keys.isdisjoint(own) or "depends_on" in change.job):
            yield group
            group, keys = [], set()
        group.append(change)
        keys.update(own)
    yield group


def _delete_refused(cursor: Any, erasure: _Change, subjects: set[str]) -> None:
    """Deletes the earlier rows that have the erased person's data, and stayed because Pawl refused them."""
    query = f"SELECT id, job_id, job FROM pawl_outbox WHERE error IS NOT NULL AND id < ? ORDER BY id DESC LIMIT {ROUND_ROWS_MAX}"
    namespace, before = erasure.job.get("namespace"), erasure.row.id
    while rows := _fetch(cursor, query, before):
        theirs = []
        for row in rows:
            job = {"job_id": row[1]}
            with suppress(Rejected):
                job = _change_of(_Row(*row)).job
            if namespace in (None, job.get("namespace", namespace)) and not subjects.isdisjoint(subjects_of(job)):
                theirs.append(row[0])
        _delete(cursor, theirs)
        before = rows[-1][0]


def _delete(cursor: Any, row_ids: Sequence[int]) -> None:
    if row_ids:
        _execute(cursor, f"DELETE FROM pawl_outbox WHERE id IN ({', '.join('?' * len(row_ids))})", *row_ids)


def _execute(cursor: Any, statement: str, *values: object) -> Any:
    return cursor.execute(statement if isinstance(cursor, (sqlite3.Cursor, sqlite3.Connection)) else statement.replace("?", "%s"), values)


def _fetch(cursor: Any, query: str, *values: object) -> list[tuple[Any, ...]]:
    _execute(cursor, query, *values)
    return [tuple(row.values() if isinstance(row, Mapping) else row) for row in cursor.fetchall()]


def _is_sqlite(cursor: Any) -> bool:
    # Django wraps the driver's cursor.
    return isinstance(getattr(cursor, "cursor", cursor), sqlite3.Cursor)


def _turn_off_autocommit(connection: Any) -> None:
    """PostgreSQL's lock lasts as long as its transaction, so with autocommit it would keep nobody out."""
    # Asking for a cursor also makes Django connect.
    if not _is_sqlite(connection.cursor()) and getattr(connection, "autocommit", None) is True:
        if hasattr(connection, "set_autocommit"):
            connection.set_autocommit(False)
        else:
            connection.autocommit = False


def _wait_for_turn(cursor: Any) -> str | None:
    """Keeps other senders out until the commit. Returns a statement that must follow the commit, if this database needs one."""
    if _is_sqlite(cursor):
        return None
    cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    if _fetch(cursor, "SELECT version()")[0][0].startswith("PostgreSQL"):
        expiry = f"set_config('idle_in_transaction_session_timeout', '{LOCK_SECONDS}s', true)"
        cursor.execute(f"SELECT {expiry}, pg_advisory_xact_lock('pawl_outbox'::regclass::oid::bigint)")
        return None
    # Row locks won't do: MySQL would make the sender wait for every transaction that has inserted a row.
    name = f"'pawl_outbox.{_database_hash(cursor)}'"
    cursor.execute(f"SET @pawl_wait_timeout = @@wait_timeout, SESSION wait_timeout = {LOCK_SECONDS}")
    if _fetch(cursor, f"SELECT GET_LOCK({name}, {QUERY_SECONDS})")[0][0] != 1:
        raise TimeoutError("another sender holds the outbox")
    return f"SET @pawl_released = RELEASE_LOCK({name}), SESSION wait_timeout = @pawl_wait_timeout"


def _database_hash(cursor: Any) -> Any:
    """Recent versions of MySQL have no MD5(). The TypeScript sender falls back in the same way, so both take the same lock."""
    try:
        return _fetch(cursor, "SELECT MD5(DATABASE())")[0][0]
    except Exception as error:
        if not error.args or error.args[0] not in _NO_SUCH_FUNCTION:
            raise
    return _fetch(cursor, "SELECT LEFT(SHA2(DATABASE(), 256), 32)")[0][0]


def _next_rows(cursor: Any, job_ids: Sequence[str], deferred: Sequence[str]) -> list[_Row]:
    """Returns the oldest rows, up to an erasure or the first job that appears twice. With `job_ids`, it leaves out the other jobs."""

    def pending(ids: Sequence[str], also: str = "") -> str:
        return "FROM pawl_outbox WHERE error IS NULL" + (f" AND (job_id IN ({', '.join('?' * len(ids))}){also})" if ids else "")

    others = f" AND job_id NOT IN ({', '.join('?' * len(deferred))})" if deferred else ""
    query = f"SELECT id, job_id, job {pending(job_ids, ' OR job_id LIKE ?')}{others} ORDER BY id LIMIT {ROUND_ROWS_MAX}"
    page = [_Row(*row) for row in _fetch(cursor, query, *job_ids, *([f"{ERASURE_ROW}%"] if job_ids else []), *deferred)]
    rows: dict[str, _Row] = {}
    for row in page:
        is_erasure = str(row.job_id).startswith(ERASURE_ROW)
        if is_erasure and not rows:
            return [row]
        if is_erasure or row.job_id in rows:
            break
        rows[row.job_id] = row
    followed = {row.job_id for row in page[len(rows) :]}
    if len(page) == ROUND_ROWS_MAX and (unsure := [job_id for job_id in rows if job_id not in followed]):
        followed.update(job_id for (job_id,) in _fetch(cursor, f"SELECT job_id {pending(unsure)} AND id > ?", *unsure, page[-1].id))
    return [row._replace(is_followed=row.job_id in followed) for row in rows.values()]


def _change_of(row: _Row) -> _Change:
    is_erasure = str(row.job_id).startswith(ERASURE_ROW)
    if row.job is None and not is_erasure:
        return _Change(row, "cancel_with_dependants", {"job_id": row.job_id}, {})
    try:
        # Drivers parse json columns themselves.
        fields = json.loads(row.job) if isinstance(row.job, (str, bytes)) else row.job
        if is_erasure:
            if not isinstance(fields, Mapping) or not fields.keys() <= {"job_id", "label", "namespace", "cancel", "thorough"}:
                raise ValueError("an erasure can have only label, namespace, cancel and thorough")
            return _Change(row, "erase", {**fields, "job_id": row.job_id, "label": checked_label(fields.get("label"))}, {})
        instructions = fields.get("pawl", {}) if isinstance(fields, Mapping) else {}
        action = _action_of(instructions)
        if not isinstance(fields, Mapping) or ("job_type" not in fields and action not in ("cancel", "signal")):
            raise ValueError("it must be a JSON object with a job_type")
        job = {**{name: value for name, value in fields.items() if name != "pawl"}, "job_id": row.job_id}
        if action == "create":
            job = _as_submitted(job)
        json_body(job)
    except (ValueError, RecursionError) as error:
        raise Rejected("invalid", f"can't read the column job: {error}") from None
    return _Change(row, action, job, instructions)


def _as_submitted(fields: dict[str, Any]) -> dict[str, Any]:
    """As in `pawl.job`, null leaves a field out, and `at` stands for schedule_time."""
    job = {name: value for name, value in fields.items() if value is not None}
    if "at" in job and "schedule_time" not in job:
        job["schedule_time"] = job.pop("at")
    return with_time(job)


def _action_of(instructions: Any) -> str:
    if not isinstance(instructions, dict) or any(type(value) is not _INSTRUCTIONS.get(name) for name, value in instructions.items()):
        raise ValueError(f"pawl can have only {', '.join(f'{name} ({kind.__name__})' for name, kind in _INSTRUCTIONS.items())}")
    mode, key = instructions.get("if_exists"), instructions.get("idempotency_key")
    if mode not in (None, "keep", *_REPLACING):
        raise ValueError('pawl.if_exists must be "keep" or "replace", or "keep_unfinished"')
    if (key is not None or mode in _REPLACING or instructions.get("signal")) and not re.fullmatch("[ -~]+", key or ""):
        raise ValueError("pawl.idempotency_key must be a unique ASCII text")
    if not instructions.get("at_latest", "").isascii():
        raise ValueError("pawl.at_latest must be a duration")
    return "signal" if instructions.get("signal") else "cancel" if instructions.get("cancel") else mode or "create"


def _settle(connection: Any, rows: Sequence[_Row], verdicts: _Verdicts, release: str | None) -> None:
    cursor = connection.cursor()
    _delete(cursor, [row_id for row_id, verdict in verdicts.items() if verdict is None])
    for row in rows:
        if (refusal := verdicts.get(row.id)) is not None:
            # Escaped, because a character that the column can't store would block the outbox for good.
            reason = str(refusal)[:1000].encode("unicode_escape").decode()
            outbox_log.error("Pawl refused row %s, job %r: %s", row.id, row.job_id, reason)
            _execute(cursor, "UPDATE pawl_outbox SET error = ? WHERE id = ?", reason, row.id)
    connection.commit()
    if release is not None:
        cursor.execute(release)


def main(arguments: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser("python3 -m pawl.outbox", description="Send the rows of the table pawl_outbox to Pawl.")
    parser.add_argument("database", nargs="?", help="postgresql://..., mysql://... or sqlite:PATH (default: $DATABASE_URL)")
    parser.add_argument("--once", action="store_true", help="exit when the outbox is empty, with 1 if a row was refused or has to wait")
    options = parser.parse_args(arguments)
    logging.basicConfig(format="%(asctime)s %(message)s")
    try:
        sender = Sender(connector(options.database or os.environ.get("DATABASE_URL", "")))
    except (ValueError, PawlError) as error:
        parser.error(str(error))
    if not options.once:
        for number in (signal.SIGINT, signal.SIGTERM):
            # In a thread, because the handler may interrupt this one while it holds the event's lock.
            signal.signal(number, lambda *_: threading.Thread(target=sender.stop).start())
        sender.run()
        return 0
    try:
        rounds = list(iter(sender.send, Round(0, 0)))
    except Exception as error:
        outbox_log.error("can't send the outbox: %s", error)
        return 1
    refused = sum(each.refused for each in rounds)
    print(f"sent {sum(each.sent for each in rounds)}, refused {refused}")
    return 1 if refused else 0


if __name__ == "__main__":
    sys.exit(main())
