"""The steps and waits of one attempt (docs/http-workers.md). The handler only ever sees outcomes that are in the step log.

The run of a job becomes a workflow at its first call. In asyncio, the work runs in tasks of its own, and outcomes arrive in the log's
order. The attempt ends once the handler can only wait. In a thread, the work runs inline, and a wait without an outcome unwinds that thread.
"""

from __future__ import annotations

import asyncio
import heapq
import inspect
import json
import sys
import threading
import time
import traceback
from collections.abc import Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from typing import Any, NoReturn

from ._calls import WORK, Calls, Label, WorkOutcome, listed, text_of
from ._errors import JobFailed
from ._held_calls import HeldCalls
from ._job import Duration, instant
from ._log import log
from ._parking import Activity, Parking, canceller, current_branch
from ._step_errors import error_text, step_error
from ._step_policy import TIMEOUT_MAX_MS, WAIT_MAX_MS, Policy, milliseconds
from ._steps import AttemptOver, Flight, StepOwner, Steps, StepStore, _Signal, enclosing, stored_steps, takes_key
from ._turns import until_loop_idle
from ._values import decode

#: How long an aborted try is awaited, and how much longer Pawl waits.
OVERRUN_SECONDS = 30.0
SLACK_SECONDS = 3.0
#: A step's last try waits at least this long in the attempt that failed it, so that the run can be suspended and move.
LAST_TRY_SECONDS = 0.1
POLL_FIRST_SECONDS = 0.05
POLL_MAX_SECONDS = 1.0
#: How long a handler may be behind a shared lock or queue before its run is suspended.
BLOCKED_SECONDS = 5.0
#: How long other threads must be between steps to count as done, and how long they get to ask for a stored step.
QUIET_SECONDS = 0.05
REPLAY_SECONDS = 10.0
NEAR_DEADLINE_SECONDS = 60.0
UNASKED_RETRIES_MAX = 3
SERVER_TOO_OLD = "steps need a server with Pawl 0.8.0 or later; upgrade the members first"
#: Stands in for the job's policy until Pawl has sent it. No step begins before that.
UNKNOWN_POLICY = Policy({"max_attempts": 1, "backoff": "fixed", "initial_ms": 0, "max_ms": 0, "multiplier": 1, "jitter": 0}, TIMEOUT_MAX_MS)
REASON_MAX_CHARS = 512

BLOCKED_NOTE = "the handler was suspended behind a lock or queue, and goes on only when a wait ends; take locks inside a step"
BUSY_NOTE = "the handler was still busy outside a step at its timeout, and goes on only when a wait ends; I/O belongs in steps"
STUCK_ERROR = "the handler awaited a stopped call; call stop_work outside the tasks that it stops, and use its outcomes"

#: Asks to make a job's run a workflow. A state before version 8 ignores it, and so sends no news.
PROMOTION = {"kind": "stray", "name": "promotion"}

Begin = Callable[[], Coroutine[Any, Any, None]]


@dataclass(frozen=True)
class ReceivedSignal:
    """A signal, as `wait_for` returns it. `value` is plain JSON."""

    topic: str
    value: Any


class _Try(Flight):
    def __init__(self, name: str, policy: Policy, is_last: bool = True) -> None:
        super().__init__(f'step "{name}"')
        self.name = name
        self.policy = policy
        self.is_last = is_last
        self.started_at = time.monotonic()
        self.timeout_at = self.started_at + policy.timeout_ms / 1000
        self.task: asyncio.Future[Any] | None = None
        self.is_running = True

    def __lt__(self, other: _Try) -> bool:
        """The try that may take longest comes first."""
        return self.timeout_at > other.timeout_at

    def timeout_error(self) -> TimeoutError:
        return TimeoutError(f"timed out after {self.policy.timeout_ms} ms")


class _Outcome(asyncio.Future[dict[str, Any]]):
    def __init__(self, on_cancel: Callable[[], None]) -> None:
        super().__init__()
        self._on_cancel = on_cancel

    def cancel(self, msg: Any = None) -> bool:
        if not self.done():
            self._on_cancel()
        return super().cancel(msg)


