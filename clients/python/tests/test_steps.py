"""Steps and sleep within one attempt. A list stands in for the cluster."""

import asyncio
import json
import logging
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import date, datetime, timezone
from types import SimpleNamespace
from unittest.mock import AsyncMock, create_autospec

import pawl
from pawl._runner import await_handler, call_handler, is_async
from pawl._step_errors import error_text

logging.getLogger("pawl").setLevel(logging.CRITICAL)


def run(handler, **more):
    """Returns the names that were stored, with "!" after a failure's, and the attempt's result."""
    names = []

    def store(step, answered):
        if step.get("kind") != "fault":
            names.append(step["name"] + "!" * step.get("failed", False))
        answered(None)

    sent = {"token": "1", "type": "t", "payload": None, "job_id": "j", "execution_id": "e", "attempt": 1, "scheduled_at": "", **more}
    attempt = pawl.Attempt({**sent, "timeout_ms": 600_000}, store=SimpleNamespace(store=store))
    if is_async(handler):
        return names, json.loads(asyncio.run(await_handler(handler, attempt)).text)
    return names, json.loads(call_handler(handler, attempt, threading.current_thread()).text)


def fails():
    raise OSError("declined")


async def slowly(then=int):
    for _ in range(50):
        await asyncio.sleep(0)
    return then()


