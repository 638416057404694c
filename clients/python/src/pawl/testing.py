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

from ._attempt import Attempt, Cancelled
from ._caller import Call, Caller, T, _headers_of, _target_of
from ._client import Client
from ._connections import Response
from ._definition import Around, handlers_of
from ._errors import Rejected, failure_of, invalid
from ._job import Duration, instant, to_timedelta
from ._library import AnyJob, Pawl
from ._parking import current_branch
from ._results import OnProgress, read_outcome
from ._routes import Routes
from ._runner import await_handler, call_handler, is_async, own_loop
from ._steps import Answered, AttemptOver
from .types import Execution

__all__ = ["TestPawl", "test_pawl"]

# Anything else, such as Ctrl-C or pytest.fail(), ends the test. A TaskGroup wraps a sleep in a group, which Python has since 3.11.
_CAUGHT = (Exception, SystemExit, asyncio.CancelledError, Cancelled, AttemptOver, getattr(builtins, "BaseExceptionGroup", Exception))


class TestPawl(Pawl):
    """Stands in for `connect()`. Jobs run during `advance()`, one at a time. `result()` also runs what is due, but doesn't skip ahead.

    `jobs` are the definitions to run, on a worker with `tags`, and `now` is where the clock starts. `set_time` gets the time whenever it
    changes. It starts `pawl` from your PATH, or the command in PAWL_TEST_COMMAND. Use it in a `with` block, or call `close()`.
    """

    # This keeps pytest from collecting it as a test.
    __test__ = False

    def __init__(
        self, jobs: Iterable[AnyJob], *, now: datetime | str | None = None, around: Around | None = None, namespace: str = "default",
        seed: int = 1, set_time: Callable[[datetime], object] | None = None, tags: Iterable[str] = (),
    ) -> None:
        jobs = list(jobs)
        super().__init__(_PipedClient(self._ask), namespace=namespace)
        self._handlers = handlers_of(jobs, around)
        self._set_time = set_time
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
            reply = self._ask({"advance_to": _text(time)})
            while "attempt" in reply:
                reply = self._ask({"ended": self._run(reply["attempt"])})
        finally:
            self._clock_lock.release()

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
        if not self.status(job_id, receipt=receipt).done:
            self._watched[job_id] = on_progress
            try:
                self.advance()
            finally:
                self._watched.pop(job_id, None)
        outcome = read_outcome(self.client._caller.json, job_id, receipt)
        if not outcome["done"]:
            advice = "If it runs later or waits for a retry, call advance(). Its definition must be in test_pawl's jobs, and its tags in tags"
            raise TimeoutError(f"{job_id} hasn't finished, and the clock stands still. {advice}")
        return outcome

    def _run(self, sent: dict[str, Any]) -> Any:
        """Calls a `def` handler in the test's own thread, so that it sees the test's database transaction."""
        attempt = _WatchedAttempt(sent, self._watched.get(sent["job_id"]), self._ask)
        handler = self._handlers[attempt.job_type]
        if self._loop is not None and is_async(handler):
            report = asyncio.run_coroutine_threadsafe(await_handler(handler, attempt, _CAUGHT), self._loop).result()
        else:
            report = call_handler(handler, attempt, current_branch(), _CAUGHT)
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

    def progress(self, value: Any) -> None:
        super().progress(value)
        if self._on_progress is not None:
            self._on_progress(self._last_progress["progress"])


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
