"""Runs a Django project's tasks in its tests, on a clock that the test moves."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any
from unittest import mock

from asgiref.sync import async_to_sync
from django.conf import settings
from django.db import connections
from django.utils import timezone

from .._attempt import Attempt, Report
from .._runner import Handler, await_handler
from ..testing import _CAUGHT, TestPawl
from ..types import Execution
from ._backend import connection_options, only_backend, replaced_by
from ._jobs import DjangoPawl
from ._sending import outbox_database
from ._tasks import SCHEDULE_SET, definition_of, discover, schedules

__all__ = ["DjangoTestPawl", "test_pawl"]


class DjangoTestPawl(TestPawl, DjangoPawl):
    """Like `pawl.testing.test_pawl`. Until it is closed, it is the project's backend and `jobs`, and `timezone.now()` follows its clock.

    With `periodic`, the periodic tasks run too.
    """

    def __init__(self, *, periodic: bool = False, **options: Any) -> None:
        own = {name: value for name, value in connection_options().items() if name in ("namespace", "around") and value is not None}
        super().__init__(discover(only_backend().alias), outbox=SimpleNamespace(cursor=_cursor), **{**own, **options})
        try:
            self._resources.enter_context(replaced_by(self))
            self._resources.enter_context(mock.patch("django.utils.timezone.now", self._djangos_now))
            if periodic:
                self.set_schedules(SCHEDULE_SET, schedules())
        except BaseException:
            self.close()
            raise

    def runs(self, job: Any = None) -> list[Execution]:
        return super().runs(definition_of(job))

    def _djangos_now(self) -> Any:
        return self.now() if settings.USE_TZ else timezone.make_naive(self.now())

    def _on_commit(self) -> None:
        """The rows wait for `advance`, as they do in a TestCase, which never commits."""

    def _send_committed(self) -> None:
        for refusal in self._send_outbox():
            raise refusal

    def _sender(self) -> Any:
        return SimpleNamespace(send_committed=lambda: None, close=lambda: None)

    def _await(self, handler: Handler, attempt: Attempt) -> Report:
        """This brings an async task's queries back to the test's thread, and so into its transaction."""
        report: Report = async_to_sync(await_handler)(handler, attempt, _CAUGHT)
        return report


def _cursor() -> Any:
    return connections[outbox_database()].cursor()


test_pawl = DjangoTestPawl