class StepsTest(unittest.TestCase):
    def test_values_and_keys(self):
        def handler(each):
            self.assertEqual(each.step("a", lambda: (date.max, {1: 2**70, 2: "\udc80"})), ["9999-12-31", {"1": 2**70, "2": "\udc80"}])
            self.assertEqual(each.step("b", lambda day=date.max: day, output=date), date.max)
            self.assertIsNone(each.step("old", fails))
            with self.assertRaisesRegex(pawl.StepError, "^no$"):
                each.step("bad", int)
            return each.step("é/ ~!*'()", lambda key: key)

        stored = [("old", "step", ""), ("a", "sleep", ""), ("bad", "failure", '{"name":"E","message":"no"}')]
        _, result = run(handler, step_key="k", steps=[dict(zip(("name", "kind", "value"), each)) for each in stored])
        self.assertEqual(result.get("result"), "k:%C3%A9%2F%20~!*'()", result)

    def test_neither_a_sleep_nor_a_mistake_can_be_swallowed(self):
        cases = [
            (lambda each: each.sleep("a", "3d"), "retry_after", "^259200000ms$"),
            (lambda each: each.sleep("a", -1), "retry_after", "^0ms$"),
            (lambda each: each.sleep("a", datetime(2030, 1, 1, tzinfo=timezone.utc)), "until", "^2030-01-01T00:00:00.000Z$"),
            (lambda each: each.sleep("a", datetime(2030, 1, 1)), "error", 'sleep "a".* no time zone'),
            (lambda each: each.sleep("a", float("nan")), "error", 'sleep "a": duration'),
            (lambda each: [each.step("a", int) for _ in "12"], "error", 'step "a" is used twice'),
            (lambda each: each.step("a", lambda: each.sleep("b", 1)), "error", 'sleep "b" is inside step "a"'),
            (lambda each: each.step("a\udc80", fails), "error", 'step "a.": a name'),
            (lambda each: each.step(7, fails), "error", 'step "7": a name'),
            (lambda each: each.step("a", 7), "error", 'step "a" needs a function'),
            (lambda each: each.step("a", object), "error", 'step "a".*JSON'),
            (lambda each: each.step("a", slowly), "error", 'step "a".*step_async'),
            (lambda each: each.step("a", lambda: "é" * 32_768), "error", 'step "a" returned 65538 bytes'),
            (lambda each: each.step("a", int, output=str), "error", 'step "a".*expected str'),
            (lambda each: [each.step(f"{at}", int if at < 1000 else fails) for at in range(1001)], "error", 'step "1000": a run can have'),
        ]
        for first, field, pattern in cases:
            def handler(each):
                with suppress(BaseException):
                    first(each)
                with suppress(BaseException):
                    each.step("later", int)

            names, result = run(handler)
            self.assertRegex(result[field], pattern)
            self.assertEqual((result.get("retry", True), "later" in names), (field != "error", False))

    def test_misuse_on_the_event_loop(self):
        async def blocks(each):
            each.step("a", int)

        async def nests(each):
            await each.step_async("a", lambda: asyncio.gather(each.step_async("b", int), return_exceptions=True))

        for handler, text in (blocks, "use await attempt.step_async()"), (nests, "nested"):
            names, result = run(handler)
            self.assertEqual((names, text in result["error"]), ([], True))

    def test_a_failure_is_stored_before_whoever_caught_it_goes_on(self):
        def plain(each):
            with suppress(OSError):
                each.step("a", fails)
            each.step("b", int)

        def in_pool(each):
            with ThreadPoolExecutor() as pool:
                pool.submit(plain, each)

        def after_pool(each):
            with ThreadPoolExecutor() as pool:
                pool.submit(each.step, "a", fails)
            each.step("b", int)

        async def in_new_tasks(each):
            with suppress(OSError):
                await asyncio.create_task(each.step_async("a", fails))
            await asyncio.create_task(each.step_async("b", int))

        async def gathered(each):
            await asyncio.gather(each.step_async("a", fails), return_exceptions=True)
            await each.step_async("b", int)

        async def gathered_in_task(each):
            await asyncio.create_task(gathered(each))

        async def gathered_later(each):
            task = asyncio.create_task(each.step_async("a", fails))
            await each.step_async("before", slowly)
            await asyncio.gather(task, return_exceptions=True)
            await each.step_async("b", int)

        self.assertEqual(run(gathered_later)[0], ["before", "a!", "b"])
        for handler in plain, in_pool, after_pool, in_new_tasks, gathered, gathered_in_task:
            self.assertEqual(run(handler)[0], ["a!", "b"], handler)

    def test_a_sibling_does_not_make_a_failure_permanent(self):
        def in_pool(each):
            with ThreadPoolExecutor(1) as pool:
                calls = pool.submit(each.step, "a", fails), pool.submit(each.step, "b", int)
            calls[0].result()

        async def gathered(each):
            await asyncio.gather(each.step_async("a", fails), each.step_async("b", slowly))

        async def beside_sleep(each):
            await asyncio.gather(each.step_async("b", slowly), each.step_async("a", fails), each.sleep_async("nap", 1))

        async def awaited_later(each):
            task = asyncio.create_task(each.step_async("a", fails))
            await slowly()
            await each.step_async("b", int)
            await task

        for handler in in_pool, gathered, beside_sleep, awaited_later:
            names, result = run(handler)
            self.assertEqual((names, result["error"]), (["b"], "OSError: declined"), handler)

    def test_an_at_most_once_job_never_repeats_a_step_that_failed_beside_a_sleep(self):
        async def handler(each):
            await asyncio.gather(each.step_async("a", lambda: slowly(fails)), each.sleep_async("nap", 1), return_exceptions=True)

        self.assertEqual([run(handler, at_most_once=once)[0] for once in (True, False)], [["a!"], []])

    def test_a_sleep_lets_steps_finish_before_a_task_group_can_cancel_them(self):
        async def handler(each):
            # This does what a TaskGroup does, which older Pythons lack.
            step = asyncio.create_task(each.step_async("a", slowly))
            try:
                await asyncio.gather(each.sleep_async("one", 1), each.sleep_async("two", 1))
            finally:
                step.cancel()

        names, result = run(handler)
        self.assertEqual((names, result["sleep"]), (["a"], "one"))

    def test_a_stop_keeps_finished_work_but_no_failure(self):
        for work, stored in (int, ["a"]), (fails, []):
            def handler(each):
                with suppress(BaseException):
                    each.step("a", lambda: (each._stop("stopping"), work()))
                each.step("b", int)

            names, result = run(handler)
            self.assertEqual((names, result["outcome"]), (stored, "interrupted"))

    def test_a_cancelled_step_is_final_once_the_handler_goes_on(self):
        async def times_out(each):
            with suppress(asyncio.TimeoutError):
                await asyncio.wait_for(each.step_async("charge", asyncio.Event().wait), 0.001)
            await each.step_async("invoice", int)

        async def in_task(each):
            await asyncio.create_task(times_out(each))

        async def cancels(each):
            task = asyncio.create_task(each.step_async("charge", asyncio.Event().wait))
            await slowly(task.cancel)
            await each.step_async("invoice", int)

        for handler in times_out, in_task, cancels:
            self.assertEqual(run(handler)[0], ["charge!", "invoice"], handler)

    def test_no_step_follows_one_that_was_cancelled_while_it_was_stored(self):
        async def handler(each):
            store, each._store.store = each._store.store, lambda *_: None
            with suppress(asyncio.TimeoutError):
                await asyncio.wait_for(each.step_async("charge", int), 0.001)
            each._store.store = store
            await each.step_async("invoice", int)

        names, result = run(handler)
        self.assertEqual((names, result.get("retry")), ([], False))
        self.assertIn('step "charge" was cancelled', result["error"])

    def test_a_stop_that_a_pool_absorbs_is_no_success(self):
        def handler(each):
            with ThreadPoolExecutor(1) as pool:
                pool.submit(each.step, "a", lambda: each._stop("stopping"))
                pool.submit(each.step, "b", int)

        names, result = run(handler)
        self.assertEqual((names, result.get("outcome")), (["a"], "interrupted"))

    def test_steps_beside_a_sleep_run_before_it(self):
        async def handler(each):
            async def notify():
                await asyncio.gather(each.step_async("a", slowly))
                await asyncio.gather(each.step_async("b", int))

            await asyncio.gather(each.sleep_async("nap", "3d"), notify())

        names, result = run(handler)
        self.assertEqual((names, result["sleep"]), (["a", "b"], "nap"))

    def test_a_failed_step_that_nobody_awaited_fails_the_attempt(self):
        for work in fails, lambda: slowly(fails):
            async def handler(each):
                asyncio.create_task(each.step_async("a", work))
                await asyncio.sleep(0)

            self.assertEqual(run(handler)[1].get("error"), "OSError: declined")


