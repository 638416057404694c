"""Runs ordinary handlers, and prints what their attempts list and what can't be assigned to them. handlers.ts compares two builds."""

import copy
import logging
import threading
import time
from contextlib import nullcontext, suppress
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from uuid import UUID

import pawl

WAIT = 30
facts = set()
hooks = threading.Semaphore(0)


@dataclass
class Receipt:
    total: Decimal


def note(what, context):
    is_dict = isinstance(context, dict)
    facts.update(f"python: {what} lists {key}" for key in (context if is_dict else vars(context)) if not key.startswith("_"))
    for name in [] if is_dict else ["new_keys", *(name for name in dir(context) if not name.startswith("_"))]:
        try:
            setattr(copy.copy(context), name, None)
        except (AttributeError, TypeError):
            facts.add(f"python: {what} can't assign {name}")


def catches(attempt):
    with suppress(ZeroDivisionError):
        attempt.step("a", lambda: 1 / 0)


# Only "oversized" gets a warning on the release.
ORDINARY = {
    "nothing": lambda _: None,
    "empty": lambda _: (None, False, 0, "", {}, []),
    "date": lambda _: {"at": date(2027, 1, 1), "id": UUID(int=1)},
    "instance": lambda _: Receipt(Decimal("1.50")),
    "error": lambda _: {"ok": False, "error": "declined", "status": 500},
    "large": lambda _: "x" * 4000,
    "oversized": lambda _: "x" * 5000,
    "logs": lambda attempt: attempt.log("warn a"),
    "reports": lambda attempt: [attempt.progress({"done": 1}), attempt.heartbeat(), attempt.save_checkpoint(1)],
    "retries": lambda attempt: 1 / (attempt.number - 1),
    "resumes": lambda attempt: attempt.checkpoint or [attempt.save_checkpoint(1), 1 / 0],
    "catches": catches,
    "sleeps": lambda attempt: [attempt.step("a", lambda: None), attempt.sleep("rest", "1ms")],
}


def hook(_, attempt):
    note(attempt.hook, attempt)
    hooks.release()


def around(attempt):
    note("around", attempt)
    return nullcontext()


@pawl.define_job("plain", retry={"attempts": 2, "delay": "1ms"}, on_failure=hook)
def plain(name, attempt):
    note(f"a handler's attempt {attempt.number}", attempt)
    return ORDINARY[name](attempt)


@pawl.define_job("summary")
async def summary(_, attempt):
    note("a summary", attempt)
    for at, run in enumerate(attempt.upstream):
        note(f"upstream[{at}]", run)


@pawl.define_workflow("workflow", on_cancel=hook)
def workflow(timeout, attempt):
    note("a workflow", attempt)
    attempt.wait_for("never", timeout=timeout)
    return attempt.call("child", plain, "date")


def run_jobs(jobs):
    handles = [jobs.enqueue(plain, key, key=key) for key in ORDINARY]
    group = jobs.enqueue_many(plain, ["date", "nothing", "oversized", "fails"], key="g", then=summary)
    for handle in [*handles, group.summary, jobs.enqueue(workflow, "1ms", key="completed")]:
        with suppress(pawl.PawlError) if handle.id.endswith("oversized") else nullcontext():
            handle.result(WAIT)
    cancelled = jobs.enqueue(workflow, "1h", key="cancelled")
    deadline = time.monotonic() + WAIT
    while not jobs.status(cancelled.id).waits:
        assert time.monotonic() < deadline, "the workflow doesn't wait"
        time.sleep(0.02)
    jobs.cancel(workflow, "cancelled")
    assert hooks.acquire(timeout=WAIT) and hooks.acquire(timeout=WAIT), "a hook didn't run"


logging.disable()
connection = pawl.connect(namespace="python", around=around)
worker = connection.worker([plain, summary, workflow])
thread = threading.Thread(target=worker.run)
thread.start()
try:
    run_jobs(connection)
finally:
    worker.stop()
    thread.join()
print("\n".join(facts))
