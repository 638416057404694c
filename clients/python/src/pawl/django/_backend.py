"""The backend for the TASKS setting, and the one connection that a project has."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, cast

from django.apps import apps
from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.core.signals import setting_changed
from django.tasks import Task, TaskResult, task_backends
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.signals import task_enqueued
from django.utils import timezone
from django.utils.module_loading import import_string

from .._errors import Rejected
from .._library import connect
from .._options import check_names
from ._jobs import DjangoPawl
from ._results import new_result, read_result
from ._tasks import Arguments, register

_OPTIONS = [name for name in inspect.signature(connect).parameters if name != "lazy"]

# Django makes a backend for each thread, and they share this. A test's stand-in goes on top.
_connections: list[DjangoPawl] = []


class Backend(BaseTaskBackend):
    """OPTIONS are the arguments of `pawl.connect`."""

    supports_defer = supports_async_task = supports_get_result = supports_priority = True

    def validate_task(self, task: Task) -> None:
        """Django calls this when a task is defined, which is how a worker learns of it."""
        super().validate_task(task)
        register(task)

    def enqueue(self, task: Task, args: Any, kwargs: Any) -> TaskResult:
        self.validate_task(task)
        arguments = Arguments(args, kwargs)
        result = new_result(task, connection().enqueue(task, arguments).id, arguments, enqueued_at=timezone.now())
        task_enqueued.send(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> TaskResult:
        return read_result(connection().client, self.alias, result_id)

    def check(self, **_: Any) -> list[Any]:
        try:
            connection()
        except ImproperlyConfigured as error:
            return [checks.Error(str(error), id="pawl.E001")]
        return []


def only_backend() -> Backend:
    """There is one outbox, whose rows all go to one cluster."""
    found = [each for each in task_backends.all() if isinstance(each, Backend)]
    if len(found) != 1:
        raise ImproperlyConfigured(f'TASKS must have one entry with "BACKEND": "pawl.django.Backend", and has {len(found)}')
    if not apps.is_installed("pawl.django"):
        raise ImproperlyConfigured('add "pawl.django" to INSTALLED_APPS')
    return found[0]


def connection_options() -> dict[str, Any]:
    options = dict(only_backend().options)
    return {**options, "around": import_string(options["around"])} if isinstance(options.get("around"), str) else options


def connection() -> DjangoPawl:
    if not _connections:
        options = connection_options()
        try:
            check_names(options, _OPTIONS)
            plain = connect(**options, lazy=True)
        except Rejected as error:
            raise ImproperlyConfigured(f"in the OPTIONS of TASKS, {error.message}") from None
        _connections.insert(0, DjangoPawl(plain.client, namespace=plain._namespace, around=plain._around))
    return _connections[-1]


@contextmanager
def replaced_by(stand_in: DjangoPawl) -> Iterator[None]:
    _connections.append(stand_in)
    try:
        yield
    finally:
        _connections[:] = [each for each in _connections if each is not stand_in]


def _forget_connection(setting: str, **_: Any) -> None:
    if setting == "TASKS":
        _connections[:] = [each for each in _connections if type(each) is not DjangoPawl]


setting_changed.connect(_forget_connection)


class _Jobs:
    def __getattr__(self, name: str) -> Any:
        # Test runners and mocks probe a module's values for such names.
        if name.startswith("_"):
            raise AttributeError(name)
        return getattr(connection(), name)


#: The project's connection. Import it anywhere: it reads the settings at its first call.
jobs = cast(DjangoPawl, _Jobs())
