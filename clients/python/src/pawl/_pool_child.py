"""A process of the pool. It runs one handler at a time in its main thread, and passes on to the worker what that does with its attempt."""

from __future__ import annotations

import itertools
import os
import resource
import signal
import sys
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext, suppress
from multiprocessing.connection import Connection
from typing import Any

from ._attempt import Attempt, Report
from ._log import plain_traceback
from ._runner import Handler, Runner, is_async, own_loop
from ._steps import Answered
from ._stop_signals import stopping_on_signals
from ._workflow import OVERRUN_SECONDS

#: How long a handler gets to end by itself, once it must stop.
KILL_AFTER_SECONDS = 5.0
TICK_SECONDS = 0.2


def fork(main: Callable[[], None], unneeded: Connection) -> int:
    """Runs `main` in a session of its own, which Ctrl-C doesn't reach, and which `kill_group` ends as a whole."""
    _flush_output()
    if pid := os.fork():
        return pid
    exit_code = 1
    try:
        os.setsid()
        unneeded.close()
        main()
        exit_code = 0
    except BaseException as error:
        print(plain_traceback(error), file=sys.stderr)
    finally:
        os._exit(exit_code)


def kill_group(pid: int) -> None:
    # A new process has no group yet, and the group of a dead one may have members left.
    for kill in os.killpg, os.kill:
        with suppress(ProcessLookupError, PermissionError):
            kill(pid, signal.SIGKILL)


def _flush_output() -> None:
    for stream in sys.stdout, sys.stderr:
        with suppress(AttributeError, OSError, ValueError):
            stream.flush()


def _resident_bytes() -> int:
    """Without /proc, only the peak is known, which macOS counts in bytes and the others in KiB."""
    try:
        with open("/proc/self/statm", "rb", buffering=0) as file:
            return int(file.read(128).split()[1]) * resource.getpagesize()
    except OSError:
        return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)


class Child:
    def __init__(self, connection: Connection, handlers: Mapping[str, Handler]) -> None:
        #: The worker is stopping, so a workflow begins no further step.
        self.is_leaving = False
        self._connection = connection
        self._handlers = handlers
        self._lock = threading.RLock()
        self._attempt: Attempt | None = None
        self._unanswered: dict[int, Answered] = {}
        self._numbers = itertools.count()

    def run(self) -> None:
        # The worker notices a crash by the end of this connection, so what a handler starts must not keep it open.
        os.set_inheritable(self._connection.fileno(), False)
        os.register_at_fork(after_in_child=self._connection.close)
        with stopping_on_signals(lambda: None), own_loop() if any(map(is_async, self._handlers.values())) else nullcontext() as loop:
            runner = Runner(self._handlers, loop, self._ended, threads=1)
            threading.Thread(target=self._listen, args=(runner,), name="pawl-pool", daemon=True).start()
            runner.work()

    def tell(self, attempt: Attempt | None, *message: object) -> None:
        """Drops what comes from a handler's own forks, or from threads that outlive its attempt."""
        if not self._connection.closed:
            with self._lock, suppress(OSError):
                if attempt is not None and attempt is self._attempt:
                    self._connection.send(message)

    def store(self, step: dict[str, Any], answered: Answered) -> None:
        self.store_together([(step, answered)])

    def store_together(self, writes: Sequence[tuple[dict[str, Any], Answered]]) -> None:
        with self._lock:
            attempt = self._attempt
            own = [(next(self._numbers), step, answered) for step, answered in writes if attempt and step["token"] == attempt._token]
            self._unanswered.update((number, answered) for number, _, answered in own)
            self.tell(attempt, "steps", [(number, step) for number, step, _ in own])

    def _ended(self, report: Report, is_reusable: bool = True) -> None:
        _flush_output()
        with self._lock:
            self.tell(self._attempt, "ended", report, _resident_bytes() if is_reusable else None)
            self._attempt = None
            self._unanswered.clear()

    def _listen(self, runner: Runner) -> None:
        try:
            with suppress(EOFError, OSError):
                while True:
                    if self._attempt is None or self._connection.poll(TICK_SECONDS):
                        self._obey(runner, *self._connection.recv())
                    self._tick()
        except BaseException as error:
            print(plain_traceback(error), file=sys.stderr)
        finally:
            kill_group(os.getpid())

    def _obey(self, runner: Runner, kind: str, *rest: Any) -> None:
        if kind == "run":
            with self._lock:
                started = self._attempt = _ForwardedAttempt(self, *rest)
            return runner.start(started, 1)
        if (attempt := self._attempt) is None or attempt._token != rest[0]:
            return
        if kind == "stop":
            attempt._stop(rest[1])
            return runner.cancel(attempt)
        _, number, refusal, news, self.is_leaving = rest
        if (answered := self._unanswered.pop(number, None)) is not None:
            answered(refusal, news)

    def _tick(self) -> None:
        if (attempt := self._attempt) is None or (steps := attempt._steps) is None:
            return
        self.tell(attempt, "state", {"_overrun": attempt._overrun, "_step_elsewhere": attempt._oldest_step()})
        # A thread's step is waited for much longer, because it can't be ended.
        head_start = OVERRUN_SECONDS - KILL_AFTER_SECONDS if steps.running else 0
        if (outcome := steps.abandon_stuck(time.monotonic() + head_start)) is not None:
            self._ended(attempt._ended(outcome, {}, {}), is_reusable=False)


class _ForwardedAttempt(Attempt):
    """Everything goes to the worker at once, so that it survives a crash."""

    def __init__(self, child: Child, sent: dict[str, Any], start_by: float, deadline: float) -> None:
        self._child = child
        super().__init__(sent, start_by, child)
        self.deadline = deadline

    def _extend(self, deadline: float, overrun: float) -> None:
        super()._extend(deadline, overrun)
        self._child.tell(self, "call", "_extend", deadline, overrun)

    def save_checkpoint(self, value: Any) -> None:
        super().save_checkpoint(value)
        self._child.tell(self, "call", "save_checkpoint", self._unsent.get("checkpoint"))

    def _show_progress(self, copy: Any) -> None:
        super()._show_progress(copy)
        self._child.tell(self, "call", "progress", copy)

    def heartbeat(self) -> None:
        self._child.tell(self, "call", "heartbeat")

    def log(self, line: object) -> None:
        self._child.tell(self, "call", "log", f"{line}")
