"""Steps and sleep within one attempt. A list stands in for a cluster that makes the run a workflow."""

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


def run(handler, is_too_old=False, **more):
    """Returns the names that were stored, with "!" after a failure's and "~" after a sleep's, and the attempt's result."""
    names, log = [], list(more.get("steps", []))
    retry = {"max_attempts": 1, "backoff": "fixed", "initial_ms": 0, "max_ms": 0, "multiplier": 1, "jitter": 0}

    def store(step, answered):
        if step.get("kind") == "sleep":
            names.append(step["name"] + "~")
        elif "name" in step and "kind" not in step:
            names.append(step["name"] + "!" * step.get("failed", False))
            log.append({"name": step["name"], "kind": "failure" if step.get("failed") else "step"})
        seen = step.get("seen", 0)
        promoted = {"retry": retry, "waits": [], "failures": 0, "timeout_ms": 600_000}
        answered(None, None if is_too_old else {"from": seen, "count": len(log), "outcomes": log[seen:], "promoted": promoted})

    sent = {"token": "1", "type": "t", "payload": None, "job_id": "j", "execution_id": "e", "attempt": 1, "scheduled_at": "", **more}
    attempt = pawl.Attempt({**sent, "timeout_ms": 600_000}, store=SimpleNamespace(store=store, store_together=lambda writes: [store(*each) for each in writes]))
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

    def test_after_a_stop_only_work_that_did_not_hear_it_counts(self):
        def half(each):
            return each.step("a", lambda: each._stop("stopping") or each.cancelled)

        def whole(each):
            each.step("a", int)
            each._stop("stopping")
            return 1

        ends = [(names, result.get("outcome")) for names, result in map(run, (half, whole))]
        self.assertEqual(ends, [([], "interrupted"), (["a"], None)])

    def test_neither_a_sleep_nor_a_mistake_can_be_swallowed(self):
        cases = [
            (lambda each: each.sleep("a", "3d"), "outcome", "^snoozed$"),
            (lambda each: each.sleep("a", -1), "outcome", "^snoozed$"),
            (lambda each: each.sleep("a", datetime(2030, 1, 1, tzinfo=timezone.utc)), "outcome", "^snoozed$"),
            (lambda each: each.sleep("a", datetime(2030, 1, 1)), "error", 'sleep "a".* no time zone'),
            (lambda each: each.sleep("a", float("nan")), "error", 'sleep "a": duration'),
            (lambda each: [each.step("a", int) for _ in "12"], "error", 'step "a" is used twice'),
            (lambda each: each.step("a", lambda: each.sleep("b", 1)), "error", 'sleep "b" is inside step "a"'),
            (lambda each: each.step("a\udc80", fails), "error", 'step "a.": a name'),
            (lambda each: each.step(7, fails), "error", 'step "7": a name'),
            (lambda each: each.step("a", 7), "error", 'step "a": needs a function'),
            (lambda each: each.step("a", object), "error", 'step "a".*JSON'),
            (lambda each: each.step("a", slowly), "error", 'step "a".*step_async'),
            (lambda each: each.step("a", lambda: "é" * 131_072), "error", 'step "a" returned 262146 bytes'),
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

    def test_no_step_runs_against_a_server_that_is_too_old(self):
        async def on_loop(each):
            await each.step_async("a", self.fail)

        for handler in lambda each: each.step("a", self.fail), on_loop:
            names, result = run(handler, is_too_old=True)
            self.assertEqual((names, result.get("retry")), ([], None))
            self.assertRegex(result["error"], "upgrade the members first$")

    def test_a_sleep_lets_steps_finish_before_a_task_group_can_cancel_them(self):
        async def handler(each):
            # This does what a TaskGroup does, which older Pythons lack.
            step = asyncio.create_task(each.step_async("a", slowly))
            try:
                await asyncio.gather(each.sleep_async("one", 1), each.sleep_async("two", 1))
            finally:
                step.cancel()

        names, result = run(handler)
        self.assertEqual((sorted(names), result["outcome"]), (["a", "one~", "two~"], "snoozed"))

    def test_a_stop_keeps_finished_work_but_no_failure(self):
        for work, stored in (int, ["a"]), (fails, []):
            def handler(each):
                with suppress(BaseException):
                    each.step("a", lambda: (each._stop("stopping"), work()))
                each.step("b", int)

            names, result = run(handler)
            self.assertEqual((names, result["outcome"]), (stored, "interrupted"))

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
        self.assertEqual((sorted(names), result["outcome"]), (["a", "b", "nap~"], "snoozed"))

    def test_a_failed_step_that_nobody_awaited_fails_the_attempt(self):
        for work in fails, lambda: slowly(fails):
            async def handler(each):
                asyncio.create_task(each.step_async("a", work))
                await each.step_async("b", lambda: asyncio.sleep(0.02))

            self.assertRegex(run(handler)[1].get("error", ""), "declined")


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
        self.assertRegex(result["error"], "no$")

    def test_what_is_no_clean_success(self):
        async def forgets(each):
            each.step_async("charge", int).close()

        def in_pool(read):
            def handler(each):
                with ThreadPoolExecutor() as pool, suppress(pawl.StepError):
                    read(pool.submit(each.step, "mail", fails))

            return handler

        self.assertIn('step "charge" was never awaited', run(forgets)[1]["warning"])
        self.assertIn('step "mail" failed in a thread', run(in_pool(id))[1]["warning"])
        self.assertNotIn("warning", run(in_pool(lambda future: future.result()))[1])
        self.assertIn('without reaching the stored step "refund"', run(id, steps=stored(("refund", "step", "")))[1]["warning"])
        self.assertIsInstance(create_autospec(pawl.Attempt).step_async, AsyncMock)