class WorkflowSteps(Steps):
    def __init__(self, attempt: StepOwner, sent: dict[str, Any], store: StepStore | None) -> None:
        super().__init__(attempt, sent, store)
        workflow, now = sent.get("workflow") or sent.get("promoted") or {}, time.monotonic()
        if "workflow" in sent:
            self._stored = stored_steps({"steps": workflow["outcomes"]})
        self._job = UNKNOWN_POLICY
        self._waits: dict[Label, dict[str, Any]] = {}
        for wait in workflow.get("waits", ()):
            due_at = now + wait.get("in_ms", WAIT_MAX_MS) / 1000
            self._waits["step" if wait["kind"] == "retry" else wait["kind"], wait["name"]] = {**wait, "due_at": due_at}
        self._count = len(self._stored) + len(self._waits)
        self._values: dict[Label, str] = {}
        self._pending: dict[Label, asyncio.Future[dict[str, Any]]] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._watcher: asyncio.Task[None] | None = None
        self._changed: asyncio.Event | None = None
        self._unwound: list[object] = []
        self._covered_until = attempt.deadline
        #: A heap, which may still have tries that have ended.
        self._tries: list[_Try] = []
        self._is_handed_back = False
        #: The position after the newest outcome that the handler has got.
        self._given = 0
        self._calls = Calls(self._stored, self._waits)
        self._stops_on_failure = False
        #: The stop that is under way. Until it returns, every other call is stopped as well.
        self._stopping: Label | None = None
        #: The stopped calls whose stop the handler has reached in this attempt.
        self._dropped: set[Label] = set()
        self._has_dropped = threading.Condition(self._lock)
        self._blocked_since: float | None = None
        # Nothing can wake these once the run is suspended, and asyncio logs an error for each that isn't cancelled.
        self._stranded: list[asyncio.Task[Any]] = []
        self._timed_out: list[Label] = []
        self._held = HeldCalls()
        #: The tasks that work for the async calls, and what ends a step's backoff early.
        self._workers: dict[Label, asyncio.Task[None]] = {}
        self._backoffs: dict[Label, asyncio.Event] = {}
        #: What Pawl has said about the descendants since the handler's last call or outcome.
        self._is_family_at_work: bool | None = None
        #: These count the calls and outcomes, and how often the reactions in threads were let go.
        self._activity = self._releases = 0
        self._promotion: _Signal | None = None
        self._last_attempt: str | None = "always" if attempt._is_at_most_once else sent.get("last_attempt")
        if workflow:
            self._adopt(workflow, sent["timeout_ms"])

    def _adopt(self, workflow: dict[str, Any], timeout_ms: int) -> None:
        if "failures" not in workflow:
            self._ending = self._ending or {"error": SERVER_TOO_OLD}
            return
        self._job = Policy(workflow["retry"], timeout_ms)
        if (attempts := workflow["retry"]["max_attempts"]) > 1 and not self._attempt._is_at_most_once:
            self._last_attempt = "unless_step" if workflow["failures"] + 1 >= attempts else None
        self._held.unasked = self._calls.unasked_work() if workflow.get("must_replay") else set()

    async def _until_promoted(self, blocks: bool) -> None:
        if self._held.unasked is not None or self._promotion is None:
            return
        with self._flying(Flight("promotion")):
            await self._promotion.wait(blocks)
        self._attempt.raise_if_cancelled()
        with self._lock:
            if self._held.unasked is not None:
                return
            if not (news := self._promotion.news):
                self._ending = self._ending or {"error": SERVER_TOO_OLD}
                raise AttemptOver(SERVER_TOO_OLD)
            self._adopt(news["promoted"], news["promoted"]["timeout_ms"])
            self._hear(news)
            self._renew_deadline()

    def is_last_attempt(self) -> bool:
        """Whether an error would be final: in a step, its own. Elsewhere, a step's failure that the handler has got counts too."""
        own = enclosing.get()
        return own.is_last if isinstance(own, _Try) and own.is_running else self._last_attempt is not None or bool(self._faults)

    def is_final(self, error: BaseException) -> bool:
        """A retry would only replay a stored failure."""
        return self.fault_of(error) is not None

    def _failed(self, error: Exception, name: str, blocks: bool) -> Exception:
        with self._lock:
            self._faults[id(error)] = (error, name)
            # The handler's own thread may be waiting for this one.
            self._held.note_failure(*((current_branch(), self._attempt._branch) if blocks else (None,)))
        return error

    async def step(
        self, name: str, run: Callable[..., Any], output: Any, blocks: bool,
        retry: Mapping[str, Any] | None = None, timeout: Duration | None = None,
    ) -> Any:
        def prepare() -> Begin:
            if not callable(run):
                raise TypeError(f"needs a function, such as a lambda; got {type(run).__name__}")
            self._job.but(retry, timeout)
            # The job's own policy may still be on its way.
            return lambda: self._try_until_stored(name, run, output, self._job.but(retry, timeout), blocks)

        outcome = await self._ask("step", name, blocks, prepare)
        with self._checking("step", name):
            value = json.loads(outcome["value"] or "null")
            if outcome["kind"] == "step":
                return decode(output, value, "value")
            error = step_error(name, value)
        raise self._failed(error, name, blocks)

    async def sleep(self, name: str, wake: Duration | datetime, blocks: bool) -> None:
        await self._ask("sleep", name, blocks, lambda: partial(self._open, {"kind": "sleep", "name": name, **_deadline(wake)}, blocks))

    async def wait_for(self, name: str, on: str | Sequence[str] | None, timeout: Duration | datetime, blocks: bool) -> ReceivedSignal | None:
        def prepare() -> Begin:
            topics = [name] if on is None else [on] if isinstance(on, str) else list(on)
            if not all(isinstance(topic, str) for topic in topics):
                raise TypeError("on must be a topic, or a list of them")
            return partial(self._open, {"kind": "signal", "name": name, "topics": topics, **_deadline(timeout, "timeout")}, blocks)

        signal = json.loads((await self._ask("signal", name, blocks, prepare))["value"] or "null")
        return None if signal is None else ReceivedSignal(signal["topic"], json.loads(signal["value"] or "null"))

    async def call(
        self, name: str, describe: Callable[[], str], read: Callable[[object], Any] | None, deadline: Duration | datetime | None, blocks: bool
    ) -> Any:
        """`describe` returns the child as JSON. Without `read`, its result is ignored."""

        def prepare() -> Begin:
            when = {} if deadline is None else _deadline(deadline, "deadline")
            return partial(self._open, {"kind": "call", "name": name, "value": describe(), **when}, blocks)

        end = json.loads((await self._ask("call", name, blocks, prepare))["value"])
        if (status := end["status"]) != "completed":
            # As the parent's error, a bare "cancelled" would seem to be about the parent.
            about = None if status == "failed" and end.get("error") else f"the child {end['job_id']} ended as {status}"
            error = JobFailed(": ".join(filter(None, [about, end.get("error")])), end["job_id"], status, end.get("execution_id"))
            raise self._failed(error, name, blocks)
        # The child has done its work, so an `except` must not compensate for it.
        with self._checking("call", name):
            if read is not None and "result_omitted" in end:
                raise ValueError(f"the child's result was omitted ({end['result_omitted']}); to ignore it, pass result=False")
            return None if read is None else read(json.loads(end.get("result") or "null"))

    def stop_on_failure(self) -> None:
        self._stops_on_failure = True

    async def stop_work(self, name: str, blocks: bool) -> dict[str, WorkOutcome]:
        with self._lock:
            # The waits that have unwound other threads are about to be stopped, so they no longer suspend the run.
            if current_branch() not in self._unwound and not isinstance(sys.exc_info()[1], AttemptOver):
                self._unwound = []
            self._raise_if_over()
            if self._stopping is not None:
                self._drop(blocks)
            self._stopping = ("sleep", name)
            stops = self._calls.stop_open(self._stopping, (each.name for each in self._in_flight() if isinstance(each, _Try)))
            self._dropped |= self._calls.after.keys() & self._calls.stopped.keys()
            self._has_dropped.notify_all()
            self._held.cancelled.clear()
        for label in [*self._pending]:
            self._pending.pop(label).cancel()
        await self._ask("sleep", name, blocks, lambda: partial(self._open, {"kind": "sleep", "name": name, "stops": stops}, blocks))
        for flight in self._in_flight():
            await flight.over.wait(blocks)
        if not blocks:
            # A cancelled task may release a semaphore, and so let the next one make its call.
            await self._until_idle()
        self._raise_if_over()
        with self._lock:
            self._stopping = None
            self._given = max(self._stored[label]["position"] + 1 for label in self._calls.after if label in self._stored)
            return self._calls.outcomes()

    def _drop(self, blocks: bool) -> NoReturn:
        raise (AttemptOver if blocks else asyncio.CancelledError)("the call was stopped")

    async def _until_dropped(self, label: Label, blocks: bool) -> NoReturn:
        """A call that an earlier attempt has stopped ends where it did then, once the handler has reached that stop."""
        if blocks:
            with self._has_dropped:
                self._has_dropped.wait_for(lambda: label in self._dropped, POLL_MAX_SECONDS)
        elif label not in self._dropped:
            await self._in_background(label, partial(asyncio.sleep, 0), is_reaction=False)
        self._drop(blocks)

    @contextmanager
    def _checking(self, kind: str, name: str) -> Iterator[None]:
        try:
            yield
        except Exception as problem:
            self._fail(f'{kind} "{name}": {problem}')

    async def _ask(self, kind: str, name: str, blocks: bool, prepare: Callable[[], Begin]) -> dict[str, Any]:
        self._branches.append(current_branch())
        self.unstarted.discard(f'{kind} "{name}"')
        label, calls, self._blocked_since = (kind, name), self._calls, None
        if not blocks and "seen" in (self._ending or {}) and self._attempt._has_returned and sys.exc_info()[1] is None:
            log.warning("run %s was suspended before a task reached %s; I/O belongs in steps", self._attempt.execution_id, text_of(label))
        with self._lock:
            what = self._check_call(kind, name, blocks)
            # The log doesn't know of that timeout, so the next attempt would take the other branch too.
            if self._timed_out:
                late = text_of(self._timed_out[0])
                self._fail(f"{what} can't begin, because asyncio timed out on {late}, which goes on; use its own timeout or deadline")
            calls.after[label] = self._given
            if self._stopping not in (None, label):
                calls.stopped.setdefault(label, {})
                self._dropped.add(label)
            thread = current_branch() if blocks else None
            is_reaction = self._held.note_call(label, thread, self.fault_of(sys.exc_info()[1]) is not None) and label not in self._waits
            self._note_activity()
            if self._held.unasked is None and self._promotion is None:
                self._promotion = self._send({**PROMOTION, "seen": len(self._stored)})
            outcome = self._stored.get((kind, name))
            if outcome is None and (kind, name) not in self._waits:
                self._count_call(what)
        if label in calls.stopped:
            await self._until_dropped(label, blocks)
        if outcome is None:
            with self._checking(kind, name):
                begin = prepare()
            outcome = await (self._inline if blocks else self._in_background)(label, begin, is_reaction)
        if not blocks:
            # A task that will ask for an open call must get to run, or cancelling it would stop nothing.
            is_root = current_branch() is self._attempt._branch
            await self._turns.wait(outcome["position"], is_root and not any(each[0] in WORK and each not in calls.after for each in self._waits))
            if self._attempt._has_returned:
                self._drop(blocks)
        self._raise_if_over()
        with self._lock:
            if label in calls.stopped:
                self._drop(blocks)
            self._given, self._blocked_since = max(self._given, outcome["position"] + 1), None
            calls.returned.add(label)
            self._held.note_outcome(label, thread)
            self._note_activity()
        return outcome

    def _note_activity(self) -> None:
        self._activity += 1
        self._is_family_at_work = None

    def _until_threads_rest(self, seconds: float, is_over: Callable[[], bool]) -> None:
        """Python can't tell whether a thread is on its way to a step, so this waits until none has been near one for a while."""
        with self._has_dropped:
            seen, since = self._activity, time.monotonic()
            while not is_over() and time.monotonic() < since + seconds:
                self._has_dropped.wait(QUIET_SECONDS)
                self._raise_if_over()
                if self._flights or seen != self._activity:
                    seen, since = self._activity, time.monotonic()

    async def _may_react(self, blocks: bool) -> bool:
        """Ask once no step is in flight."""
        with self._lock:
            begun = [label for label in self._waits if label in self._calls.after and label not in self._calls.stopped]
            has_children = any(kind == "call" for kind, _ in [*self._stored, *self._waits])
        if any(label[0] == "step" and label not in self._held.waiting for label in begun):
            return False
        while has_children and self._is_family_at_work is None:
            seen = self._activity
            is_at_work = (await self._sync({}, blocks)).get("family_at_work", False)
            if not blocks:
                await until_loop_idle()
                if seen != self._activity or self._flights:
                    return False
            self._is_family_at_work = is_at_work
        return not self._is_family_at_work

    async def _inline(self, label: Label, begin: Begin, is_reaction: bool) -> dict[str, Any]:
        await self._until_promoted(blocks=True)
        if self._held.unasked:
            self._until_threads_rest(POLL_MAX_SECONDS if self._attempt._runs_alone else REPLAY_SECONDS, lambda: not self._held.unasked)
            if self._held.unasked:
                self._fail(self._replay_problem())
        if is_reaction:
            releases = self._releases
            if any(each is not self._attempt._branch for each in self._branches):
                self._until_threads_rest(QUIET_SECONDS, lambda: releases != self._releases or label in self._calls.stopped)
            if releases == self._releases and label not in self._calls.stopped and not await self._may_react(blocks=True):
                with self._lock:
                    self._unwind()
            self._releases = max(self._releases, releases + 1)
        await begin()
        with self._lock:
            return self._stored.get(label) or (self._drop(True) if label in self._calls.stopped else self._unwind())

    def _unwind(self) -> NoReturn:
        self._unwound += [current_branch()]
        raise AttemptOver("the run is suspended")

    def _raise_if_over(self) -> None:
        super()._raise_if_over()
        # Other threads go on until they wait too, so that their waits run side by side.
        if self._unwound and current_branch() in (*self._unwound, self._attempt._branch):
            self._unwind()

    async def _in_background(self, label: Label, begin: Begin, is_reaction: bool) -> dict[str, Any]:
        async def work() -> None:
            await self._until_promoted(blocks=False)
            if is_reaction or not self._held.is_free(label):
                self._notify()
                await self._held.wait(label, is_reaction)
            if label not in self._stored:
                await begin()

        outcome = self._pending[label] = _Outcome(partial(self._note_cancel, label))
        self._workers[label] = self._spawn(work)
        if self._watcher is None:
            self._changed, self._watcher = asyncio.Event(), asyncio.create_task(self._watch())
        return await outcome

    def _spawn(self, work: Begin) -> asyncio.Task[None]:
        async def run() -> None:
            try:
                await work()
            except AttemptOver:
                pass
            except BaseException:
                if self._attempt._reason is None:
                    raise
            self._notify()

        self._tasks.add(task := asyncio.create_task(run()))
        task.add_done_callback(self._tasks.discard)
        return task

    def _note_cancel(self, label: Label) -> None:
        """A task group cancels its tasks when one fails. That cuts no try short, and stops no child, so that the run can be resumed."""
        if (who := canceller()) == "timeout":
            return self._timed_out.append(label)
        if self._ending or self._attempt._reason is not None or self._attempt._has_returned or label in self._calls.stopped:
            return
        if label[0] == "step":
            self._held.cancelled.add(label)
            if label in self._backoffs:
                self._backoffs[label].set()
            for each in self._running_tries() if who == "handler" else ():
                if each.name == label[1] and each.task is not None:
                    each.task.cancel()
        elif label[0] == "call" and who == "handler":
            self._held.cancelled.add(label)
            self._spawn(partial(self._stop_child, label))

    async def _stop_child(self, label: Label) -> None:
        await asyncio.wait([self._workers[label]])
        if label not in self._waits:
            return self._held.cancelled.discard(label)
        with self._flying(Flight("a stop")):
            await self._sync({"kind": "call", "name": label[1], "for_ms": 0}, blocks=False)

    @contextmanager
    def _flying(self, flight: Flight) -> Iterator[None]:
        with self._lock:
            self._flights.add(flight)
            if isinstance(flight, _Try):
                heapq.heappush(self._tries, flight)
        try:
            yield
        finally:
            with self._lock:
                self._flights.discard(flight)
            flight.over.set()
            self._notify()

    def _notify(self) -> None:
        if self._changed is not None:
            self._changed.set()

    async def _have_room(self, blocks: bool) -> None:
        with self._lock:
            if self._must_ask:
                self._must_ask, self.lacks_room = False, True
                self._gate = self._send({})
        if self._gate is not None:
            await self._gate.wait(blocks)
        self._attempt.raise_if_cancelled()

    async def _open(self, wait: dict[str, Any], blocks: bool) -> None:
        label = (wait["kind"], wait["name"])
        if label in self._waits or label in self._calls.stopped:
            return self._calls.compare_topics(label, wait.get("topics", []))
        if label in self._held.cancelled:
            return
        if wait["kind"] == "signal" and not blocks and self._together is None:
            # Of the waits in one request, the oldest early signal wins.
            self._together = []
            self._spawn(self._send_together)
        left_ms = wait["until_ms"] - time.time() * 1000 if "until_ms" in wait else wait.get("for_ms", WAIT_MAX_MS)
        self._waits[label] = {**wait, "due_at": time.monotonic() + left_ms / 1000}
        with self._flying(Flight("a wait")):
            await self._have_room(blocks)
            await self._sync({**wait, "after": self._calls.after[label]}, blocks)

    async def _try_until_stored(self, name: str, run: Callable[..., Any], output: Any, policy: Policy, blocks: bool) -> None:
        label = ("step", name)
        while label not in self._stored:
            left = self._waits.get(label, {}).get("due_at", 0) - time.monotonic()
            if left > 0 and label not in self._held.cancelled:
                if blocks:
                    return
                event = self._backoffs[label] = asyncio.Event()
                timer = asyncio.get_running_loop().call_later(left, event.set)
                try:
                    await event.wait()
                finally:
                    timer.cancel()
            with self._flying(Flight("room")):
                await self._have_room(blocks)
            self._is_handed_back = self._is_handed_back or getattr(self._store, "is_leaving", False)
            before = self._waits.get(label, {})
            if label in self._held.cancelled and not self._ending:
                with self._flying(own := _Try(name, policy)):
                    own.is_running = False
                    error = error_text(asyncio.CancelledError(f"{own.what} was cancelled"), before.get("tries"), before.get("unknown", False))
                    await self._sync(self._record(own, {"value": error, "failed": True}), blocks)
                return
            if self._ending or self._is_handed_back or (self._attempt._has_returned and before):
                return
            is_last = self._attempt._is_at_most_once or before.get("tries", 0) + 1 >= policy.retry["max_attempts"]
            with self._flying(own := _Try(name, policy, is_last)):
                if label in self._calls.stopped:
                    return
                await self._try_once(own, run, output, blocks)
            if (wait := self._waits.get(label)) and wait.get("tries", 0) + 1 >= policy.retry["max_attempts"]:
                wait["due_at"] = max(wait["due_at"], time.monotonic() + LAST_TRY_SECONDS)

    async def _try_once(self, own: _Try, run: Callable[..., Any], output: Any, blocks: bool) -> None:
        self._renew_deadline()
        if own.timeout_at > self._covered_until + SLACK_SECONDS:
            self._send(self._sync_fields())
        outside, error = enclosing.set(own), None
        self.running[own] = own.name, time.monotonic()
        try:
            value = run(self._key_of(own.name)) if takes_key(run) else run()
            if not blocks and inspect.isawaitable(value):
                value = await self._within_timeout(own, value)
            if own.has_heard_stop:
                raise own.timeout_error()
        except Exception as raised:
            error = raised
        finally:
            del self.running[own]
            enclosing.reset(outside)
            with self._lock:
                was_abandoned, own.is_running = not own.is_running, False
            self._renew_deadline()
        if own.has_nested or was_abandoned or (error is not None and self._attempt.cancelled):
            raise AttemptOver("the attempt has ended")
        record = self._failure(own, error) if error is not None else {"value": self._text_of(value, output, own.what).decode()}
        await self._sync(self._record(own, record), blocks)

    async def _within_timeout(self, own: _Try, work: Any) -> Any:
        task = own.task = asyncio.ensure_future(work)
        await asyncio.wait([task], timeout=own.timeout_at - time.monotonic())
        if not task.done():
            own.has_heard_stop = task.cancel()
            await asyncio.wait([task], timeout=OVERRUN_SECONDS)
        if task.done() and not task.cancelled():
            return task.result()
        raise own.timeout_error() if time.monotonic() >= own.timeout_at else RuntimeError("the step's task was cancelled")

    def _record(self, own: _Try, fields: dict[str, Any]) -> dict[str, Any]:
        if "kind" not in fields:
            self._values["step", own.name] = fields["value"]
        duration_ms = round((time.monotonic() - own.started_at) * 1000)
        return {"name": own.name, "duration_ms": duration_ms, "after": self._calls.after["step", own.name], **fields}

    def _failure(self, own: _Try, error: BaseException) -> dict[str, Any]:
        """Returns the write for a try that failed: a backoff, or the step's final failure."""
        before = self._waits.get(("step", own.name), {})
        is_timeout = time.monotonic() >= own.timeout_at
        trace = "".join(traceback.format_exception(type(error), error, error.__traceback__)).rstrip()
        self._attempt.log(f"warn {own.what} failed\n{trace}")
        is_cut_short = is_timeout or (own.task is not None and own.task.cancelled())
        error, is_unknown = own.timeout_error() if is_timeout else error, is_cut_short or before.get("unknown", False)
        tries, for_ms = own.policy.after_failure(before.get("tries", 0), error)
        is_unwanted = ("step", own.name) in self._calls.stopped or ("step", own.name) in self._held.cancelled
        if for_ms is None or self._attempt._is_at_most_once or is_unwanted:
            return {"value": error_text(error, max(1, tries), is_unknown), "failed": True}
        backoff = {"kind": "retry", "tries": tries, "unknown": is_unknown, "for_ms": for_ms}
        self._waits["step", own.name] = {**backoff, "due_at": time.monotonic() + for_ms / 1000}
        stored = json.loads(error_text(error))
        reason = f"{stored['name']}: {stored['message']}"[:REASON_MAX_CHARS]
        return {**backoff, "value": reason.encode(errors="replace").decode().replace("\0", "")}

    def _running_tries(self) -> list[_Try]:
        return [each for each in self._in_flight() if isinstance(each, _Try) and each.is_running]

    def _last_timeout(self) -> float | None:
        """When the running try that may take longest times out, if one is running."""
        with self._lock:
            while self._tries and not (self._tries[0].is_running and self._tries[0] in self._flights):
                heapq.heappop(self._tries)
            return self._tries[0].timeout_at if self._tries else None

    def _renew_deadline(self) -> None:
        if (end := self._last_timeout()) is None:
            self._attempt._extend(time.monotonic() + self._job.timeout_ms / 1000, 0)
        else:
            self._attempt._extend(end, OVERRUN_SECONDS + SLACK_SECONDS)

    def seconds_left(self) -> float:
        own = enclosing.get()
        return own.timeout_at - time.monotonic() if isinstance(own, _Try) and own.is_running else float("inf")

    def abandon_stuck(self, now: float) -> dict[str, Any] | None:
        """Python can't stop a thread. So a try that outlasts its timeout by far is stored as failed, and another attempt takes over."""
        with self._lock:
            # The handler may be waiting for a thread that a wait has unwound.
            if self._unwound and not (self._flights or self._ending or self._attempt._has_returned) and now >= self._attempt.deadline:
                self._ending = self._suspension(BUSY_NOTE)
                return self._ending
            tries = self._running_tries()
            if not tries or self._watcher or any(now < each.timeout_at + OVERRUN_SECONDS for each in tries):
                return None
            for each in tries:
                each.is_running = False
                self._send({**self._record(each, self._failure(each, each.timeout_error())), **self._sync_fields()})
            self._is_handed_back = True
            self._ending = self._suspension()
            return self._ending

    def _sync_fields(self) -> dict[str, Any]:
        now = time.monotonic()
        until = max(now + self._job.timeout_ms / 1000, self._last_timeout() or now)
        self._covered_until = max(self._covered_until, until)
        option = {"stop_on_failure": True} if self._stops_on_failure else {}
        return {"seen": len(self._stored), "timeout_ms": round((until - now) * 1000), **option}

    async def _sync(self, write: dict[str, Any], blocks: bool) -> dict[str, Any]:
        """Sends a write, takes in the outcomes that come back, and returns the last news."""
        while True:
            await (answer := self._send({**write, **self._sync_fields()})).wait(blocks)
            self._attempt.raise_if_cancelled()
            if "value" in write and "kind" not in write and self._last_attempt == "unless_step":
                self._last_attempt = None
            news, write = answer.news, {}
            # A write that shares a request may get no news.
            if news and self._hear(news):
                return news

    def _hear(self, news: dict[str, Any]) -> bool:
        """Returns whether the attempt now has all outcomes."""
        with self._lock:
            if news.get("cancelled"):
                self._ending = self._ending or {"outcome": "snoozed", "seen": len(self._stored)}
            for outcome in news["outcomes"][len(self._stored) - news["from"] :]:
                self._add_outcome(outcome)
            return bool(len(self._stored) >= news["count"])

    def _add_outcome(self, outcome: dict[str, Any]) -> None:
        label = ("step" if outcome["kind"] == "failure" else outcome["kind"], outcome["name"])
        stored = self._stored[label] = {"value": self._values.pop(label, ""), **outcome, "position": len(self._stored)}
        self._waits.pop(label, None)
        self._held.cancelled.discard(label)
        if label in self._calls.stopped:
            return
        if (asked := self._pending.pop(label, None)) is not None and not asked.done() and self._ending is None:
            asked.set_result(stored)

    async def _watch(self) -> None:
        """Suspends the run once its handler can only wait. Until then it asks for outcomes, since only Pawl can end a wait."""
        assert self._changed is not None and isinstance(root := self._attempt._branch, asyncio.Task)
        interval, poll_at = POLL_FIRST_SECONDS, 0.0
        with suppress(AttemptOver):
            while True:
                self._changed.clear()
                self._held.release(with_reactions=False)
                awaited = [wait for label, wait in self._waits.items() if self._is_awaited(label)]
                is_stopping = not self._calls.stopped.keys().isdisjoint(self._pending.keys())
                is_timed = awaited or self._ending or self._is_handed_back or self._held.waiting or is_stopping
                if self._last_timeout() is None:
                    # This leaves time to suspend instead of timing out.
                    self._attempt._overrun = SLACK_SECONDS if awaited else 0
                if is_timed and not self._flights:
                    await until_loop_idle()
                    is_idle = not (self._flights or self._turns.is_busy)
                    if is_idle and self._held.waiting and not self._ending:
                        seen = self._activity
                        has_reactions = not self._held.unasked and any(is_reaction for _, is_reaction in self._held.waiting.values())
                        if self._held.release(has_reactions and await self._may_react(blocks=False)) or seen != self._activity or self._flights:
                            continue
                    if is_idle and (ending := self._ending or self._idle_ending(root)):
                        self._ending = ending
                        root.cancel()
                        return
                now = time.monotonic()
                may_end = any(wait["kind"] in ("signal", "call") or (wait["kind"] == "sleep" and wait["due_at"] <= now) for wait in awaited)
                if not may_end:
                    poll_at, interval = now + POLL_FIRST_SECONDS, POLL_FIRST_SECONDS
                elif now >= poll_at:
                    await self._sync({}, blocks=False)
                    poll_at, interval = time.monotonic() + interval, min(2 * interval, POLL_MAX_SECONDS)
                is_timed = bool(is_timed or self._ending)
                timer = asyncio.get_running_loop().call_later(POLL_FIRST_SECONDS, self._changed.set) if is_timed else None
                try:
                    await self._changed.wait()
                finally:
                    if timer is not None:
                        timer.cancel()

    def _is_awaited(self, label: Label) -> bool:
        return label in self._held.cancelled or (label in self._pending and not self._pending[label].done())

    def _idle_ending(self, root: asyncio.Task[Any]) -> dict[str, Any] | None:
        """How the attempt ends while no step is in flight, or None if the handler may still go on."""
        now = time.monotonic()
        seconds_left = self._attempt.deadline - now
        parking = Parking(set(self._pending.values()), seconds_left)
        activity = parking.of_handler(root, self._attempt)
        self._blocked_since = (self._blocked_since or now) if activity is Activity.BLOCKED else None
        if not self._is_handed_back and all(each.done() or label in self._calls.stopped for label, each in self._pending.items()):
            return {"error": STUCK_ERROR, "retry": False} if activity is Activity.PARKED else None
        if activity is Activity.BLOCKED and parking.is_behind_own_locks(self._attempt):
            self._stranded = [task for task in parking.blocked_tasks() if task is not root]
            activity = Activity.PARKED
        if activity is Activity.PARKED or (activity is Activity.BLOCKED and self._is_handed_back):
            return self._suspension(self._calls.mismatch())
        if self._blocked_since is None:
            return self._suspension(BUSY_NOTE) if seconds_left <= 0 else None
        # A child with a near deadline may need this slot.
        is_urgent = any(wait["kind"] == "call" and wait["due_at"] < now + NEAR_DEADLINE_SECONDS for wait in self._waits.values())
        if is_urgent or (self._attempt._runs_alone and parking.is_loop_stalled()):
            return self._suspension(BLOCKED_NOTE)
        self._attempt.heartbeat()
        return self._suspension(BLOCKED_NOTE) if seconds_left <= 0 or now >= self._blocked_since + BLOCKED_SECONDS else None

    def _replay_problem(self) -> str:
        """The handler has taken another way than the attempt that failed, which may have undone the run's work in an `except`."""
        problem = f"after an error outside a step, the retry didn't ask for {listed(sorted(self._held.unasked or ()))} again"
        return f"{problem}, so it can't safely go on; keep whatever can fail in steps"

    def _suspension(self, note: str | None = None) -> dict[str, Any]:
        if self._held.unasked:
            return {"error": self._replay_problem(), "retry": False}
        retries = {label for label, wait in self._waits.items() if wait["kind"] == "retry"}
        if len(unasked := retries - self._used) >= UNASKED_RETRIES_MAX and retries & self._used:
            problem = f"""{len(unasked)} steps that failed, such as step "{min(unasked)[1]}", weren't called again"""
            return {"error": f"{problem}; names must be the same in every attempt", "retry": False}
        own = {"retry_after": "0s"} if self._is_handed_back else {}
        if note is not None and not self._is_handed_back:
            log.warning("run %s: %s", self._attempt.execution_id, note)
            self._attempt.log(f"warn {note}")
            own = {"note": note}
        rest = {"awaits_rest": True} if self._is_family_at_work else {}
        return {"outcome": "snoozed", "seen": len(self._stored), **own, **rest, **self._attempt._last_progress}

    def warning(self) -> str | None:
        return super().warning() or next(self._calls.left_behind(), None)

    async def finish(self, error: BaseException | None, blocks: bool) -> dict[str, Any] | None:
        if self._watcher is not None:
            self._watcher.cancel()
        with suppress(BaseException):
            await self._until_promoted(blocks)
        give_up_at = float("inf")
        while (flights := self._in_flight()) and time.monotonic() < give_up_at:
            if blocks:
                await flights[0].over.wait(blocks)
                continue
            if self._attempt.cancelled and give_up_at == float("inf"):
                give_up_at = time.monotonic() + OVERRUN_SECONDS
                for each in self._running_tries():
                    if each.task is not None and each.task.cancel():
                        each.has_heard_stop = True
            with suppress(asyncio.CancelledError):
                await asyncio.wait([asyncio.wrap_future(flights[0].over)], timeout=POLL_MAX_SECONDS)
        left_over: list[asyncio.Future[Any]] = [*self._tasks, *self._pending.values(), *self._stranded]
        for future in left_over:
            future.cancel()
        is_whole = error is None and not (self._attempt._has_heard_stop or self._ending or self._unwound or self._in_flight())
        if not is_whole and self._attempt.cancelled and "error" not in (self._ending or {}):
            return self._attempt._stopped_outcome()
        has_failed = isinstance(error, Exception) and self._attempt._branch not in self._unwound
        if self._stops_on_failure and has_failed:
            # The run's earlier writes may come from code without the option.
            self._send(self._sync_fields())
        if self._calls.stopped and isinstance(error, (asyncio.CancelledError, AttemptOver)) and not self._unwound:
            return self._ending or {"error": STUCK_ERROR, "retry": False}
        ending = self._ending or (self._suspension(self._calls.mismatch()) if self._unwound and not has_failed else None)
        if ending is None and error is None and self._held.unasked:
            return {"error": self._replay_problem(), "retry": False}
        return ending


def _deadline(wake: Duration | datetime, field: str = "duration") -> dict[str, int]:
    if isinstance(wake, datetime):
        instant(wake)
        return {"until_ms": round(wake.timestamp() * 1000)}
    return {"for_ms": milliseconds(wake, field)}