def stored(*steps):
    return [{"name": name, "kind": kind, "value": value} for name, kind, value in steps]


class ReplayTest(unittest.TestCase):
    def test_tasks_get_their_outcomes_in_stored_order(self):
        async def handler(each):
            async def nested(name):
                return await asyncio.create_task(each.step_async(name, fails))

            tasks = [each.sleep_async("nap", 1), each.step_async("a", fails), each.step_async("b", fails), nested("c")]
            return [await task for task in asyncio.as_completed(tasks)]

        steps = stored(("c", "step", '"c"'), ("b", "step", '"b"'), ("a", "step", '"a"'), ("nap", "sleep", ""))
        self.assertEqual(run(handler, steps=steps)[1]["result"], ["c", "b", "a", None])

    def test_steps_that_end_together_have_one_winner(self):
        async def handler(each):
            tasks = [asyncio.create_task(each.step_async(name, name.upper)) for name in "ab"]
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            return [task.result() for task in done]

        self.assertEqual(run(handler)[1]["result"], ["A"])

    def test_a_stored_error_keeps_its_fields_cause_and_finality(self):
        error = pawl.GiveUp("no")
        vars(error).update(code="declined", huge="x" * 5000, request={"id": 7, "Authorization": "s3"}, socket=object())
        error.__cause__ = OSError(111, "refused")

        def handler(each):
            try:
                each.step("charge", int)
            except pawl.StepError as replayed:
                seen.append([replayed.code, replayed.fields, replayed.__cause__.errno, hasattr(replayed, "huge")])
                raise

        seen = []
        _, result = run(handler, steps=stored(("charge", "failure", error_text(error))))
        self.assertEqual(seen, [["declined", {"code": "declined", "request": {"id": 7}}, 111, False]])
        self.assertIs(result["retry"], False)
        self.assertRegex(result["error"], """no \\(replayed: step "charge" didn't run again\\)$""")

    def test_what_is_no_clean_success(self):
        async def forgets(each):
            each.step_async("charge", int).close()

        def in_pool(read):
            def handler(each):
                with ThreadPoolExecutor() as pool, suppress(OSError):
                    read(pool.submit(each.step, "mail", fails))

            return handler

        self.assertIn('step "charge" was never awaited', run(forgets)[1]["warning"])
        self.assertIn('step "mail" failed in a thread', run(in_pool(id))[1]["warning"])
        self.assertNotIn("warning", run(in_pool(lambda future: future.result()))[1])
        self.assertIn('without reaching the stored step "refund"', run(id, steps=stored(("refund", "step", "")))[1]["warning"])
        self.assertIsInstance(create_autospec(pawl.Attempt).step_async, AsyncMock)
