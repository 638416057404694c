"""What passes from one job to the next, and into the log. test_worker.py and test_pool.py have the workers' own cases."""

import contextvars
import io
import logging
import re
import sys
import threading
import traceback
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import pawl
from pawl._log import log, outbox_log, plain_traceback
from pawl._runner import Runner
from pawl.testing import test_pawl

tenant = contextvars.ContextVar("tenant", default=None)
FORGED = "a\x1b]0;T\x07\r\u2028\u202e\ud800\n2027-01-09 12:00:00,000 INFO FORGED"


class ContextTest(unittest.TestCase):
    def test_in_a_test_each_attempt_and_hook_begins_in_the_context_of_test_pawl(self):
        seen, progress = [], []

        def note(*_):
            seen.append(tenant.get())
            tenant.set("left behind")

        @pawl.define_job("in_thread", retry={"attempts": 2, "delay": 0}, on_failure=lambda _: note())
        def in_thread(_: None):
            note()
            raise pawl.Retry()

        @pawl.define_job("on_loop")
        async def on_loop(_: None, attempt: pawl.Attempt):
            note()
            attempt.progress(1)

        def run():
            tenant.set("worker")
            with test_pawl([in_thread, on_loop]) as jobs:
                tenant.set("caller")
                jobs.enqueue(in_thread, None)
                jobs.enqueue(on_loop, None).result(on_progress=lambda _: progress.append(tenant.get()))
                jobs.advance("1m")
            return tenant.get()

        self.assertEqual((contextvars.Context().run(run), seen, progress), ("caller", ["worker"] * 4, ["caller"]))

    def test_each_thread_keeps_a_cache_client_of_its_own(self):
        client = contextvars.ContextVar("client", default=None)

        class Caches:
            def __iter__(self):
                return iter(["default"])

            def __getitem__(self, _):
                client.set(client.get() or object())
                return client.get()

            def __delitem__(self, _):
                client.set(None)

        caches, used = Caches(), []
        conf, database = SimpleNamespace(settings=SimpleNamespace(configured=True)), SimpleNamespace(close_old_connections=lambda: None)
        with mock.patch.dict(sys.modules, {"django.conf": conf, "django.db": database, "django.core.cache": SimpleNamespace(caches=caches)}):
            used.append(caches["default"])
            runner = Runner({"t": lambda _: used.append(caches["default"])}, None, lambda _: None, threads=1)
            for _ in range(2):
                for _ in range(2):
                    runner.start(mock.Mock(job_type="t", _steps=None), 1)
                runner.close()
                (thread := threading.Thread(target=runner.work)).start()
                thread.join(60)
        self.assertEqual([used.index(each) for each in used], [0, 1, 1, 3, 3])


def raised(error, cause=None):
    try:
        raise error from cause
    except BaseException as caught:
        return caught


class LogTest(unittest.TestCase):
    def written(self, logger, *arguments, **options):
        handler, self.records = logging.StreamHandler(stream := io.StringIO()), []
        handler.addFilter(lambda record: self.records.append(record) or True)
        with mock.patch.object(logger, "handlers", [handler]):
            logger.error(*arguments, **options)
        return stream.getvalue()

    def test_an_argument_stays_on_its_line(self):
        shown = "job a^[]0;T^G \\u2028\\u202e\\ud800 2027-01-09 12:00:00,000 INFO FORGED: 7\n"
        for logger in log, outbox_log:
            for argument in FORGED, ValueError(FORGED):
                self.assertEqual(self.written(logger, "job %s: %d", argument, 7), shown)

    def test_no_text_of_an_exception_begins_a_line_and_error_trackers_get_the_exception(self):
        errors = [raised(ValueError(FORGED), raised(KeyError(FORGED), raised(SyntaxError(FORGED)))), raised(type(FORGED[:5], (Exception,), {})())]
        if sys.version_info >= (3, 11):
            errors[1].add_note(FORGED)
            errors.append(raised(ExceptionGroup(FORGED, errors[:])))
        for error in errors:
            text = self.written(log, "failed", exc_info=error)
            self.assertRegex(text, r"^failed\n.*(Traceback|Group)")
            self.assertNotRegex(text, re.compile(r"[\x00-\x09\x0b-\x1f\u2028\u202e\ud800]|^[ |]{0,3}2027|\| 2027", re.M))
            self.assertEqual(self.records[0].exc_info[1], error)

    def test_an_ordinary_traceback_is_unchanged(self):
        error = raised(ValueError("outer"), raised(KeyError("inner")))
        self.assertEqual(plain_traceback(error) + "\n", "".join(traceback.format_exception(type(error), error, error.__traceback__)))

    def test_every_module_logs_through_those_loggers(self):
        files = [file for file in Path(pawl.__file__).parent.rglob("*.py") if re.search(r"getLogger|print_exc", file.read_text())]
        self.assertEqual(sorted(file.name for file in files), ["_log.py", "pawl_worker.py"])
