"""The worker that programs use: its settings, its handlers, and how it is started and stopped."""

from __future__ import annotations

import asyncio
import itertools
import os
import queue
import re
import socket
import uuid
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, closing, nullcontext
from typing import Any, TypeVar

from ._caller import segment
from ._client import Client
from ._ledger import Ledger
from ._log import log
from ._runner import Handler, Obstacle, Processes, is_async, own_loop
from ._session import Mailbox, Session
from ._stop_signals import stopping_on_signals

H = TypeVar("H", bound=Handler)

SLOTS_MAX = 4096
NAME_MAX_CHARS = 63

# The descriptions of the running workers, by process, servers and name.
_running: dict[tuple[object, str], dict[str, Any]] = {}


class Worker:
    """Takes attempts from a cluster and runs them with your handlers.

    It runs up to `concurrency` attempts at once, and holds up to `prefetch` more. `lost_after` and `grace` are seconds.
    With `processes`, each attempt has a process to itself, which is killed if its handler doesn't stop when it must.
    """

    def __init__(
        self, client: Client | None = None, *, name: str | None = None, concurrency: int = 10, prefetch: int = 0,
        tags: Sequence[str] = (), namespaces: Sequence[str] = (), cpu: float = 0, memory_mb: int = 0,
        lost_after: float = 15, grace: float = 20, processes: bool = False,
    ) -> None:
        if concurrency < 1 or prefetch < 0 or concurrency + prefetch > SLOTS_MAX:
            raise ValueError(f"concurrency must be at least 1, prefetch at least 0, and both together at most {SLOTS_MAX}")
        if not 15 <= lost_after <= 3600:
            raise ValueError("lost_after must be from 15 to 3600 seconds")
        if isinstance(tags, str) or isinstance(namespaces, str):
            raise TypeError('tags and namespaces are lists, like ["gpu"]')
        if not isinstance(processes, bool):
            raise TypeError("processes is True or False; concurrency says how many")
        if processes and not hasattr(os, "fork"):
            raise ValueError("this system can't fork, so handlers can run only in threads")
        offered = {"tags": list(tags), "namespaces": list(namespaces), "cpu": cpu, "memory_mb": memory_mb}
        self._offer: dict[str, Any] = {"slots": concurrency + prefetch, **{key: value for key, value in offered.items() if value}}
        self._client = client
        self._name = name
        self._concurrency = concurrency
        self._lost_after = lost_after
        self._grace = grace
        self._has_processes = processes
        self._handlers: dict[str, Handler] = {}
        # Looked up now, because gevent may have replaced the class since this module was imported.
        self._mailbox: Mailbox = queue.SimpleQueue()
        self._obstacle: Obstacle | None = None
        self._has_run = self._compares_settings = False

    def handler(self, job_type: str) -> Callable[[H], H]:
        """Registers a function for a job type. It gets an Attempt. A `def` runs in a thread, and an `async def` on the event loop."""
        if not isinstance(job_type, str):
            raise TypeError('name the job type, like @worker.handler("resize")')

        def register(function: H) -> H:
            if self._has_run:
                raise RuntimeError("register handlers before the worker runs")
            if job_type in self._handlers:
                raise ValueError(f"{job_type} already has a handler")
            self._handlers[job_type] = function
            return function

        return register

    def run(self) -> None:
        """Works until `stop`, SIGTERM or SIGINT. Raises a PawlError if the cluster permanently refuses the worker."""
        self._run_within(nullcontext())

    def _run_within(self, companion: AbstractContextManager[object]) -> None:
        """`companion` is entered after the pool's fork, so it can start threads."""
        with ExitStack() as stack:
            stack.enter_context(stopping_on_signals(self.stop))
            loop = pool = None
            if self._has_processes:
                # multiprocessing is slow to import, and most programs only queue jobs.
                from ._pool import Pool

                pool = stack.enter_context(closing(Pool(self._handlers, self._mailbox.put)))
            elif any(map(is_async, self._handlers.values())):
                loop = stack.enter_context(own_loop())
            stack.enter_context(companion)
            self._prepare(loop, pool)()

    async def run_async(self) -> None:
        """Like `run`, on your event loop. It leaves signals to you; `stop` or cancelling it stops the worker gracefully."""
        if self._has_processes:
            raise RuntimeError("handlers in other processes can't share your event loop; call run()")
        loop = asyncio.get_running_loop()
        executor = ThreadPoolExecutor(1, "pawl-worker")
        running = loop.run_in_executor(executor, self._prepare(loop))
        executor.shutdown(wait=False)
        cancelled: asyncio.CancelledError | None = None
        while not running.done():
            try:
                await asyncio.wait([running])
            except asyncio.CancelledError as error:
                cancelled = error
                self.stop()
        running.result()
        if cancelled is not None:
            raise cancelled

    def stop(self) -> None:
        """Starts a graceful stop and returns. A second call ends the grace period. Any thread or signal handler can call it."""
        self._mailbox.put("stop")

    def _prepare(self, loop: asyncio.AbstractEventLoop | None, pool: Processes | None = None) -> Callable[[], None]:
        """Returns the function that runs the worker."""
        if not self._handlers:
            raise RuntimeError('the worker has no handlers; add one with @worker.handler("resize")')
        if self._has_run:
            raise RuntimeError("a worker runs only once; create another")
        caller = (self._client or Client())._caller
        self._has_run = True
        name = self._name or default_name()
        lost_after = f"{round(self._lost_after * 1000)}ms"
        description = {"instance": uuid.uuid4().hex, "types": list(self._handlers), "lost_after": lost_after, **self._offer}
        ledger = Ledger(self._handlers, loop, self._concurrency, self._offer["slots"], pool, self._obstacle)
        ledger.compares_settings = self._compares_settings
        home = (os.getpid(), *sorted(each.server.url for each in caller.servers))
        _warn_of_shared_types(home, description)
        free_name = _claim_name(home, name, description)
        path = f"/api/v1/workers/{segment(self._name or free_name)}/take"

        def work() -> None:
            try:
                Session(caller, path, description, self._lost_after, ledger, self._mailbox).run(self._grace)
            finally:
                del _running[home, free_name]

        return work


def default_name() -> str:
    host = re.sub(r"[^A-Za-z0-9._-]", "-", socket.gethostname()).lstrip("._-")[:50] or "python"
    return os.environ.get("PAWL_WORKER_NAME") or f"{host}-{os.getpid()}"


def _claim_name(home: object, name: str, description: dict[str, Any]) -> str:
    """The first worker keeps its name, and later ones add .2, .3 and so on. setdefault() is atomic, so this needs no lock."""
    numbered = (f"{name[: NAME_MAX_CHARS - 1 - len(str(number))]}.{number}" for number in itertools.count(2))
    return next(each for each in itertools.chain([name], numbered) if _running.setdefault((home, each), description) is description)


def _warn_of_shared_types(home: object, own: dict[str, Any]) -> None:
    for (other_home, _), other in _running.copy().items():
        shared = [each for each in own["types"] if each in other["types"]]
        if shared and other_home == home and all(own.get(name) == other.get(name) for name in ("namespaces", "tags")):
            return log.warning("this process already has a worker for %s, so either may run those jobs", ", ".join(shared))
