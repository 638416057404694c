"""Turns Django's tasks into job definitions, and keeps the list of those that this process has imported.

A job names its task only by its type, which is looked up in that list. Nothing that comes from the cluster is ever imported.
"""

from __future__ import annotations

import copy
import hashlib
import sys
import traceback
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from typing import Any, NamedTuple

from django import tasks as django_tasks
from django.apps import apps
from django.tasks import Task, TaskContext, TaskResult, TaskResultStatus
from django.tasks.base import TaskError
from django.tasks.exceptions import InvalidTask
from django.tasks.signals import task_finished, task_started
from django.utils import timezone
from django.utils.json import normalize_json
from django.utils.module_loading import autodiscover_modules

from .._attempt import Attempt, GiveUp, Retry
from .._definition import Around, Hook, JobDefinition
from .._errors import invalid
from .._options import SETTINGS, is_recurring, is_unique, setting_fields
from .._runner import Handler, finished, is_async
from .._schedules import Schedule
from .._values import Mismatch, signature_of
from .._worker import default_name

#: The set of schedules that has the periodic tasks.
SCHEDULE_SET = "django"
TYPE_MAX_CHARS = 64
HASH_CHARS = 12
_DJANGOS_OPTIONS = ("priority", "queue_name", "backend", "takes_context")

_by_type: dict[str, TaskDefinition] = {}
_by_function: dict[object, TaskDefinition] = {}
_attempt: ContextVar[Attempt] = ContextVar("pawl_attempt")


def task(function: Callable[..., Any] | None = None, **options: Any) -> Any:
    """Like Django's `@task`, and also takes the settings and hooks of `pawl.define_job`, like timeout="30s".

    With a schedule, like cron="0 3 * * *", the task is periodic. `name` is its job type, which by default changes when you move it.
    """
    if "queue" in options:
        raise invalid("queue", "Django calls it queue_name")
    if isinstance(options.get("priority"), str):
        raise invalid("priority", "must be a number: above 0 is high, and below 0 is low")
    djangos = {name: options.pop(name) for name in _DJANGOS_OPTIONS if name in options}

    def define(function: Any) -> Any:
        function._pawl_options = options
        return django_tasks.task(function, **djangos)

    return define if function is None else define(function)


def current_attempt() -> Attempt:
    """Returns the attempt of the task or hook that is running, with its `execution_id` and `event_time`."""
    try:
        return _attempt.get()
    except LookupError:
        raise RuntimeError("no task is running here; in a test, run it with pawl.django.testing.test_pawl()") from None


class Arguments(NamedTuple):
    args: Any
    kwargs: Any

    @staticmethod
    def of(payload: object) -> Arguments | None:
        """A job that was added in another way may leave out either part."""
        given = {} if payload is None else payload
        if not isinstance(given, dict) or not given.keys() <= {"args", "kwargs"}:
            return None
        args, kwargs = given.get("args", []), given.get("kwargs", {})
        return Arguments(args, kwargs) if isinstance(args, list) and isinstance(kwargs, dict) else None


class TaskDefinition(JobDefinition[Any, Any]):
    """Its payload is {"args": [...], "kwargs": {...}}."""

    def __init__(self, task: Task) -> None:
        options = dict(getattr(task.func, "_pawl_options", {}))
        self.task = task
        name, unique = options.pop("name", None), is_unique(options.pop("unique", None))
        hooks = [_hook(options.pop(each, None)) for each in ("on_failure", "on_cancel")]
        when = {each: options.pop(each) for each in list(options) if each not in SETTINGS} if is_recurring(options) else None
        super().__init__(_job_type(task.module_path if name is None else name), None, setting_fields(options), (Any, Any))
        self._is_unique = unique
        self._with_hooks(*hooks)
        self._signature = signature_of(task.func)
        self.schedule = None if when is None else Schedule(task, **when)
        if self.schedule is not None:
            self._write_payload(None)

    def _write_payload(self, payload: object, path: str = "payload") -> Any:
        """A caller's payload is a list of positional arguments, or a dict of keyword arguments."""
        if payload is not None and not isinstance(payload, (list, tuple, Mapping)):
            raise invalid(path, f"must be a task's arguments, like [7] or {{'user_id': 7}}; got {type(payload).__name__}")
        if not isinstance(payload, Arguments):
            payload = Arguments([], payload) if isinstance(payload, Mapping) else Arguments(payload or [], {})
        try:
            written = self._read_payload(normalize_json(payload._asdict()), path)
        except Mismatch as mismatch:
            raise TypeError(str(mismatch)) from None
        return super()._write_payload(written, path)

    def _read_payload(self, payload: object, path: str = "payload") -> Any:
        if (arguments := Arguments.of(payload)) is None:
            raise Mismatch(path, 'must be like {"args": [7], "kwargs": {}}')
        try:
            self._signature.bind(*[None] * self.task.takes_context, *arguments.args, **arguments.kwargs)
        except TypeError as error:
            raise Mismatch(path, f"{self.task.name}() {error}") from None
        return arguments._asdict()

    def _handler(self, around: Around) -> Handler:
        # Asked later, a process of the pool would name itself.
        worker_name = default_name()

        def in_thread(payload: Any, attempt: Attempt) -> Any:
            run = _Run(self.task, Arguments(**payload), attempt, worker_name)
            with _current(attempt):
                task_started.send_robust(**run.signal)
                try:
                    return run.succeeded(run.call())
                except BaseException as error:
                    run.failed(error)
                    raise
                finally:
                    if run.result.is_finished:
                        task_finished.send_robust(**run.signal)

        async def on_loop(payload: Any, attempt: Attempt) -> Any:
            run = _Run(self.task, Arguments(**payload), attempt, worker_name)
            with _current(attempt):
                await task_started.asend_robust(**run.signal)
                try:
                    return run.succeeded(await run.call())
                except BaseException as error:
                    run.failed(error)
                    raise
                finally:
                    if run.result.is_finished:
                        await task_finished.asend_robust(**run.signal)

        return JobDefinition._handler(self.implement(on_loop if is_async(self.task.func) else in_thread), around)


