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
from ._pool_child import KILL_AFTER_SECONDS, Child, fork, kill_group
from ._runner import Handler, log
from ._stop_signals import stopping_on_signals

REAP_POLL_SECONDS = 0.005
WORKER_POLL_SECONDS = 0.5


class _Process:
    """The worker's end of a child."""

    def __init__(self, pid: int, connection: Connection) -> None:
        self.pid = pid
        self.connection = connection
        self.is_killed = False
        self.kill_timer: threading.Timer | None = None
        # A child that holds its GIL reads nothing, and must not block whoever writes to it.
        self._writer = ThreadPoolExecutor(1, "pawl-pool")

    def send(self, *message: object) -> None:
        # The answer to a step can come after the process has ended.
        with suppress(RuntimeError):
            self._writer.submit(self.connection.send, message)

    def kill(self) -> None:
        self.is_killed = True
        kill_group(self.pid)

    def close(self) -> None:
        self._writer.shutdown()
        self.connection.close()


class Pool:
    """Starts processes as they are needed, and keeps them. `fail` gets the error that makes the pool useless."""

    def __init__(self, handlers: Mapping[str, Handler], fail: Callable[[BaseException], None]) -> None:
        self._fail = fail
        self._lock = threading.Lock()
        self._idle: list[_Process] = []
        self._busy: dict[Attempt, _Process] = {}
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
        report, is_reusable = _follow(process, attempt)
        with self._lock:
            del self._busy[attempt]
            if process.kill_timer is not None:
                process.kill_timer.cancel()
            if report is not None and is_reusable and not process.is_killed:
                self._idle.append(process)
                return report
        was_killed, exit_code = process.is_killed, self._reap(process)
        return report or (_killed(attempt) if was_killed else _crashed(attempt, exit_code))

    def stop(self, attempt: Attempt) -> None:
        """Tells the handler to stop, and kills its process unless it does."""
        with self._lock:
            if (process := self._busy.get(attempt)) is not None:
                process.send("stop", attempt._token, attempt._reason)
                process.kill_timer = threading.Timer(KILL_AFTER_SECONDS, self._kill, [attempt])
                process.kill_timer.daemon = True
                process.kill_timer.start()

    def close(self) -> None:
        with self._control_lock:
            self._is_closed = True
            with self._control, suppress(OSError):
                self._control.send(("exit", 0))
        # The application may reap its children itself.
        with suppress(ChildProcessError):
            os.waitpid(self._server_pid, 0)
        for process in self._idle:
            process.close()

    def _kill(self, attempt: Attempt) -> None:
        with self._lock:
            if attempt in self._busy:
                self._busy[attempt].kill()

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


def _follow(process: _Process, attempt: Attempt) -> tuple[Report | None, bool]:
    """Repeats on the worker's attempt what the handler does with its copy. Returns the report, and whether the process can go on."""
    store: Any = attempt._store

    def answered(number: int, refusal: str | None, news: dict[str, Any] | None = None) -> None:
        process.send("answer", attempt._token, number, refusal, news, store.is_leaving)

    while True:
        try:
            kind, *rest = process.connection.recv()
        except (EOFError, OSError):
            return None, False
        if kind == "call":
            getattr(attempt, rest[0])(*rest[1:])
        elif kind == "state":
            vars(attempt).update(rest[0])
        elif kind == "steps":
            store.store_together([(step, partial(answered, number)) for number, step in rest[0]])
        else:
            report, is_reusable = rest
            whole = json.loads(report.text)
            return attempt._ended({}, whole, report.plain or whole), is_reusable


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
