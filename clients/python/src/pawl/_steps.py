"""The bookkeeping of one attempt's steps: names, limits, values and writes. _workflow.py runs them.

Threads and asyncio share this code. With `blocks`, a coroutine here never yields, and `run_now` runs it without an event loop.
"""

from __future__ import annotations

import asyncio
import inspect
import re
import threading
from collections.abc import Callable, Container, Coroutine, Iterable, Sequence
from concurrent.futures import Future, InvalidStateError
from contextlib import suppress
from contextvars import ContextVar
from typing import Any, NoReturn, Protocol
from urllib.parse import quote

from ._caller import to_json
from ._round_trip import encode_for
from ._step_errors import related_errors
from ._turns import Turns, until_loop_idle
from ._values import signature_of

STEPS_MAX = 1000
NAME_MAX_BYTES = 128
LARGE_VALUE_MAX_BYTES = 262_144
MESSAGE_MAX_CHARS = 2048
NAMED_MAX = 3

LOOP_ADVICE = "in a loop, add the item's id to the name"
RETRY_ADVICE = "it has just failed, and another name would change its key. To try it more often, pass `retry`"

_NOT_IN_NAMES = re.compile("[\x00-\x1f\x7f-\x9f\ud800-\udfff\ufeff]")

class Answered(Protocol):
    """Gets None once a step is stored, or else why it was refused. A workflow also gets its new outcomes."""

    def __call__(self, refusal: str | None, news: dict[str, Any] | None = None) -> None: ...


class AttemptOver(BaseException):
    """Unwinds a handler whose outcome is already decided, such as by a sleep. Catching it changes nothing."""


class StepStore(Protocol):
    def store(self, step: dict[str, Any], answered: Answered) -> None: ...
    def store_together(self, writes: Sequence[tuple[dict[str, Any], Answered]]) -> None: ...


class StepOwner(Protocol):
    """What steps need from their attempt."""

    execution_id: str
    number: int
    deadline: float
    _overrun: float
    _has_heard_stop: bool
    _last_progress: dict[str, Any]
    _token: str
    _is_at_most_once: bool
    _branch: object
    _loop_thread: int | None
    _has_returned: bool
    _runs_alone: bool
    _reason: Any

    @property
    def cancelled(self) -> bool: ...
    def raise_if_cancelled(self) -> None: ...
    def heartbeat(self) -> None: ...
    def log(self, line: object) -> None: ...
    def _extend(self, deadline: float, overrun: float) -> None: ...
    def _stopped_outcome(self) -> dict[str, Any]: ...


class _Signal(Future[None]):
    """An event that both threads and tasks can wait for."""

    def __init__(self) -> None:
        super().__init__()
        self.news: dict[str, Any] = {}
        # Otherwise, cancelling one waiting task would cancel it for all.
        self.set_running_or_notify_cancel()

    def set(self) -> None:
        with suppress(InvalidStateError):
            self.set_result(None)

    async def wait(self, blocks: bool) -> None:
        if blocks:
            self.result()
        elif not self.done():
            await asyncio.wrap_future(self)


class Flight:
    """A step or sleep that has begun."""

    def __init__(self, what: str) -> None:
        self.what = what
        self.over = _Signal()
        self.has_nested = False
        #: A stop has reached it, so it may return with its work half done.
        self.has_heard_stop = False


enclosing: ContextVar[Flight | None] = ContextVar("pawl_step", default=None)


