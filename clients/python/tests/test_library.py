"""The job library's values, ids and requests, against scripted servers."""

from __future__ import annotations

import json
import pickle
import os
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from enum import Enum
from pathlib import Path
from typing import Generic, Literal, NamedTuple, NewType, Optional, TypedDict, TypeVar, Union
from unittest import mock
from uuid import UUID

import pawl
from pawl._ids import derive_id, group_label
from pawl._job import to_timedelta
from pawl._lanes import Lanes
from pawl._values import Mismatch, decode, encode
from support import HANG_UP, closed_port, scripted, until

T = TypeVar("T")
ID = UUID(int=7)
CREATED = (201, {"status": "submitted", "job_id": "j"})
Color = Enum("Color", {"RED": "red"})
Point = NamedTuple("Point", [("x", float), ("day", date)])
Row = TypedDict("Row", {"id": UUID})
count = pawl.define_job("count", input=int, output=Decimal, retry={"attempts": 5}, timeout=30)


@dataclass
class Line:
    price: Decimal


@dataclass
class TaxedLine(Line):
    tax: Decimal


@dataclass
class Page(Generic[T]):
    items: list[T] = field(default_factory=list)
    next: Optional[Page[T]] = None


class ValuesTest(unittest.TestCase):
    def test_values_come_back_the_same(self):
        moment = datetime(2027, 1, 2, 3, 4, 5, 6, timezone(timedelta(hours=5, minutes=30)))
        plain = ID, Decimal("1.10"), moment, moment.date(), time(1, 2), -timedelta(3, 0, 1), timedelta(seconds=100), Color.RED
        for kind, value in [
            *((type(each), each) for each in plain), (Point, Point(1.0, date.min)), (Row, {"id": ID}), (NewType("Id", UUID), ID),
            (dict[int, set[UUID]], {1: {ID}}), (dict[date, tuple[int, ...]], {date.max: (1, 2)}), (Literal["a", 1], 1),
            (Page[Line], Page([], Page([Line(Decimal(1))]))), (Union[Line, TaxedLine], TaxedLine(Decimal(1), Decimal(2))),
        ]:
            self.assertEqual(repr(decode(kind, json.loads(json.dumps(encode(value, "x"))), "x")), repr(value))
        self.assertEqual(repr(decode(float, 100, "x")), "100.0")

    def test_a_mismatch_names_its_field(self):
        for kind, value, message in [
            (Page[Line], {"next": {"items": [{"price": "a"}]}}, "x.next.items.0.price: expected Decimal"), (Row, {}, "x.id: is required"),
            (int, True, "expected int"), (list[str], "ab", "expected a list"), (Color, "blue", "x: 'blue'"), (Point, [1], "2 items"),
        ]:
            self.assertRaisesRegex(Mismatch, message, decode, kind, value, "x")
        for value in float("nan"), b"":
            self.assertRaisesRegex(Mismatch, "x.a.0: JSON can't", encode, {"a": [value]}, "x")

    def test_ids_and_labels_match_typescript(self):
        vectors = json.loads((Path(__file__).parents[3] / "test" / "library" / "vectors.json").read_bytes())
        for each in vectors["ids"]:
            self.assertEqual(derive_id(each["namespace"], each["type"], each["key"]), each["id"])
        for each in vectors["groups"]:
            self.assertEqual(group_label(each["then"], each["payloads"]), each["label"])
        self.assertEqual(group_label(None, [100.0, -0.0, 1e20]), group_label(None, [100, 0, 10**20]))

    def test_durations(self):
        for given in "1h30m", "90 minutes", "PT1H30M", "1.5h", "5400000ms", 5400:
            self.assertEqual(to_timedelta(given, "x"), timedelta(minutes=90))
        for given in "", "5", "P1M", "1 month", float("nan"), None:
            self.assertRaises(pawl.Rejected, to_timedelta, given, "x")
        headers = "20", None, "soon", "Fri, 01 Jan 2100 00:00:00 GMT"
        self.assertEqual([pawl.Retry(after=each)._after_ms for each in headers], [20_000, 0, 0, 86_400_000])


