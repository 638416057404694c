"""The job library on the real scheduler, in simulated time. The tests share one subprocess."""

import asyncio
import logging
import os
import sqlite3
import unittest
from contextlib import suppress
from datetime import date, timedelta
from decimal import Decimal
from unittest import mock

import pawl
from pawl.testing import test_pawl

logging.getLogger("pawl").setLevel(logging.CRITICAL)
ran, times = [], []


@pawl.define_job("note", tags=["gpu"])
def note(text: str, attempt: pawl.Attempt) -> str:
    ran.append((text, times[-1]))
    attempt.progress(text)
    return "x" * 300_000 if text == "large" else text


@pawl.define_job("invert", retry={"attempts": 1})
def invert(number: int) -> Decimal:
    return 1 / Decimal(number)


@pawl.define_job("total")
async def total(group: dict, attempt: pawl.Attempt) -> Decimal:
    await asyncio.to_thread(jobs.enqueue, note, group["key"])
    return sum(invert.read_result(run["result"]) for run in attempt.upstream if run["status"] == "completed")


@pawl.define_job("busy")
def busy(_: None, attempt: pawl.Attempt) -> date:
    if attempt.checkpoint is None:
        attempt.save_checkpoint(date.max)
        raise pawl.Retry(after="1200")
    return date.fromisoformat(attempt.checkpoint)


@pawl.define_job("order", retry={"attempts": 1})
def order(_: None, attempt: pawl.Attempt) -> Decimal:
    price = attempt.step("charge", lambda: ran.append("charge") or Decimal("9.90"), output=Decimal)
    attempt.sleep("cooling-off", "3d")
    return price


@pawl.define_job("limited", retry={"attempts": 1})
async def limited(_: None, attempt: pawl.Attempt) -> int:
    first = await attempt.step_async("first", lambda: attempt.number)
    await attempt.sleep_async("nap", jobs.now() + timedelta(days=1))
    if attempt.number == 2:
        raise pawl.Retry(after="2d", count=False)
    return first


def setUpModule():
    global jobs
    defined = [note, invert, total, busy, order, limited]
    # This hook tries to hide every failure, and must not succeed.
    jobs = test_pawl(defined, tags=["gpu"], now="2027-03-01T00:00:00Z", set_time=times.append, around=lambda _: suppress(Exception))
    unittest.addModuleCleanup(jobs.close)


