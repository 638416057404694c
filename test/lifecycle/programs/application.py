"""The Python twin of application.ts."""

import asyncio
import json
import sys

import pawl

TYPE, KEY = sys.argv[1], "key"
policy = {"delivery": "at_most_once"} if TYPE.endswith("once") else {"retry": {"attempts": 2, "delay": "1h"}}
handlers = {}


async def hook(payload, attempt):
    print(json.dumps({"call": f"payload {payload}, {'onFailure' if attempt.hook == 'on_failure' else 'onCancel'}"}))


@pawl.define_job(TYPE, queue=f"default:{TYPE}", on_failure=hook, on_cancel=hook, **policy)
async def job(payload: int, attempt: pawl.Attempt) -> str:
    print(json.dumps({"call": f"payload {payload}, attempt {attempt.number}"}))
    handlers[str(attempt.fencing_token)] = asyncio.get_running_loop().create_future()
    how = await handlers[str(attempt.fencing_token)]
    if how == "throw":
        raise RuntimeError("broken")
    if how == "step and sleep":
        await attempt.step_async(f"step {attempt.fencing_token}", lambda: attempt.number)
        await attempt.sleep_async(f"sleep {attempt.fencing_token}", "1h")
    return f"payload {payload}"


def result(_):
    snapshot = jobs.status(jobs.id_of(job, KEY))
    return (snapshot.result or snapshot.status) if snapshot.done else "pending"


def resume_queue(_):
    try:
        return queue.resume() or "resumed"
    except pawl.Rejected as error:
        return "refused" if error.code == "forbidden" else error.code


jobs = pawl.connect()
queue = jobs.queue(f"default:{TYPE}")


def cancel_all() -> str:
    change = jobs.jobs(job).cancel()
    return f"changed {change.changed + change.left_running}"


calls = {
    "id": lambda _: jobs.id_of(job, KEY),
    "enqueue again": lambda payload: jobs.enqueue(job, payload, key=KEY).status,
    "enqueue unless unfinished": lambda payload: jobs.enqueue(job, payload, key=KEY, unique="unfinished").status,
    "cancel and stop": lambda _: "cancelled" if jobs.cancel(job, KEY, running=True) else "refused",
    "set": lambda payload: jobs.set(job, payload, key=KEY).status,
    "set for later": lambda payload: jobs.set(job, payload, key=KEY, in_="1h").status,
    "cancel": lambda _: "cancelled" if jobs.cancel(job, KEY) else "refused",
    "wake": lambda _: "woken" if jobs.wake(job, KEY) else "refused",
    "cancel all": lambda _: cancel_all(),
    "wake all": lambda _: f"changed {jobs.jobs(job).wake().changed}",
    "redrive all": lambda _: f"changed {queue.jobs().redrive().changed}",
    "set aside all": lambda _: f"changed {queue.jobs().set_aside().changed}",
    "pause its own queue": lambda _: queue.pause() or "paused",
    "resume its own queue": resume_queue,
    "result": result,
}


async def main():
    worker = jobs.worker([job], grace=0)
    working = asyncio.create_task(worker.run_async())
    while line := await asyncio.to_thread(sys.stdin.readline):
        order = json.loads(line)
        if "run" in order:
            handlers[order["run"]].set_result(order["name"])
            print("{}")
        else:
            print(json.dumps({"reply": await asyncio.to_thread(calls[order["name"]], order["payload"])}))
    worker.stop()
    await working


asyncio.run(main())
