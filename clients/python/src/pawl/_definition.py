"""A job's definition: its type, its settings, and the handler whose annotations describe its payload and its result."""

from __future__ import annotations

import copy
from collections.abc import Callable, Coroutine, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import cached_property
from typing import Any, Generic, Literal, Optional, Protocol, TypeVar, overload

from ._attempt import Attempt, GiveUp, Unreadable, storable_copy
from ._caller import UNSET
from ._errors import Rejected, invalid
from ._options import is_unique, merge, queue_in, setting_fields, traceparent_of
from ._parameters import hints_of, parameters_of
from ._round_trip import check_unchanged, encode_for
from ._runner import Handler, finished, is_async
from ._setting_warnings import chosen_settings
from ._values import Mismatch, Omitted, decode, encode, signature_of

P = TypeVar("P")
R = TypeVar("R")

PAYLOAD_MAX_BYTES = 256 * 1024

#: Returns a context manager that each attempt runs in, such as a tracing span.
Around = Callable[[Attempt], AbstractContextManager[Any]]
#: Takes the payload and, if it needs one, the Attempt. It can be async.
Hook = Optional[Callable[..., object]]
HookName = Literal["on_failure", "on_cancel"]

# A worker declares a hook by offering the job's type with this suffix.
_HOOK_SUFFIXES: dict[HookName, str] = {"on_failure": "~onFailure", "on_cancel": "~onCancel"}