class RequestsTest(unittest.TestCase):
    def connect(self, *script, namespace="shop"):
        server = scripted(self, *script)
        jobs = pawl.connect(server.url, token="t", namespace=namespace, retry_for=0)
        self.addCleanup(jobs.close)
        return jobs, server.requests

    def test_the_plain_client_takes_usual_values_and_repeats_a_call_exactly(self):
        jobs, requests = self.connect(HANG_UP, CREATED)
        enqueue = lambda **more: jobs.client.enqueue("t", Line(Decimal(1)), job_id=ID, timeout=30, **more)
        with self.assertRaises(pawl.OutcomeUnknown) as caught:
            enqueue()
        enqueue(idempotency_key=caught.exception.idempotency_key)
        first, stop, again = requests
        self.assertEqual((stop.body, stop.headers["pawl-call"]), (b"\n", first.headers["pawl-call"][:-1] + "1"))
        self.assertEqual(*((each.body, each.headers["idempotency-key"]) for each in (first, again)))
        sent = json.loads(requests[0].body)
        self.assertEqual((sent["job_id"], sent["timeout"], sent["payload"]), (str(ID), "PT30S", {"price": "1"}))
        self.assertRaisesRegex(pawl.Rejected, "needs a datetime", enqueue, idempotency_key="mine")

    def test_keep_is_sent_and_an_erasure_goes_through_every_page(self):
        refused = [{"job_id": "c", "code": "conflict", "message": "c hasn't finished"}]
        pages = [(200, {"erased": ["a"], "refused": refused, "cursor": "next"}), (200, {"erased": ["b"], "refused": [], "cursor": None})]
        jobs, requests = self.connect(CREATED, *pages)
        jobs.enqueue(count, 1, keep={"completed": "1h", "failed": timedelta(days=1)})
        self.assertEqual(json.loads(requests[0].body)["keep"], {"completed": "PT3600S", "failed": "PT86400S"})
        with self.assertRaisesRegex(pawl.ErasureIncomplete, "c hasn't finished") as caught:
            jobs.erase(label="user=42")
        error = pickle.loads(pickle.dumps(caught.exception))
        self.assertEqual((error.code, error.erased, error.refused), ("conflict", ["a", "b"], {"c": "c hasn't finished"}))
        self.assertEqual(json.loads(requests[2].body), {"label": "user=42", "namespace": "shop", "cursor": "next", "thorough": False, "dry_run": False})
        self.assertEqual((jobs.erase("b").erased, json.loads(requests[3].body)), (["b"], {"job_id": "b", "thorough": False, "dry_run": False}))
        self.assertRaisesRegex(pawl.Rejected, "name and a value", jobs.erase, label="user")

    def test_an_erasure_fails_if_it_leaves_anything(self):
        left = [{"job_id": "b", "reason": "parent"}, {"job_id": "c", "reason": "summary"}]
        pages = [{"erased": ["a"], "left": left, "cursor": "next"}, {"erased": ["b"], "cursor": None}]
        jobs, requests = self.connect(*((200, {"refused": [], **page}) for page in pages))
        with self.assertRaisesRegex(pawl.ErasureIncomplete, "thorough=True") as caught:
            jobs.erase(label="user=42")
        self.assertEqual(caught.exception.left, {"c": "summary"})
        self.assertEqual(jobs.erase("b", thorough=True, dry_run=True), pawl.ErasedJobs(["b"], {}))
        self.assertEqual(json.loads(requests[2].body), {"job_id": "b", "thorough": True, "dry_run": True})

    def test_a_bulk_result_names_the_summaries_that_it_released(self):
        done = {"status": "done", "done": 1, "refused": 0, "refusals": []}
        jobs, _ = self.connect((200, done), (200, {**done, "released_summaries": {"count": 1, "job_ids": ["s"]}}))
        self.assertEqual(jobs.jobs().cancel(), pawl.JobSetChange(1, 0, []))
        self.assertEqual(jobs.jobs().cancel().released_summaries.ids, ["s"])

    def test_an_error_has_its_reason_also_from_a_batch(self):
        error = {"code": "conflict", "reason": "why"}
        refusal = (409, {"type": "urn:pawl:problem:conflict", **error})
        last = {"error": {**error, "message": "no"}}
        lines = f'{json.dumps({"line": 1, **last})}\n{json.dumps({"done": True})}\n'.encode()
        for responses in [refusal], [CREATED, refusal], [CREATED, (200, lines)], [CREATED, (200, last)]:
            with self.subTest(responses):
                with self.assertRaises(pawl.PawlError) as raised:
                    self.connect(*responses)[0].enqueue_many(count, [1, 2])
                self.assertEqual(raised.exception.reason, "why")

    def test_mistakes_are_refused_before_any_request(self):
        jobs, requests = self.connect(CREATED)
        for options, message in [
            ({"key": None}, "key:"), ({"key": "\ud800"}, "key:"), ({"at": None}, "is None"), ({"at": datetime.now()}, "time zone"),
            ({"delay": 5}, "did you mean in_"), ({"cron": "* * * * *"}, "needs a key"), ({"in_": 1, "every": 1}, "can't be combined"),
            ({"retry": 3}, "must be a dict"), ({"retry": {"max_attempts": 3}}, "did you mean attempts"),
        ]:
            self.assertRaisesRegex(pawl.Rejected, message, jobs.enqueue, count, 1, **options)
        self.assertRaisesRegex(pawl.Rejected, "payloads.1: expected int", jobs.enqueue_many, count, [1, "2"])
        self.assertRaisesRegex(pawl.Rejected, "payloads.1: .* too many digits", jobs.enqueue_many, count, [1, 2**60 + 1])
        self.assertRaisesRegex(pawl.Rejected, "up to 1000", jobs.enqueue_many, count, range(1001), key=1, then=count)
        self.assertRaisesRegex(TypeError, "without a handler", jobs.work, [count])
        self.assertEqual(requests, [])

    def test_the_namespace_is_asked_for_once(self):
        jobs, requests = self.connect((200, {"grants": ["viewer@*", "submitter@shop"]}), namespace=None)
        self.assertEqual((jobs.id_of(count, 1), jobs.id_of(count, 2), len(requests)), ("shop:count:1", "shop:count:2", 1))

    def test_a_token_that_only_reads_gets_its_only_namespace(self):
        for grants, namespace in (["viewer@shop"], "shop"), (["viewer@shop", "jobs:read@mail"], "default"), (["viewer@*"], "default"):
            jobs, _ = self.connect((200, {"grants": grants}), namespace=None)
            self.assertEqual(jobs.id_of(count, 1), f"{namespace}:count:1")

    def test_an_old_server_is_refused_once_it_refuses_a_request_or_names_the_namespace(self):
        old, message = (200, {"version": "0.7.0"}), "0.7.0.*upgrade the members first"
        for refusal in (400, {"code": "invalid"}), (404, {"code": "not_found", "detail": "there is no /api/v1/that"}):
            self.assertRaisesRegex(pawl.Rejected, message, self.connect(refusal, old)[0].wake, "j")
        self.assertRaisesRegex(pawl.Rejected, message, self.connect(old, namespace=None)[0].id_of, count, 1)

    def test_a_current_server_is_asked_for_its_version_only_once(self):
        refusal = 400, {"code": "invalid"}
        jobs, requests = self.connect(refusal, (200, {"version": "0.10.0"}), refusal)
        for _ in range(2):
            self.assertRaisesRegex(pawl.Rejected, "invalid", jobs.enqueue, count, 1, retry={"delay": "2s"})
        self.assertEqual([each.path.endswith("/auth/me") for each in requests], [False, True, False])
        self.assertEqual(json.loads(requests[0].body)["retry"], {"max_attempts": 5, "initial_delay": "PT2S"})

    def test_progress_is_sent_again_after_a_failover(self):
        sent = {"type": "t", "job_id": "j", "execution_id": "x", "attempt": 1, "token": "1", "payload": None}
        attempt = pawl.Attempt({**sent, "timeout_ms": 1000, "scheduled_at": ""})
        attempt.progress(5)
        self.assertIn(b'"progress":5', attempt._progress(0).text)
        attempt._repeat_progress()
        self.assertIn(b'"progress":5', attempt._progress(10).text)

    def test_waiting_outlasts_a_failure_but_not_its_timeout(self):
        running = 200, {"done": False, "status": "running", "progress": 5, "seen": "a"}
        jobs, requests = self.connect(running, HANG_UP, (200, {"done": True, "status": "completed", "result": 1}), running)
        seen = []
        self.assertEqual((jobs.result("j", receipt="9", on_progress=seen.append), seen), (1, [5]))
        self.assertIn("receipt=9&seen=a", requests[2].path)
        self.assertRaises(TimeoutError, jobs.result, "j", timeout=0)

    def test_waiting_sets_collapse_but_not_across_a_cancellation(self):
        lanes, sent, release = Lanes(lambda: 15), [], threading.Event()
        with ThreadPoolExecutor(5) as pool:
            replies = []
            for name in "first", "dropped", "newest", "cancel", "last":
                send = lambda name=name: (sent.append(name), release.wait(60), name)[2]
                replies.append(pool.submit(lanes.run, "j", send, is_set=name != "cancel"))
                until(lambda: sent and lanes._processes[os.getpid()][1]["j"].send is send)
            release.set()
        self.assertEqual(sent, ["first", "newest", "cancel", "last"])
        self.assertEqual([each.result() for each in replies], ["first", "newest", "newest", "cancel", "last"])

    def test_the_token_of_pawl_dev_goes_only_to_pawl_dev(self):
        server = scripted(self, CREATED)
        with tempfile.TemporaryDirectory() as home, mock.patch.dict(os.environ, {"HOME": home}, clear=True):
            self.assertRaisesRegex(pawl.Rejected, "pawl dev", pawl.connect)
            Path(home, ".pawl").mkdir()
            Path(home, "token").write_text("dev")
            note = {"servers": [server.url], "tokenFile": f"{home}/token", "pid": os.getpid()}
            Path(home, ".pawl", "dev.json").write_text(json.dumps(note))
            with pawl.connect() as jobs:
                jobs.enqueue(count, 1)
            self.assertRaisesRegex(pawl.Rejected, "no token", pawl.connect, closed_port(self))
        self.assertEqual(server.requests[0].headers["authorization"], "Bearer dev")
