"""What the Python package's calls mean, on a real node. library.ts runs this file, and types.ts checks it with mypy --strict."""

import logging
import threading
import unittest
from dataclasses import dataclass
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from uuid import UUID

import pawl

WAIT = 30
LATER = datetime(2096, 1, 1, tzinfo=timezone.utc)


@dataclass
class Bill:
    id: UUID
    amount: Decimal
    due: date


@pawl.define_job("echo")
async def echo(text: str) -> str:
    if text == "bad":
        raise pawl.GiveUp("bad")
    return text


@pawl.define_job("defer")
def defer(bill: Bill) -> Bill:
    return Bill(bill.id, bill.amount * 2, bill.due + timedelta(days=1))


@pawl.define_job("gather")
def gather(group: dict[str, str], attempt: pawl.Attempt) -> list[str]:
    return [group["key"], *(run.get("result", run["status"]) for run in attempt.upstream)]


@pawl.define_job("fail", retry={"attempts": 3, "delay": "1ms"})
def fail(how: str, attempt: pawl.Attempt) -> None:
    if how == "uncounted" and attempt.number < 3:
        raise pawl.Retry(how, after=0.001, count=False)
    raise {"retry": pawl.Retry(how, after=0.001), "give up": pawl.GiveUp(how)}.get(how, ValueError(how))


@pawl.define_job("resume", retry={"delay": "1ms"})
def resume(_: None, attempt: pawl.Attempt) -> str:
    stored = attempt.step("a b", lambda key: f"{attempt.number} {key.replace(attempt.execution_id, 'ID')}", output=str)
    if attempt.checkpoint is None:
        attempt.save_checkpoint(5)
        raise ValueError("again")
    attempt.sleep("rest", "1ms")
    return f"{stored} {attempt.checkpoint} {attempt.number}"


jobs = pawl.connect(namespace="python")


def setUpModule() -> None:
    logging.disable()
    worker = jobs.worker([echo, defer, gather, fail, resume])
    thread = threading.Thread(target=worker.run)
    thread.start()
    unittest.addModuleCleanup(thread.join)
    unittest.addModuleCleanup(worker.stop)


class Meaning(unittest.TestCase):
    def test_enqueue_keeps_and_set_replaces(self) -> None:
        first = jobs.enqueue(echo, "first", key="zoë:1")
        self.assertEqual((first.id, first.result(WAIT)), ("python:echo:zo_c3_ab_3a1", "first"))
        self.assertEqual(jobs.enqueue(echo, "second", key="zoë:1").result(WAIT), "first")
        self.assertEqual(jobs.set(echo, "third", key="zoë:1").result(WAIT), "third")
        self.assertFalse(jobs.cancel(echo, "zoë:1"))

    def test_a_waiting_job_has_its_settings_and_can_be_cancelled(self) -> None:
        waiting = jobs.set(echo, "never", key=7, at=LATER, timeout=1.5, retry={"attempts": 5})
        job = jobs.client.jobs.get(waiting.id)
        self.assertEqual((job["next_run"], job["timeout"], job["retry"]["max_attempts"]), ("2096-01-01T00:00:00.000Z", "PT1.5S", 5))
        self.assertRaises(TimeoutError, waiting.result, 0.01)
        self.assertEqual([jobs.cancel(echo, "7"), jobs.cancel(echo, 7)], [True, False])
        self.assertRaises(pawl.JobFailed, waiting.result, WAIT)

    def test_values_travel_as_plain_json(self) -> None:
        job = jobs.enqueue(defer, Bill(UUID(int=1), Decimal("1.10"), date(2027, 1, 1)))
        self.assertEqual(job.result(WAIT), Bill(UUID(int=1), Decimal("2.20"), date(2027, 1, 2)))
        self.assertEqual(jobs.client.jobs.get(job.id)["payload"], {"id": str(UUID(int=1)), "amount": "1.10", "due": "2027-01-01"})

    def test_attempts_are_counted(self) -> None:
        for how, attempts in {"error": 3, "retry": 3, "give up": 1, "uncounted": 5}.items():
            job = jobs.enqueue(fail, how)
            self.assertRaises(pawl.JobFailed, job.result, WAIT)
            self.assertEqual([run["attempt"] for run in jobs.client.executions.list(job_id=job.id)], [attempts], how)

    def test_steps_and_checkpoints_outlive_an_attempt(self) -> None:
        self.assertEqual(jobs.enqueue(resume, None).result(WAIT), "1 ID:a%20b 5 3")

    def test_a_summary_gets_its_items_in_order(self) -> None:
        group = jobs.enqueue_many(echo, ["b", "bad", "a"], key="g", then=gather)
        self.assertEqual(group.summary.result(WAIT), ["g", "b", "failed", "a"])
        with self.assertRaises(pawl.Rejected) as refused:
            jobs.enqueue_many(echo, ["other"], key="g", then=gather)
        self.assertEqual(refused.exception.code, "conflict")


if __name__ == "__main__":
    unittest.main()