class JobDefinition(Generic[P, R]):
    """A kind of job, with payloads of type P and results of type R. `define_job` creates it."""

    def __init__(self, job_type: str, run: Callable[..., Any] | None, fields: dict[str, Any], declared: tuple[Any, Any]) -> None:
        self.type = job_type
        self._run = run
        self._fields = fields
        self._is_unique = False
        self._declared = declared
        self._parameters = [] if run is None else parameters_of(run, f"the handler of {job_type}")
        self._hooks: dict[HookName, Callable[..., object]] = {}
        self._is_workflow = self._stops_on_failure = False

    def __repr__(self) -> str:
        return f"<job {self.type}>"

    @property
    def run(self) -> Callable[..., Any]:
        """The function that you decorated, for calling it directly."""
        if self._run is None:
            raise TypeError(f"{self.type} is defined without a handler, so this program can only queue it")
        return self._run

    @overload
    def implement(
        self, run: Callable[[P, Attempt], R | Coroutine[Any, Any, R]], *, on_failure: Hook = None, on_cancel: Hook = None
    ) -> JobDefinition[P, R]: ...
    @overload
    def implement(
        self, run: Callable[[P], R | Coroutine[Any, Any, R]], *, on_failure: Hook = None, on_cancel: Hook = None
    ) -> JobDefinition[P, R]: ...
    def implement(self, run: Callable[..., Any], *, on_failure: Hook = None, on_cancel: Hook = None) -> JobDefinition[P, R]:
        """Returns a copy with this handler and these hooks, for `work`. Use it when they need services that exist only at run time."""
        other = copy.copy(self)
        other._kinds = self._kinds
        other._run, other._parameters = run, parameters_of(run, f"the handler of {self.type}")
        return other._with_hooks(on_failure, on_cancel)

    def read_result(self, value: object) -> R:
        """Converts a result from JSON, such as one in `attempt.upstream`, to this job's result type."""
        try:
            result: R = decode(self._kinds[1], value, "result")
        except Mismatch as mismatch:
            raise Rejected("invalid", str(mismatch), None, mismatch.field) from None
        return result

    @cached_property
    def _kinds(self) -> tuple[Any, Any]:
        """The types of the payload and the result. They are resolved on first use, because they may be defined after the handler."""
        if self._run is None:
            return self._declared
        signature = signature_of(self._run, with_types=True)
        written = {"result": signature.return_annotation}
        if self._parameters:
            written["payload"] = signature.parameters[self._parameters[0].name].annotation
        try:
            hints = hints_of(self._run, written)
        except NameError as error:
            raise TypeError(f"can't read the annotations of {self.type}: {error}; define or import it at the top of the module") from None
        return hints.get("payload", Any), hints.get("result", Any)

    def _write_payload(self, payload: object, path: str = "payload") -> Any:
        """Returns the payload as JSON, after checking that Pawl can store it and the handler can read it back."""
        try:
            written = storable_copy(encode(payload, path), "payload", PAYLOAD_MAX_BYTES)
            check_unchanged(payload, decode(self._kinds[0], written, path), path)
        except Mismatch as mismatch:
            raise Rejected("invalid", str(mismatch), None, mismatch.field) from None
        except ValueError as error:
            raise invalid(path, str(error)) from None
        except RecursionError:
            raise invalid(path, "contains itself, or is nested too deeply") from None
        return written

    def _read_payload(self, payload: object) -> Any:
        return decode(self._kinds[0], payload, "payload")

    def _as_child(self, parent: Attempt, payload: P, settings: dict[str, Any]) -> dict[str, Any]:
        fields = merge(self._fields, setting_fields(settings))
        if "retry" in fields:
            fields["retry"] = {name: value for name, value in fields["retry"].items() if name != "invalid"}
        if "queue" in fields:
            fields["queue"] = queue_in(lambda: parent.namespace or "default", fields["queue"])
        inherited = {"namespace": parent.namespace, "traceparent": traceparent_of(None) or parent.traceparent}
        written = self._write_payload(None if payload is UNSET else payload)
        own = {"job_type": self.type, **({} if payload is UNSET else {"payload": written})}
        return {**fields, **{name: value for name, value in inherited.items() if value is not None}, **own}

    def _with_hooks(self, on_failure: Hook, on_cancel: Hook) -> JobDefinition[P, R]:
        given: dict[HookName, Hook] = {"on_failure": on_failure, "on_cancel": on_cancel}
        self._hooks = {**self._hooks, **{name: hook for name, hook in given.items() if hook is not None}}
        for name, hook in self._hooks.items():
            parameters_of(hook, f"{name} of {self.type}")
        return self

    def _hook_handler(self, name: HookName, around: Around) -> Handler:
        hook = self._hooks[name]
        count = len(parameters_of(hook, name))

        def call(attempt: Attempt) -> Any:
            # A payload that doesn't fit may be why the run failed, and must not keep the hook from reporting that.
            try:
                payload = self._read_payload(attempt.payload)
            except Mismatch as mismatch:
                attempt.log(f"the hook gets an unchecked {mismatch}")
                payload = attempt.payload
            return hook(*(payload, attempt)[:count])

        def in_thread(attempt: Attempt) -> None:
            attempt._describe_ended_run(name)
            with _within(around, attempt):
                finished(call(attempt))

        async def on_loop(attempt: Attempt) -> None:
            attempt._describe_ended_run(name)
            with _within(around, attempt):
                finished(await call(attempt))

        return on_loop if is_async(hook) else in_thread

    def _warn_of_lacking_settings(self, attempt: Attempt) -> bool:
        lacking = [name for name in chosen_settings(self._fields, attempt.namespace) if name not in attempt._sent["chosen_settings"]]
        if lacking:
            names = ", ".join(f"`{'tags' if name == 'placement' else name}`" for name in lacking)
            advice = "Such settings take effect only where a job is enqueued, so use the same definition there"
            attempt._advise(f"this job was enqueued without {names}, which the worker's definition of {self.type} has. {advice}")
        return bool(lacking)

    def _handler(self, around: Around) -> Handler:
        run, kind, wanted = self.run, self._kinds[1], set(chosen_settings(self._fields))

        def call(attempt: Attempt) -> Any:
            if not wanted.issubset(attempt._sent.get("chosen_settings", wanted)) and self._warn_of_lacking_settings(attempt):
                wanted.clear()
            try:
                payload = self._read_payload(attempt.payload)
            except Mismatch as mismatch:
                raise (Unreadable if self._fields.get("retry", {}).get("invalid", True) else GiveUp)(f"can't read the {mismatch}") from None
            if self._is_workflow:
                if "workflow" not in attempt._sent:
                    raise RuntimeError("this worker hasn't declared the job as a workflow")
                attempt._open_steps()
            if self._stops_on_failure:
                attempt._workflow("stop_on_failure").stop_on_failure()
            return run(*(payload, attempt)[: len(self._parameters)])

        def in_thread(attempt: Attempt) -> Any:
            with _within(around, attempt):
                return _write_result(kind, call(attempt))

        async def on_loop(attempt: Attempt) -> Any:
            with _within(around, attempt):
                return _write_result(kind, await call(attempt))

        return on_loop if is_async(run) else in_thread


@contextmanager
def _within(around: Around, attempt: Attempt) -> Iterator[None]:
    """The handler's error counts even if the hook suppresses it."""
    failure = None
    with around(attempt):
        try:
            yield
        except BaseException as error:
            failure = error
            raise
    if failure is not None:
        raise failure


def _write_result(kind: Any, result: object) -> object:
    finished(result)
    try:
        return encode_for(kind, result, "result")
    except Exception as error:
        # The type's own validators can raise anything.
        return Omitted(error if isinstance(error, ValueError) else ValueError(repr(error)))


def checked(job: JobDefinition[P, R]) -> JobDefinition[P, R]:
    if not isinstance(job, JobDefinition):
        if hasattr(job, "module_path"):
            raise TypeError(f"{job.module_path} is a Django task; use pawl.django.jobs, which keeps its calls in order")
        raise TypeError(f"expected a function decorated with @define_job(...), or define_job(..., input=...); got {job!r}")
    return job