class Steps:
    def __init__(self, attempt: StepOwner, sent: dict[str, Any], store: StepStore | None) -> None:
        #: It has asked for room, and hasn't got it so far.
        self.lacks_room = False
        self._attempt = attempt
        self._store = store
        self._key: str = sent.get("step_key", attempt.execution_id)
        self._must_ask: bool = sent.get("ask_first", False)
        self._stored = stored_steps(sent)
        self._count = len(self._stored)
        self._turns = Turns()
        #: The async calls whose coroutines haven't started.
        self.unstarted: set[str] = set()
        #: By the id of an error, which the entry keeps alive: the step or call that it came from.
        self._faults: dict[int, tuple[BaseException, str]] = {}
        self._lock = threading.RLock()
        self._used: set[tuple[str, str]] = set()
        #: The name and start of each step whose function is running, oldest first.
        self.running: dict[Flight, tuple[str, float]] = {}
        self._flights: set[Flight] = set()
        self._unanswered: set[_Signal] = set()
        #: The answer to the request for room.
        self._gate: _Signal | None = None
        #: While this is a list, writes are collected in it, so that they share a request.
        self._together: list[tuple[dict[str, Any], Answered]] | None = None
        self._branches: list[object] = []
        self._ending: dict[str, Any] | None = None

    async def _until_idle(self) -> None:
        """Lets parallel tasks run their steps."""
        seen = None
        while (flights := self._in_flight()) or seen != len(self._used) or self._turns.is_busy:
            seen = len(self._used)
            for flight in flights:
                await flight.over.wait(blocks=False)
            await until_loop_idle()

    def unawaited_error(self) -> BaseException | None:
        """The error of a task that called a step, if nobody has retrieved it."""
        tasks = (each for each in self._branches if isinstance(each, asyncio.Task) and getattr(each, "_log_traceback", False))
        return next((error for task in tasks if isinstance(error := task.exception(), Exception)), None)

    def warning(self) -> str | None:
        """What keeps a handler that has returned from being a clean success."""
        if self.unstarted:
            return f"{min(self.unstarted)} was never awaited, so it didn't run"
        for error, name in self._faults.values():
            # Reading a future's result raises its error again, which extends the traceback.
            if error.__traceback__ and error.__traceback__.tb_frame.f_globals.get("__name__") in ("concurrent.futures.thread", "threading"):
                return f'step "{name}" failed in a thread, and nobody read its result'
        return unreached_warning(self._stored, self._used)

    def fault_of(self, error: BaseException | None) -> str | None:
        """The step or call that the error came from, even if the handler has wrapped it."""
        related = [] if error is None else related_errors(error)
        return next((self._faults[id(each)][1] for each in related if id(each) in self._faults), None)

    def blame(self, error: BaseException) -> None:
        """Tells the cluster which step is about to fail the attempt."""
        if (name := self.fault_of(error)) is not None:
            self._send({"name": name, "kind": "fault"})

    def stop(self) -> None:
        """Ends every wait for an answer. It takes no lock, because the caller holds the ledger's."""
        for signal in self._unanswered.copy():
            signal.set()

    def _in_flight(self) -> list[Flight]:
        with self._lock:
            return list(self._flights)

    def _check_call(self, kind: str, name: str, blocks: bool) -> str:
        """Returns how messages name the call."""
        what = f'{kind} "{_NOT_IN_NAMES.sub("?", str(name)[:NAME_MAX_BYTES])}"'
        if (outer := enclosing.get()) is not None and outer in self._flights:
            outer.has_nested = True
            self._fail(f"{what} is inside {outer.what}, but steps can't be nested")
        self._raise_if_over()
        if not isinstance(name, str) or _NOT_IN_NAMES.search(name) or not 0 < len(name.encode()) <= NAME_MAX_BYTES:
            self._fail(f"{what}: a name must be 1 to {NAME_MAX_BYTES} bytes of text without control characters")
        if blocks and threading.get_ident() == self._attempt._loop_thread:
            self._fail(f"{what} would block the event loop; use await attempt.{'wait_for' if kind == 'signal' else kind}_async()")
        if (kind, name) in self._used:
            has_failed = any(failed == name for _, failed in self._faults.values())
            self._fail(f"{what} is used twice in one attempt; {RETRY_ADVICE if has_failed else LOOP_ADVICE}")
        self._used.add((kind, name))
        return what

    def _count_call(self, what: str) -> None:
        if self._count >= STEPS_MAX:
            self._fail(f"{what}: a run can have {STEPS_MAX} steps; do more in each step, or enqueue the rest as a new job")
        self._count += 1

    def _key_of(self, name: str) -> str:
        # This matches JavaScript's encodeURIComponent().
        return self._key + ":" + quote(name, safe="!*'()")

    def _text_of(self, value: object, output: Any, what: str) -> bytes:
        if inspect.iscoroutine(value):
            value.close()
            self._fail(f"{what} returned a coroutine, whose code hasn't run; use await attempt.step_async()")
        try:
            text = to_json(encode_for(output, value, "value"))
        except Exception as problem:
            self._fail(f"{what} can't be stored: {problem}")
        if len(text) > LARGE_VALUE_MAX_BYTES:
            advice = "store large data elsewhere, and return its id"
            self._fail(f"{what} returned {len(text)} bytes, but the limit is {LARGE_VALUE_MAX_BYTES}; {advice}")
        return text

    def _send(self, step: dict[str, Any]) -> _Signal:
        def answered(refusal: str | None, news: dict[str, Any] | None = None) -> None:
            if refusal is None:
                signal.news = news or {}
                self.lacks_room = False
                self._unanswered.discard(signal)
                signal.set()
            else:
                # The store stops the attempt next. Pawl ignores this outcome, unless the refusal came from a proxy.
                self._ending = self._ending or {"error": f'step "{step.get("name", "")}" was refused: {refusal}', "retry": False}

        assert self._store is not None
        self._unanswered.add(signal := _Signal())
        write = {"token": self._attempt._token, **step}
        with self._lock:
            if self._together is None:
                self._store.store(write, answered)
            else:
                self._together.append((write, answered))
        if self._attempt.cancelled:
            signal.set()
        return signal

    async def _send_together(self) -> None:
        await until_loop_idle()
        assert self._store is not None
        with self._lock:
            writes, self._together = self._together or [], None
            self._store.store_together(writes)

    def _raise_if_over(self) -> None:
        self._attempt.raise_if_cancelled()
        if self._ending or self._attempt._has_returned:
            raise AttemptOver("the attempt has ended, so no further step can start")

    def _fail(self, problem: str) -> NoReturn:
        self._ending = self._ending or {"error": problem[:MESSAGE_MAX_CHARS], "retry": False}
        raise AttemptOver(problem)


