"""The package against three real nodes with TLS, which test/python/client.test.ts starts."""

import json
import os
import signal
import unittest
from datetime import datetime, timedelta, timezone
from unittest import mock

import pawl
from support import until

client = pawl.Client()
LATER = timedelta(days=1)


def setUpModule():
    until(lambda: sum(bool(member["healthy"]) for member in client.cluster.status()["members"]) == 3)


class ClusterTest(unittest.TestCase):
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

    def test_zz_calls_and_events_survive_the_leader(self):
        leader = client.cluster.status()["leader_id"]
        pids = json.loads(os.environ["NODE_PIDS"])
        servers = dict(zip(pids, os.environ["PAWL_SERVER"].split(",")))
        with pawl.Client([servers.pop(leader), *servers.values()], attempts=12) as at_leader:
            events = at_leader.events()
            os.kill(pids[leader], signal.SIGKILL)
            job_id = at_leader.enqueue("noop")
            self.assertTrue(any(event.get("job_id") == job_id for event in events))
