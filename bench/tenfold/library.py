"""The rows of library.ts, in Python. For each line on its input, it runs the row that is named, and prints its processor time in seconds."""

import asyncio
import json
import logging
import sqlite3
import sys
import threading
import time
from contextlib import closing, contextmanager

import pawl
from pawl.outbox import Sender

CALLS, GROUP, STEPS, CHILDREN, SCHEDULES = 0.1, 0.1, 0.099, 0.04, 0.05
WAIT_MAX_SECONDS = 300
POLL_SECONDS = 0.1
SLOTS = 50
OUTBOX = """CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY, job_id VARCHAR(128) NOT NULL, job TEXT, error TEXT);
  CREATE INDEX pawl_outbox_job ON pawl_outbox (job_id)"""

logging.disable(logging.WARNING)
jobs = pawl.connect(namespace="default")


def expect_count(found, expected):
    assert found == expected, f"expected {expected}, got {found}"


@contextmanager
def worker_for(*definitions):
    worker = jobs.worker(definitions, concurrency=SLOTS)
    thread = threading.Thread(target=worker.run)
    thread.start()
    try:
        yield
    finally:
        worker.stop()
        thread.join()


class Round:
    def __init__(self, tag, size):
        self.tag, self.size = tag, size

        @pawl.define_job(f"plain-{tag}")
        async def plain(number: int) -> int:
            return number

        @pawl.define_job(f"failing-{tag}")
        async def failing(number: int) -> None:
            raise pawl.GiveUp(f"no customer {number}")

        self.plain, self.failing = plain, failing

    def numbers(self, share=1):
        return range(max(1, int(self.size * share)))

    def list_all(self, job, **which):
        expect_count(len(list(jobs.jobs(job).list(**which))), self.size)

    def work_off(self, job):
        give_up_at = time.monotonic() + WAIT_MAX_SECONDS
        with worker_for(job):
            while (counts := jobs.jobs(job).counts()).scheduled + counts.waiting + counts.running > 0:
                assert time.monotonic() < give_up_at, "the jobs aren't done"
                time.sleep(POLL_SECONDS)

    def enqueue_and_fail(self):
        jobs.enqueue_many(self.failing, self.numbers())
        self.work_off(self.failing)

    def pause_queue(self):
        queue = jobs.queue(f":{self.tag}")
        queue.pause()
        queue.status()
        queue.resume()

    def results(self):
        for entry in jobs.jobs(self.plain).list(status="completed", limit=len(self.numbers(CALLS))):
            jobs.result(entry.id)

    def run_once(self, call, share, is_parallel):
        @pawl.define_workflow(f"workflow-{self.tag}")
        async def workflow(_: int, attempt: pawl.Attempt) -> None:
            calls = (call(attempt, at) for at in self.numbers(share))
            if is_parallel:
                await asyncio.gather(*calls)
            else:
                for each in calls:
                    await each

        with worker_for(workflow, self.plain):
            jobs.enqueue(workflow, 0).result(timeout=WAIT_MAX_SECONDS)

    def steps(self, is_parallel):
        self.run_once(lambda attempt, at: attempt.step_async(f"step {at}", lambda: at), STEPS, is_parallel)

    def children(self, is_parallel):
        self.run_once(lambda attempt, at: attempt.call_async(f"child {at}", self.plain, at), CHILDREN, is_parallel)

    def signals(self):
        @pawl.define_workflow(f"waiter-{self.tag}")
        def waiter(_: int, attempt: pawl.Attempt) -> None:
            attempt.wait_for("go", timeout="1h")

        with worker_for(waiter):
            items = jobs.enqueue_many(waiter, self.numbers(CALLS)).items
            for item in items:
                jobs.signal(item.id, "go")
            for item in items:
                item.result(timeout=WAIT_MAX_SECONDS)

    def group(self):
        @pawl.define_job(f"summary-{self.tag}")
        def summary(_: object) -> None:
            return None

        with worker_for(self.plain, summary):
            jobs.enqueue_many(self.plain, self.numbers(GROUP), key="all", then=summary).summary.result(timeout=WAIT_MAX_SECONDS)
            expect_count(len(jobs.group(self.plain, "all").status().items), len(self.numbers(GROUP)))

    def set_schedules(self):
        schedules = [pawl.Schedule(self.plain, at, key=at, cron="0 0 1 1 *") for at in self.numbers(SCHEDULES)]
        for each in (schedules, schedules, []):
            jobs.set_schedules(self.tag, each)

    def outbox(self):
        database = sqlite3.connect(":memory:", check_same_thread=False)
        database.executescript(OUTBOX)
        for at in self.numbers():
            jobs.outbox(database.cursor()).enqueue(self.plain, at, in_="1d")
        database.commit()
        sent = 0
        with closing(Sender(lambda: database, jobs.client)) as sender:
            while count := sender.send().sent:
                sent += count
        expect_count(sent, self.size)


ROWS = {
    "enqueue": lambda own: [jobs.enqueue(own.plain, at, key=at, in_="1d") for at in own.numbers(CALLS)],
    "cancel by key": lambda own: [jobs.cancel(own.plain, at) for at in own.numbers(CALLS)],
    "enqueue many": lambda own: jobs.enqueue_many(own.plain, own.numbers(), queue=f":{own.tag}", labels={"team": "a"}),
    "list unfinished": lambda own: own.list_all(own.plain),
    "list by label": lambda own: own.list_all(own.plain, labels={"team": "a"}),
    "list unfinished, newest first": lambda own: own.list_all(own.plain, order="newest"),
    "pause and resume a queue": Round.pause_queue,
    "work off": lambda own: own.work_off(own.plain),
    "results": Round.results,
    "list completed, newest first": lambda own: own.list_all(own.plain, status="completed", order="newest"),
    "enqueue and fail": Round.enqueue_and_fail,
    "list failed": lambda own: own.list_all(own.failing, status="failed"),
    "list failed, newest first": lambda own: own.list_all(own.failing, status="failed", order="newest"),
    "redrive all": lambda own: expect_count(jobs.jobs(own.failing).redrive().changed, own.size),
    "cancel all": lambda own: expect_count(jobs.jobs(own.failing).cancel().changed, own.size),
    "a group": Round.group,
    "signals": Round.signals,
    "parallel steps": lambda own: own.steps(is_parallel=True),
    "sequential steps": lambda own: own.steps(is_parallel=False),
    "parallel children": lambda own: own.children(is_parallel=True),
    "sequential children": lambda own: own.children(is_parallel=False),
    "set schedules": Round.set_schedules,
    "outbox": Round.outbox,
}

for line in sys.stdin:
    if request := json.loads(line):
        ROWS[request["name"]](Round(request["tag"], request["size"]))
    print(time.process_time(), flush=True)