def stored_steps(sent: dict[str, Any]) -> dict[tuple[str, str], dict[str, Any]]:
    steps = enumerate(sent.get("steps", ()))
    return {("step" if each["kind"] == "failure" else each["kind"], each["name"]): {**each, "position": at} for at, each in steps}


def unreached_warning(stored: Iterable[tuple[str, str]], used: Container[tuple[str, str]]) -> str | None:
    skipped = [f'{kind} "{name}"' for kind, name in stored if kind != "sleep" and (kind, name) not in used]
    more = f" and {len(skipped) - NAMED_MAX} more" if len(skipped) > NAMED_MAX else ""
    cause = "an earlier attempt took another branch, or used other names"
    return f"completed without reaching the stored {', '.join(skipped[:NAMED_MAX])}{more}; {cause}" if skipped else None


def run_now(coroutine: Coroutine[Any, Any, Any]) -> Any:
    try:
        coroutine.send(None)
    except StopIteration as end:
        return end.value
    raise AssertionError("a blocking call never yields")


def takes_key(run: Callable[..., Any]) -> bool:
    """Only a required parameter gets the key, so that `lambda item=item: ...` keeps its item."""
    try:
        parameters = signature_of(run).parameters.values()
    except (TypeError, ValueError):
        return False
    return any(each.default is each.empty and each.kind in (each.POSITIONAL_ONLY, each.POSITIONAL_OR_KEYWORD) for each in parameters)
