"""What a handler gets and what it can raise, and how its progress and its end are written for Pawl."""

from __future__ import annotations

import asyncio
import inspect
import json
import re
import threading
import time
import traceback
from collections.abc import Callable, Coroutine, Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from email.utils import parsedate_to_datetime
from typing import Any, Literal, NamedTuple, Optional, Protocol, TypeVar, Union, cast, overload

from ._caller import UNSET, to_json
from ._errors import Rejected
from ._job import Duration, to_timedelta
from ._log import log
from ._moments import Moment
from ._steps import LARGE_VALUE_MAX_BYTES, Answered, StepStore, enclosing, run_now, stored_steps, unreached_warning
from ._workflow import ReceivedSignal, WorkflowSteps

VALUE_MAX_BYTES = 4096
ERROR_MAX_CHARS = 512
INNER_ERRORS_MAX = 5
OUTPUT_MAX_CHARS = 64 * 1024
PROGRESS_SECONDS = 1.0
STEP_SHOWN_AFTER_SECONDS = 1.0
VALUE_MAX_DEPTH = 256
# Far above the hour that Pawl waits at most, and short enough for every version to parse.
RETRY_AFTER_MAX_SECONDS = 86_400
# Above the year that Pawl allows, so that it refuses a longer wait and doesn't end it early.
SNOOZE_MAX_SECONDS = 1000 * 86_400

_SURROGATE = re.compile("[\ud800-\udfff]")

StopReason = Literal["cancelled", "timeout", "stopping"]
StepFunction = Union[Callable[[str], object], Callable[[], object]]
StepRetry = Optional[Mapping[str, Any]]
Topics = Union[str, Sequence[str], None]
T = TypeVar("T")
P = TypeVar("P")
P_contra = TypeVar("P_contra", contravariant=True)
R_co = TypeVar("R_co", covariant=True)


class ChildJob(Protocol[P_contra, R_co]):
    """What `call` needs of a JobDefinition."""

    def _as_child(self, parent: Attempt, payload: P_contra, settings: dict[str, Any]) -> dict[str, Any]: ...
    def read_result(self, value: object) -> R_co: ...


def as_coroutine_function(function: T) -> T:
    """For a method that notes its call at once, and returns a coroutine. Mocks must still take it for `async def`."""
    if hasattr(inspect, "markcoroutinefunction"):
        return cast(T, getattr(inspect, "markcoroutinefunction")(function))
    setattr(function, "_is_coroutine", getattr(asyncio.coroutines, "_is_coroutine"))
    return function


class Cancelled(BaseException):
    """Ends a handler whose attempt must stop. Like asyncio.CancelledError, it passes through `except Exception`."""


class GiveUp(Exception):
    """Raise it to fail the run without a retry."""

    _is_final = True


class Retry(Exception):
    """Raise it to fail the attempt. If the job has attempts left, the next waits for `after`, up to an hour.

    `after` is a duration, or the value of a Retry-After header. Text that is neither adds no delay.
    With `count=False`, it uses up no attempt, and waits for up to a year, or one second by default.
    """

    # For a subclass that doesn't call __init__.
    _after_ms = 0
    _counts = True

    def __init__(self, message: str = "the handler asked for a retry", *, after: Duration | None = 0, count: bool = True) -> None:
        super().__init__(message)
        after = _header_seconds(after.strip()) if isinstance(after, str) else after or 0
        self.after = after.total_seconds() if isinstance(after, timedelta) else after
        self._after_ms = max(0, round(min(self.after, RETRY_AFTER_MAX_SECONDS if count else SNOOZE_MAX_SECONDS) * 1000))
        self._counts = count


class Unreadable(Retry):
    """Hands back an attempt whose handler never began. The cluster tries other workers for a while."""


def _header_seconds(text: str) -> float:
    with suppress(Rejected):
        return float(text) if re.fullmatch(r"\d+(\.\d+)?", text) else to_timedelta(text, "after").total_seconds()
    with suppress(TypeError, ValueError):
        return (parsedate_to_datetime(text) - datetime.now(timezone.utc)).total_seconds()
    return 0


class Report(NamedTuple):
    """An entry of a request's list `field`. `plain` is the same without the handler's values, in case Pawl refuses those."""

    token: str
    field: Literal["results", "running", "steps"]
    text: bytes
    plain: dict[str, Any] | None = None
    answered: Answered | None = None


