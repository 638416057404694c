"""Python's half of test/python/languages.test.ts, which runs beside it."""

import os
import sqlite3
import threading
import unittest
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from decimal import Decimal

import pawl
from pawl.outbox import Sender


@dataclass
class Bill:
    amount: Decimal
    due: datetime


jobs = pawl.connect()
echo = pawl.define_job("ts_echo", input=Bill, output=Bill)
finished = threading.Event()


@pawl.define_job("py_defer", retry={"invalid": False})
def defer(bill: Bill) -> Bill:
    return Bill(bill.amount * 2, bill.due + timedelta(days=1))


@pawl.define_job("py_wait")
def wait(_: None, attempt: pawl.Attempt) -> None:
    attempt.progress([attempt.traceparent, attempt.namespace, attempt.labels])
    finished.wait(60)


@pawl.define_job("py_finish")
def finish() -> None:
    finished.set()


class LanguagesTest(unittest.TestCase):
    def test_both_ways(self):
        worker = jobs.worker([defer, wait, finish])
        thread = threading.Thread(target=worker.run)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(worker.stop)
        bill = Bill(Decimal("1.10"), datetime(2027, 1, 1, tzinfo=timezone.utc))
        self.assertEqual(jobs.enqueue(echo, bill).result(60), bill)
        moved = jobs.set(echo, bill, key="zoë@example.com")
        self.assertEqual((moved.status, moved.result(60)), ("replaced", bill))
        group = jobs.enqueue_many(defer, [bill, bill], key=7, then=echo, then_payload=bill)
        self.assertEqual(({each.status for each in [*group.items, group.summary]}, group.summary.result(60)), ({"kept"}, bill))

        database = sqlite3.connect(os.environ["DATABASE"])
        self.addCleanup(database.close)
        self.assertEqual(Sender(lambda: database).send(), (3, 0))
        self.assertEqual(jobs.result(jobs.id_of(echo, "set"), of=echo, timeout=60), bill)
        with database:
            rows = jobs.outbox(database.cursor())
            rows.enqueue(echo, bill, key="kept")
            rows.set(echo, Bill(Decimal(5), bill.due), key="set", at_latest="1m")
            rows.cancel(echo, "absent")
        self.assertTrue(finished.wait(60))
