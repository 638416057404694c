"""The durable steps and sleeps of one attempt (docs/http-workers.md).

Threads and asyncio share this code. With `blocks`, a coroutine here never yields, and `run_now` runs it without an event loop.
"""

from __future__ import annotations

import asyncio
import inspect
import json
import re
import threading
import time
from collections.abc import AsyncIterator, Callable, Container, Coroutine, Iterable
from concurrent.futures import Future, InvalidStateError
from contextlib import asynccontextmanager, suppress
from contextvars import ContextVar
from datetime import datetime
from typing import Any, NoReturn, Protocol
from urllib.parse import quote

from ._branches import Failure, current_branch, is_cancelling
from ._caller import to_json
from ._errors import Rejected
from ._job import Duration, instant, to_timedelta
from ._step_errors import error_text, related_errors, step_error
from ._turns import Turns, until_loop_idle
from ._values import decode, encode, signature_of

STEPS_MAX = 1000
NAME_MAX_BYTES = 128
LARGE_VALUE_MAX_BYTES = 262_144
OR_LARGE = f"or {LARGE_VALUE_MAX_BYTES} with large_values"
MESSAGE_MAX_CHARS = 2048
NAMED_MAX = 3

LOOP_ADVICE = "in a loop, add the item's id to the name"
RETRY_ADVICE = "it has just failed, and another name would change its key. Retry inside its function, or with `retry` in define_workflow"

_NOT_IN_NAMES = re.compile("[\x00-\x1f\x7f-\x9f\ud800-\udfff\ufeff]")

class Answered(Protocol):
    """Gets None once a step is stored, or else why it was refused. A workflow also gets its new outcomes."""

    def __call__(self, refusal: str | None, news: dict[str, Any] | None = None) -> None: ...


class AttemptOver(BaseException):
    """Unwinds a handler whose outcome is already decided, such as by a sleep. Catching it changes nothing."""


class StepStore(Protocol):
    def store(self, step: dict[str, Any], answered: Answered) -> None: ...


class StepOwner(Protocol):
    """What steps need from their attempt."""

    execution_id: str
    number: int
    deadline: float
    _overrun: float
    _last_progress: dict[str, Any]
    _token: str
    _is_at_most_once: bool
    _branch: object
    _loop_thread: int | None
    _has_returned: bool
    _runs_alone: bool

    @property
    def cancelled(self) -> bool: ...
    def raise_if_cancelled(self) -> None: ...
    def heartbeat(self) -> None: ...
    def log(self, line: object) -> None: ...
    def _advise(self, message: str) -> None: ...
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
        self.branch = current_branch()
        self.over = _Signal()
        self.has_nested = False
        self.is_sent = False


enclosing: ContextVar[Flight | None] = ContextVar("pawl_step", default=None)