class _OmittedRun(dict[str, Any]):
    """An upstream run whose result is missing. Reading it raises, so that it can't pass for a run that returned nothing."""

    def __missing__(self, key: str) -> Any:
        if key == "result":
            raise RuntimeError(f"the result of {self['job_id']} was omitted: {self['result_omitted']}")
        raise KeyError(key)

    def get(self, key: str, default: Any = None) -> Any:
        return self[key] if key == "result" else super().get(key, default)


class Attempt:
    """One attempt of a run. You can call its methods from any thread; only steps and waits block."""

    def __init__(self, sent: dict[str, Any], start_by: float = float("inf"), store: StepStore | None = None) -> None:
        self.job_type: str = sent["type"]
        self.job_id: str = sent["job_id"]
        #: The same for all attempts of a run, so you can use it as an idempotency key.
        self.execution_id: str = sent["execution_id"]
        #: Counts from 1.
        self.number: int = sent["attempt"]
        self.fencing_token = int(sent["token"])
        self.payload: Any = sent["payload"]
        #: What this or an earlier attempt saved last, or None.
        self.checkpoint: Any = sent.get("checkpoint")
        self.inputs: dict[str, str] = sent.get("inputs", {})
        self.upstream: list[dict[str, Any]] = [_OmittedRun(run) if "result_omitted" in run else run for run in sent.get("upstream", [])]
        self.news: dict[str, str] | None = sent.get("news")
        self.namespace: str = sent.get("namespace", "default")
        self.labels: dict[str, str] = sent.get("labels", {})
        #: The W3C trace context of the code that queued the job, if it had one.
        self.traceparent: str | None = sent.get("traceparent")
        #: In a hook, "on_failure" or "on_cancel". `job_id`, `execution_id` and `payload` are then those of the run that has ended.
        self.hook: Literal["on_failure", "on_cancel"] | None = None
        #: In a hook: "failed", "unknown" or "cancelled", and why the run ended.
        self.status = self.error = ""
        #: In a hook, an idempotency key that is the same for every attempt and redrive.
        self.key = ""
        #: In a hook, the values of the run's stored steps, as plain JSON. A step without a value may still have taken effect.
        self.steps: dict[str, Any] = {}
        #: In a hook, the run's signals, by the wait that took each, or else by topic.
        self.signals: dict[str, ReceivedSignal] = {}
        #: When it times out, on the clock of time.monotonic().
        self.deadline: float = time.monotonic() + sent["timeout_ms"] / 1000
        # How much longer a workflow's timed-out step is awaited.
        self._overrun = 0.0
        # In a test, no other run can hold a lock that this one waits for.
        self._runs_alone = False
        self._token: str = sent["token"]
        self._heartbeat_seconds: float = sent.get("heartbeat_timeout_ms", float("inf")) / 1000
        self._start_by = start_by
        self._received = Moment()
        # Pawl's clock runs while it waits here, and a timeout would use up a retry.
        self._hand_back_at = min(start_by, self.deadline - sent["timeout_ms"] / 2000)
        self._has_begun = self._is_withdrawn = False
        self._started_at: float | None = None
        self._reason: StopReason | None = None
        # Whether the stop has reached the handler, which may then have returned with its work half done.
        self._has_heard_stop = False
        self._stopped = threading.Event()
        self._lock = threading.Lock()
        self._unsent: dict[str, Any] = {}
        self._last_progress: dict[str, Any] = {}
        self._has_dropped_progress = False
        self._shown_step: tuple[str, float] | None = None
        self._must_repeat_step = False
        # The oldest step in flight, if the handler runs in another process.
        self._step_elsewhere: tuple[str, float] | None = None
        self._warning: str | None = None
        self._progress_at = self._checkpoint_at = float("-inf")
        self._is_at_most_once: bool = sent.get("at_most_once", False)
        self._sent = sent
        self._store = store
        self._steps: WorkflowSteps | None = None
        # Where the handler itself runs, and whether it is done.
        self._branch: object = None
        self._loop_thread: int | None = None
        self._has_returned = False

    @property
    def scheduled_at(self) -> datetime:
        return parse_instant(self._sent["scheduled_at"])

    @property
    def event_time(self) -> datetime | None:
        """For a job with `before`, the time of the event that this run is ahead of."""
        return parse_instant(text) if (text := self._sent.get("event_time")) else None

    @property
    def is_last_attempt(self) -> bool:
        """Whether the run fails for good if this attempt raises. A timeout or a lost worker can end it too, which only on_failure sees."""
        return self._steps.is_last_attempt() if self._steps else self._is_at_most_once or self._sent.get("last_attempt") is not None

    @property
    def cancelled(self) -> bool:
        """True once the run was cancelled, timed out or went to another worker, or the worker's grace period is over."""
        if self._reason is None:
            return False
        self._has_heard_stop = True
        if (step := enclosing.get()) is not None:
            step.has_heard_stop = True
        return True

    def raise_if_cancelled(self) -> None:
        if self.cancelled:
            raise Cancelled(self._reason)

    @overload
    def step(self, name: str, run: StepFunction, *, output: type[T], retry: StepRetry = None, timeout: Duration | None = None) -> T: ...
    @overload
    def step(self, name: str, run: StepFunction, *, retry: StepRetry = None, timeout: Duration | None = None) -> Any: ...
    def step(self, name: str, run: StepFunction, *, output: Any = Any, retry: StepRetry = None, timeout: Duration | None = None) -> Any:
        """Calls `run` and stores its value, unless an earlier attempt did. Returns the value as plain JSON, or read back as `output`.

        If `run` needs an argument, it gets an idempotency key that is the same in every attempt. A step that has used its retries
        raises StepError.
        """
        return run_now(self._open_steps().step(name, run, output, True, retry, timeout))

    @overload
    async def step_async(
        self, name: str, run: StepFunction, *, output: type[T], retry: StepRetry = None, timeout: Duration | None = None
    ) -> T: ...
    @overload
    async def step_async(self, name: str, run: StepFunction, *, retry: StepRetry = None, timeout: Duration | None = None) -> Any: ...
    @as_coroutine_function
    def step_async(
        self, name: str, run: StepFunction, *, output: Any = Any, retry: StepRetry = None, timeout: Duration | None = None
    ) -> Coroutine[Any, Any, Any]:
        """Like `step`, for an async handler. If `run` returns an awaitable, it is awaited."""
        (steps := self._open_steps()).unstarted.add(f'step "{name}"')
        return steps.step(name, run, output, False, retry, timeout)

    def _workflow(self, what: str) -> WorkflowSteps:
        if "workflow" not in self._sent:
            raise GiveUp(f"{what} needs define_workflow")
        return self._open_steps()

    @overload
    def sleep(self, seconds: float) -> None: ...
    @overload
    def sleep(self, name: str, wake: Duration | datetime, /) -> None: ...
    def sleep(self, seconds: Any, wake: Any = UNSET) -> None:
        """`sleep("cooling-off", "3d")` ends the attempt. After that duration or datetime, the handler runs again and skips this call.

        `sleep(seconds)` is like time.sleep, but raises Cancelled as soon as the attempt must stop. In an async handler, use asyncio.sleep.
        """
        if wake is not UNSET:
            run_now(self._open_steps().sleep(seconds, wake, blocks=True))
        elif isinstance(seconds, (str, timedelta, datetime)):
            raise TypeError('pass a number of seconds, or a name and a duration, like sleep("cooling-off", "3d")')
        else:
            left = self._steps.seconds_left() if self._steps is not None else seconds
            self._stopped.wait(max(0, min(seconds, left)))
            self.raise_if_cancelled()
            if left < seconds:
                if (step := enclosing.get()) is not None:
                    step.has_heard_stop = True
                raise TimeoutError("the step timed out")

    @as_coroutine_function
    def sleep_async(self, name: str, wake: Duration | datetime, /) -> Coroutine[Any, Any, None]:
        """Like `sleep` with a name, for an async handler."""
        (steps := self._open_steps()).unstarted.add(f'sleep "{name}"')
        return steps.sleep(name, wake, blocks=False)

    def wait_for(self, name: str, *, timeout: Duration | datetime, on: Topics = None) -> ReceivedSignal | None:
        """In a workflow, returns the oldest unread signal on the topics `on`, by default the name, or None after the timeout."""
        return cast("ReceivedSignal | None", run_now(self._workflow("wait_for").wait_for(name, on, timeout, blocks=True)))

    @as_coroutine_function
    def wait_for_async(self, name: str, *, timeout: Duration | datetime, on: Topics = None) -> Coroutine[Any, Any, ReceivedSignal | None]:
        """Like `wait_for`, for an async handler."""
        (steps := self._workflow("wait_for_async")).unstarted.add(f'signal "{name}"')
        return steps.wait_for(name, on, timeout, blocks=False)

    def call(
        self, name: str, job: ChildJob[P, T], payload: P = UNSET, *, deadline: Duration | datetime | None = None, result: bool = True,
        **settings: Any,
    ) -> T:
        """In a workflow, runs a job as a child and returns its result. Raises JobFailed if it doesn't complete.

        The child is cancelled at `deadline`, or if this run completes or is cancelled first. With `result=False`, this returns None.
        """
        return cast(T, run_now(self._call(name, job, payload, deadline, result, settings, blocks=True)))

    @as_coroutine_function
    def call_async(
        self, name: str, job: ChildJob[P, T], payload: P = UNSET, *, deadline: Duration | datetime | None = None, result: bool = True,
        **settings: Any,
    ) -> Coroutine[Any, Any, T]:
        """Like `call`, for an async handler."""
        self._workflow("call_async").unstarted.add(f'call "{name}"')
        return self._call(name, job, payload, deadline, result, settings, blocks=False)

    def _call(
        self, name: str, job: Any, payload: object, deadline: Duration | datetime | None, result: bool, settings: dict[str, Any], blocks: bool
    ) -> Coroutine[Any, Any, Any]:
        def describe() -> str:
            if not hasattr(job, "_as_child"):
                raise TypeError(f"expected a job's definition; got {job!r}")
            return to_json({**job._as_child(self, payload, settings), "keep_result": bool(result)}).decode()

        return self._workflow("call").call(name, describe, (lambda value: job.read_result(value)) if result else None, deadline, blocks)

    def save_checkpoint(self, value: Any) -> None:
        """Saves JSON of up to 4 KiB for the next attempt. The newest value is sent in the background, once a second."""
        copy = storable_copy(value, "checkpoint")
        with self._lock:
            self.checkpoint = value
            self._unsent.update(checkpoint=copy, heartbeat=True)

    def progress(self, value: Any) -> None:
        """Shows JSON of up to 4 KiB to whoever waits for the result, and on the dashboard. The newest value is sent once a second.

        Any other value isn't shown, and the first of them leaves a line in the output.
        """
        try:
            copy = storable_copy(value, "progress")
        except (TypeError, ValueError) as problem:
            if self._has_dropped_progress:
                return self.heartbeat()
            self._has_dropped_progress = True
            return self.log(f"warn a progress value wasn't shown: {problem}")
        self._show_progress(copy)

    def _show_progress(self, copy: Any) -> None:
        with self._lock:
            self._last_progress = {"progress": copy}
            self._unsent.update(progress=copy, heartbeat=True)

    def heartbeat(self) -> None:
        """Reports progress, for a job with a heartbeat_timeout. Checkpoints and output count too."""
        with self._lock:
            self._unsent["heartbeat"] = True

    def log(self, line: object) -> None:
        """Adds a line to the run's output. Of what isn't sent yet, the last 65,536 characters are kept."""
        text = _well_formed(f"{line}\n")
        with self._lock:
            self._unsent.update(output=(self._unsent.get("output", "") + text)[-OUTPUT_MAX_CHARS:], heartbeat=True)

    def warn(self, message: object) -> None:
        """Marks the run with a warning if it succeeds."""
        self._warning = _one_line(f"{message}")

    def _advise(self, message: str) -> None:
        """Advice doesn't mark the run, since that fires alerts."""
        self.log(f"warn {message}")
        log.warning("job %s: %s", self.job_id, message)

    def _describe_ended_run(self, hook: Literal["on_failure", "on_cancel"]) -> None:
        """A hook is a job of its own, whose payload describes the run that has ended."""
        if "~" not in self.job_id:
            raise GiveUp(f"only Pawl creates the jobs that run {hook}")
        run = self.payload
        # The hook's own steps must not get the keys of that run's steps.
        self._sent = {"step_key": self.execution_id, **self._sent}
        self.hook, self.job_id, self.execution_id = hook, run["job_id"], run["execution_id"]
        self.job_type, _, name = self.job_type.rpartition("~")
        self.status, self.error, self.key, self.inputs = run["status"], run["error"], f"{self.execution_id}~{name}", run["inputs"]
        self.payload = {**(run["payload"] or {}), **self.inputs} if self.inputs else run["payload"]
        self.steps = {step["name"]: json.loads(step["value"] or "null") for step in run["steps"]}
        for signal in run.get("signals", []):
            self.signals.setdefault(signal["name"], ReceivedSignal(signal["topic"], json.loads(signal["value"] or "null")))

    def _open_steps(self) -> WorkflowSteps:
        with self._lock:
            self._steps = self._steps or WorkflowSteps(self, self._sent, self._store)
            return self._steps

    def _is_stuck(self) -> bool:
        """An attempt that is stopped to wait for room is about to return its thread."""
        return self._reason is not None and not (self._steps and self._steps.lacks_room)

    def _begin(self) -> bool:
        """After `_start_by`, another worker may have it. Ask just before the handler is called: the process can freeze at any time."""
        with self._lock:
            self._has_begun = self._reason is None and self._received.monotonic + self._received.age() < self._start_by
            return self._has_begun

    def _withdraw(self) -> bool:
        """Makes sure that the handler is never called. Returns False if it is too late for that."""
        with self._lock:
            if not self._has_begun:
                self._is_withdrawn = True
                self._stop("timeout")
            return self._is_withdrawn

    def _stop(self, reason: StopReason) -> None:
        self._reason = reason
        self._stopped.set()
        if self._steps is not None:
            self._steps.stop()

    def _extend(self, deadline: float, overrun: float) -> None:
        self._overrun, self.deadline = overrun, deadline

    def _oldest_step(self) -> tuple[str, float] | None:
        return self._step_elsewhere if self._steps is None else next(iter(self._steps.running.copy().values()), None)

    def _repeat_progress(self) -> None:
        with self._lock:
            self._unsent.update(self._last_progress)
        self._must_repeat_step = self._shown_step is not None

    def _step_report(self, now: float) -> Report | None:
        """Names the oldest step in flight, once it has taken a while. That is no heartbeat, because the step may hang."""
        oldest = self._oldest_step()
        slow = oldest if oldest is not None and now - oldest[1] >= STEP_SHOWN_AFTER_SECONDS else None
        if slow == self._shown_step and not self._must_repeat_step:
            return None
        self._shown_step, self._must_repeat_step = slow, False
        step = None if slow is None else {"name": slow[0], "running_ms": round((now - slow[1]) * 1000)}
        return Report(self._token, "running", to_json({"token": self._token, "current_step": step}), {"token": self._token})

    def _progress(self, now: float) -> Report | None:
        if self._started_at is None and self._heartbeat_seconds < float("inf"):
            # Waiting for a thread isn't the handler's silence.
            self.heartbeat()
        if not self._unsent or now - self._progress_at < min(PROGRESS_SECONDS, self._heartbeat_seconds / 4):
            return None
        with self._lock:
            fields, self._unsent = self._unsent, {}
            if "checkpoint" in fields and now - self._checkpoint_at < PROGRESS_SECONDS:
                self._unsent["checkpoint"] = fields.pop("checkpoint")
            elif "checkpoint" in fields:
                self._checkpoint_at = now
        self._progress_at = now
        return Report(self._token, "running", to_json({"token": self._token, **fields}), {"token": self._token, "heartbeat": True})

    def _declined(self, why: str | None = None) -> Report:
        return Report(self._token, "results", to_json({"token": self._token, "outcome": "declined", **({"error": why} if why else {})}))

    def _completed(self, result: object) -> Report:
        if self._has_heard_stop:
            return self._ended(self._stopped_outcome(), {}, {})
        if self._steps is not None or "steps" in self._sent:
            if (warning := self._steps.warning() if self._steps else unreached_warning(stored_steps(self._sent), ())) is not None:
                self.log(f"warn {warning}")
                self.warn(warning if self._warning is None else f"{self._warning}; {warning}")
        extra: dict[str, Any] = {} if self._warning is None else {"warning": self._warning}
        if result is not None:
            try:
                if (size := len(to_json(result))) <= LARGE_VALUE_MAX_BYTES:
                    extra["result"] = result
                else:
                    self.log(f"The result was left out: it has {size} bytes, and the limit is {LARGE_VALUE_MAX_BYTES}.")
                    extra["warning"] = f"the result was left out: it has {size} bytes, and the limit is {LARGE_VALUE_MAX_BYTES}"
                    if self._warning is not None:
                        extra["warning"] += f"; {self._warning}"
            except (TypeError, ValueError, RecursionError) as error:
                # The work is done, so failing would only repeat it.
                extra["warning"] = f"the result was left out: {_describe(error)}"
        return self._ended({}, extra, {"warning": "the result was left out: Pawl refused it; see the worker's log"})

    def _stopped_outcome(self) -> dict[str, Any]:
        return {"outcome": "timeout", "error": "the attempt timed out"} if self._reason == "timeout" else {"outcome": "interrupted"}

    def _failed(self, error: BaseException, was_stopped: bool) -> Report:
        if isinstance(error, Unreadable):
            self._advise(f"handed back: {error}")
            return self._ended({"outcome": "declined", "error": _one_line(str(error)), "retry_after": "10s"}, {}, {})
        if was_stopped:
            return self._ended(self._stopped_outcome(), {}, {})
        if self._steps is not None and self._steps.is_final(error) and not isinstance(error, GiveUp):
            self.log("".join(traceback.format_exception(type(error), error, error.__traceback__)).rstrip())
            return self._ended({"error": _describe(error), "retry": False}, {}, {})
        if isinstance(error, Retry) and not error._counts:
            return self._ended({"outcome": "snoozed", "error": _describe(error), "retry_after": f"{error._after_ms or 1000}ms"}, {}, {})
        if isinstance(error, GiveUp):
            return self._ended({"error": _describe(error), "retry": False}, {}, {})
        if isinstance(error, Retry):
            return self._ended({"error": _describe(error)}, {"retry_after": f"{error._after_ms}ms"} if error._after_ms else {}, {})
        self.log("".join(traceback.format_exception(type(error), error, error.__traceback__)).rstrip())
        return self._ended({"error": _describe(error)}, {}, {})

    def _ended(self, outcome: dict[str, Any], extra: dict[str, Any], instead: dict[str, Any]) -> Report:
        with self._lock:
            unsent, self._unsent = self._unsent, {}
        unsent.pop("heartbeat", None)
        unsent.pop("progress", None)
        now = time.monotonic()
        fields = {"token": self._token, "duration_ms": round((now - (self._started_at or now)) * 1000), **outcome}
        return Report(self._token, "results", to_json({**fields, **unsent, **extra}), {**fields, **instead})


