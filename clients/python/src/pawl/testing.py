"""Tests that move the clock. A `pawl` subprocess runs the real scheduler in memory, and your handlers run in this process.

The two processes take turns to write lines of JSON, which src/testing/remote.ts in Pawl's repository describes.
"""

from __future__ import annotations

import asyncio
import builtins
import json
import os
import shlex
import subprocess
import threading
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack, suppress
from datetime import datetime, timezone
from email.message import Message
from types import SimpleNamespace
from typing import IO, Any, NoReturn, cast

from ._attempt import Attempt, Cancelled, Report
from ._caller import Call, Caller, T, _headers_of, _target_of
from ._client import Client
from ._connections import Response
from ._contexts import StartingContext
from ._definition import Around, handlers_of
from ._errors import PawlError, Rejected, failure_of, invalid
from ._job import Duration, instant, to_timedelta
from ._library import AnyJob, JobOutbox, Pawl
from ._log import log
from ._parking import current_branch
from ._results import OnProgress, read_outcome
from ._routes import Routes
from ._runner import Handler, await_handler, call_handler, is_async, own_loop
from ._steps import Answered, AttemptOver
from .outbox import Round, Sender, _next_rows, _settle, _Verdicts
from .types import Execution

__all__ = ["TestPawl", "test_pawl"]

# Anything else, such as Ctrl-C or pytest.fail(), ends the test. A TaskGroup wraps a sleep in a group, which Python has since 3.11.
_CAUGHT = (Exception, SystemExit, asyncio.CancelledError, Cancelled, AttemptOver, getattr(builtins, "BaseExceptionGroup", Exception))


