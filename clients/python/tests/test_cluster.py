"""The package against three real nodes with TLS, which test/python/cluster.test.ts starts."""

import asyncio
import json
import logging
import os
import signal
import threading
import unittest
from datetime import datetime, timedelta, timezone
from unittest import mock

import pawl
from pawl._ledger import Ledger
from support import until

client = pawl.Client()
LATER = timedelta(days=1)
logging.getLogger("pawl").setLevel(logging.CRITICAL)


def setUpModule():
    until(lambda: sum(bool(member["healthy"]) for member in client.cluster.status()["members"]) == 3)


def offered(job_type):
    return any(job_type in (node.get("types") or []) for node in client.nodes.list())


def run_of(job_id, status):
    until(lambda: client.jobs.get(job_id)["status"] == status)
    return client.executions.get(client.jobs.get(job_id)["execution_id"])


class ClusterTest(unittest.TestCase):
    def start(self, job_type, handler, *args):
        worker = pawl.Worker(*args, name=job_type)
        worker.handler(job_type)(handler)
        thread = threading.Thread(target=worker.run, daemon=True)
        thread.start()
        self.addCleanup(thread.join, 60)
        self.addCleanup(worker.stop)
        until(lambda: offered(job_type))

    def test_how_handlers_end(self):
        def again(attempt):
            if attempt.number == 1:
                attempt.save_checkpoint({"row": 5})
                raise pawl.Retry("busy", after=timedelta(milliseconds=10))
            return attempt.checkpoint

        ends = {
            "again": again, "raises": lambda _: 1 / 0, "exits": lambda _: exit(3), "not-json": lambda _: {1}, "refused": lambda _: 2**60,
            "large": lambda _: "x" * 2_000_000, "surrogate": lambda _: "\udc80", "warns": lambda attempt: attempt.warn("two\nlines"),
        }
        self.start("ends", lambda attempt: ends[attempt.job_id](attempt))
        for name in ends:
            client.enqueue("ends", job_id=name, keep_result=True, retry={"max_attempts": 2, "initial_delay": timedelta()})
        self.assertEqual(run_of("again", "completed")["result"], {"row": 5})
        raised = run_of("raises", "failed")
        self.assertEqual((raised["error"], raised["attempt"]), ("ZeroDivisionError: division by zero", 2))
        self.assertIn("Traceback", json.dumps(client.executions.logs(raised["execution_id"])))
        self.assertEqual(run_of("exits", "failed")["error"], "SystemExit: 3")
        self.assertIn("not JSON serializable", run_of("not-json", "completed")["warning"])
        self.assertIn("Pawl refused it", run_of("refused", "completed")["warning"])
        self.assertIn("left out", json.dumps(client.executions.logs(run_of("large", "completed")["execution_id"])))
        self.assertEqual(run_of("surrogate", "completed")["result"], "\udc80")
        self.assertEqual(run_of("warns", "completed")["warning"], "two lines")

    def test_cancelling_run_async_lets_a_handler_finish_on_the_callers_loop(self):
        async def main():
            worker, started, release = pawl.Worker(name="on-loop"), asyncio.Event(), asyncio.Event()

            @worker.handler("on-loop")
            async def handler(_):
                started.set()
                await release.wait()

            task = asyncio.create_task(worker.run_async())
            await asyncio.to_thread(until, lambda: offered("on-loop"))
            job_id = await asyncio.to_thread(client.enqueue, "on-loop")
            await started.wait()
            task.cancel()
            await asyncio.to_thread(until, lambda: any(node["state"] == "leaving" for node in client.nodes.list()))
            release.set()
            with self.assertRaises(asyncio.CancelledError):
                await task
            return job_id

        self.assertEqual(run_of(asyncio.run(main()), "completed")["attempt"], 1)

    def test_parallel_steps_and_children_are_each_written_once(self):
        @pawl.define_job("item")
        async def item(number: int) -> int:
            return number

        @pawl.define_workflow("fan-out")
        async def fan_out(count: int, attempt: pawl.Attempt) -> int:
            steps = await asyncio.gather(*(attempt.step_async(f"step {at}", lambda: 1) for at in range(count)))
            return sum(steps) + sum(await asyncio.gather(*(attempt.call_async(f"child {at}", item, 1) for at in range(count))))

        jobs = pawl.connect()
        worker = jobs.worker([item, fan_out])
        with mock.patch.object(Ledger, "store_together", autospec=True, side_effect=Ledger.store_together) as store:
            thread = threading.Thread(target=worker.run, daemon=True)
            thread.start()
            self.addCleanup(thread.join, 60)
            self.addCleanup(worker.stop)
            self.assertEqual(jobs.enqueue(fan_out, 100).result(), 200)
        # The others are polls, which don't grow with the count.
        self.assertLess(sum(len(call.args[1]) for call in store.call_args_list), 300)

    def test_a_job_from_its_event_to_its_output(self):
        events = client.events()
        job_id = client.enqueue("noop")
        event = next(each for each in events if each.get("job_id") == job_id and "execution_id" in each)
        self.assertEqual(list(client.executions.follow(event["execution_id"]))[-1]["status"], "completed")
        self.assertEqual(len(list(client.jobs.executions(job_id, from_=datetime.now(timezone.utc) - LATER))), 1)

    def test_changes_and_refusals(self):
        client.enqueue("noop", job_id="twice", at=LATER)
        with self.assertRaises(pawl.Rejected) as caught:
            client.enqueue("noop", job_id="twice")
        self.assertEqual((caught.exception.code, caught.exception.status), ("exists", 409))
        client.jobs.update("twice", {"owner": "Zoë"}, if_match=str(client.jobs.get("twice")["revision"]))
        self.assertEqual(client.request("GET", "/api/v1/jobs/twice")["owner"], "Zoë")
        self.assertEqual(client.jobs.pause("twice")["status"], "paused")
        self.assertEqual(client.jobs.cancel("twice")["status"], "cancelled")

    def test_many_jobs_are_submitted_once_and_listed_by_page(self):
        jobs = [pawl.job("noop", at=LATER, owner="many") for _ in range(4100)] + [pawl.job("noop", priority="wrong")]
        lines = client.jobs.submit_many(jobs, idempotency_key="many")
        self.assertEqual([line["line"] for line in lines if "error" in line], [4101])
        self.assertEqual(client.jobs.submit_many(jobs, idempotency_key="many"), lines)
        listed = [job["job_id"] for job in client.jobs.list(owner="many", limit=1000)]
        self.assertEqual(sorted(listed), sorted(line["job_id"] for line in lines[:-1]))

    def test_text_and_streams(self):
        self.assertIn("pawl_", client.metrics())
        self.assertIn("running", next(client.live()))
        self.assertGreater(len(b"".join(client.cluster.backup())), 0)

    def test_an_unknown_authority_is_refused(self):
        with mock.patch.dict(os.environ, PAWL_CA_FILE=""), self.assertRaisesRegex(pawl.Rejected, "ca_file"):
            pawl.Client(attempts=1).enqueue("noop")

    def test_zz_calls_events_and_a_worker_survive_the_leader(self):
        leader = client.cluster.status()["leader_id"]
        pids = json.loads(os.environ["NODE_PIDS"])
        servers = dict(zip(pids, os.environ["PAWL_SERVER"].split(",")))
        with pawl.Client([servers.pop(leader), *servers.values()], attempts=12) as at_leader:
            started, release = [], threading.Event()
            self.start("survivor", lambda attempt: (started.append(attempt.job_id), release.wait()), at_leader)
            before = at_leader.enqueue("survivor", delivery="at_most_once")
            until(lambda: started)
            events = at_leader.events()
            os.kill(pids[leader], signal.SIGKILL)
            release.set()
            after = at_leader.enqueue("survivor")
            self.assertTrue(any(event.get("job_id") == after for event in events))
            run_of(before, "completed")
            run_of(after, "completed")
            self.assertEqual(started, [before, after])