def _unwrapped(_: Attempt) -> AbstractContextManager[None]:
    return nullcontext()


def _declaration_only(_: Attempt) -> None:
    raise GiveUp("this type only declares how a job runs; enqueue the job's own type")


def handlers_of(jobs: Iterable[JobDefinition[Any, Any]], around: Around | None) -> dict[str, Handler]:
    handlers: dict[str, Handler] = {}
    for job in jobs:
        if checked(job).type in handlers:
            raise ValueError(f"{job.type} already has a handler")
        handlers[job.type] = job._handler(around or _unwrapped)
        if job._is_workflow:
            handlers[job.type + "~workflow"] = _declaration_only
        if job._fields.get("delivery") == "at_most_once":
            handlers[job.type + "~atMostOnce"] = _declaration_only
        handlers.update({job.type + _HOOK_SUFFIXES[name]: job._hook_handler(name, around or _unwrapped) for name in job._hooks})
    return handlers


class _Decorator(Protocol):
    @overload
    def __call__(self, run: Callable[[P, Attempt], Coroutine[Any, Any, R]], /) -> JobDefinition[P, R]: ...
    @overload
    def __call__(self, run: Callable[[P, Attempt], R], /) -> JobDefinition[P, R]: ...
    @overload
    def __call__(self, run: Callable[[P], Coroutine[Any, Any, R]], /) -> JobDefinition[P, R]: ...
    @overload
    def __call__(self, run: Callable[[P], R], /) -> JobDefinition[P, R]: ...
    @overload
    def __call__(self, run: Callable[[], Coroutine[Any, Any, R]], /) -> JobDefinition[None, R]: ...
    @overload
    def __call__(self, run: Callable[[], R], /) -> JobDefinition[None, R]: ...


@overload
def define_job(job_type: str, *, input: type[P], output: type[R], **settings: Any) -> JobDefinition[P, R]: ...
@overload
def define_job(job_type: str, *, input: type[P], output: None = None, **settings: Any) -> JobDefinition[P, Any]: ...
@overload
def define_job(
    job_type: str, *, input: None = None, output: None = None, on_failure: Hook = None, on_cancel: Hook = None, **settings: Any
) -> _Decorator: ...
def define_job(
    job_type: str, *, input: Any = None, output: Any = None, on_failure: Hook = None, on_cancel: Hook = None, **settings: Any
) -> Any:
    """Decorates a handler that takes a payload and, if it needs one, the Attempt. `settings` are like timeout="30s".

    `on_failure` runs when a run has failed for good, and `on_cancel` when a run that had begun is cancelled. They are called like handlers.
    For a job that another program runs, call it with the payload's type as `input`, and the result's as `output`.
    """
    if not isinstance(job_type, str) or not job_type:
        raise TypeError('name the job type, like @define_job("welcome")')
    unique = is_unique(settings.pop("unique", None))
    fields = setting_fields(settings)

    def define(run: Callable[..., Any] | None) -> JobDefinition[Any, Any]:
        job: JobDefinition[Any, Any] = JobDefinition(job_type, run, fields, (Any if input is None else input, output or Any))
        job._is_unique = unique
        return job._with_hooks(on_failure, on_cancel)

    if input is not None:
        return define(None)
    if output is not None:
        raise TypeError("output needs input; a handler's types come from its annotations")
    return define


@overload
def define_workflow(job_type: str, *, input: type[P], output: type[R], **settings: Any) -> JobDefinition[P, R]: ...
@overload
def define_workflow(job_type: str, *, input: type[P], output: None = None, **settings: Any) -> JobDefinition[P, Any]: ...
@overload
def define_workflow(
    job_type: str, *, input: None = None, output: None = None, on_failure: Hook = None, on_cancel: Hook = None, **settings: Any
) -> _Decorator: ...
def define_workflow(job_type: str, **options: Any) -> Any:
    """Like `define_job`, but `retry` and `timeout` apply to each step, and the run can wait. An error that leaves the handler is final.

    With `stop_on_failure=True`, a run that fails cancels its unfinished descendants, and `on_failure` waits until they have ended.
    """
    if not isinstance(stops := options.pop("stop_on_failure", False), bool):
        raise invalid("stop_on_failure", "expected True or False")

    def marked(job: JobDefinition[Any, Any]) -> JobDefinition[Any, Any]:
        job._is_workflow, job._stops_on_failure = True, stops
        return job

    defined = define_job(job_type, **options)
    return marked(defined) if isinstance(defined, JobDefinition) else lambda run: marked(defined(run))