class TestPawl(Pawl):
    """Stands in for `connect()`. Jobs run during `advance()`, one at a time. `result()` also runs what is due, but doesn't skip ahead.

    `jobs` are the definitions to run, on a worker with `tags`, and `now` is where the clock starts. `set_time` gets the time whenever it
    changes. It starts `pawl` from your PATH, or the command in PAWL_TEST_COMMAND. Use it in a `with` block, or call `close()`.

    `advance()` sends the outbox's rows. It reads them through `outbox`, a DB-API connection, or else that of the cursor that wrote them.
    """

    # This keeps pytest from collecting it as a test.
    __test__ = False

    def __init__(
        self, jobs: Iterable[AnyJob], *, now: datetime | str | None = None, around: Around | None = None, namespace: str = "default",
        seed: int = 1, set_time: Callable[[datetime], object] | None = None, tags: Iterable[str] = (), outbox: Any = None,
    ) -> None:
        jobs = list(jobs)
        super().__init__(_PipedClient(self._ask), namespace=namespace)
        self._handlers = handlers_of(jobs, around)
        self._context = StartingContext()
        self._set_time = set_time
        self._given_database, self._database = outbox, outbox
        self._time = datetime.min.replace(tzinfo=timezone.utc)
        self._watched: dict[str, OnProgress | None] = {}
        self._pipe_lock = threading.Lock()
        self._clock_lock = threading.Lock()
        with ExitStack() as stack:
            self._loop = stack.enter_context(own_loop()) if any(map(is_async, self._handlers.values())) else None
            self._input, self._output = _start(stack)
            start = _text(now or datetime.now(timezone.utc))
            self._ask({"start": {"now": start, "types": list(self._handlers), "tags": list(tags), "seed": seed}})
            self._resources = stack.pop_all()

    def now(self) -> datetime:
        """The simulated time."""
        return self._time

    def advance(self, by: Duration = 0) -> None:
        """Moves the clock forward, and runs every job and retry that is due by then. Without a duration, runs what is due now."""
        self.advance_to(self._time + to_timedelta(by, "advance"))

    def advance_to(self, time: datetime | str) -> None:
        """Like `advance`, but up to a time."""
        if not self._clock_lock.acquire(blocking=False):
            raise invalid("advance", "jobs are already running; a handler or a second thread can't move the clock or wait for a result")
        try:
            refusals = self._send_outbox()
            reply = self._ask({"advance_to": _text(time)})
            while "attempt" in reply:
                ended = self._context.copy().run(self._run, reply["attempt"])
                refusals += self._send_outbox()
                reply = self._ask({"ended": ended})
            # A row may have waited for an attempt to end.
            refusals += self._send_outbox()
        finally:
            self._clock_lock.release()
        if refusals:
            raise refusals[0]

    def outbox(self, cursor: Any) -> JobOutbox:
        # Django's cursor has its connection in `db`.
        own = getattr(cursor, "db", None) or getattr(cursor, "connection", cursor)
        if self._given_database is None and hasattr(own, "cursor"):
            self._database = own
        return super().outbox(cursor)

    def runs(self, job: AnyJob | None = None) -> list[Execution]:
        """The runs so far, oldest first, with their status, attempt and error. Pass a definition to get only its runs."""
        found = self.client.executions.list(job_type=None if job is None else job.type, limit=1000)
        return sorted(found, key=lambda run: (run["scheduled_at"], len(run["execution_id"] or ""), run["execution_id"] or ""))

    def worker(self, *_: Any, **__: Any) -> NoReturn:
        raise invalid("work", "a test needs no worker; pass the jobs to test_pawl(), and call advance()")

    def close(self) -> None:
        """Ends the subprocess."""
        self._resources.close()

    def _now(self) -> datetime:
        return self._time

    def _pause(self, seconds: float) -> None:
        """Each poll moves an operation on, so there is nothing to wait for."""

    def _wait(self, job_id: str, receipt: str | None, timeout: Duration | None, on_progress: OnProgress | None) -> Any:
        for refusal in self._send_outbox():
            raise refusal
        if not self.status(job_id, receipt=receipt).done:
            caller = StartingContext()
            show = on_progress or (lambda _: None)
            self._watched[job_id] = on_progress and (lambda progress: caller.copy().run(show, progress))
            try:
                self.advance()
            finally:
                self._watched.pop(job_id, None)
        outcome = read_outcome(self.client._caller.json, job_id, receipt)
        if not outcome["done"]:
            advice = "If it runs later or waits for a retry, call advance(). Its definition must be in test_pawl's jobs, and its tags in tags"
            raise TimeoutError(f"{job_id} hasn't finished, and the clock stands still. {advice}")
        return outcome

    def _send_outbox(self) -> list[PawlError]:
        """Returns the refusals."""
        if self._database is None:
            return []
        try:
            self._database.cursor().close()
        except Exception as error:
            self._database = None
            log.warning("test_pawl can't send the outbox: %s; pass it a connection that stays open, as outbox", error)
            return []
        return _TestSender(self._database, self.client).send_all()

    def _await(self, handler: Handler, attempt: Attempt) -> Report:
        assert self._loop is not None
        return asyncio.run_coroutine_threadsafe(await_handler(handler, attempt, _CAUGHT), self._loop).result()

    def _run(self, sent: dict[str, Any]) -> Any:
        """Calls a `def` handler in the test's own thread, so that it sees the test's database transaction."""
        attempt = _WatchedAttempt(sent, self._watched.get(sent["job_id"]), self._ask)
        handler = self._handlers[attempt.job_type]
        report = self._await(handler, attempt) if is_async(handler) else call_handler(handler, attempt, current_branch(), _CAUGHT)
        return json.loads(report.text)

    def _ask(self, message: dict[str, Any]) -> Any:
        line = b""
        with self._pipe_lock, suppress(BrokenPipeError):
            if self._input.closed:
                raise Rejected("config", "this test_pawl has been closed")
            self._input.write(json.dumps(message).encode() + b"\n")
            self._input.flush()
            line = self._output.readline()
        if not line.startswith(b"{"):
            raise Rejected("config", "the pawl subprocess has exited; see its error output, and check that it is as new as this package")
        reply = json.loads(line)
        if "now" in reply and (time := datetime.fromtimestamp(reply["now"] / 1000, timezone.utc)) != self._time:
            self._time = time
            if self._set_time is not None:
                self._set_time(time)
        if "error" in reply:
            raise Rejected(**reply["error"])
        return reply


