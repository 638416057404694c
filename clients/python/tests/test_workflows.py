"""Workflows in simulated time, in threads and in asyncio. The tests share one subprocess."""

import asyncio
import itertools
import logging
import sqlite3
import sys
import unittest
from contextlib import closing, suppress
from tempfile import TemporaryDirectory
from unittest import mock

import pawl
from pawl.outbox import Sender
from pawl.testing import test_pawl

logging.getLogger("pawl").setLevel(logging.CRITICAL)
programs = {}
notes = []
keys = itertools.count()


@pawl.define_workflow("threaded", retry={"jitter": 0}, on_cancel=lambda _, attempt: notes.append(attempt.steps))
def threaded(name: str, attempt: pawl.Attempt) -> object:
    return programs[name](attempt)


@pawl.define_workflow("looped", retry={"jitter": 0})
async def looped(name: str, attempt: pawl.Attempt) -> object:
    return await programs[name](attempt)


def down():
    error = OSError("503")
    error.code = "down"
    raise error


@pawl.define_job("double", retry={"attempts": 1, "invalid": True})
def double(number: int) -> object:
    return down() if number < 0 else "x" * 300_000 if number == 0 else 2 * number


class WorkflowCase(unittest.TestCase):
    jobs = [threaded, looped, double]

    @classmethod
    def setUpClass(cls):
        cls.pawl = test_pawl(jobs=cls.jobs, now="2027-03-01T00:00:00Z")
        cls.addClassCleanup(cls.pawl.close)

    def start(self, program):
        notes.clear()
        programs[(name := f"p{next(keys)}")] = program
        self.began = self.pawl.now()
        handle = self.pawl.enqueue(looped if asyncio.iscoroutinefunction(program) else threaded, name, key=name)
        self.pawl.advance()
        return handle

    def finish(self, program):
        handle = self.start(program)
        self.pawl.advance("8d")
        return self.pawl.status(handle)

    def note(self, what):
        notes.append(f"{int((self.pawl.now() - self.began).total_seconds())} {what}")


