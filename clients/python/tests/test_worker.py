"""The worker against scripted servers: what a real cluster does only by chance, or only after a long time."""

import asyncio
import contextvars
import decimal
import json
import logging
import os
import signal
import sys
import threading
import time
import unittest
from queue import Empty, SimpleQueue
from unittest import mock

import pawl
from pawl._light_types import LightTypes
from support import HANG_UP, closed_port, scripted, until

logging.getLogger("pawl").setLevel(logging.CRITICAL)


def attempt(token, **more):
    return {"token": str(token), "type": "t", "payload": None, "job_id": "j", "execution_id": "e", "attempt": 1,
            "scheduled_at": "2030-01-01T00:00:00.000Z", "timeout_ms": 600_000, **more}


RETRY = {"max_attempts": 1, "backoff": "fixed", "initial_ms": 0, "max_ms": 0, "multiplier": 1, "jitter": 0}
PROMOTED = {"from": 0, "count": 0, "outcomes": [], "promoted": {"retry": RETRY, "waits": [], "failures": 0, "timeout_ms": 600_000}}


def verdict_on(step, logs):
    """Stores the step in its run's log, and answers as Pawl does."""
    log = logs.setdefault(step["token"], [])
    if step.get("kind") == "stray":
        return {"stored": True, "news": PROMOTED}
    if "seen" not in step:
        return {"stored": True}
    if "name" in step and "kind" not in step:
        log.append({"name": step["name"], "kind": "failure" if step.get("failed") else "step"})
    return {"stored": True, "news": {"from": step["seen"], "count": len(log), "outcomes": log[step["seen"] :]}}


class LightTypesTest(unittest.TestCase):
    def test_only_short_handlers_that_hardly_compute_are_light(self):
        for seconds, processor, expected in ((0.02, 0.001, ["t"]), (0.02, 0.02, []), (0.3, 0.001, [])):
            light = LightTypes(iter([0, 41 * processor]).__next__)
            for count in range(41):
                light.ended("t", seconds, count / 40)
            self.assertEqual(light.types, expected)
            light.running("t", 1)
            self.assertEqual(light.types, [])

    def test_a_type_stops_being_light_after_a_pause(self):
        light = LightTypes(lambda: 0)
        for count in range(70):
            light.ended("t", 0, count / 40)
        light.expire(2.5)
        self.assertEqual(light.types, ["t"])
        light.expire(3)
        self.assertEqual(light.types, [])
        light.ended("t", 0.9, 90)
        self.assertEqual(light.types, [])


