"""A worker with a pool of processes, against the real node that test/python/pool.test.ts starts."""

import asyncio
import os
import signal
import subprocess
import sys
import tempfile
import unittest
import uuid
from pathlib import Path

import pawl
from support import until

client = pawl.Client()
ONCE = {"max_attempts": 1}


def is_alive(pid):
    state = subprocess.run(["ps", "-o", "stat=", "-p", str(pid)], capture_output=True, text=True).stdout.strip()
    return state != "" and not state.startswith("Z")


class PoolTest(unittest.TestCase):
    def start(self, **env):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder, self.type = Path(folder.name), uuid.uuid4().hex
        command = [sys.executable, "pool_worker.py", self.type, folder.name]
        with open(self.folder / "log", "w") as log:
            self.worker = subprocess.Popen(command, stderr=log, env={**os.environ, **env})
        self.addCleanup(self.worker.wait)
        self.addCleanup(self.worker.kill)
        until(lambda: any(node["node_id"] == self.type for node in client.nodes.list()))

    def enqueue(self, handler, **fields):
        return client.enqueue(self.type, handler, keep_result=True, **fields)

    def run_of(self, job_id, status):
        until(lambda: client.jobs.get(job_id)["status"] == status)
        return client.executions.get(client.jobs.get(job_id)["execution_id"])

    def output_of(self, run):
        return "".join(part["text"] for part in client.executions.logs(run["execution_id"]))

    def pids_of(self, job_id):
        """Those of the handler, the fork server, and what the handler has started."""
        until((self.folder / job_id).exists)
        return [int(each) for each in (self.folder / job_id).read_text().split()]

    def test_handlers_run_in_the_main_thread_of_a_process_that_is_kept(self):
        self.start()
        first, second = (self.run_of(self.enqueue("describes"), "completed")["result"] for _ in range(2))
        self.assertEqual(first, {**second, "is_main": True})
        self.assertNotEqual(first["pid"], self.worker.pid)
        self.assertEqual(self.run_of(client.enqueue(f"{self.type}-async", keep_result=True), "completed")["result"], first["pid"])

    def test_each_attempt_begins_in_the_context_of_its_worker(self):
        self.start()
        self.assertEqual([self.run_of(self.enqueue("changes_its_tenant"), "completed")["result"] for _ in range(2)], [["worker", True]] * 2)

    def test_a_process_that_has_doubled_is_replaced_and_its_threads_get_time_to_end(self):
        self.start(KILL_AFTER="600")
        runs = [self.run_of(self.enqueue("leaks"), "completed") for _ in range(6)]
        pids = [run["result"] for run in runs]
        self.assertEqual(([run["attempt"] for run in runs], set(pids[:3]), len(set(pids))), ([1] * 6, {pids[0]}, 2))
        self.assertIn(f"replacing process {pids[0]}, which has grown", (self.folder / "log").read_text())
        (self.folder / "go").touch()
        until(lambda: all((self.folder / run["job_id"]).exists() for run in runs))
        self.worker.terminate()
        until(lambda: not any(map(is_alive, pids)))

    def test_a_replaced_process_ends(self):
        self.start()
        first, *_ = (self.run_of(self.enqueue("leaks"), "completed")["result"] for _ in range(5))
        until(lambda: not is_alive(first))

    def test_what_the_first_attempt_of_a_type_loads_is_no_growth(self):
        self.start()
        first = self.run_of(self.enqueue("describes"), "completed")["result"]["pid"]
        self.run_of(client.enqueue(f"{self.type}-model"), "completed")
        self.assertEqual(self.run_of(self.enqueue("describes"), "completed")["result"]["pid"], first)

    def test_a_timeout_ends_a_handler_that_holds_the_gil_and_what_it_started(self):
        self.start()
        job_id = self.enqueue("hangs", timeout=1, retry=ONCE)
        run = self.run_of(job_id, "failed")
        self.assertRegex(run["error"], "timed out")
        self.assertRegex(self.output_of(run), "before it hangs\n.*its process was killed")
        handler, _, started = self.pids_of(job_id)
        self.assertFalse(is_alive(handler))
        until(lambda: not is_alive(started))
        self.run_of(self.enqueue("describes"), "completed")

    def test_a_handler_that_stops_when_it_is_cancelled_keeps_its_process(self):
        self.start(KILL_AFTER="600")
        job_id = self.enqueue("cooperates")
        handler, _ = self.pids_of(job_id)
        client.executions.cancel(self.run_of(job_id, "running")["execution_id"])
        run = self.run_of(job_id, "cancelled")
        until(lambda: "cleaned up" in self.output_of(run))
        self.assertEqual(self.run_of(self.enqueue("describes"), "completed")["result"]["pid"], handler)

    def test_a_crash_loses_only_its_own_attempt(self):
        self.start()
        beside = self.enqueue("waits")
        self.pids_of(beside)
        crashing = self.enqueue("crashes", retry={"initial_delay": 0})
        run = self.run_of(crashing, "completed")
        self.assertEqual((run["attempt"], run["result"]), (2, {"row": 5}))
        self.assertRegex(run["attempts"][0]["error"], "process was ended by signal 9")
        self.assertIn("before the crash", self.output_of(run))
        until(lambda: not is_alive(self.pids_of(crashing)[2]))
        self.assertRegex(self.run_of(self.enqueue("exits", retry=ONCE), "failed")["error"], "exited with code 3")
        self.assertEqual(self.run_of(self.enqueue("exits", delivery="at_most_once"), "unknown")["attempt"], 1)
        (self.folder / "go").touch()
        self.assertEqual(self.run_of(beside, "completed")["result"], 1)

    def test_the_death_of_an_idle_process_costs_no_attempt(self):
        self.start()
        pid = self.run_of(self.enqueue("describes"), "completed")["result"]["pid"]
        os.kill(pid, signal.SIGKILL)
        until(lambda: not is_alive(pid))
        self.assertEqual(self.run_of(self.enqueue("describes"), "completed")["attempt"], 1)

    def test_a_step_shows_its_progress_and_outlasts_the_jobs_timeout(self):
        self.start()
        job_id = self.enqueue("has_a_slow_step", timeout=1)
        run = until(lambda: (seen := self.run_of(job_id, "running")).get("current_step") and seen)
        self.assertEqual((run["current_step"]["name"], run["progress"]), ("slow", {"waiting": True}))
        # This one's timeout comes later than the first job's.
        self.run_of(self.enqueue("hangs", timeout=1, retry=ONCE), "failed")
        (self.folder / "go").touch()
        self.assertEqual(self.run_of(job_id, "completed")["result"], 1)

    def test_a_steps_timeout_ends_its_process(self):
        self.start()
        job_id = self.enqueue("has_a_stuck_step")
        self.assertRegex(self.run_of(job_id, "completed")["result"], "timed out after 100 ms")
        self.assertFalse(is_alive(self.pids_of(job_id)[0]))

    def test_sigterm_for_every_process_lets_attempts_finish_and_leaves_none(self):
        self.start()
        job_id = self.enqueue("waits")
        pids = self.pids_of(job_id)
        for pid in *pids, self.worker.pid:
            os.kill(pid, signal.SIGTERM)
        (self.folder / "go").touch()
        self.assertEqual(self.worker.wait(60), 0)
        self.assertEqual(self.run_of(job_id, "completed")["result"], 1)
        until(lambda: not any(map(is_alive, pids)))

    def test_a_killed_worker_leaves_no_process(self):
        self.start()
        pids = [*self.pids_of(self.enqueue("hangs")), self.run_of(self.enqueue("describes"), "completed")["result"]["pid"]]
        self.worker.kill()
        until(lambda: not any(map(is_alive, pids)))

    def test_a_worker_exits_once_it_can_start_no_more_processes(self):
        self.start()
        handler, server = self.pids_of(self.enqueue("cooperates"))
        os.kill(server, signal.SIGKILL)
        self.enqueue("describes")
        self.assertEqual(self.worker.wait(60), 1)
        self.assertIn("fork server has died", (self.folder / "log").read_text())
        until(lambda: not is_alive(handler))

    def test_what_a_pool_cannot_do_is_refused(self):
        self.assertRaisesRegex(TypeError, "concurrency says how many", pawl.Worker, processes=4)
        self.assertRaisesRegex(RuntimeError, r"call run\(\)", asyncio.run, pawl.Worker(processes=True).run_async())
