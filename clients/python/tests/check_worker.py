"""The worker for `pawl worker check` (docs/http-workers.md). With the argument "async", its handler is a coroutine."""

import asyncio
import sys

import pawl


def begin(attempt):
    with open(attempt.payload["file"], "a") as file:
        file.write(f"{attempt.fencing_token}\n")
    if "checkpoint" in attempt.payload and attempt.checkpoint is None:
        attempt.save_checkpoint(attempt.payload["checkpoint"])
    return attempt.payload.get("sleep_ms", 0) / 1000


def end(attempt):
    if "error" in attempt.payload:
        raise pawl.Retry(attempt.payload["error"])
    return attempt.payload.get("value")


def in_thread(attempt):
    saved, seconds = attempt.checkpoint, begin(attempt)
    if saved is not None:
        return saved
    attempt.sleep(seconds)
    return end(attempt)


async def on_loop(attempt):
    saved, seconds = attempt.checkpoint, begin(attempt)
    if saved is not None:
        return saved
    await asyncio.sleep(seconds)
    return end(attempt)


worker = pawl.Worker()
worker.handler("check")(on_loop if sys.argv[1:] == ["async"] else in_thread)
worker.run()
