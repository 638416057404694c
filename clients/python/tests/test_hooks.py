"""Hooks, failures, unique keys and sets of schedules, in simulated time. The tests share one subprocess."""

import logging
import sqlite3
import tempfile
import unittest
from contextlib import closing, nullcontext
from dataclasses import dataclass

import pawl
from pawl.outbox import Sender
from pawl.testing import test_pawl

logging.getLogger("pawl").setLevel(logging.CRITICAL)
seen = []


@dataclass
class Order:
    id: int


def mark_failed(order, attempt):
    own_key = attempt.step("charge", lambda key: key)
    seen.append((order, attempt.job_type, attempt.job_id, attempt.status, attempt.error, attempt.steps, attempt.key, own_key))


async def refund(order, attempt):
    seen.append((order, attempt.hook, attempt.status))


@pawl.define_job("order", retry={"attempts": 2, "delay": "1m"}, on_failure=mark_failed, on_cancel=refund)
def order(_: Order, attempt: pawl.Attempt) -> None:
    attempt.step("charge", lambda key: key)
    raise ValueError(f"last: {attempt.is_last_attempt}")


@pawl.define_job("steps", retry={"attempts": 2})
def steps(_: None, attempt: pawl.Attempt) -> None:
    if attempt.number == 2:
        seen.extend([attempt.is_last_attempt, attempt.step("a", lambda: 1), attempt.is_last_attempt])
    raise ValueError


@pawl.define_job("errors")
def errors(_: dict, attempt: pawl.Attempt) -> list:
    return [run.get("error") for run in attempt.upstream]


mail = pawl.define_job("mail", input=Order, output=int, retry={"attempts": 1})
wrapped = []


@pawl.define_workflow("notify", on_failure=lambda _: None, on_cancel=lambda _, attempt: seen.append(attempt.signals))
def notify(_: int, attempt: pawl.Attempt) -> int:
    return attempt.call("mail", mail, Order(0))