class StepsTest(WorkflowCase):
    def test_a_step_uses_its_retries_and_then_raises_the_same_error_in_every_attempt(self):
        def program(attempt):
            try:
                attempt.step("ship", lambda: (self.note("ship"), down()), retry={"attempts": 3, "delay": "10s"})
            except pawl.StepError as error:
                self.note([error.name, error.code, error.outcome])
                attempt.step("refund", lambda: self.note("refund"))
                attempt.sleep("rest", "1m")
                raise

        status = self.finish(program)
        seen = "['OSError', 'down', None]"
        self.assertEqual(notes, ["0 ship", "10 ship", "30 ship", f"30 {seen}", "30 refund", f"90 {seen}"])
        self.assertEqual(status.status, "failed")
        self.assertEqual(self.pawl.client.executions.get(self.pawl.runs(threaded)[-1]["execution_id"])["failed_step"]["attempts"], 3)

    def test_a_step_that_shares_its_request_asks_for_the_news(self):
        store = pawl.testing._WatchedAttempt.store

        def shared(attempt, step, answered):
            store(attempt, step, lambda refusal, news: answered(refusal, None if "name" in step else news))

        with mock.patch.object(pawl.testing._WatchedAttempt, "store", shared):
            status = self.finish(lambda attempt: attempt.step("charge", lambda: 7))
        self.assertEqual((status.status, status.result), ("completed", 7))

    def test_ten_times_the_parallel_steps_make_about_ten_times_the_calls(self):
        def calls_for(count):
            calls = itertools.count()

            async def one():
                return 1

            async def program(attempt):
                sys.setprofile(lambda *_: next(calls))
                try:
                    return sum(await asyncio.gather(*(attempt.step_async(f"s{at}", one) for at in range(count))))
                finally:
                    sys.setprofile(None)

            self.assertEqual(self.finish(program).result, count)
            return next(calls)

        self.assertLessEqual(calls_for(300), 12 * calls_for(30))

    def test_timers_run_side_by_side(self):
        async def program(attempt):
            async def remind(hours):
                await attempt.sleep_async(f"wait{hours}", f"{hours}h")
                await attempt.step_async(f"mail{hours}", lambda: self.note(hours))

            attempt.progress("waiting")
            await asyncio.gather(*map(remind, [7, 1, 3]))

        status = self.pawl.status(handle := self.start(program))
        self.assertEqual(([wait["name"] for wait in status.waits], status.progress), (["wait1", "wait3", "wait7"], "waiting"))
        self.pawl.advance("1d")
        self.assertEqual((notes, self.pawl.status(handle).status), (["3600 1", "10800 3", "25200 7"], "completed"))

    def test_the_log_decides_a_race_and_io_outside_a_step_keeps_the_run_awake(self):
        async def program(attempt):
            limit, pay = map(asyncio.create_task, [attempt.sleep_async("limit", "5d"), attempt.step_async("pay", int)])
            done, _ = await asyncio.wait([limit, pay], return_when=asyncio.FIRST_COMPLETED)
            await asyncio.sleep(0.02)
            await attempt.step_async("ship" if pay in done else "refund", lambda: self.note(pay in done))
            await attempt.sleep_async("rest", "6d")
            self.note(pay in done)

        self.assertEqual((self.finish(program).status, notes), ("completed", ["0 True", "518400 True"]))

    @unittest.skipIf(sys.version_info < (3, 11), "needs TaskGroup")
    def test_a_failure_in_a_task_group_cuts_no_sibling_short(self):
        async def charge():
            await asyncio.sleep(0.02)
            self.note("charge")

        async def program(attempt):
            with suppress(Exception):
                async with asyncio.TaskGroup() as group:
                    group.create_task(attempt.step_async("charge", charge))
                    group.create_task(attempt.step_async("mail", down, retry={"attempts": 1}))
            await attempt.sleep_async("rest", "1m")

        self.assertEqual((self.finish(program).status, notes), ("completed", ["0 charge"]))

    def test_a_step_that_times_out_has_an_unknown_outcome(self):
        async def on_loop(attempt):
            with self.assertRaises(pawl.StepError) as caught:
                await attempt.step_async("slow", lambda: asyncio.sleep(60), timeout=0.01, retry={"attempts": 1})
            return [caught.exception.name, caught.exception.outcome]

        def in_thread(attempt):
            with self.assertRaises(pawl.StepError) as caught:
                attempt.step("slow", lambda: attempt.sleep(60), timeout=0.01, retry={"attempts": 1})
            return [caught.exception.name, caught.exception.outcome]

        for program in on_loop, in_thread:
            self.assertEqual(self.finish(program).result, ["TimeoutError", "unknown"])

    def test_after_a_cancellation_no_step_begins(self):
        def program(attempt):
            with suppress(BaseException):
                attempt.step("check", lambda: self.pawl.cancel(attempt.job_id))
            attempt.step("charge", lambda: self.note("charge"))

        self.assertEqual((self.finish(program).status, notes), ("cancelled", [{"check": True}]))

    def test_no_step_follows_a_timeout_of_asyncio(self):
        async def within_block(work, seconds):
            async with asyncio.timeout(seconds):
                await work

        for within in [asyncio.wait_for, within_block][: 1 + hasattr(asyncio, "timeout")]:

            async def program(attempt):
                shipped = asyncio.Event()
                try:
                    await within(attempt.step_async("ship", shipped.wait), 0.01)
                except asyncio.TimeoutError:
                    shipped.set()
                    await attempt.step_async("refund", lambda: self.note("refund"))

            status = self.finish(program)
            self.assertEqual((status.status, notes), ("failed", []))
            self.assertIn('asyncio timed out on step "ship"', status.error)

    def test_one_resume_retries_all_parallel_failures(self):
        async def program(attempt):
            return await asyncio.gather(*(attempt.step_async(name, lambda: len(notes) or down(), retry={"attempts": 1}) for name in "abc"))

        handle = self.start(program)
        self.note("repaired")
        self.pawl.client.dead_letters.redrive(handle.id, steps="resume")
        self.assertEqual(handle.result(), [1, 1, 1])

    def test_a_run_that_completes_names_what_its_handler_left_behind(self):
        async def failing(attempt):
            notes.append(asyncio.create_task(attempt.step_async("mail", down)))
            await attempt.step_async("ship", int)

        async def unread(attempt):
            paid = asyncio.create_task(attempt.wait_for_async("paid", timeout="1h"))
            await attempt.step_async("check", int)
            paid.cancel()
            await attempt.step_async("pay", lambda: self.pawl.signal(attempt.job_id, "paid"))

        for program, text in (failing, 'returned before step "mail" succeeded'), (unread, 'signal "paid" arrived, but was never read'):
            run = self.pawl.client.jobs.get(self.start(program).id)["execution_id"]
            self.assertIn(text, self.pawl.client.executions.get(run).get("warning", ""))

    def test_set_needs_restart(self):
        self.start(lambda attempt: (attempt.step("charge", lambda: self.note("charge")), attempt.sleep("rest", "1d")))
        name = list(programs)[-1]
        with self.assertRaisesRegex(pawl.Rejected, "use restart"):
            self.pawl.set(threaded, name, key=name)
        self.pawl.set(threaded, name, key=name, restart=True)
        self.pawl.advance("2d")
        self.assertEqual(notes, ["0 charge", {"charge": None}, "0 charge"])


