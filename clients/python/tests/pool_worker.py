"""The worker of test_pool.py. Its arguments are the job type, which is also its name, and a folder in which handlers leave their pids."""

import asyncio
import contextvars
import ctypes
import logging
import os
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

import pawl
from pawl import _pool, _pool_child
from support import until

logging.basicConfig(level=logging.INFO)
JOB_TYPE, FOLDER = sys.argv[1], Path(sys.argv[2])
_pool.KILL_AFTER_SECONDS = _pool_child.KILL_AFTER_SECONDS = float(os.environ.get("KILL_AFTER", 0.2))
_pool.GROWTH_MIN_BYTES = 0
tenant, kept = contextvars.ContextVar("tenant"), []
tenant.set("worker")


def note(attempt, *pids):
    (FOLDER / "new").with_suffix(f".{os.getpid()}").write_text(" ".join(map(str, [os.getpid(), os.getppid(), *pids])))
    (FOLDER / "new").with_suffix(f".{os.getpid()}").rename(FOLDER / attempt.job_id)


def hold_the_gil():
    ctypes.PyDLL(None).sleep(600)


def hangs(attempt):
    attempt.log("before it hangs")
    note(attempt, subprocess.Popen(["sleep", "600"]).pid)
    hold_the_gil()


def waits(attempt):
    note(attempt)
    attempt.progress({"waiting": True})
    until((FOLDER / "go").exists)
    return attempt.number


def crashes(attempt):
    if attempt.checkpoint:
        return attempt.checkpoint
    attempt.save_checkpoint({"row": 5})
    attempt.log("before the crash")
    # A fork of its own must not hide the crash.
    if (pid := os.fork()) == 0:
        time.sleep(600)
    note(attempt, pid)
    os.kill(os.getpid(), signal.SIGKILL)


def cooperates(attempt):
    note(attempt)
    try:
        attempt.sleep(600)
    finally:
        attempt.log("cleaned up")


def describes(attempt):
    return {"pid": os.getpid(), "is_main": threading.current_thread() is threading.main_thread()}


def changes_its_tenant(attempt):
    return [tenant.get(), bool(tenant.set("ann"))]


def leaks(attempt):
    """Keeps 60% of the size that the process had before its first attempt, and leaves a thread with something to send."""
    kept.append(b"x" * (len(kept[0]) if kept else int(0.6 * _pool_child._resident_bytes())))
    threading.Thread(target=lambda: until((FOLDER / "go").exists) and (FOLDER / attempt.job_id).touch()).start()
    return os.getpid()


def loads_a_model(attempt):
    kept.append(b"x" * (2 * _pool_child._resident_bytes()))
    return os.getpid()


def exits(attempt):
    os._exit(3)


def has_a_slow_step(attempt):
    return attempt.step("slow", lambda: waits(attempt), timeout="10m")


def has_a_stuck_step(attempt):
    try:
        attempt.step("stuck", lambda: note(attempt) or time.sleep(600), timeout="100ms", retry={"attempts": 1})
    except pawl.StepError as error:
        return str(error)


async def on_loop(attempt):
    await asyncio.sleep(0)
    return os.getpid()


worker = pawl.Worker(name=JOB_TYPE, concurrency=3, processes=True)
worker.handler(JOB_TYPE)(lambda attempt: globals()[attempt.payload](attempt))
worker.handler(f"{JOB_TYPE}-async")(on_loop)
worker.handler(f"{JOB_TYPE}-model")(loads_a_model)
worker.run()