class ClockTest(unittest.TestCase):
    def setUp(self):
        ran.clear()
        self.start = jobs.now()

    def test_a_keyed_job_runs_once_at_its_time(self):
        job = jobs.enqueue(note, "first", key="ann@example.com", in_="10m")
        jobs.advance(599.999)
        self.assertRaisesRegex(TimeoutError, "advance", job.result)
        jobs.advance("1ms")
        again = jobs.enqueue(note, "second", key="ann@example.com")
        self.assertEqual((job.status, again.status, jobs.cancel(job), again.result()), ("submitted", "kept", False, "first"))
        self.assertEqual(ran, [("first", self.start + timedelta(minutes=10))])

    def test_a_woken_job_runs_once(self):
        job = jobs.enqueue(note, "early", key="woken", in_="1m")
        self.assertEqual((jobs.wake(note, "woken"), job.result(), jobs.wake(job)), (True, "early", False))
        jobs.advance("2m")
        self.assertEqual(len(ran), 1)

    def test_a_group_is_found_summarized_and_cancelled_by_its_key(self):
        made = jobs.enqueue_many(invert, [1, 2], key="found", then=total, in_="1s")
        self.assertTrue(jobs.cancel(made.items[0]))
        jobs.advance("2s")
        self.assertEqual(jobs.group(invert, "found").status().counts, {"cancelled": 1, "completed": 1})
        jobs.enqueue_many(invert, [1, 2], key="found", then=total)
        self.assertEqual(jobs.group(invert, "found", then=total).summarize().result(), Decimal("1.5"))
        jobs.enqueue_many(invert, [1, 2], key="dropped", then=total, in_="1s")
        self.assertEqual([jobs.group(invert, key).cancel() for key in ("dropped", "dropped", "none")], [3, 0, 0])
        jobs.advance("2s")

    def test_a_debounce_runs_by_its_deadline(self):
        handles = []
        for edit in "abcd":
            handles.append(jobs.set(note, edit, key="doc", in_=5, at_latest=10))
            jobs.advance(4)
        jobs.advance(1)
        self.assertEqual([each.result() for each in handles], list("cccd"))
        self.assertEqual([(at - self.start).seconds for _, at in ran], [10, 17])

    def test_a_job_that_is_set_right_after_its_run_runs_again(self):
        self.assertEqual([jobs.set(note, text, key="again").result() for text in "abc"], list("abc"))

    def test_a_schedule_follows_its_zone_until_it_is_cancelled(self):
        jobs.advance_to("2027-03-27T00:00:00Z")
        for status in "submitted", "unchanged":
            self.assertEqual(jobs.set(note, "digest", key=1, cron="0 8 * * *", timezone="Europe/Berlin").status, status)
            jobs.advance("1d")
        self.assertTrue(jobs.cancel(note, 1))
        jobs.advance("1d")
        self.assertEqual([at.hour for _, at in ran], [7, 6])

    def test_a_group_sums_up_every_outcome(self):
        earlier = len(jobs.runs(invert))
        group = jobs.enqueue_many(invert, [2, 0, 4], key="album", then=total)
        self.assertEqual((group.summary.result(), ran), (Decimal("0.75"), [("album", self.start)]))
        self.assertRaisesRegex(pawl.JobFailed, "DivisionByZero", group.items[1].result)
        self.assertEqual({each.status for each in jobs.enqueue_many(invert, [2, 0, 4], key="album", then=total).items}, {"kept"})
        self.assertRaisesRegex(pawl.Rejected, "different list", jobs.enqueue_many, invert, [2, 0, 4, 8], key="album", then=total)
        self.assertEqual(jobs.enqueue_many(invert, [], key="empty", then=total).summary.result(), 0)
        self.assertRaisesRegex(pawl.Rejected, "different list", jobs.enqueue_many, invert, [2], key="empty", then=total)
        self.assertEqual(len(jobs.runs(invert)), earlier + 3)

    def test_jobs_are_counted_listed_and_changed_together(self):
        inverts, notes = jobs.jobs(invert), jobs.jobs(note)
        inverts.set_aside()
        jobs.enqueue_many(invert, [0] * 70)
        jobs.enqueue(invert, 0, key="ann@ü", labels={"user": "ann", "plan": "free"})
        jobs.enqueue(note, "later", in_="1d")
        jobs.enqueue(note, "sooner", in_="1h", labels={"user": "ann"})
        jobs.advance()
        self.assertEqual((inverts.counts(), notes.counts().scheduled), (pawl.JobSetCounts(0, 0, 0, 0, 0, 0, 71), 2))
        self.assertEqual(sum(1 for _ in inverts.list(status="failed", error="division")), 71)
        [ann] = jobs.jobs().list(labels={"user": "ann", "plan": "free"})
        self.assertEqual((ann.key, ann.status, ann.payload, "DivisionByZero" in ann.error), ("ann@ü", "failed", 0, True))
        self.assertEqual(inverts.redrive(labels={"user": "ann"}), pawl.JobSetChange(1, 0, []))
        self.assertEqual((notes.wake().changed, notes.wake(status="scheduled", labels={"user": "ann"}).changed), (0, 1))
        for wrong in {"status": None}, {"status": "failed"}, {"labels": {"user": None}}:
            self.assertRaises(pawl.Rejected, notes.cancel, **wrong)
        self.assertEqual([(each.key, each.payload) for each in notes.list(status="scheduled")], [(None, "later")])
        self.assertEqual(notes.cancel(status="scheduled").changed, 1)
        jobs.advance("2d")
        self.assertEqual(([text for text, _ in ran], inverts.set_aside(reason="zero").changed), (["sooner"], 71))

    def test_jobs_have_details_and_come_in_ordered_pages(self):
        inverts, labels = jobs.jobs(invert), {"test": "order"}
        before = inverts.counts(completed=True).completed
        for key, number in zip("cabfde", (1, 2, 4, 0, 0, 0)):
            jobs.enqueue(invert, number, key=f"order-{key}", labels=labels)
            jobs.advance("1m")
        self.assertEqual((inverts.counts(completed=True).completed, inverts.counts().completed), (before + 3, None))
        for status, expected in ("completed", "bac"), ("failed", "edf"):
            first = [*inverts.list(status=status, labels=labels, order="newest", limit=2, details=True)]
            rest = inverts.list(status=status, labels=labels, order="newest", after=first[1].cursor)
            self.assertEqual("".join(each.key[-1] for each in [*first, *rest]), expected)
            details = jobs.status(first[0].id, details=True).details
            self.assertEqual(details, first[0].details)
            self.assertEqual((details.outcome, details.attempts, details.created_at <= details.finished_at < jobs.now()), (status, 1, True))
        self.assertEqual((details.dead_letter.superseded, jobs.status(first[0].id).details), (False, None))
        for wrong in {"order": "new"}, {"details": 1}, {"limit": 0}, {"after": first[0].cursor}, {"order": "newest", "after": "x"}:
            self.assertRaises(pawl.Rejected, inverts.list, **wrong)
        inverts.set_aside(labels=labels)

    def test_the_details_of_a_set_are_those_of_its_own_run(self):
        first = jobs.set(invert, 0, key="twice")
        jobs.advance("1m")
        jobs.set(invert, 1, key="twice")
        jobs.advance("1m")
        old, new = (jobs.status(job, details=True).details for job in (first, first.id))
        self.assertEqual((old.status, old.superseded, new.status, new.superseded), ("failed", True, "completed", False))
        self.assertRaises(pawl.Rejected, jobs.status, first, details=1)

    def test_an_id_selects_one_job(self):
        inverts = jobs.jobs(invert)
        one, ten = (jobs.enqueue(invert, 0, key=key).id for key in ("id-1", "id-10"))
        jobs.advance()
        self.assertEqual([each.key for each in inverts.list(id=one)], ["id-1"])
        self.assertEqual([each.redrive(id=one).changed for each in (jobs.jobs(note), inverts, inverts)], [0, 1, 0])
        jobs.advance()
        self.assertEqual([inverts.set_aside(id=each, reason="zero").changed for each in (one, one, ten)], [1, 0, 1])
        self.assertRaises(pawl.Rejected, inverts.redrive, id=None)

    def test_an_application_limits_and_pauses_its_queue(self):
        queue = jobs.queue("default:notes")
        self.assertEqual(queue.status(), pawl.QueueSnapshot())
        self.assertEqual(queue.set(concurrency=3, rate="1/1h", fair=True), pawl.QueueSnapshot(3, "1/1h", 0, True))
        queue.pause(reason="bounces")
        for text in "abc":
            jobs.enqueue(note, text, queue="default:notes")
        jobs.advance("1m")
        self.assertEqual((queue.jobs().counts().waiting, queue.status().paused), (3, pawl.QueuePause("admin", "bounces", False)))
        queue.resume()
        jobs.advance("90m")
        self.assertEqual((len(ran), queue.jobs().cancel().changed), (2, 1))
        self.assertEqual(queue.set(concurrency=None, rate=None, fair=False), pawl.QueueSnapshot())
        self.assertRaises(pawl.Rejected, queue.set, rate="fast")
        self.assertRaisesRegex(pawl.Rejected, "^concurrency: must be", queue.set, concurrency=0)
        self.assertRaises(pawl.Rejected, jobs.queue("news:notes").pause)
        self.assertRaises(pawl.Rejected, jobs.queue("news:notes").status)

    def test_a_retry_waits_and_resumes(self):
        job = jobs.enqueue(busy)
        jobs.advance("19m")
        self.assertFalse(jobs.status(job).done)
        jobs.advance("2m")
        self.assertEqual(job.result(), date.max)

    def test_sleeps_and_uncounted_retries_follow_the_clock(self):
        handles = jobs.enqueue(order), jobs.enqueue(limited)
        jobs.advance("71h59m")
        self.assertEqual([jobs.status(each).done for each in handles], [False, False])
        jobs.advance("2m")
        self.assertEqual(([each.result() for each in handles], ran), ([Decimal("9.90"), 1], ["charge"]))

    def test_progress_a_large_result_and_a_stale_payload(self):
        seen = []
        self.assertEqual((jobs.enqueue(note, "half").result(on_progress=seen.append), seen), ("half", ["half"]))
        with mock.patch("pawl.testing._WatchedAttempt.progress"):
            self.assertRaisesRegex(pawl.Rejected, "omitted.*300002 bytes", jobs.enqueue(note, "large").result)
        stale = jobs.enqueue(pawl.define_job("note", input=int), 1)
        jobs.advance("9m")
        self.assertFalse(jobs.status(stale).done)
        jobs.advance("2m")
        self.assertRaisesRegex(pawl.JobFailed, "^can't read the payload: expected str", stale.result)

    def test_advance_sends_the_outbox(self):
        database = sqlite3.connect(":memory:")
        database.execute("CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY, job_id TEXT, job TEXT, error TEXT)")
        jobs.outbox(database.cursor()).enqueue(note, "rolled back")
        database.rollback()
        with database:
            job_id = jobs.outbox(database.cursor()).set(note, "committed", key="outbox", in_="1m")
        jobs.advance("1m")
        self.assertEqual(([text for text, _ in ran], jobs.result(job_id)), (["committed"], "committed"))
        self.assertEqual(database.execute("SELECT * FROM pawl_outbox").fetchall(), [])
        database.close()
        with self.assertLogs("pawl", "WARNING") as logs:
            jobs.advance()
        self.assertIn("a connection that stays open", logs.output[0])

    def test_mistakes_are_explained(self):
        self.assertRaisesRegex(pawl.Rejected, "can't go back", jobs.advance, -1)
        for command, message in ("/nonexistent/pawl", "can't start"), ("true", "has exited"):
            with mock.patch.dict(os.environ, PAWL_TEST_COMMAND=command):
                self.assertRaisesRegex(pawl.Rejected, message, test_pawl, [])
