"""Stopping what a workflow began, and when a handler is suspended, in simulated time."""

import asyncio
import gc
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from unittest import mock

import pawl
from test_workflows import WorkflowCase, down, notes, programs, threaded

ONCE = {"attempts": 1}


@pawl.define_workflow("hasty", timeout="1s", retry=ONCE, stop_on_failure=True, on_failure=lambda: notes.append("hook"))
async def hasty(name: str, attempt: pawl.Attempt) -> object:
    return await programs[name](attempt)


async def hotel(attempt):
    await attempt.sleep_async("ask", "1s")
    await attempt.step_async("hotel", down, retry=ONCE)


programs["sleeper"] = lambda attempt: attempt.sleep("nap", "1d") or "rested"


class StopsTest(WorkflowCase):
    jobs = [*WorkflowCase.jobs, hasty]

    def warning_of(self, handle):
        self.pawl.advance("8d")
        run = self.pawl.client.executions.get(self.pawl.client.jobs.get(handle.id)["execution_id"])
        self.assertEqual((run["status"], run.get("error")), ("completed", None))
        return run.get("warning", "")

    def shared(self, lock):
        self.reachable_by_other_runs = lock
        return lock

    def why(self, handle):
        return self.pawl.client.jobs.why(handle.id)["text"]

    def test_a_stop_ends_backoffs_waits_and_children_with_the_same_outcomes_in_every_attempt(self):
        seen = []

        async def program(attempt):
            limit, is_stopping = asyncio.Semaphore(1), asyncio.Event()

            async def flight(name):
                async with limit:
                    await attempt.step_async(name, lambda: (self.note(name), down()), retry={"delay": "1m"})

            async def car():
                await attempt.sleep_async("soon", "1s")
                await attempt.step_async("car", is_stopping.wait)
                self.note("went on")

            waits = attempt.wait_for_async("paid", timeout="1h"), attempt.call_async("child", threaded, "sleeper")
            with suppress(pawl.StepError):
                await asyncio.gather(flight("out"), flight("back"), car(), hotel(attempt), *waits)
            is_stopping.set()
            seen.append({name: each.value or each.status for name, each in (await pawl.stop_work_async(attempt, "stop")).items()})
            await attempt.step_async("refund", int)
            await attempt.wait_for_async("again", on="paid", timeout="2d")

        with mock.patch("pawl._workflow.BLOCKED_SECONDS", 0):
            self.assertEqual((self.warning_of(self.start(program)), notes), ("", ["0 out", {}]))
        stopped = dict.fromkeys(["out", "back", "paid", "child"], "cancelled")
        self.assertEqual(seen, 2 * [{**stopped, "soon": "completed", "ask": "completed", "car": True, "hotel": "failed"}])

    def test_a_thread_stops_the_backoff_of_another(self):
        def program(attempt):
            with ThreadPoolExecutor() as pool:
                pool.submit(attempt.step, "flight", lambda: (self.note("flight"), down()))
            status = pawl.stop_work(attempt, "stop")["flight"].status
            attempt.sleep("rest", "1d")
            return status

        self.assertEqual((self.finish(program).result, notes), ("cancelled", ["0 flight"]))

    def test_awaiting_a_stopped_call_fails_the_run(self):
        async def program(attempt):
            await asyncio.gather(attempt.sleep_async("nap", "1d"), pawl.stop_work_async(attempt, "stop"))

        self.assertIn("awaited a stopped call", self.finish(program).error)

    def test_stop_on_failure_cancels_the_children(self):
        notes.clear()
        programs["trip"] = lambda attempt: asyncio.gather(attempt.call_async("child", threaded, "sleeper"), hotel(attempt))
        self.pawl.enqueue(hasty, "trip")
        self.pawl.advance("1m")
        self.assertCountEqual(notes, [{}, "hook"])

    def test_why_shows_a_renamed_wait(self):
        names = ["renamed", "payment"]
        handle = self.start(lambda attempt: attempt.wait_for(names.pop(), on="paid", timeout="300d"))
        self.pawl.signal(handle, "paid")
        self.pawl.advance()
        self.assertIn('''didn't ask for signal "payment"''', self.why(handle))

    def test_a_handler_behind_a_lock_gets_time_to_go_on_and_is_never_suspended_silently(self):
        for is_released, is_in_task in (True, False), (True, True), (False, False):

            async def program(attempt):
                async def ask():
                    async with limit:
                        await attempt.step_async("ask", lambda: self.note("asked"))

                limit = self.shared(asyncio.Semaphore(0))
                if is_released:
                    asyncio.get_running_loop().call_later(0.1, limit.release)
                answer = asyncio.create_task(attempt.wait_for_async("ok", timeout="300d"))
                asking = asyncio.create_task(ask())
                await (answer if is_in_task else asking)
                await answer

            with mock.patch("pawl._workflow.BLOCKED_SECONDS", 60 if is_released else 0.01):
                why = self.why(self.start(program))
            self.assertEqual((notes, "behind a lock" in why), (["0 asked"], False) if is_released else ([], True))

    def assert_suspends(self, program, is_silent):
        with mock.patch("pawl._workflow.BLOCKED_SECONDS", 0), mock.patch("pawl._workflow.log") as log:
            self.assertEqual(self.warning_of(self.start(program)), "")
        self.assertEqual("behind a lock" not in str(log.warning.call_args_list), is_silent)

    def fan_out(self, make_limit):
        async def program(attempt):
            limit = make_limit()

            async def child(name):
                async with limit:
                    await attempt.step_async(f"before {name}", lambda: bool(limit))
                    await attempt.call_async(name, threaded, "sleeper")

            await asyncio.gather(*map(child, "abcd"))

        return program

    def test_a_handler_behind_its_own_lock_suspends_at_once_and_silently(self):
        for make_limit in asyncio.Lock, asyncio.Condition, lambda: asyncio.Semaphore(2), lambda: asyncio.BoundedSemaphore(3):
            self.assert_suspends(self.fan_out(make_limit), is_silent=True)

    def test_a_handler_behind_its_own_queue_suspends_at_once_and_silently(self):
        async def program(attempt):
            queue = asyncio.Queue(1)

            async def work():
                while True:
                    await attempt.call_async(await queue.get(), threaded, "sleeper")
                    queue.task_done()

            workers = [asyncio.create_task(work()) for _ in range(2)]
            for name in "abcde":
                await queue.put(name)
            await queue.join()
            await attempt.sleep_async("with idle workers", "1h")
            for each in workers:
                each.cancel()

        with mock.patch("asyncio.base_events.logger") as logger:
            self.assert_suspends(program, is_silent=True)
            gc.collect()
        logger.error.assert_not_called()

    def test_a_lock_that_other_runs_can_reach_is_not_the_runs_own(self):
        for shared in {}, weakref.WeakValueDictionary():

            def make_limit():
                shared["customer"] = limit = asyncio.Lock()
                return limit

            self.assert_suspends(self.fan_out(make_limit), is_silent=False)

    def test_a_handler_goes_on_if_a_busy_task_or_a_timeout_ends_its_wait_for_its_own_queue(self):
        async def fed(queue):
            async def feed():
                await asyncio.sleep(0.1)
                queue.put_nowait(1)

            await asyncio.wait([asyncio.create_task(feed())], timeout=0)
            await queue.get()

        async def timed(queue):
            with suppress(asyncio.TimeoutError):
                async with asyncio.timeout(0.1):
                    await queue.get()

        for wait in [fed, timed] if hasattr(asyncio, "timeout") else [fed]:

            async def program(attempt):
                answer = asyncio.ensure_future(attempt.sleep_async("nap", "1d"))
                await wait(asyncio.Queue())
                await attempt.step_async("ask", lambda: self.note("asked"))
                await answer

            self.start(program)
            self.assertEqual(notes, ["0 asked"])

    def test_a_test_spends_no_real_time_behind_a_lock_that_nothing_can_release(self):
        async def program(attempt):
            limit = self.shared(asyncio.Semaphore(1))

            async def child(name):
                async with limit:
                    await attempt.call_async(name, threaded, "sleeper")

            await asyncio.gather(child("first"), child("second"))

        with mock.patch.object(pawl.Attempt, "heartbeat") as waited:
            self.assertEqual(self.warning_of(self.start(program)), "")
        waited.assert_not_called()

    def test_a_handler_behind_a_lock_frees_its_slot_for_a_child_with_a_near_deadline(self):
        async def program(attempt):
            limit = self.shared(asyncio.Semaphore(0))
            await asyncio.gather(attempt.call_async("child", threaded, "sleeper", deadline="3s"), limit.acquire())

        with mock.patch("pawl._workflow.Parking.is_loop_stalled", return_value=False), mock.patch.object(pawl.Attempt, "heartbeat") as waited:
            self.assertIn("behind a lock", self.why(self.start(program)))
        waited.assert_not_called()

    def test_a_wrapped_wait_suspends_at_once_or_else_at_the_timeout(self):
        def bridged(work):
            future = asyncio.get_running_loop().create_future()
            asyncio.ensure_future(work).add_done_callback(lambda _: future.done() or future.set_result(None))
            return future

        for wrap in asyncio.shield, lambda work: asyncio.wait_for(work, 60), lambda work: next(asyncio.as_completed([work])), bridged:
            programs["wrapped"] = lambda attempt: wrap(attempt.sleep_async("nap", "1d"))
            handle = self.pawl.enqueue(hasty, "wrapped")
            self.pawl.advance()
            self.assertEqual("still busy" in self.why(handle), wrap is bridged)
            self.assertEqual(self.warning_of(handle), "")

    def test_a_short_timeout_of_asyncio_still_ends_the_handler(self):
        async def program(attempt):
            with suppress(asyncio.TimeoutError):
                await asyncio.wait_for(asyncio.shield(attempt.wait_for_async("ok", timeout="1d")), 0.1)

        self.assertEqual(self.pawl.status(self.start(program)).status, "completed")

    def test_a_run_sleeps_inside_a_timeout_block_of_asyncio(self):
        async def program(attempt):
            async with asyncio.timeout(5):
                await attempt.sleep_async("nap", "1d")

        if hasattr(asyncio, "timeout"):
            self.assertEqual(self.warning_of(self.start(program)), "")