class Steps:
    def __init__(self, attempt: StepOwner, sent: dict[str, Any], store: StepStore | None) -> None:
        #: It has asked for room, and hasn't got it so far.
        self.lacks_room = False
        #: This attempt has stored a step, which gives the run its retries back.
        self.has_stored = False
        self._attempt = attempt
        self._store = store
        self._key: str = sent.get("step_key", attempt.execution_id)
        self._must_ask: bool = sent.get("ask_first", False)
        self._stored = stored_steps(sent)
        self._count = self._sent_count = len(self._stored)
        self._turns = Turns()
        #: Added to the error of a failed attempt.
        self.error_note = ""
        #: Whether a workflow's own function has been called. From then on, an error is final.
        self.has_entered = False
        #: The async calls whose coroutines haven't started.
        self.unstarted: set[str] = set()
        #: By the id of an error, which the entry keeps alive: the step that it came from, and whether it was replayed.
        self._faults: dict[int, tuple[BaseException, dict[str, Any], bool]] = {}
        self._lock = threading.RLock()
        self._used: set[tuple[str, str]] = set()
        #: The name and start of each step whose function is running, oldest first.
        self.running: dict[Flight, tuple[str, float]] = {}
        self._flights: set[Flight] = set()
        self._failures: dict[Failure, dict[str, Any]] = {}
        self._unanswered: set[_Signal] = set()
        # Answers come in order, so this also covers every earlier failure or request for room.
        self._gate: _Signal | None = None
        self._sleep: dict[str, Any] | None = None
        self._is_asleep = False
        self._was_cut_short = False
        self._cancelled: dict[str, Flight] = {}
        self._branches: list[object] = []
        self._ending: dict[str, Any] | None = None

    async def step(self, name: str, run: Callable[..., Any], output: Any, blocks: bool) -> Any:
        self._branches.append(current_branch())
        self.unstarted.discard(f'step "{name}"')
        async with self._begin("step", name, blocks) as flight:
            stored = self._stored["step", name] if flight is None else await self._run(name, run, flight, blocks)
        await self._take_turn(stored, blocks)
        try:
            value = json.loads(stored["value"] or "null")
            if stored.get("kind") != "failure":
                return decode(output, value, "value")
            error = step_error(name, value)
        except Exception as problem:
            self._fail(f'step "{name}" has a stored value that can\'t be read: {problem}')
        self._faults[id(error)] = (error, {"name": name}, True)
        raise error

    async def _take_turn(self, stored: dict[str, Any], blocks: bool) -> None:
        if not blocks:
            await self._turns.wait(stored["position"], current_branch() is self._attempt._branch)

    async def sleep(self, name: str, wake: Duration | datetime, blocks: bool) -> None:
        self.unstarted.discard(f'sleep "{name}"')
        async with self._begin("sleep", name, blocks) as flight:
            if flight is None:
                return await self._take_turn(self._stored["sleep", name], blocks)
            try:
                fields = _wake_fields(wake)
            except (Rejected, ValueError, OverflowError) as problem:
                self._fail(f"{flight.what}: {problem}")
            with self._lock:
                self._sleep = self._sleep or {"outcome": "snoozed", "sleep": name, **fields}
        try:
            if not blocks:
                await self._until_idle()
        finally:
            self._is_asleep = True
        raise AttemptOver(flight.what)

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
        for failure, step in self._failures.items():
            if failure.is_unseen():
                return f'step "{step["name"]}" failed in a thread, and nobody read its result'
        return unreached_warning(self._stored, self._used)

    def blame(self, error: BaseException) -> None:
        """Tells the cluster which step is about to fail the attempt."""
        found = next((self._faults[id(each)] for each in related_errors(error) if id(each) in self._faults), None)
        if found is None:
            return
        _, step, is_replayed = found
        if is_replayed:
            self.error_note = f""" (replayed: step "{step["name"]}" didn't run again)"""
        self._send({**step, "kind": "fault"})

    def enter_workflow(self, is_marked: bool) -> None:
        if not is_marked:
            raise RuntimeError("this worker hasn't declared the job as a workflow")
        self.has_entered = True

    def stop(self) -> None:
        """Ends every wait for an answer. It takes no lock, because the caller holds the ledger's."""
        for signal in self._unanswered.copy():
            signal.set()

    async def finish(self, error: BaseException | None, blocks: bool) -> dict[str, Any] | None:
        """Waits for the steps that outlive the handler. Returns the attempt's outcome if it isn't the handler's to decide."""
        failed_awake = error is not None and not self._is_asleep
        returned_awake = error is None and not self._is_asleep
        while flights := self._in_flight():
            for flight in flights if self._attempt.cancelled and not blocks else ():
                if isinstance(flight.branch, asyncio.Task):
                    flight.branch.get_loop().call_soon_threadsafe(flight.branch.cancel)
            with suppress(asyncio.CancelledError):
                for flight in flights:
                    await flight.over.wait(blocks)
        # A future or gather() can absorb the Cancelled that a step raises, so the handler may return with its work half done.
        if self._ending is None and self._was_cut_short:
            return self._attempt._stopped_outcome()
        if self._ending is not None or self._sleep is None:
            return self._ending
        if self._attempt.cancelled:
            return self._attempt._stopped_outcome()
        if failed_awake or any(failure.is_in(error) for failure in self._failures):
            return None
        # A step that failed beside the sleep would run again afterward, which an at-most-once job forbids. And if the handler went
        # on to its end, the failure must win its race against the sleep again.
        for step in self._failures.values() if self._attempt._is_at_most_once or returned_awake else ():
            self._send(step)
        with suppress(AttemptOver):
            self._store_cancelled()
        return self._ending or self._sleep

    def _in_flight(self) -> list[Flight]:
        with self._lock:
            return list(self._flights)

    @asynccontextmanager
    async def _begin(self, kind: str, name: str, blocks: bool) -> AsyncIterator[Flight | None]:
        """Yields None for what is already stored."""
        flight = None
        try:
            try:
                if not blocks and any(is_cancelling(each.branch) for each in self._in_flight()):
                    await asyncio.sleep(0)
                with self._lock:
                    flight, gate = self._claim(kind, name, blocks), self._gate
                if flight is not None and gate is not None:
                    await gate.wait(blocks)
                    self._raise_if_over()
                yield flight
            except BaseException as error:
                with self._lock:
                    if self._attempt.cancelled:
                        self._was_cut_short = True
                    elif flight is not None and kind == "step" and isinstance(error, asyncio.CancelledError):
                        self._cancelled[name] = flight
                raise
            finally:
                if flight is not None:
                    with self._lock:
                        self._flights.remove(flight)
                    flight.over.set()
        except AttemptOver:
            # A TaskGroup would cancel the other steps as soon as this is raised.
            for other in () if blocks or enclosing.get() in self._flights else self._in_flight():
                await other.over.wait(blocks)
            raise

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
            has_failed = any(step["name"] == name for _, step, _ in self._faults.values())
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

    def _claim(self, kind: str, name: str, blocks: bool) -> Flight | None:
        what = self._check_call(kind, name, blocks)
        if (kind, name) in self._stored:
            return None
        self._count_call(what)
        if self._must_ask:
            self._must_ask, self.lacks_room = False, True
            self._gate = self._send({})
        for failure in [each for each in self._failures if each.is_caught(before_sleep=kind == "sleep")]:
            self._gate = self._send(self._failures.pop(failure))
        self._store_cancelled()
        self._flights.add(flight := Flight(what))
        return flight

    def _store_cancelled(self) -> None:
        """The handler goes on without these steps, so a later attempt must neither run them nor get their values."""
        while self._cancelled:
            name, flight = self._cancelled.popitem()
            if flight.is_sent:
                advice = "put the timeout inside the step's function, or if a TaskGroup cancelled it, use define_workflow"
                self._fail(f"{flight.what} was cancelled after its work was done; {advice}")
            error = asyncio.CancelledError(f"{flight.what} was cancelled")
            self._gate = self._send({"name": name, "value": error_text(error), "failed": True})

    async def _run(self, name: str, run: Callable[..., Any], flight: Flight, blocks: bool) -> dict[str, Any]:
        def entry(text: str) -> dict[str, Any]:
            return {"name": name, "value": text, "duration_ms": round((time.monotonic() - started_at) * 1000)}

        if not callable(run):
            self._fail(f"{flight.what} needs a function, such as a lambda; got {type(run).__name__}")
        started_at, outside = time.monotonic(), enclosing.set(flight)
        self.running[flight] = name, started_at
        try:
            value = run(self._key_of(name)) if takes_key(run) else run()
            if not blocks and inspect.isawaitable(value):
                value = await value
        except Exception as error:
            with self._lock:
                failure = Failure(error, self._attempt._branch, (each.branch for each in self._flights))
                self._failures[failure] = {**entry(error_text(error)), "failed": True}
                self._faults[id(error)] = (error, entry(""), False)
            raise
        except BaseException as error:
            if self._attempt.cancelled:
                warning = f"{flight.what} was cut short and ran again, which define_workflow avoids"
                self._faults[id(error)] = (error, {**entry(""), "warning": warning}, False)
            raise
        finally:
            del self.running[flight]
            enclosing.reset(outside)
        if flight.has_nested:
            self._raise_if_over()
        step = entry(self._text_of(value, flight.what).decode())
        flight.is_sent = True
        # The work is done, so it is sent even if the attempt must stop.
        with self._lock:
            is_stored, position = self._send(step), self._sent_count - 1
        await is_stored.wait(blocks)
        self._attempt.raise_if_cancelled()
        return {**step, "position": position}

    def _text_of(self, value: object, what: str) -> bytes:
        if inspect.iscoroutine(value):
            value.close()
            self._fail(f"{what} returned a coroutine, whose code hasn't run; use await attempt.step_async()")
        try:
            text = to_json(encode(value, "value"))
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
                self.has_stored |= "name" in step
                self._unanswered.discard(signal)
                signal.set()
            else:
                # The store stops the attempt next. Pawl ignores this outcome, unless the refusal came from a proxy.
                self._ending = self._ending or {"error": f'step "{step.get("name", "")}" was refused: {refusal}', "retry": False}

        assert self._store is not None
        self._sent_count += "name" in step
        self._unanswered.add(signal := _Signal())
        self._store.store({"token": self._attempt._token, **step}, answered)
        if self._attempt.cancelled:
            signal.set()
        return signal

    def _raise_if_over(self) -> None:
        self._attempt.raise_if_cancelled()
        if self._ending or self._is_asleep or self._attempt._has_returned:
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


def _wake_fields(wake: Duration | datetime) -> dict[str, str]:
    if isinstance(wake, datetime):
        return {"until": instant(wake)}
    return {"retry_after": f"{max(0, round(to_timedelta(wake, 'duration').total_seconds() * 1000))}ms"}


def takes_key(run: Callable[..., Any]) -> bool:
    """Only a required parameter gets the key, so that `lambda item=item: ...` keeps its item."""
    try:
        parameters = signature_of(run).parameters.values()
    except (TypeError, ValueError):
        return False
    return any(each.default is each.empty and each.kind in (each.POSITIONAL_ONLY, each.POSITIONAL_OR_KEYWORD) for each in parameters)
