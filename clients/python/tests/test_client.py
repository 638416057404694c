"""The client against scripted servers."""

import json
import os
import pickle
import tempfile
import time
import unittest
from datetime import datetime, timedelta, timezone
from itertools import islice
from pathlib import Path
from unittest import mock

import pawl
from support import HANG_UP, closed_port, scripted

SUBMITTED = (201, {"status": "submitted", "job_id": "a"})


class ClientTest(unittest.TestCase):
    def client(self, *urls, **options):
        client = pawl.Client(urls, **{"token": "secret", "attempts": 2, **options})
        self.addCleanup(client.close)
        return client

    def test_sends_its_clock_with_delays_but_not_with_instants(self):
        server = scripted(self, SUBMITTED, SUBMITTED, (200, b'{"done":true}\n'))
        client, later = self.client(server.url), pawl.job("noop", at=timedelta(minutes=1))
        client.enqueue("noop", at=timedelta(minutes=30))
        client.enqueue("noop", at=datetime.now(timezone.utc))
        client.jobs.submit_many([later, json.loads(json.dumps(later)), pawl.job("noop")])
        delay, explicit, mixed = server.requests
        due = datetime.fromisoformat(json.loads(delay.body)["schedule_time"].replace("Z", "+00:00"))
        self.assertEqual(round(due.timestamp() * 1000) - int(delay.headers["Pawl-Clock"]), 30 * 60_000)
        self.assertIsNone(explicit.headers["Pawl-Clock"])
        self.assertRegex(mixed.headers["Pawl-Clock"], r"^\d+; lines=101$")

    def test_remembers_a_delay_for_as_long_as_its_job_is_kept(self):
        server, kept = scripted(self, SUBMITTED), pawl.job("noop", at=timedelta(minutes=1))
        for _ in range(17_000):
            pawl.job("noop")
        self.client(server.url).jobs.submit(kept)
        self.assertIsNotNone(server.requests[0].headers["Pawl-Clock"])
        self.assertLess(len(pawl._delays._readings), 5_000)

    def test_sends_its_clock_with_the_job_that_a_signal_starts(self):
        server = scripted(self, SUBMITTED)
        self.client(server.url).jobs.signal("a", topic="paid", start=pawl.job("noop"))
        self.assertIsNotNone(server.requests[0].headers["Pawl-Clock"])

    def test_fails_over_with_one_key_and_stays_on_one_connection(self):
        broken, good = scripted(self, HANG_UP), scripted(self, SUBMITTED)
        client = self.client(closed_port(self), broken.url, good.url)
        self.assertEqual([client.enqueue("noop"), client.enqueue("noop")], ["a", "a"])
        (lost,), (repeated, second) = broken.requests, good.requests
        self.assertEqual((lost.body, lost.headers["Idempotency-Key"]), (repeated.body, repeated.headers["Idempotency-Key"]))
        self.assertNotEqual(second.headers["Idempotency-Key"], repeated.headers["Idempotency-Key"])
        self.assertEqual(second.port, repeated.port)

    def test_a_refusal_is_final(self):
        server = scripted(self, (400, {"code": "invalid", "detail": "no", "field": "timeout", "outcome": "rejected"}))
        with self.assertRaises(pawl.Rejected) as caught:
            self.client(server.url).enqueue("noop")
        error = pickle.loads(pickle.dumps(caught.exception))
        self.assertEqual((error.code, error.status, error.field, len(server.requests)), ("invalid", 400, "timeout", 2))
        self.assertEqual(server.requests[1].path, "/api/v1/auth/me")

    def test_the_outcome_stays_unknown_after_a_later_refusal(self):
        for first in (HANG_UP, (502, b"<html>"), (201, b"{"), (201, b"{}", {"Content-Length": 9, "Connection": "close"})):
            server = scripted(self, first, (403, {"code": "forbidden", "outcome": "rejected"}))
            with self.assertRaises(pawl.OutcomeUnknown) as caught:
                self.client(server.url).enqueue("noop")
            self.assertEqual(caught.exception.idempotency_key, server.requests[0].headers["Idempotency-Key"])

    def test_only_pawl_says_that_a_job_is_missing(self):
        for foreign in ((404, b"404 page not found"), (404, {"code": "not_found", "message": "no route"}), (410, b""), (500, []), (520, b"")):
            gateway, member = scripted(self, foreign), scripted(self, (200, {"status": "cancelled"}))
            self.assertEqual(self.client(gateway.url, member.url).jobs.cancel("a"), {"status": "cancelled"})
            with self.assertRaisesRegex(pawl.OutcomeUnknown, r"isn't Pawl's.*\(unavailable\)"):
                self.client(gateway.url, attempts=1).jobs.cancel("a")

    def test_reconnects_after_a_503_and_names_itself(self):
        server = scripted(self, (503, {"code": "no_quorum", "outcome": "rejected"}), SUBMITTED)
        self.client(server.url).enqueue("noop")
        first, second = server.requests
        self.assertNotEqual(first.port, second.port)
        self.assertEqual(first.headers["User-Agent"], f"pawl-python/{pawl.__version__}")

    def test_waits_as_long_as_it_is_asked_to_or_gives_up(self):
        with mock.patch("time.sleep") as sleep:
            self.client(scripted(self, (429, b"", {"Retry-After": 10}), SUBMITTED).url).enqueue("noop")
        self.assertAlmostEqual(sleep.call_args_list[0].args[0], 10, delta=3)
        for asked in (3600, "Fri, 01 Jan 2100 00:00:00 GMT"):
            self.assertRaises(pawl.Rejected, self.client(scripted(self, (429, b"", {"Retry-After": asked}), SUBMITTED).url).enqueue, "noop")

    def test_no_connection_is_a_refusal(self):
        with self.assertRaises(pawl.Rejected) as caught:
            self.client(closed_port(self)).request("POST", "/api/v1/jobs", {})
        self.assertEqual((caught.exception.code, caught.exception.status), ("unavailable", None))

    def test_pages_go_on_after_an_empty_one(self):
        link = {"Link": '</api/v1/jobs?cursor=a%2Bb>; rel="next"'}
        server = scripted(self, (200, [], link), (200, [1, 2]))
        self.assertEqual(list(self.client(server.url).jobs.list(payload=True)), [1, 2])
        self.assertEqual(server.requests[1].path, "/api/v1/jobs?payload=true&cursor=a%2Bb")

    def test_events_resume_after_the_last_whole_one(self):
        server = scripted(self, (200, b'id: 1\n\nid: 2\ndata: "a"\n\nid: 3\ndata: "'), (200, b'id: 3\ndata: "b"\n\n'))
        self.assertEqual(list(islice(self.client(server.url).events(), 2)), ["a", "b"])
        self.assertEqual(server.requests[1].path, "/api/v1/events?after=2")

    def test_none_removes_a_setting_only_where_the_api_takes_null(self):
        server = scripted(self, (200, {}))
        client = self.client(server.url)
        client.alerts.mute("a/b", for_=None)
        client.queues.pause("q", reason=None)
        self.assertEqual([json.loads(request.body) for request in server.requests], [{"for": None}, {}])
        self.assertEqual(server.requests[0].path, "/api/v1/alerts/a%2Fb/mute")

    def test_a_renewed_token_file_is_read_again(self):
        server = scripted(self, lambda request: (200, {}) if request.headers["Authorization"] == "Bearer new" else (401, {}))
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "token")
            file.write_text("old\n")
            with mock.patch.dict(os.environ, PAWL_SERVER=server.url.rpartition(":")[2], PAWL_TOKEN_FILE=str(file)), pawl.Client() as client:
                self.assertRaises(pawl.Rejected, client.auth.me)
                file.write_text("new\n")
                self.assertEqual(client.auth.me(), {})

    def test_a_connection_is_not_trusted_after_the_machine_has_slept(self):
        server = scripted(self, (200, {}))
        client = pawl.Client(server.url, token="t")
        for slept in 0, 1, 45:
            with mock.patch("time.time", return_value=time.time() + slept):
                client.auth.me()
        first, second, third = (each.port for each in server.requests)
        self.assertEqual((first == second, second == third), (True, False))

    def test_a_forked_process_opens_its_own_connection(self):
        server = scripted(self, (200, {}))
        client = self.client(server.url)
        client.livez()
        if (pid := os.fork()) == 0:
            try:
                client.livez()
            finally:
                os._exit(0)
        os.waitpid(pid, 0)
        client.livez()
        first, child, last = (request.port for request in server.requests)
        self.assertEqual((child == first, last == first), (False, True))

    def test_wrong_settings_are_named(self):
        for servers, options in (([], {}), ("ftp://a", {}), ("a:b", {}), ("7500", {"token": "a\nb"}), ("a", {"ca_file": "/missing"})):
            with self.assertRaises(pawl.Rejected) as caught:
                pawl.Client(servers, **{"token": "t", **options})
            self.assertEqual(caught.exception.code, "config")

    def test_job(self):
        at = datetime(2030, 1, 1, 9, tzinfo=timezone(timedelta(hours=1)))
        self.assertEqual(
            pawl.job("resize", 0, at=at, timeout=timedelta(minutes=10), retry={"initial_delay": timedelta(seconds=0.5)}, queue=None),
            {"job_type": "resize", "payload": 0, "schedule_time": "2030-01-01T08:00:00.000Z", "timeout": "PT600S",
             "retry": {"initial_delay": "PT0.5S"}},
        )
        self.assertNotIn("schedule_time", pawl.job("noop", schedule={"every": "PT1H"}))
        self.assertRaises(ValueError, pawl.job, "noop", at=datetime(2030, 1, 1))