def setUpModule():
    global jobs
    mailer = mail.implement(lambda each: 10 // each.id, on_failure=seen.append)
    jobs = test_pawl([order, steps, errors, mailer, notify], around=lambda attempt: nullcontext(wrapped.append(attempt.hook)))
    unittest.addModuleCleanup(jobs.close)


class Hooks(unittest.TestCase):
    def setUp(self):
        seen.clear()
        wrapped.clear()

    def test_redrives_and_a_final_cancellation_know_the_family(self):
        labels = {"case": "family"}
        job = jobs.enqueue(notify, 1, key="k", labels=labels)
        jobs.signal(job, "paid", 7)
        jobs.advance("1s")
        [child] = jobs.jobs(mail).redrive(labels=labels).refusals
        self.assertIn("may have been undone", jobs.jobs(mail).redrive(id=child.id).refusals[0].message)
        self.assertEqual(jobs.jobs(mail).redrive(id=child.id, force=True).changed, 1)
        jobs.advance("1s")
        self.assertIn("its parent", jobs.jobs(mail).set_aside(labels=labels).warnings[child.id])
        self.assertIn("repeats its work", jobs.jobs(notify).redrive(steps="resume", force=True).refusals[0].message)
        self.assertEqual(jobs.jobs(notify).redrive(id=job.id, retry=["mail"], force=True), pawl.JobSetChange(1, 0, []))
        jobs.advance("1s")
        self.assertTrue(jobs.cancel(notify, "k", final=True))
        jobs.advance("1s")
        self.assertEqual((seen[-1], jobs.enqueue(notify, 1, key="k").status), ({"paid": pawl.ReceivedSignal("paid", 7)}, "kept"))

    def test_a_bulk_cancel_names_the_summaries_that_it_releases(self):
        labels = {"case": "summary"}
        plain = jobs.enqueue_many(mail, [Order(1)], key="plain", in_="1d", labels=labels, then=errors, then_labels={"case": "other"})
        own = jobs.enqueue_many(mail, [Order(1)], key="labelled", in_="1d", labels=labels, keep={"completed": "1h"}, then=errors)
        self.assertEqual(jobs.client.jobs.get(own.summary.id)["keep"]["completed"], "PT1H")
        change = jobs.jobs().cancel(labels=labels)
        jobs.advance("1s")
        self.assertEqual((change.changed, change.released_summaries.ids), (3, [plain.summary.id]))

    def test_on_failure_gets_the_run_that_failed(self):
        job = jobs.enqueue(order, Order(1))
        jobs.advance("1s")
        self.assertEqual(jobs.status(job).last_error, "ValueError: last: False")
        jobs.advance("1h")
        run = jobs.client.jobs.get(job.id)["execution_id"]
        [(*told, own_key)] = seen
        error, stored = "ValueError: last: True", {"charge": f"{run}:charge"}
        self.assertEqual(told, [Order(1), "order", job.id, "failed", error, stored, f"{run}~onFailure"])
        self.assertNotEqual(own_key, stored["charge"])
        self.assertEqual(wrapped, [None, None, "on_failure"])

    def test_on_cancel_follows_only_a_run_that_began(self):
        for key in "began", "replaced":
            jobs.enqueue(order, Order(2), key=key)
        jobs.advance("1s")
        jobs.set(order, Order(3), key="replaced", in_="1d")
        self.assertEqual([jobs.cancel(order, key, running=True) for key in ("began", "replaced")], [True, True])
        jobs.advance("1h")
        self.assertEqual(seen, [(Order(2), "on_cancel", "cancelled")])

    def test_a_stored_step_gives_the_attempts_back(self):
        jobs.enqueue(steps)
        jobs.advance("1h")
        self.assertEqual(seen, [True, 1, False])

    def test_implement_keeps_the_types_of_its_definition(self):
        group = jobs.enqueue_many(mail, [Order(5), Order(0)], key="k", then=errors)
        jobs.enqueue(pawl.define_job("mail", input=str), "unchecked")
        jobs.advance("11m")
        self.assertEqual(group.items[0].result(), 2)
        self.assertEqual([error and error.partition(":")[0] for error in group.summary.result()], [None, "ZeroDivisionError"])
        self.assertCountEqual(seen, [Order(0), "unchecked"])
        self.assertRaises(TypeError, lambda: mail.run)
        self.assertRaisesRegex(TypeError, "on_cancel of mail must be a function", mail.implement, print, on_cancel="log")


class Declarations(unittest.TestCase):
    def test_a_unique_key_is_free_once_its_job_has_finished(self):
        scan = pawl.define_job("mail", input=Order, output=int, unique="unfinished")
        self.assertEqual([jobs.enqueue(scan, Order(size), key="u").status for size in (1, 2)], ["submitted", "kept"])
        self.assertEqual(jobs.result(jobs.id_of(scan, "u")), 10)
        self.assertEqual(jobs.enqueue(scan, Order(5), key="u").result(), 2)
        self.assertRaisesRegex(pawl.Rejected, "needs one", jobs.enqueue, scan, Order(1))
        self.assertRaisesRegex(pawl.Rejected, "unique", jobs.enqueue, mail, Order(1), key="u", unique=True)

    def test_a_unique_list_runs_again_once_it_has_finished(self):
        scan = pawl.define_job("mail", input=Order, output=int, unique="unfinished")
        for sizes, results in ([(1, 2), [10, 5]], [(5, 10), [2, 1]]):
            group = jobs.enqueue_many(scan, [Order(size) for size in sizes], key="list")
            jobs.enqueue_many(scan, [Order(size) for size in sizes], key="list")
            self.assertEqual([item.result() for item in group.items], results)

    def test_a_unique_outbox_row_can_be_resent(self):
        with tempfile.TemporaryDirectory() as folder, closing(sqlite3.connect(f"{folder}/db", isolation_level=None)) as db:
            db.execute("CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY, job_id TEXT NOT NULL, job TEXT, error TEXT)")
            job_id = jobs.outbox(db.cursor()).enqueue(mail, Order(2), key="row", unique="unfinished")
            row = db.execute("SELECT * FROM pawl_outbox").fetchone()
            sender = Sender(lambda: sqlite3.connect(f"{folder}/db"), jobs.client)
            for _ in range(2):
                self.assertEqual(sender.send(), (1, 0))
                jobs.advance("1s")
                db.execute("INSERT INTO pawl_outbox VALUES (?, ?, ?, ?)", row)
            sender.close()
        self.assertEqual([run["job_id"] for run in jobs.runs(mail)].count(job_id), 1)
        self.assertEqual(jobs.result(job_id), 5)

    def test_a_set_of_schedules_follows_its_newest_list(self):
        nightly, job_id = pawl.Schedule(mail, Order(1), cron="0 3 * * *"), jobs.id_of(mail, "system")
        self.assertEqual(jobs.set_schedules("system", [nightly], version=2).created, [job_id])
        self.assertEqual(jobs.set_schedules("system", [], version=1), pawl.ScheduleChanges("outdated", 2, [], [], []))
        self.assertRaisesRegex(pawl.Rejected, "schedules.1.key", jobs.set_schedules, "system", [nightly, nightly], version=2)
        self.assertEqual(jobs.set_schedules("system", [], version=3).removed, [job_id])
        self.assertRaisesRegex(pawl.Rejected, "cron or every", pawl.Schedule, mail, Order(1))