class WorkerTest(unittest.TestCase):
    def start(self, handler, *answers, refuse=lambda body: None, types=("t",), **options):
        """The worker's waiting calls get `answers`, and what is put into `self.answers` later."""
        self.answers, self.results, self.polls, self.errors = SimpleQueue(), {}, [], []
        # A late call from an earlier worker must not take this worker's answers.
        waiting, sent, logs = self.answers, [], {}
        for answer in answers:
            self.answers.put(answer)

        def respond(request):
            if request.path.endswith("/auth/me"):
                return 200, {"version": "0.8.0"}
            body = json.loads(request.body)
            if refusal := refuse(body):
                return refusal
            self.results.update((result["token"], result) for result in body.get("results", []))
            answer = {"attempts": [], "cancel": [], "leave": body["leaving"] and not body["running"]}
            answer["steps"] = [verdict_on(step, logs) for step in body.get("steps", [])]
            if body.get("limit") != 0:
                self.polls.append(body)
                # A worker that pauses hangs up its poll. Like Pawl, send again the attempts that it hasn't seen.
                unseen = [each for each in sent if any(int(one["token"]) > int(body["newest"]) for one in each["attempts"])]
                try:
                    answer.update(unseen[0] if unseen else waiting.get(timeout=0.02), leave=answer["leave"])
                    sent.append(answer)
                except Empty:
                    pass
            return 200, {"newest": max([body["newest"], *(each["token"] for each in answer["attempts"])], key=int), **answer}

        def run():
            try:
                self.worker.run()
            except pawl.PawlError as error:
                self.errors.append(error)

        self.worker = pawl.Worker(pawl.Client([closed_port(self), scripted(self, respond).url], token="t"), **options)
        for job_type in types:
            self.worker.handler(job_type)(handler)
        self.thread = threading.Thread(target=contextvars.copy_context().run, args=(run,), daemon=True)
        self.thread.start()
        self.addCleanup(self.thread.join, 60)
        self.addCleanup(self.worker.stop)

    def outcomes(self, count):
        until(lambda: len(self.results) == count)
        return {token: result.get("outcome") for token, result in self.results.items()}

    def test_each_attempt_begins_in_the_context_of_its_worker(self):
        tenant, old_local = contextvars.ContextVar("tenant"), contextvars.ContextVar("asgiref.local")

        def in_thread(_):
            seen = [tenant.get(), decimal.getcontext().prec, old_local.get()["language"]]
            tenant.set("ann")
            decimal.getcontext().prec, old_local.get()["language"] = 2, "de"
            return seen

        async def on_loop(each):
            return in_thread(each)

        def start(handler):
            tenant.set("worker")
            old_local.set({"language": "en"})
            decimal.setcontext(decimal.Context(prec=9))
            self.start(handler, {"attempts": [attempt(1), attempt(2), attempt(3)]}, concurrency=1, prefetch=2)

        for handler in in_thread, on_loop:
            contextvars.Context().run(start, handler)
            self.outcomes(3)
            self.assertEqual([each.get("result") for each in self.results.values()], [["worker", 9, "en"]] * 3)
            self.worker.stop()
            self.thread.join(60)

    def test_an_attempt_that_arrives_twice_runs_once_and_a_lost_result_is_sent_again(self):
        started, losses = [], [HANG_UP, (503, {})]
        self.start(
            lambda each: started.append(each.fencing_token), {"attempts": [attempt(9)]}, {"attempts": [attempt(9), attempt(10)]},
            refuse=lambda body: body.get("results") and losses and losses.pop(), concurrency=1,
        )
        self.outcomes(2)
        self.assertEqual((started, losses), ([9, 10], []))

    def test_an_attempt_is_handed_back_once_its_answer_is_no_longer_valid(self):
        async def on_loop(_):
            pass

        for handler in lambda _: None, on_loop:
            self.start(handler, {"attempts": [attempt(1)], "valid_for_ms": 0}, {"attempts": [attempt(2)], "valid_for_ms": 600_000})
            self.assertEqual(self.outcomes(2), {"1": "declined", "2": None})
            self.worker.stop()
            self.thread.join(60)

    def test_an_attempt_is_handed_back_if_the_machine_has_slept_since_it_came(self):
        real_time, slept = time.time, []
        with mock.patch("time.time", lambda: real_time() + sum(slept)):
            self.start(lambda _: slept.append(3600), {"attempts": [attempt(1), attempt(2)], "valid_for_ms": 600_000}, concurrency=1, prefetch=1)
            self.assertEqual(self.outcomes(2), {"1": None, "2": "declined"})

    def test_an_attempt_waits_for_a_thread_only_while_its_answer_is_valid(self):
        answers = {"attempts": [attempt(1)]}, {"attempts": [attempt(2)], "valid_for_ms": 100}
        self.start(lambda each: each.sleep(600), *answers, concurrency=1, prefetch=1, grace=0)
        self.assertEqual(self.outcomes(1), {"2": "declined"})

    def test_a_stopped_handler_is_waited_for_only_so_long(self):
        started, release = threading.Event(), threading.Event()
        with mock.patch("pawl._ledger.OVERRUN_MAX_SECONDS", 0):
            self.start(lambda _: (started.set(), release.wait()), {"attempts": [attempt(1), attempt(2)]})
            self.addCleanup(release.set)
            until(started.is_set)
            self.answers.put({"cancel": ["1"], "timed_out": [{"token": "1", "error": "no heartbeat"}]})
            self.assertEqual(self.outcomes(1), {"1": "timeout"})
            self.answers.put({"cancel": ["2"]})
            self.assertEqual(list(self.outcomes(2)), ["1", "2"])

    def test_a_late_return_counts_unless_the_handler_heard_its_stop(self):
        started = threading.Semaphore(0)

        def in_thread(each):
            assert not each.cancelled
            started.release()
            each._stopped.wait()
            return each.fencing_token == 1 or each.cancelled

        async def on_loop(each):
            started.release()
            if each.fencing_token == 1:
                return each._stopped.wait()
            try:
                await asyncio.Event().wait()
            except asyncio.CancelledError:
                return "half"

        for handler in in_thread, on_loop:
            self.start(handler, {"attempts": [attempt(2), attempt(1)]})
            self.assertTrue(started.acquire(timeout=60) and started.acquire(timeout=60))
            self.answers.put({"cancel": ["1", "2"]})
            self.assertEqual(self.outcomes(2), {"1": None, "2": "interrupted"})
            self.worker.stop()
            self.thread.join(60)

    def test_a_stopped_async_handler_keeps_its_slot_until_its_thread_has_ended(self):
        started, release, events = threading.Event(), threading.Event(), []
        self.addCleanup(release.set)

        async def handler(_):
            try:
                await asyncio.to_thread(lambda: (started.set(), release.wait(), events.append("written")))
            finally:
                # By then, an attempt that didn't wait for its thread has been reported.
                asyncio.get_running_loop().call_later(0.3, release.set)

        self.start(handler, {"attempts": [attempt(1)]})
        until(started.is_set)
        self.answers.put({"cancel": ["1"]})
        self.assertEqual((self.outcomes(1), events), ({"1": "interrupted"}, ["written"]))

    def test_light_types_are_named(self):
        with mock.patch("pawl._ledger.LightTypes", return_value=mock.Mock(types=["t"])):
            self.start(lambda _: None)
            until(lambda: self.polls)
        self.assertEqual(self.polls[0]["light_types"], ["t"])

    def test_an_async_handler_can_neither_end_the_worker_nor_keep_it_running(self):
        started, release = threading.Event(), threading.Event()
        self.addCleanup(release.set)

        async def exits():
            sys.exit(3)

        async def handler(each):
            if each.fencing_token == 1:
                await asyncio.gather(exits())
            started.set()
            release.wait()

        with mock.patch("pawl._ledger.OVERRUN_MAX_SECONDS", 0.1), mock.patch("pawl._runner.LOOP_CLOSE_SECONDS", 0):
            self.start(handler, {"attempts": [attempt(1), attempt(2)]}, concurrency=1, prefetch=1, grace=0)
            until(lambda: started.is_set() and self.results)
            self.worker.stop()
            until(lambda: not self.thread.is_alive())
        self.assertEqual(self.results["1"]["error"], "SystemExit: 3")

    def test_a_refused_result_holds_up_no_other(self):
        self.start(
            lambda each: each.fencing_token, {"attempts": [attempt(token) for token in range(1, 21)]},
            refuse=lambda body: any(each.get("result") == 7 for each in body.get("results", [])) and (400, {"code": "invalid"}),
        )
        self.outcomes(20)
        self.assertEqual([token for token, result in self.results.items() if "warning" in result and "result" not in result], ["7"])

    def test_steps_share_calls_within_the_limits_and_need_no_tick(self):
        done, calls = [], []

        async def handler(each):
            await asyncio.gather(*(each.step_async(f"{at}", lambda: done.append(1) or "x" * each.payload) for at in range(20)))

        def hold(body):
            if "steps" in body:
                until(lambda: len(done) == 2000)
                calls.append((len(body["steps"]), len(json.dumps(body))))

        sent = [attempt(token, payload=50_000 if token < 4 else 1) for token in range(1, 101)]
        # The request to become a workflow gets its answer at once.
        store = pawl._ledger.Ledger.store
        at_once = lambda ledger, step, answered: answered(None, PROMOTED) if step.get("kind") == "stray" else store(ledger, step, answered)
        with mock.patch("pawl._ledger.Ledger.tick"), mock.patch("pawl._ledger.Ledger.store", at_once):
            self.start(handler, {"attempts": sent}, refuse=hold, concurrency=100)
            self.outcomes(100)
        counts, sizes = zip(*calls)
        most = pawl._ledger.REPORTS_MAX_KEYS // pawl._ledger.WORKFLOW_STEP_KEYS
        self.assertEqual((sum(counts), max(counts), max(sizes) < 2**20, len(calls) < 10), (2000, most, True, True))

    def test_a_slow_step_is_named_without_a_heartbeat(self):
        reports = []

        def handler(each):
            each.step("slow", lambda: until(lambda: len(reports) == 1))
            until(lambda: len(reports) == 2)

        def note(body):
            reports.extend(each for each in body.get("running", []) if "current_step" in each)

        self.start(handler, {"attempts": [attempt(1)]}, refuse=note)
        self.outcomes(1)
        self.assertGreaterEqual(reports[0]["current_step"].pop("running_ms"), 1000)
        self.assertEqual(reports, [{"token": "1", "current_step": {"name": "slow"}}, {"token": "1", "current_step": None}])

    def test_a_step_that_a_proxy_refuses_fails_only_its_run(self):
        self.start(
            lambda each: each.step(f"s{each.fencing_token}", int), {"attempts": [attempt(1), attempt(2)]},
            refuse=lambda body: any(each["name"] == "s1" for each in body.get("steps", [])) and (413, {}),
        )
        self.outcomes(2)
        self.assertRegex(self.results["1"]["error"], 'step "s1" was refused.*413')
        self.assertEqual((self.results["1"]["retry"], self.results["2"]["result"]), (False, 0))

    def test_an_attempt_that_must_wait_for_room_is_not_taken_for_stuck(self):
        def handler(each):
            try:
                each.step("a", int)
            except pawl.Cancelled:
                self.answers.put({"attempts": [attempt(2)]})
                until(lambda: self.polls[-1]["newest"] == "2")

        no_room = 200, {"cancel": [], "steps": [{"stored": False, "code": "capacity", "error": "no room"}]}
        answer = {"attempts": [attempt(1, ask_first=True)]}
        self.start(handler, answer, refuse=lambda body: body.get("steps") == [{"token": "1"}] and no_room, concurrency=1)
        self.assertIsNone(self.outcomes(2)["2"])

    def test_a_timeout_ends_the_wait_for_a_store(self):
        ended = []

        def handler(each):
            try:
                each.step("a", int)
            except pawl.Cancelled as error:
                ended.append(str(error))

        answer = {"attempts": [attempt(1, timeout_ms=600)]}
        self.start(handler, answer, refuse=lambda body: "steps" in body and not ended and (503, {}))
        self.assertEqual(until(lambda: ended), ["timeout"])

    def test_how_odd_handlers_end(self):
        class Mute(Exception):
            def __str__(self):
                raise SystemExit

            __notes__ = property(__str__)

        def raises(error):
            raise error

        def generates(_):
            yield

        async def generates_later(_):
            yield

        name, deep = os.fsdecode(b"caf\xe9"), json.loads("[" * 257 + "]" * 257)
        cases = [
            (lambda _: raises(ValueError(name)), "error", "ValueError: caf\ufffd"),
            (lambda _: raises(pawl.GiveUp(name)), "error", "caf\ufffd"),
            (lambda _: raises(Mute()), "error", "Mute"),
            (lambda _: raises(KeyboardInterrupt()), "error", "KeyboardInterrupt"),
            (lambda _: raises(pawl.Retry("quota", after=float("inf"))), "retry_after", "86400000ms"),
            (lambda each: each.warn(OSError(name)), "warning", "caf\ufffd"),
            (lambda each: each.log(name), "output", "caf\ufffd"),
            (generates, "error", "generator"),
            (generates_later, "error", "generator"),
            (lambda each: each.save_checkpoint({"id": 2**60 + 1}), "error", "too many digits"),
            (lambda each: each.save_checkpoint({name: {"constructor": 1}}) or "saved", "result", "saved"),
            (lambda each: each.save_checkpoint(deep), "error", "nested"),
            (lambda each: each.save_checkpoint([10**18, True]) or "saved", "result", "saved"),
        ]
        sent = [attempt(token + 1) for token in range(len(cases))]
        self.start(lambda each: cases[each.fencing_token - 1][0](each), {"attempts": sent}, concurrency=len(cases))
        self.outcomes(len(cases))
        for token, (_, field, text) in enumerate(cases, 1):
            self.assertIn(text, self.results[str(token)][field])

    def test_a_worker_with_stuck_handlers_hands_attempts_back_and_asks_for_none(self):
        started, release = [], threading.Event()
        self.addCleanup(release.set)
        self.start(lambda each: (started.append(each), release.wait()), {"attempts": [attempt(1)]}, concurrency=1, prefetch=1)
        until(lambda: started)
        self.answers.put({"cancel": ["1"], "attempts": [attempt(2)]})
        self.assertEqual(self.outcomes(1), {"2": "declined"})
        until(lambda: self.polls[-1]["leaving"])
        release.set()
        until(lambda: not self.polls[-1]["leaving"])
        self.answers.put({"attempts": [attempt(3)]})
        self.assertEqual(self.outcomes(3), {"1": None, "2": "declined", "3": None})

    def test_an_attempt_behind_a_blocked_loop_is_handed_back_and_never_starts(self):
        started, release = [], threading.Event()
        self.addCleanup(release.set)

        async def blocks(each):
            started.append(each.fencing_token)
            release.wait()

        self.start(blocks, {"attempts": [attempt(1), attempt(2, timeout_ms=1000)]})
        self.assertEqual(self.outcomes(1), {"2": "declined"})
        until(lambda: self.polls[-1]["leaving"])
        release.set()
        self.outcomes(2)
        until(lambda: not self.polls[-1]["leaving"])
        self.assertEqual(started, [1])

    def test_a_timeout_needs_no_word_from_the_cluster(self):
        self.start(lambda each: each.sleep(600), {"attempts": [attempt(1, timeout_ms=300)]})
        self.assertEqual(self.outcomes(1), {"1": "timeout"})

    def test_a_handler_that_ignores_its_cancellation_is_no_longer_listed(self):
        started, release = threading.Event(), threading.Event()
        self.start(lambda each: (started.set(), release.wait())[1], {"attempts": [attempt(1)]})
        until(lambda: started.is_set() and self.polls[-1]["running"])
        self.answers.put({"cancel": ["1", "5"]})
        until(lambda: not self.polls[-1]["running"])
        release.set()
        self.outcomes(1)
        self.assertIs(self.results["1"]["result"], True)

    def test_a_stop_declines_what_waits_and_a_second_interrupts_what_runs(self):
        started = threading.Event()

        def handler(each):
            started.set()
            try:
                each.sleep(600)
            finally:
                each.save_checkpoint(7)

        self.start(handler, {"attempts": [attempt(1), attempt(2)]}, concurrency=1, prefetch=1, grace=600)
        until(started.is_set)
        self.worker.stop()
        self.assertEqual(self.outcomes(1), {"2": "declined"})
        self.worker.stop()
        self.assertEqual((self.outcomes(2)["1"], self.results["1"]["checkpoint"]), ("interrupted", 7))

    def test_a_handler_that_hangs_delays_a_stop_only_so_long(self):
        started, release = threading.Event(), threading.Event()
        self.addCleanup(release.set)
        with mock.patch("pawl._ledger.OVERRUN_MAX_SECONDS", 0.1):
            self.start(lambda _: (started.set(), release.wait()), {"attempts": [attempt(1)]}, grace=0)
            until(started.is_set)
            self.worker.stop()
            until(lambda: not self.thread.is_alive())
        self.assertEqual(self.outcomes(1), {"1": "interrupted"})

    def test_sigterm_stops_the_worker_but_kills_a_process_that_a_handler_forked(self):
        def respond(request):
            body = json.loads(request.body)
            return 200, {"attempts": [attempt(1)], "newest": "1", "cancel": [], "leave": body["leaving"]}

        worker, codes = pawl.Worker(pawl.Client(scripted(self, respond).url, token="t")), []

        @worker.handler("t")
        def forks(_):
            for _ in range(20):
                read, write = os.pipe()
                if (pid := os.fork()) == 0:
                    os.close(write)
                    os.read(read, 1)
                    os._exit(0)
                # This reaches the child while it is still starting. It exits with 0 only if it has lost the signal.
                os.kill(pid, signal.SIGTERM)
                os.close(write)
                os.close(read)
                codes.append(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
            os.kill(os.getpid(), signal.SIGTERM)

        worker.run()
        self.assertEqual((codes, signal.getsignal(signal.SIGTERM)), ([-signal.SIGTERM] * 20, signal.SIG_DFL))

    def test_a_final_refusal_stops_the_attempts_and_is_raised(self):
        started = []
        self.start(
            lambda each: (started.append(each), each.sleep(600)), {"attempts": [attempt(1)]},
            refuse=lambda _: started and (409, {"code": "superseded"}),
        )
        until(lambda: self.errors)
        self.assertEqual((self.errors[0].code, started[0].cancelled), ("superseded", True))
