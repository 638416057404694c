"""`manage.py pawl_worker` runs the project's tasks, sends its outbox and declares its periodic tasks."""

from __future__ import annotations

import itertools
import logging
import threading
from argparse import ArgumentParser
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from queue import Empty
from typing import Any

from django.core.management.base import BaseCommand, CommandError
from django.db import Error as DatabaseError
from django.db import connections

from ...._caller import TRANSIENT, backoff
from ...._errors import PawlError
from ...._log import keep_plain, log
from ...._worker import Worker
from ..._backend import connection, only_backend
from ..._gate import Gate
from ..._jobs import DjangoPawl
from ..._sending import DjangoSender, outbox_database, outbox_model
from ..._tasks import SCHEDULE_SET, discover, schedules

PERMISSIONS = ("worker:run", "jobs:write", "jobs:read", "jobs:payload", "executions:verify", "jobs:erase")
SENDER_STOP_SECONDS = 3.0
WARN_EVERY_FAILURES = 30
#: These log the errors of tasks too.
OTHER_LOGGERS = ("django.tasks", "django.dispatch", "asyncio")


class Command(BaseCommand):
    help = "Runs the tasks of the installed applications, and sends the outbox, until SIGTERM or Ctrl-C."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--concurrency", type=int, default=10, help="how many tasks run at once (default: 10)")
        parser.add_argument("--threads", action="store_true", help="run tasks in threads, which a timeout can't end, instead of processes")
        parser.add_argument("--tag", action="append", default=[], help="also run the tasks that need this tag; repeat it for more")
        parser.add_argument("--grace", default="20s", help="how long running tasks get to finish at shutdown (default: 20s)")
        parser.add_argument(
            "--schedules-version", type=int, default=0, metavar="NUMBER",
            help="a number that grows with each deployment, so that an old worker that restarts leaves the periodic tasks alone",
        )

    def handle(self, *_: Any, **options: Any) -> None:
        if not log.hasHandlers():
            log.addHandler(handler := logging.StreamHandler())
            handler.setFormatter(logging.Formatter("%(asctime)s %(levelname)s %(message)s"))
            log.setLevel(logging.INFO if options["verbosity"] else logging.WARNING)
        for name in OTHER_LOGGERS:
            logging.getLogger(name).addFilter(keep_plain)
        pawl = connection()
        if not (definitions := discover(only_backend().alias)):
            raise CommandError("there are no tasks; define them in a tasks.py of an installed application")
        settings = {"concurrency": options["concurrency"], "tags": options["tag"], "grace": options["grace"]}
        try:
            worker = pawl.worker(definitions, processes=not options["threads"], **settings)
        except (ValueError, PawlError) as error:
            raise CommandError(error) from None
        try:
            worker._run_within(_sending(pawl, worker, options["schedules_version"]))
        except PawlError as error:
            raise CommandError(error) from None


@contextmanager
def _sending(pawl: DjangoPawl, worker: Worker, schedules_version: int) -> Iterator[None]:
    with closing(DjangoSender(pawl.client)) as sender, closing(Gate(pawl.client)) as gate:
        worker._obstacle = gate.obstacle
        _keep_trying(worker, _check_table)
        _keep_trying(worker, lambda: _check_token(pawl))
        _keep_trying(worker, sender.send_committed)
        _keep_trying(worker, lambda: pawl.set_schedules(SCHEDULE_SET, schedules(), version=schedules_version))
        (thread := threading.Thread(target=sender.run, name="pawl-sender", daemon=True)).start()
        try:
            yield
        finally:
            sender.stop()
            thread.join(SENDER_STOP_SECONDS)


def _check_table() -> None:
    with closing(connections[outbox_database()]) as database:
        if outbox_model()._meta.db_table not in database.introspection.table_names():
            raise CommandError("the outbox has no table; run manage.py migrate")


def _check_token(pawl: DjangoPawl) -> None:
    """Pawl would refuse each row that the token may not send."""
    may = pawl.client.auth.me()["may"]
    if lacking := [each for each in PERMISSIONS if each not in may]:
        raise CommandError(f"the token lacks {', '.join(lacking)}; grant it submitter, worker:run and jobs:erase in the project's namespace")


def _keep_trying(worker: Worker, prepare: Callable[[], object]) -> None:
    for failures in itertools.count():
        try:
            prepare()
            return
        except (PawlError, DatabaseError, TimeoutError) as error:
            # Only a worker can make room in a cluster that is full.
            if isinstance(error, PawlError) and error.code in ("capacity", "disk_full", "upgrade_pending"):
                return log.warning("starting although the outbox or the periodic tasks have to wait: %s", error)
            if isinstance(error, PawlError) and error.code not in (*TRANSIENT, "conflict"):
                raise
            if failures % WARN_EVERY_FAILURES == 0:
                log.warning("can't start yet, and will keep trying: %s", error)
        with suppress(Empty):
            worker._mailbox.get(timeout=backoff(failures))
            raise SystemExit(0)
