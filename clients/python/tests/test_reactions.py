"""What follows an error or a cancellation, in jobs and workflows, in simulated time."""

import asyncio
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor, as_completed

import pawl
from pawl.testing import test_pawl
from test_workflows import WorkflowCase, down, notes, programs, threaded

ONCE = {"attempts": 1}


@pawl.define_job("plain", retry={"jitter": 0})
def plain(name: str, attempt: pawl.Attempt) -> object:
    return programs[name](attempt)


def parcel(attempt):
    attempt.step("pack", lambda: down() if attempt.number == 1 else notes.append("pack"), retry={"delay": "1m"})
    attempt.sleep("road", "1d")
    attempt.step("ship", lambda: notes.append("ship"))


programs["parcel"] = parcel


class ReactionsTest(WorkflowCase):
    jobs = [*WorkflowCase.jobs, plain]

    def outcome(self, program):
        status = self.finish(program)
        return status.error or status.status, [each for each in notes if not isinstance(each, dict)]

    def test_a_job_retries_a_step_before_finally_and_an_error_outside_by_replaying(self):
        def program(attempt):
            try:
                attempt.step("upload", lambda: (notes.append(attempt.is_last_attempt), attempt.number < 3 and down()))
            finally:
                attempt.step("clean", lambda: notes.append("clean"))
            return attempt.number < 4 and down()

        notes.clear()
        programs["upload"] = program
        handle = self.pawl.enqueue(plain, "upload")
        self.pawl.advance("1h")
        self.assertEqual((self.pawl.status(handle).status, notes), ("completed", [False, False, True, "clean"]))

    def test_a_retry_does_not_ship_after_a_catch_all_has_refunded(self):
        def in_thread(attempt):
            try:
                attempt.step("charge", lambda: notes.append("charge"))
                attempt.number == 1 and down()
                attempt.step("ship", lambda: notes.append("ship"))
            except Exception:
                attempt.step("refund", lambda: notes.append("refund"))
                raise

        async def on_loop(attempt):
            try:
                await attempt.step_async("charge", lambda: notes.append("charge"))
                attempt.number == 1 and down()
                await attempt.step_async("ship", lambda: notes.append("ship"))
            except Exception:
                await attempt.step_async("refund", lambda: notes.append("refund"))
                raise

        for program in in_thread, on_loop:
            error, done = self.outcome(program)
            self.assertEqual(done, ["charge", "refund"])
            self.assertIn("""the retry didn't ask for step "refund" again""", error)

    def test_a_refund_waits_for_the_steps_of_other_branches_and_their_backoffs(self):
        def ship(attempt):
            return down() if attempt.number == 1 else self.note("ship")

        async def on_loop(attempt):
            async def branch():
                await attempt.step_async("pack", lambda: asyncio.sleep(0.02))
                await attempt.step_async("ship", lambda: ship(attempt), retry={"delay": "1m"})

            try:
                await asyncio.gather(branch(), attempt.step_async("invoice", down, retry=ONCE))
            except pawl.StepError:
                await attempt.step_async("refund", lambda: self.note("refund"))

        def in_threads(attempt):
            def branch():
                attempt.step("pack", lambda: time.sleep(0.1))
                attempt.step("ship", lambda: ship(attempt), retry={"delay": "1m"})

            with ThreadPoolExecutor() as pool:
                try:
                    for each in as_completed([pool.submit(branch), pool.submit(attempt.step, "invoice", down, retry=ONCE)]):
                        each.result()
                except pawl.StepError:
                    attempt.step("refund", lambda: self.note("refund"))

        for program in on_loop, in_threads:
            self.assertEqual(self.outcome(program), ("completed", ["60 ship", "60 refund"]))

    def test_a_refund_waits_for_a_child_until_it_only_sleeps(self):
        async def program(attempt):
            try:
                await asyncio.gather(attempt.call_async("parcel", threaded, "parcel"), attempt.step_async("invoice", down, retry=ONCE))
            except pawl.StepError:
                await attempt.step_async("refund", lambda: self.note("refund"))

        self.assertEqual(self.outcome(program), ("completed", ["pack", "60 refund"]))

    def test_cancelling_a_task_stops_its_step_or_child_and_later_work_waits_for_that(self):
        async def slow():
            try:
                await asyncio.Event().wait()
            finally:
                await asyncio.sleep(0.02)
                notes.append("ended")

        cases = [
            (lambda attempt: attempt.call_async("ship", threaded, "parcel"), []),
            (lambda attempt: attempt.step_async("ship", lambda: (notes.append("try"), down()), retry={"delay": "1h"}), ["try"]),
            (lambda attempt: attempt.step_async("ship", slow), ["ended"]),
        ]
        for begin, expected in cases:

            async def program(attempt):
                task = asyncio.create_task(begin(attempt))
                await (attempt.step_async("limit", lambda: asyncio.sleep(0.02)) if expected == ["ended"] else attempt.sleep_async("limit", "10s"))
                task.cancel()
                await attempt.step_async("refund", lambda: notes.append("refund"))
                await attempt.sleep_async("rest", "3d")

            self.assertEqual(self.outcome(program), ("completed", [*expected, "refund"]))

    @unittest.skipIf(sys.version_info < (3, 11), "needs TaskGroup")
    def test_a_run_that_a_task_group_has_failed_can_be_resumed(self):
        is_up = []

        async def program(attempt):
            async with asyncio.TaskGroup() as group:
                group.create_task(attempt.call_async("parcel", threaded, "parcel"))
                group.create_task(attempt.step_async("mail", lambda: is_up or down()))
                group.create_task(attempt.step_async("invoice", lambda: is_up or down(), retry=ONCE))

        handle = self.start(program)
        is_up.append(True)
        self.pawl.client.dead_letters.redrive(handle.id, steps="resume")
        self.pawl.advance("2d")
        self.assertEqual((self.pawl.status(handle).status, notes), ("completed", ["pack", "ship"]))

    def test_waits_that_begin_together_take_early_signals_in_their_order_of_arrival(self):
        async def program(attempt):
            await attempt.sleep_async("rest", "1m")
            tasks = [asyncio.create_task(attempt.wait_for_async(name, timeout="1h")) for name in ("approve", "reject")]
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            return [task.result().topic for task in done]

        for topics in ("reject", "approve"), ("approve", "reject"):
            handle = self.start(program)
            for topic in topics:
                self.pawl.signal(handle, topic)
            self.pawl.advance("2m")
            self.assertEqual(handle.result(), [topics[0]])

    def test_a_job_waits_for_a_worker_with_its_tag(self):
        job = pawl.define_job("render", tags=["gpu"])(lambda _: 1)
        for tags in (), ["gpu"]:
            with test_pawl([job], tags=tags) as jobs:
                handle = jobs.enqueue(job)
                jobs.advance("1m")
                self.assertEqual(jobs.status(handle).done, bool(tags))