def parse_instant(text: str) -> datetime:
    return datetime.fromisoformat(text.replace("Z", "+00:00"))


def _describe(error: BaseException, depth: int = 0) -> str:
    # This survives an exception whose __str__ fails.
    text = "".join(traceback.format_exception_only(type(error), error))
    if type(error) in (GiveUp, Retry):
        text = text.partition(": ")[2] or type(error).__name__
    # An exception group's own text only counts its errors. Before Python 3.11, such groups come from libraries.
    with suppress(Exception):
        inner = getattr(error, "exceptions", ())[: INNER_ERRORS_MAX - depth]
        if inner and all(isinstance(each, BaseException) for each in inner):
            text = f"{text.rstrip()}: {'; '.join(_describe(each, depth + 1) for each in inner)}"
    return _one_line(text)


def _one_line(text: str) -> str:
    return _well_formed(" ".join(text.split())[:ERROR_MAX_CHARS])


def _well_formed(text: str) -> str:
    """File names that aren't UTF-8 have lone surrogates, which aren't valid text."""
    return _SURROGATE.sub("\ufffd", text)


def storable_copy(value: object, what: str, max_bytes: int = VALUE_MAX_BYTES) -> Any:
    """Raises ValueError for what Pawl would refuse. Returns a copy, because the caller may go on changing its value."""
    text = to_json(value)
    if len(text) > max_bytes:
        raise ValueError(f"the {what} has {len(text)} bytes, and the limit is {max_bytes}")
    copy = json.loads(text)
    _check_storable(copy, what)
    return copy


def _check_storable(value: Any, what: str, depth: int = 0) -> None:
    """Raises for JSON that Pawl would refuse."""
    if isinstance(value, int) and (abs(value) >= 10**21 or Decimal(repr(float(value))) != value):
        raise ValueError(f"the {what}'s {value} has too many digits for a JSON number; save it as a string")
    if isinstance(value, (dict, list)):
        if depth >= VALUE_MAX_DEPTH:
            raise ValueError(f"the {what} is nested deeper than {VALUE_MAX_DEPTH} levels")
        for each in value.values() if isinstance(value, dict) else value:
            _check_storable(each, what, depth + 1)
