"""The library in the applications that use it: several threads and workers, Django, gevent, builds, and newer Pythons."""

import json
import os
import ssl
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from unittest import mock

import pawl
from pawl._definition import handlers_of
from pawl._runner import call_handler
from pawl._steps import takes_key
from support import scripted, until
from test_worker import attempt

CREATED = 201, {"status": "submitted", "job_id": "j"}
count = pawl.define_job("count", input=int)


def takes_int(_: int):
    pass


def report_of(job, payload):
    return json.loads(call_handler(handlers_of([job], None)[job.type], pawl.Attempt(attempt(1, payload=payload)), None).text)


class ApplicationsTest(unittest.TestCase):
    def connect(self, *script):
        server = scripted(self, *script)
        jobs = pawl.connect(server.url, token="t", namespace="shop", retry_for=0)
        self.addCleanup(jobs.close)
        return jobs, server.requests

    def work(self, *definitions):
        """Starts a worker for each definition, and gives each worker one attempt."""

        def respond(request):
            body = json.loads(request.body)
            attempts = [attempt(1, type=body["types"][0])] if body.get("newest", "0") == "0" else []
            return 200, {"attempts": attempts, "cancel": [], "newest": "1", "leave": body["leaving"]}

        jobs, requests = self.connect(respond)
        for number, job in enumerate(definitions, 1):
            worker = jobs.worker([job])
            thread = threading.Thread(target=worker.run, daemon=True)
            thread.start()
            self.addCleanup(thread.join, 60)
            self.addCleanup(worker.stop)
            until(lambda: len({each.path for each in requests if b"duration_ms" in each.body}) == number)
        return requests

    def test_calls_for_one_key_wait_their_turn_and_a_refused_one_replaces_nothing(self):
        release = threading.Event()
        jobs, requests = self.connect(lambda _: release.wait(60) and CREATED, (422, {"code": "unprocessable"}), CREATED)
        waiting = lambda: [*jobs._lanes._processes[os.getpid()][1]["shop:count:k"].calls] if requests else []
        with ThreadPoolExecutor(5) as pool:
            calls = []
            for payload, call in enumerate([jobs.enqueue, jobs.set, jobs.set, jobs.enqueue, jobs.enqueue]):
                before = waiting()
                calls.append(pool.submit(call, count, payload, key="k"))
                until(lambda: waiting() != before)
            release.set()
        self.assertEqual([json.loads(each.body)["payload"] for each in requests], [0, 2, 1, 3])
        self.assertEqual(calls.pop(2).exception().code, "unprocessable")
        self.assertEqual([each.result().status for each in calls], ["submitted", "submitted", "submitted", "kept"])

    def test_workers_in_one_process_get_their_own_names(self):
        job = pawl.define_job("t")(lambda: None)
        with mock.patch.dict(os.environ, PAWL_WORKER_NAME="web"), self.assertLogs("pawl", "WARNING") as logs:
            self.assertEqual({each.path.split("/")[4] for each in self.work(job, job)}, {"web", "web.2"})
        self.assertIn("already has a worker for t", logs.output[0])

    def test_djangos_connections_are_renewed_in_the_handlers_thread(self):
        seen = []
        note = lambda what: lambda: seen.append((what, threading.get_ident()))
        with mock.patch.dict(sys.modules, {"django.conf": mock.Mock(), "django.db": SimpleNamespace(close_old_connections=note("renew"))}):
            self.work(pawl.define_job("t")(note("run")))
        self.assertEqual(seen, [(what, seen[0][1]) for what in ("renew", "run", "renew")])

    def test_a_new_tls_context_follows_gevents_patch(self):
        tls = pawl.Client("https://127.0.0.1:1", token="t")._caller.servers[0].tls
        self.assertIs(tls.context(), tls.context())
        with mock.patch.object(ssl, "SSLContext") as patched:
            self.assertIs(tls.context(), patched.return_value)

    def test_a_lazy_connection_reads_its_settings_at_the_first_call(self):
        with mock.patch.dict(os.environ, {"HOME": os.devnull}, clear=True):
            self.assertRaisesRegex(pawl.Rejected, "no server.*lazy=True", pawl.connect)
            with pawl.connect(lazy=True) as jobs:
                jobs.close()
                self.assertRaisesRegex(pawl.Rejected, "no server", jobs.enqueue, count, 1)
                os.environ.update(PAWL_SERVER=scripted(self, CREATED).url, PAWL_TOKEN="t")
                self.assertEqual(jobs.enqueue(count, 1).id, "j")

    def test_a_payload_that_does_not_fit_is_handed_back_unless_the_definition_says_otherwise(self):
        strict, patient = (pawl.define_job("t", retry={"invalid": each})(takes_int) for each in (False, True))
        with self.assertLogs("pawl"):
            reports = [report_of(job, "new") for job in (strict, patient, pawl.define_job("t")(takes_int))]
        self.assertEqual([(each.get("outcome"), each.get("retry")) for each in reports], [(None, False), *[("declined", None)] * 2])
        jobs, requests = self.connect(CREATED)
        jobs.enqueue(patient, 1)
        self.assertNotIn(b"invalid", requests[0].body)
        self.assertRaisesRegex(pawl.Rejected, "definition", jobs.enqueue, strict, 1, retry={"invalid": True})

    def test_a_cap_that_cuts_a_delay_is_reported(self):
        @pawl.define_job("t")
        def throttled():
            raise pawl.Retry(after="2h")

        jobs, _ = self.connect(CREATED)
        with self.assertLogs("pawl") as logs:
            for retry in {"attempts": 10}, {"attempts": 20, "max_delay": 9}, {"delay": 0}, {"delay": "10m"}, {"attempts": 20}:
                jobs.enqueue(count, 1, retry=retry)
            report_of(throttled, None)
        self.assertRegex("\n".join(logs.output), r"^.*600 seconds; set max_delay.*\n.*count=False$")

    if sys.version_info >= (3, 12):

        def test_generic_aliases_are_expanded(self):
            exec("type Page[T] = list[T]\ntype Flip[K, V] = dict[V, Page[K]]\ndef run(p: Flip[int, str]): return p", names := {})
            job = pawl.define_job("t")(names["run"])
            self.assertEqual(report_of(job, {"a": [1]})["result"], {"a": [1]})
            self.assertIn("payload.a.0: expected int", report_of(job, {"a": ["1"]})["error"])

    if sys.version_info >= (3, 14):

        def test_annotations_can_name_what_is_defined_later_or_never(self):
            @pawl.define_job("t")
            def job(payload: list[Later], attempt: OnlyForTheTypeChecker):
                return type(payload[0]).__name__

            self.assertTrue(takes_key(job.run))
            Later = float
            self.assertEqual(report_of(job, [1])["result"], "float")