class SignalsTest(WorkflowCase):
    def test_signals_are_read_once_and_oldest_first_however_early_they_came(self):
        def program(attempt):
            attempt.sleep("rest", "1m")
            return [vars(got) if (got := attempt.wait_for(f"vote{at}", on=["yes", "no"], timeout="1h")) else None for at in range(3)]

        handle = self.start(program)
        for _ in range(2):
            self.pawl.signal(threaded, list(programs)[-1], "no", {"by": "ann"}, id=7)
        self.pawl.advance("2m")
        self.pawl.signal(handle, "yes")
        self.pawl.advance("2h")
        self.assertEqual(handle.result(), [{"topic": "no", "value": {"by": "ann"}}, {"topic": "yes", "value": None}, None])
        for target, value, code in (handle, 1, "conflict"), ("nobody", 1, "not_found"), (handle, object(), "invalid"):
            with self.assertRaises(pawl.Rejected) as caught:
                self.pawl.signal(target, "yes", value)
            self.assertEqual(caught.exception.code, code)

    def test_a_restart_can_keep_the_unread_signals(self):
        handle = self.start(lambda attempt: attempt.sleep("rest", "1h") or attempt.wait_for("paid", timeout="1h").value)
        self.pawl.signal(handle, "paid", 12)
        handle = self.pawl.set(threaded, name := list(programs)[-1], key=name, restart=True, keep_signals=True)
        self.pawl.advance("3h")
        self.assertEqual(handle.result(), 12)

    def test_a_race_between_a_signal_and_a_child_has_one_winner(self):
        async def program(attempt):
            stop = asyncio.create_task(attempt.wait_for_async("stop", timeout="5d"))
            child = asyncio.create_task(attempt.call_async("child", threaded, "sleeper"))
            done, _ = await asyncio.wait([stop, child], return_when=asyncio.FIRST_COMPLETED)
            await attempt.sleep_async("rest", "2d")
            return [stop in done, child in done, await child]

        programs["sleeper"] = lambda attempt: attempt.sleep("nap", "1d") or "rested"
        self.pawl.signal(handle := self.start(program), "stop")
        self.pawl.advance("3d")
        self.assertEqual(handle.result(), [True, False, "rested"])

    def test_an_outbox_sends_signals_and_one_can_start_its_job(self):
        programs["mailed"] = lambda attempt: attempt.wait_for("paid", timeout="1h").value
        with TemporaryDirectory() as folder, closing(sqlite3.connect(path := f"{folder}/shop.db")) as database:
            database.execute("CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY, job_id TEXT, job TEXT, error TEXT)")
            outbox = self.pawl.outbox(database.cursor())
            outbox.signal("nobody", "paid")
            job_id = outbox.signal(threaded, "mailed", "other", start="mailed")
            outbox.signal(job_id, "paid", 12)
            database.commit()
            with closing(Sender(lambda: sqlite3.connect(path), self.pawl.client)) as sender, self.assertLogs("pawl.outbox"):
                self.assertEqual([sender.send(), sender.send()], [(1, 1), (1, 0)])
        self.assertEqual(self.pawl.result(job_id), 12)


class ChildrenTest(WorkflowCase):
    def test_a_call_returns_the_result_or_raises_how_the_child_ended(self):
        def program(attempt):
            ends = [attempt.call("good", double, 4, priority="high"), attempt.call("large", double, 0, result=False)]
            for name, job, payload in ("bad", double, -1), ("late", threaded, "sleeper"):
                try:
                    attempt.call(name, job, payload, deadline="1h")
                except pawl.JobFailed as error:
                    ends.append(error.status)
            return ends

        programs["sleeper"] = lambda attempt: attempt.sleep("nap", "1d")
        status = self.finish(program)
        self.assertEqual((status.error, status.result), (None, [8, None, "failed", "cancelled"]))

    def test_a_call_that_cannot_work_fails_the_run_and_no_except_sees_it(self):
        for job, payload, text in (double, 0, "pass result=False"), (double, "4", "payload"), ("double", 4, "a job's definition"):

            def program(attempt):
                try:
                    attempt.call("child", job, payload)
                except Exception:
                    self.note("caught")

            status = self.finish(program)
            self.assertEqual((status.status, notes), ("failed", []))
            self.assertIn(text, status.error)
