"""The worker for `pawl worker check` (docs/http-workers.md). Its argument is "threads", "async" or "processes"."""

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


def work(attempt, item, key):
    with open(attempt.payload["step_file"], "a") as file:
        file.write(f"{key}\n")
    if "error" in item:
        raise ValueError(item["error"])
    return str(attempt.fencing_token)


def steps(attempt):
    for item in attempt.payload["steps"]:
        try:
            if "sleep_ms" in item:
                attempt.sleep(item["name"], item["sleep_ms"] / 1000)
            else:
                yield attempt.step(item["name"], lambda key: work(attempt, item, key))
        except (ValueError, pawl.StepError) as error:
            yield str(error)


async def steps_async(attempt):
    for item in attempt.payload["steps"]:
        try:
            if "sleep_ms" in item:
                await attempt.sleep_async(item["name"], item["sleep_ms"] / 1000)
            else:
                yield await attempt.step_async(item["name"], lambda key: asyncio.to_thread(work, attempt, item, key))
        except (ValueError, pawl.StepError) as error:
            yield str(error)


def in_thread(attempt):
    saved, seconds = attempt.checkpoint, begin(attempt)
    if saved is not None:
        return saved
    if "steps" in attempt.payload:
        return list(steps(attempt))
    attempt.sleep(seconds)
    return end(attempt)


async def on_loop(attempt):
    saved, seconds = attempt.checkpoint, begin(attempt)
    if saved is not None:
        return saved
    if "steps" in attempt.payload:
        return [value async for value in steps_async(attempt)]
    await asyncio.sleep(seconds)
    return end(attempt)


def hook(attempt):
    with open(attempt.payload["payload"]["hook_file"], "a") as file:
        file.write(attempt.payload["execution_id"] + attempt.job_type.removeprefix("check") + "\n")


@pawl.define_job("check")
def child(payload):
    """Only names the type to call. The handler is registered below."""


@pawl.define_workflow("check-flow")
async def flow(payload, attempt):
    if "steps" in payload:
        return [value async for value in steps_async(attempt)][0]
    if "child" in payload:
        return await attempt.call_async("child", child, payload["child"])
    waits = [asyncio.ensure_future(attempt.wait_for_async(topic, timeout="1h")) for topic in payload["topics"]]
    (winner,), _ = await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
    await attempt.wait_for_async("go", timeout="1h")
    return winner.result().topic


worker = pawl.connect().worker([flow], processes="processes" in sys.argv)
worker.handler("check~onFailure")(hook)
worker.handler("check~onCancel")(hook)
worker.handler("check")(on_loop if "async" in sys.argv else in_thread)
worker.run()
