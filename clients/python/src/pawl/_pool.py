"""Runs each attempt in a child process, which can be killed, and whose crash takes no other attempt with it.

Forking is safe only without threads. So the worker forks once, before it has any, and that fork server forks the children. It reaps a child
only when asked to, so the worker never signals a pid that was reused. It kills them all when the worker is gone.
The standard library's pools can't kill one task, and a crash breaks all of a ProcessPoolExecutor's tasks.
"""

from __future__ import annotations

import json
import os
import signal
import threading
import time
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from multiprocessing.connection import Connection, Pipe
from multiprocessing.reduction import recv_handle, send_handle
from typing import Any

from ._attempt import Attempt, Report, Unreadable
from ._django import close_connections
from ._log import log
from ._pool_child import KILL_AFTER_SECONDS, Child, fork, kill_group
from ._runner import Handler
from ._stop_signals import stopping_on_signals

REAP_POLL_SECONDS = 0.005
WORKER_POLL_SECONDS = 0.5
MIB = 1 << 20
#: A process is replaced once it has doubled, and has grown by at least this much.
GROWTH_MIN_BYTES = 256 * MIB
#: So many replaced processes can linger at once, while their threads send what is left, such as reports to an error tracker.
LINGERING_MAX = 2


class _Process:
    """The worker's end of a child."""

    def __init__(self, pid: int, connection: Connection) -> None:
        self.pid = pid
        self.connection = connection
        self.is_killed = False
        self.kill_timer: threading.Timer | None = None
        self._job_types: set[str] = set()
        self._bytes = self._warm_bytes = 0
        # A child that holds its GIL reads nothing, and must not block whoever writes to it.
        self._writer = ThreadPoolExecutor(1, "pawl-pool")

    def send(self, *message: object) -> None:
        # The answer to a step can come after the process has ended.
        with suppress(RuntimeError):
            self._writer.submit(self.connection.send, message)

    def has_outgrown(self, job_type: str, resident_bytes: int) -> bool:
        """The first attempt of each type imports modules and loads models. A new process would do the same, so that isn't growth."""
        if job_type not in self._job_types:
            self._job_types.add(job_type)
            self._warm_bytes += max(0, resident_bytes - self._bytes)
        self._bytes = resident_bytes
        if resident_bytes - self._warm_bytes < max(self._warm_bytes, GROWTH_MIN_BYTES):
            return False
        log.info("replacing process %d, which has grown from %d to %d MiB", self.pid, self._warm_bytes // MIB, resident_bytes // MIB)
        return True

    def kill(self) -> None:
        self.is_killed = True
        kill_group(self.pid)

    def kill_later(self, kill: Callable[[], None]) -> None:
        self.kill_timer = threading.Timer(KILL_AFTER_SECONDS, kill)
        self.kill_timer.daemon = True
        self.kill_timer.start()

    def close(self) -> None:
        self._writer.shutdown()
        self.connection.close()


class Pool:
    """Starts processes as they are needed, and keeps them until they have grown far. `fail` gets the error that makes the pool useless."""

    def __init__(self, handlers: Mapping[str, Handler], fail: Callable[[BaseException], None]) -> None:
        self._fail = fail
        self._lock = threading.Lock()
        self._idle: list[_Process] = []
        self._busy: dict[Attempt, _Process] = {}
        self._lingering: list[_Process] = []
        self._control_lock = threading.Lock()
        self._is_closed = False
        close_connections()
        self._control, theirs = Pipe()
        with theirs:
            self._server_pid = fork(partial(_serve_forks, theirs, os.getpid(), handlers), self._control)

    def run(self, attempt: Attempt) -> Report:
        """Blocks until the handler has returned, or its process is gone."""
        try:
            process = self._take()
        except OSError as error:
            return attempt._failed(Unreadable(f"can't start a process: {error}"), False)
        with self._lock:
            if not attempt._begin():
                self._idle.append(process)
                return attempt._declined()
            self._busy[attempt] = process
            process.send("run", attempt._sent, attempt._start_by, attempt.deadline)
        report, resident_bytes = _follow(process, attempt)
        has_outgrown = resident_bytes is not None and process.has_outgrown(attempt.job_type, resident_bytes)
        with self._lock:
            del self._busy[attempt]
            if process.kill_timer is not None:
                process.kill_timer.cancel()
            if report is not None and resident_bytes is not None and not process.is_killed:
                if not has_outgrown:
                    self._idle.append(process)
                    return report
                if len(self._lingering) < LINGERING_MAX:
                    self._lingering.append(process)
                    process.kill_later(partial(self._end_lingering, process))
                    return report
        was_killed, exit_code = process.is_killed, self._reap(process)
        return report or (_killed(attempt) if was_killed else _crashed(attempt, exit_code))

    def stop(self, attempt: Attempt) -> None:
        """Tells the handler to stop, and kills its process unless it does."""
        with self._lock:
            if (process := self._busy.get(attempt)) is not None:
                process.send("stop", attempt._token, attempt._reason)
                process.kill_later(partial(self._kill, attempt))

    def close(self) -> None:
        with self._lock:
            lingering, self._lingering = self._lingering, []
        with self._control_lock:
            self._is_closed = True
            with self._control, suppress(OSError):
                self._control.send(("exit", 0))
        # The application may reap its children itself.
        with suppress(ChildProcessError):
            os.waitpid(self._server_pid, 0)
        for process in (*self._idle, *lingering):
            process.close()

    def _kill(self, attempt: Attempt) -> None:
        with self._lock:
            if attempt in self._busy:
                self._busy[attempt].kill()

    def _end_lingering(self, process: _Process) -> None:
        with self._lock:
            if process not in self._lingering:
                return
            self._lingering.remove(process)
        self._reap(process)

    def _take(self) -> _Process:
        while True:
            with self._lock:
                if not self._idle:
                    break
                process = self._idle.pop()
            # An idle child sends nothing, so this is its death, which must not cost an attempt.
            if not process.connection.poll():
                return process
            self._reap(process)
        ours, theirs = Pipe()
        with theirs:
            pid = self._ask("fork", theirs.fileno())
        return _Process(pid, ours)

    def _reap(self, process: _Process) -> int | None:
        """Also kills what the handler has started. Returns the exit code, unless the fork server is gone."""
        process.kill()
        process.close()
        with suppress(OSError):
            while (exit_code := self._ask("reap", process.pid)) is None:
                time.sleep(REAP_POLL_SECONDS)
            return int(exit_code)
        return None

    def _ask(self, request: str, number: int) -> Any:
        with self._control_lock:
            try:
                self._control.send((request, number))
                if request == "fork":
                    send_handle(self._control, number, self._server_pid)
                reply = self._control.recv()
            except (EOFError, OSError):
                reply = ChildProcessError("the pool's fork server has died, so the worker must be restarted")
                if not self._is_closed:
                    self._fail(reply)
        if isinstance(reply, OSError):
            raise reply
        return reply


def _follow(process: _Process, attempt: Attempt) -> tuple[Report | None, int | None]:
    """Repeats on the worker's attempt what the handler does with its copy. Returns the report, and the process's size if it can go on."""
    store: Any = attempt._store

    def answered(number: int, refusal: str | None, news: dict[str, Any] | None = None) -> None:
        process.send("answer", attempt._token, number, refusal, news, store.is_leaving)

    while True:
        try:
            kind, *rest = process.connection.recv()
        except (EOFError, OSError):
            return None, None
        if kind == "call":
            getattr(attempt, rest[0])(*rest[1:])
        elif kind == "state":
            vars(attempt).update(rest[0])
        elif kind == "steps":
            store.store_together([(step, partial(answered, number)) for number, step in rest[0]])
        else:
            report, resident_bytes = rest
            whole = json.loads(report.text)
            return attempt._ended({}, whole, report.plain or whole), resident_bytes


def _killed(attempt: Attempt) -> Report:
    attempt._advise(f"the handler didn't stop within {KILL_AFTER_SECONDS:g} seconds, so its process was killed")
    return attempt._ended(attempt._stopped_outcome(), {}, {})


def _crashed(attempt: Attempt, exit_code: int | None) -> Report:
    how = "died" if exit_code is None else f"exited with code {exit_code}"
    if exit_code is not None and exit_code < 0:
        how = f"was ended by signal {-exit_code} ({signal.strsignal(-exit_code)})"
    problem = f"the handler's process {how}"
    log.error("attempt %d of job %s (execution %s) failed: %s", attempt.number, attempt.job_id, attempt.execution_id, problem)
    attempt.log(problem)
    # An at-most-once run then ends as unknown, since its effect may have happened.
    return attempt._ended({"outcome": "interrupted" if attempt._is_at_most_once else "failed", "error": problem}, {}, {})


def _serve_forks(control: Connection, worker_pid: int, handlers: Mapping[str, Handler]) -> None:
    children: set[int] = set()
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)

    def start_child() -> int | OSError:
        with Connection(recv_handle(control)) as connection:
            try:
                children.add(pid := fork(Child(connection, handlers).run, control))
            except OSError as error:
                return error
        return pid

    def reap(pid: int) -> int | None:
        reaped, status = os.waitpid(pid, os.WNOHANG)
        children.discard(reaped)
        return os.waitstatus_to_exitcode(status) if reaped else None

    try:
        # A service manager signals every process, but only the worker decides when attempts stop.
        with stopping_on_signals(lambda: None), suppress(EOFError, OSError):
            # Another fork of the worker may keep the connection open after its death.
            while os.getppid() == worker_pid:
                if control.poll(WORKER_POLL_SECONDS):
                    request, number = control.recv()
                    if request == "exit":
                        return
                    control.send(start_child() if request == "fork" else reap(number))
    finally:
        for pid in children:
            kill_group(pid)