class _Run:
    """One attempt, as Django's context and signals describe it."""

    def __init__(self, task: Task, arguments: Arguments, attempt: Attempt, worker_name: str) -> None:
        now = timezone.now()
        self._attempt = attempt
        self.result = TaskResult(
            task=task, id=attempt.job_id, status=TaskResultStatus.RUNNING, enqueued_at=None, last_attempted_at=now, finished_at=None,
            started_at=now if attempt.number == 1 else None, backend=task.backend, errors=[], **arguments._asdict(),
            worker_ids=[*[""] * (attempt.number - 1), worker_name],
        )
        self.signal = {"sender": type(task.get_backend()), "task_result": self.result}

    def call(self) -> Any:
        result = self.result
        context = [TaskContext(task_result=result)] if result.task.takes_context else []
        return result.task.func(*context, *result.args, **result.kwargs)

    def succeeded(self, value: object) -> object:
        finished(value)
        # The work is done, so a value that Django can't convert is stored as any handler's would be, or left out.
        with suppress(TypeError, ValueError, RecursionError):
            value = normalize_json(value)
        self._finish(TaskResultStatus.SUCCESSFUL, _return_value=value)
        return value

    def failed(self, error: BaseException) -> None:
        """A task that will run again hasn't finished."""
        if not isinstance(error, Exception) or (isinstance(error, Retry) and not error._counts):
            return
        if self._attempt.is_last_attempt or isinstance(error, GiveUp):
            kind = type(error)
            path, trace = f"{kind.__module__}.{kind.__qualname__}", "".join(traceback.format_exception(kind, error, error.__traceback__))
            self._finish(TaskResultStatus.FAILED, errors=[TaskError(exception_class_path=path, traceback=trace)])

    def _finish(self, status: object, **fields: object) -> None:
        for name, value in {"status": status, "finished_at": timezone.now(), **fields}.items():
            object.__setattr__(self.result, name, value)


@contextmanager
def _current(attempt: Attempt) -> Iterator[None]:
    token = _attempt.set(attempt)
    try:
        yield
    finally:
        _attempt.reset(token)


def _hook(function: Any) -> Hook:
    """A hook gets the task's own arguments."""

    def call(payload: object) -> Any:
        args, kwargs = Arguments.of(payload) or ([payload], {})
        return function(*args, **kwargs)

    def in_thread(payload: object, attempt: Attempt) -> Any:
        with _current(attempt):
            return call(payload)

    async def on_loop(payload: object, attempt: Attempt) -> Any:
        with _current(attempt):
            return await call(payload)

    if function is not None and not callable(function):
        raise TypeError(f"a hook must be a plain function; got {function!r}")
    return function and (on_loop if is_async(function) else in_thread)


def _job_type(name: str) -> str:
    """Jobs are stored with their type, so this must never change."""
    if not isinstance(name, str) or not name:
        raise invalid("name", f"must be text that isn't empty; got {name!r}")
    if len(name) <= TYPE_MAX_CHARS:
        return name
    return f"{hashlib.sha256(name.encode()).hexdigest()[:HASH_CHARS]}.{name[HASH_CHARS + 1 - TYPE_MAX_CHARS :]}"


def register(task: Task) -> TaskDefinition:
    if (known := _by_function.get(task.func)) is not None:
        return known
    definition = TaskDefinition(task)
    if (other := _by_type.get(definition.type, definition).task.module_path) != task.module_path:
        raise InvalidTask(f"{task.module_path} and {other} have the same name")
    _by_type[definition.type] = _by_function[task.func] = definition
    return definition


def definition_of(job: Any) -> Any:
    """Returns anything but a task unchanged. The priority and the queue come from this very task, since `using` can change them."""
    if not isinstance(job, Task):
        return job
    definition = copy.copy(register(job))
    own = {"priority": "high" if job.priority > 0 else "low"} if job.priority else {}
    if job.queue_name != django_tasks.DEFAULT_TASK_QUEUE_NAME:
        own["queue"] = f":{job.queue_name}"
    definition._fields = {**definition._fields, **own}
    return definition


def discover(alias: str) -> list[JobDefinition[Any, Any]]:
    """Imports each application's `tasks`. Returns every known task, and the other definitions with a handler that those modules have."""
    autodiscover_modules("tasks")
    modules = (sys.modules.get(f"{config.name}.tasks") for config in apps.get_app_configs())
    values = [value for module in modules if module is not None for value in vars(module).values()]
    for value in values:
        # isinstance() would evaluate Django's lazy objects.
        if issubclass(type(value), Task) and value.backend != alias:
            # A caller may do the same, unless its queue isn't one of Pawl's.
            with suppress(InvalidTask):
                value.using(backend=alias)
    plain = {id(value): value for value in values if type(value) is JobDefinition and value._run is not None}
    return [*_by_type.values(), *plain.values()]


def find_task(job_type: str, alias: str) -> Task | None:
    if job_type not in _by_type:
        discover(alias)
    return _by_type[job_type].task if job_type in _by_type else None


def schedules() -> list[Schedule[Any]]:
    return [each.schedule for each in _by_type.values() if each.schedule is not None]