test_pawl = TestPawl


def _text(time: datetime | str) -> str:
    return time if isinstance(time, str) else instant(time)


def _start(stack: ExitStack) -> tuple[IO[bytes], IO[bytes]]:
    command = shlex.split(os.environ.get("PAWL_TEST_COMMAND") or "pawl")
    try:
        process = subprocess.Popen([*command, "_simulate"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    except OSError as error:
        raise Rejected("config", f"can't start {command[0]}: {error.strerror}; install Pawl, or set PAWL_TEST_COMMAND") from None
    stack.callback(_end, process)
    assert process.stdin is not None and process.stdout is not None
    return process.stdin, process.stdout


def _end(process: subprocess.Popen[bytes]) -> None:
    # Leaving the block closes the pipes and waits. Closing can fail if the process has exited by itself.
    with suppress(BrokenPipeError), process:
        process.kill()


class _TestSender(Sender):
    """Works within the test's own transaction, so it takes no lock and never commits."""

    # The same test must give the same order.
    _requests_max = 1

    def __init__(self, database: Any, client: Client) -> None:
        super().__init__(lambda: database, client)
        self._uncommitted = SimpleNamespace(cursor=database.cursor, commit=lambda: None)
        self._refusals: list[PawlError] = []

    def send_all(self) -> list[PawlError]:
        while self._send() != Round(0, 0):
            pass
        return self._refusals

    def _send_rows(self, job_ids: Sequence[str]) -> _Verdicts:
        verdicts: _Verdicts = {}
        rows = _next_rows(self._uncommitted.cursor(), job_ids, sorted(self._deferred.job_ids))
        try:
            self._deliver(cast(Any, SimpleNamespace(run=lambda work: work(self._uncommitted), check_lock=lambda: None)), rows, verdicts)
        finally:
            _settle(self._uncommitted, rows, verdicts, None)
        self._refusals += filter(None, verdicts.values())
        return verdicts


class _WatchedAttempt(Attempt):
    """A handler takes no simulated time, so nobody could poll its progress. The caller of `result()` gets it directly."""

    def __init__(self, sent: dict[str, Any], on_progress: OnProgress | None, ask: Callable[[dict[str, Any]], Any]) -> None:
        super().__init__(sent, store=self)
        self._runs_alone = True
        self._on_progress = on_progress
        self._ask = ask

    def store(self, step: dict[str, Any], answered: Answered) -> None:
        self.store_together([(step, answered)])

    def store_together(self, writes: Sequence[tuple[dict[str, Any], Answered]]) -> None:
        verdicts = self._ask({"steps": [{**step, "duration_ms": 0} for step, _ in writes]})["steps"]
        for (_, answered), verdict in zip(writes, verdicts):
            answered(None if verdict["stored"] else verdict["error"], verdict.get("news"))
            if not verdict["stored"]:
                self._stop("cancelled")

    def _show_progress(self, copy: Any) -> None:
        super()._show_progress(copy)
        if self._on_progress is not None:
            self._on_progress(copy)


class _PipedCaller(Caller):
    def __init__(self, ask: Callable[[dict[str, Any]], Any]) -> None:
        super().__init__("http://simulation", "unused", None, None, 0, 1)
        self._ask = ask

    def attempt(self, turn: int, call: Call, read: Callable[[Response], T], tick: object = None, header: object = None) -> T:
        request = {"method": call.method, "path": _target_of(call), "headers": _headers_of(call, "")}
        reply = self._ask({"request": request if call.body is None else {**request, "body": call.body.decode()}})
        body = reply["body"].encode()
        if reply["status"] >= 300:
            raise failure_of(reply["status"], body, call.method != "GET")
        headers = Message()
        headers["Content-Type"], headers["Link"] = reply.get("type", "application/json"), reply.get("link", "")
        return read(cast(Response, SimpleNamespace(headers=headers, read=lambda: body, pieces=lambda: iter([body]))))


class _PipedClient(Client):
    def __init__(self, ask: Callable[[dict[str, Any]], Any]) -> None:
        Routes.__init__(self, _PipedCaller(ask))
