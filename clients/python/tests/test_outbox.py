"""The outbox against a real node, which test/python/outbox.test.ts starts. DATABASE_URL names an empty database instead of SQLite."""

import contextlib
import json
import os
import re
import sqlite3
import subprocess
import sys
import tempfile
import threading
import unittest
from datetime import timedelta
from pathlib import Path
from unittest import mock

import pawl
from pawl import _outbox_connection, outbox
from pawl._databases import connector
from pawl.testing import TestPawl
from support import closed_port, scripted, until

PAGE = (Path(__file__).parents[3] / "docs" / "outbox.md").read_text()
LATER = timedelta(days=1)
client = pawl.Client()


def setUpModule():
    until(lambda: client.enqueue("noop"))


class OutboxTest(unittest.TestCase):
    def setUp(self):
        file = tempfile.NamedTemporaryFile()
        self.addCleanup(file.close)
        self.url = os.environ.get("DATABASE_URL") or f"sqlite:{file.name}"
        self.connect = connector(self.url)
        self.database = self.connect()
        self.addCleanup(self.database.close)
        self.cursor = self.database.cursor()
        self.cursor.execute("DROP TABLE IF EXISTS pawl_outbox")
        table = re.search(r"CREATE TABLE[^;]+", PAGE)[0]
        for scheme, name in ("sqlite", "SQLite"), ("mysql", "MySQL"):
            if self.url.startswith(scheme):
                table = table.replace("BIGSERIAL", re.search(rf"`([A-Z_ ]+)` in {name}", PAGE)[1])
        self.cursor.execute(table)
        self.database.commit()
        self.sender = outbox.Sender(self.connect, client)
        self.addCleanup(self.sender.close)

    def add(self, job_id, **fields):
        return outbox.add(self.cursor, pawl.job("noop", job_id=job_id, **fields))

    def left(self):
        self.database.commit()
        self.cursor.execute("SELECT job_id, error FROM pawl_outbox ORDER BY id")
        rows = [tuple(row) for row in self.cursor.fetchall()]
        self.database.commit()
        return rows

    def command(self, *arguments):
        return [sys.executable, "-m", "pawl.outbox", self.url, *arguments]

    def test_only_what_commits_is_sent(self):
        self.add("rolled-back")
        self.database.rollback()
        job_id = outbox.add(self.cursor, pawl.job("noop", {"data": "50% of Zoë's ? 🎉"}, at=LATER))
        self.assertEqual(self.sender.send(), (0, 0))
        self.database.commit()
        self.assertEqual((self.sender.send(), self.left()), ((1, 0), []))
        self.assertEqual(client.jobs.get(job_id)["payload"], {"data": "50% of Zoë's ? 🎉"})
        self.assertRaisesRegex(pawl.Rejected, "not_found", client.jobs.get, "rolled-back")

    def test_a_crash_in_any_round_of_a_replacement_submits_each_job_once(self):
        self.add("moved", at=LATER, owner="old")
        outbox.cancel(self.cursor, "moved")
        self.add("moved", at=LATER, owner="new")
        outbox.cancel(self.cursor, "never-there")
        self.database.commit()
        for expected in ("old", "scheduled"), ("old", "cancelled"), ("new", "scheduled"):
            with mock.patch.object(outbox, "_settle", side_effect=OSError("lost")), self.assertRaises(OSError):
                self.sender.send()
            before = client.jobs.get("moved")
            self.assertEqual(((before["owner"], before["status"]), self.sender.send().refused), (expected, 0))
            self.assertEqual(client.jobs.get("moved"), before)
        self.assertEqual(self.left(), [])

    def test_the_rows_of_definitions_apply_once_despite_crashes(self):
        remind = pawl.define_job("remind", input=int)
        calls = pawl.connect(closed_port(self), namespace="default").outbox(self.cursor)
        job_id = calls.enqueue(remind, 1, key="a@b", in_=LATER)
        calls.enqueue(remind, 2, key="a@b", in_=LATER)
        calls.set(remind, 3, key="a@b", in_=LATER, at_latest="2d")
        calls.cancel(remind, "a@b")
        calls.cancel(remind, "never-there")
        self.database.commit()
        for expected in (1, "scheduled"), (1, "scheduled"), (3, "scheduled"), (3, "cancelled"):
            with mock.patch.object(outbox, "_settle", side_effect=OSError("lost")), self.assertRaises(OSError):
                self.sender.send()
            before = client.jobs.get(job_id)
            self.assertEqual(((before["payload"], before["status"]), self.sender.send().refused), (expected, 0))
            self.assertEqual(client.jobs.get(job_id), before)
        self.assertEqual(self.left(), [])

    def test_a_job_starts_only_after_its_last_row(self):
        ran = []
        note = pawl.define_job("note")(lambda text: ran.append(text) or text)
        with TestPawl([note]) as jobs, mock.patch.object(outbox, "ROUND_ROWS_MAX", 2), self.assertLogs("pawl.outbox"):
            jobs.set(note, "old", key="moved").result()
            jobs.client.request("PUT", "/api/v1/namespaces/default", {"jobs_max": 2})
            # With jobs.outbox(), advancing would send all rows at once.
            calls, sender = pawl.JobOutbox(jobs, self.cursor), outbox.Sender(self.connect, jobs.client)
            self.addCleanup(sender.close)
            moved, *_ = [calls.set(note, key, key=key) for key in ("moved", "cancelled", "refused", "unreadable")]
            calls.cancel(note, "cancelled")
            calls.set(note, "new", key="moved")
            calls.set(note, "never", key="refused", cron="never")
            self.add("default:note:unreadable", pawl=1)
            self.database.commit()
            self.assertRaises(TimeoutError, jobs.result, moved)
            for _ in range(8):
                with contextlib.suppress(pawl.Rejected):
                    sender.send()
                jobs.advance(1)
            self.assertEqual((sorted(ran), jobs.result(moved)), (["new", "old", "refused", "unreadable"], "new"))

    def test_an_erasure_keeps_its_place_and_only_that_persons_rows_wait_with_it(self):
        jobs, release, note = pawl.Pawl(client, namespace="default"), threading.Event(), pawl.define_job("memo", input=str)
        slow = pawl.define_job("slow")(lambda _: release.wait(60))
        worker = jobs.worker([slow])
        thread = threading.Thread(target=worker.run)
        thread.start()
        for cleanup in thread.join, worker.stop, release.set:
            self.addCleanup(cleanup)
        running = [jobs.enqueue(slow, "running", key=user, labels={"user": user}) for user in ("42", "44", "45")]
        until(lambda: all(jobs.status(job).status == "running" for job in running))
        with self.assertRaisesRegex(pawl.ErasureIncomplete, "still runs"):
            jobs.erase(label="user=45", cancel=True, timeout=0.1)
        jobs.cancel(slow, 44)
        calls, mine, other = jobs.outbox(self.cursor), {"labels": {"user": "42"}, "in_": LATER}, {"labels": {"user": "43"}, "in_": LATER}
        before = calls.set(note, "before", key="before", **mine)
        calls.erase(label="user=42", cancel=True)
        labelled = calls.set(note, "labelled", key="labelled", **mine)
        unlabelled = calls.set(slow, "unlabelled", key=42, in_=LATER)
        calls.set(note, "gone", key="gone", **other)
        calls.erase(label="user=43", cancel=True)
        calls.set(note, "other", key="other", **other)
        # This row waits for its key, and only the cluster knows whose job that is.
        waiting = calls.enqueue(slow, "waits", key=44, in_=LATER)
        calls.erase(label="user=44")
        self.database.commit()
        scheduled = lambda: sorted(job.payload for kind in (note, slow) for job in jobs.jobs(kind).list(status="scheduled"))
        with self.assertLogs("pawl.outbox"), self.assertRaisesRegex(pawl.Rejected, "waits: .*default:slow:42"):
            list(iter(self.sender.send, (0, 0)))
        left = [job_id.partition("/")[0] for job_id, _ in self.left()]
        self.assertEqual((left, scheduled()), (["erase", labelled, unlabelled, waiting, "erase"], ["other"]))
        release.set()
        until(lambda: jobs.jobs(slow).counts().running == 0)
        with mock.patch.object(outbox, "_settle", side_effect=OSError("lost")), self.assertRaises(OSError):
            self.sender.send()
        list(iter(self.sender.send, (0, 0)))
        self.assertEqual((self.left(), scheduled()), ([], ["labelled", "other", "unlabelled"]))
        self.assertEqual([client.jobs.get(job_id)["removed"] for job_id in (before, waiting)], ["erased"] * 2)
        calls.erase(label="user=42")
        outbox.cancel(self.cursor, "erase/1")
        self.database.commit()
        with self.assertLogs("pawl.outbox"):
            self.assertEqual(list(iter(self.sender.send, (0, 0))), [(0, 1)] * 2)

    def test_an_erasure_takes_that_persons_refused_rows(self):
        jobs, note = pawl.Pawl(client, namespace="default"), pawl.define_job("memo", input=str)
        calls = jobs.outbox(self.cursor)
        calls.set(note, "stored", key="stored", labels={"user": "50"}, in_=LATER)
        calls.set(note, "its job has the label", key="stored", cron="never")
        calls.set(note, "it has the label", key="new", labels={"user": "50"}, cron="never")
        other = calls.set(note, "somebody else's", key="else", labels={"user": "51"}, cron="never")
        elsewhere = self.add("elsewhere", namespace="other", labels={"user": "50"}, priority="x")
        calls.erase(label="user=50", cancel=True)
        self.database.commit()
        with mock.patch.object(outbox, "ROUND_ROWS_MAX", 1), self.assertLogs("pawl.outbox"):
            list(iter(self.sender.send, (0, 0)))
        self.assertEqual([job_id for job_id, _ in self.left()], [other, elsewhere])

    def test_sets_of_different_jobs_go_together_unless_their_order_matters(self):
        together, arrived = threading.Barrier(3, timeout=20), []

        def pawl_that_waits(request):
            arrived.append(json.loads(request.body)["job_id"])
            if arrived[-1].startswith("together"):
                together.wait()
            return 200, {}

        names = ["together-1", "together-2", "together-3", "ordered-1", "ordered-2"]
        for at, name in enumerate(names):
            self.add(name, pawl={"if_exists": "replace", "idempotency_key": name}, **({"concurrency_key": "k"} if at >= 2 else {}))
        self.database.commit()
        with pawl.Client(scripted(self, pawl_that_waits).url, attempts=1) as slow:
            with contextlib.closing(outbox.Sender(self.connect, slow)) as sender:
                self.assertEqual((sender.send(), arrived[3:]), ((5, 0), names[3:]))

    def test_an_erasure_runs_the_hooks_that_it_waits_for_in_a_test(self):
        ran = []
        nap = pawl.define_workflow("nap", on_cancel=lambda _, attempt: ran.append("hook"))(lambda _, attempt: attempt.sleep("long", "30d"))
        with TestPawl([nap]) as jobs:
            job = jobs.enqueue(nap, labels={"user": "42"})
            jobs.advance(1)
            self.assertEqual((jobs.erase(label="user=42", cancel=True).erased[0], ran), (job.id, ["hook"]))

    def test_batched_rows_hold_their_jobs_too(self):
        for instructions in {}, {"if_exists": "keep"}:
            job_id = self.add(None, pawl=instructions)
            self.add(job_id, pawl=instructions)
            self.database.commit()
            for expected in [job_id], []:
                self.assertEqual((self.sender.send(), client.request("GET", "/api/v1/holds")["job_ids"]), ((1, 0), expected))

    def test_a_result_waits_for_a_job_that_does_not_exist_yet(self):
        jobs = pawl.Pawl(client, namespace="default")
        calls, remind = jobs.outbox(self.cursor), pawl.define_job("remind", input=int)
        job_id = calls.enqueue(remind, 1, key="unsent")
        self.assertIs(type(job_id), str)
        self.assertRaises(TimeoutError, jobs.result, jobs.id_of(remind, "unsent"), receipt=calls.receipt, timeout=0)
        self.assertRaisesRegex(pawl.Rejected, "not_found", jobs.result, jobs.id_of(remind, "unsent"), timeout=0)
        self.assertRaises(TimeoutError, jobs.result, job_id, timeout=0)
        self.assertRaisesRegex(pawl.Rejected, "not_found", jobs.status, job_id)

    def test_waiting_for_a_row_without_a_limit_gets_one_warning(self):
        jobs = pawl.Pawl(client, namespace="default")
        job_id = jobs.outbox(self.cursor).enqueue(pawl.define_job("remind", input=int), 1)
        jobs._wait = lambda *_: {"status": "completed"}
        with self.assertLogs("pawl", "WARNING") as logs:
            jobs.result(job_id, timeout=1)
            jobs.result("another")
            self.assertEqual(logs.output, [])
            jobs.result(job_id)
            jobs.result(job_id)
        self.assertRegex("\n".join(logs.output), "^.*rolled back.*timeout$")

    def test_a_gateway_neither_drops_nor_refuses_a_row(self):
        for instructions in {}, {"if_exists": "keep"}, {"if_exists": "replace", "idempotency_key": "k"}, {"cancel": True}, None:
            self.cursor.execute("DELETE FROM pawl_outbox")
            outbox.cancel(self.cursor, "j") if instructions is None else self.add("j", pawl=instructions)
            self.database.commit()
            for status in 400, 401, 403, 404, 500:
                with pawl.Client(scripted(self, (status, b"page not found")).url, attempts=1) as gateway:
                    self.assertRaises(pawl.PawlError, outbox.Sender(self.connect, gateway).send)
                self.assertEqual(self.left(), [("j", None)])

    def test_a_row_that_a_proxy_always_refuses_holds_up_only_its_own_key(self):
        def proxy(request):
            lines = [json.dumps({"line": at + 1}) for at in range(len(request.body.splitlines()))]
            return (status, b"refused") if b"row-2" in request.body else (200, "\n".join([*lines, '{"done": true}']).encode())

        for status, left in (403, [("row-2", False), ("row-4", False)]), (413, [("row-2", True)]):
            self.cursor.execute("DELETE FROM pawl_outbox")
            for number in range(1, 6):
                self.add(f"row-{number}", concurrency_key="odd" if number % 2 else "even")
            self.database.commit()
            with pawl.Client(scripted(self, proxy).url, attempts=1) as gateway, self.assertLogs("pawl.outbox") as logs:
                with contextlib.closing(outbox.Sender(self.connect, gateway)) as sender:
                    sender.send()
            self.assertEqual([(job_id, error is not None) for job_id, error in self.left()], left)
            self.assertIn(str(status), logs.output[0])

    def test_a_function_or_a_sqlite_connection_inserts_the_row(self):
        rows = []
        outbox.add(rows.append, pawl.job("noop", job_id="collected"))
        self.assertEqual([(row["job_id"], json.loads(row["job"])["job_type"]) for row in rows], [("collected", "noop")])
        with contextlib.closing(sqlite3.connect(":memory:")) as own:
            own.execute("CREATE TABLE pawl_outbox (job_id, job)")
            outbox.cancel(own, "direct")
            self.assertEqual(own.execute("SELECT * FROM pawl_outbox").fetchall(), [("direct", None)])

    def test_a_sender_leaves_a_stalled_connection_and_stops_without_the_database(self):
        self.add("after-stall", at=LATER)
        self.database.commit()
        is_over = threading.Event()
        self.addCleanup(is_over.set)
        stalled = mock.Mock(**{"cursor.return_value.execute.side_effect": lambda *_: is_over.wait()})
        connections = iter([lambda: stalled, self.connect])
        sender = outbox.Sender(lambda: next(connections)(), client)
        with mock.patch.object(_outbox_connection, "QUERY_SECONDS", 0):
            self.assertRaisesRegex(TimeoutError, "doesn't respond", sender.send)
        self.assertEqual(sender.send(), (1, 0))
        sender.close()
        sender = outbox.Sender(lambda: (sender.stop(), stalled)[1], client)
        with mock.patch.multiple(_outbox_connection, QUERY_SECONDS=3600, STOP_SECONDS=0):
            sender.run()

    def test_bad_instructions_and_another_type_are_set_aside(self):
        for bad in 1, {"cancel": "yes"}, {"if_exists": "replace"}, {"if_exists": "x"}, {"cancel": True, "idempotency_key": "\n"}, {"x": 1}:
            self.add(None, pawl=bad)
        taken = client.enqueue("noop", at=LATER)
        outbox.add(self.cursor, pawl.job("other", job_id=taken, pawl={"if_exists": "keep", "declare_type": True}))
        self.database.commit()
        with self.assertLogs("pawl.outbox"):
            self.assertEqual(self.sender.send(), (0, 7))

    def test_the_lock_works_on_a_mysql_without_md5(self):
        with mock.patch.object(outbox, "_fetch", side_effect=[[("9.6.0",)], Exception(1305, "no MD5"), [("abc",)], [(1,)]]):
            self.assertIn("RELEASE_LOCK('pawl_outbox.abc')", outbox._wait_for_turn(mock.Mock()))

    def test_a_bad_row_is_set_aside_and_blocks_nothing(self):
        texts = ["{", "[]", "", '{"job_type": "noop", "payload": 1e999}', '{"job_type": "noop", "priority": "x"}', '{"job_type": "noop"}']
        for number, text in enumerate(texts):
            outbox._execute(self.cursor, "INSERT INTO pawl_outbox (job_id, job) VALUES (?, ?)", f"raw-{number}", text)
        outbox.cancel(self.cursor, "..")
        self.database.commit()
        ran = subprocess.run(self.command("--once"), capture_output=True, text=True)
        self.assertEqual((ran.returncode, ran.stdout, ran.stderr.count("Pawl refused row")), (1, "sent 1, refused 6\n", 6))
        self.assertIn("priority", dict(self.left())["raw-4"])
        self.assertEqual(self.sender.send(), (0, 0))
        until(lambda: client.jobs.get("raw-5")["status"] == "completed")

    def test_rows_wait_for_the_cluster_the_token_and_room(self):
        client.request("PUT", "/api/v1/namespaces/small", {"jobs_max": 1})
        client.enqueue("noop", job_id="in-the-way", namespace="small", at=LATER)
        self.add("waits", namespace="small", at=LATER)
        self.add("follows", namespace="small", depends_on=[{"job_id": "waits"}])
        self.database.commit()
        for other in pawl.Client(closed_port(self), attempts=1), pawl.Client(token="x" * 20), client:
            with other:
                self.assertRaises(pawl.PawlError, outbox.Sender(self.connect, other).send)
            self.assertEqual(self.left(), [("waits", None), ("follows", None)])
        client.request("PUT", "/api/v1/namespaces/small", {"jobs_max": 3})
        self.assertEqual(self.sender.send(), (2, 0))

    def test_a_cancellation_waits_while_the_token_file_is_being_replaced(self):
        outbox.cancel(self.cursor, "any")
        self.database.commit()
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(b"x" * 20)
            with pawl.Client(token_file=file.name) as expired:
                file.truncate(0)
                self.assertRaises(pawl.PawlError, outbox.Sender(self.connect, expired).send)
        self.assertEqual(self.left(), [("any", None)])

    def test_rows_can_be_dicts_but_a_cursor_must_block(self):
        self.assertRaisesRegex(TypeError, "async", outbox.add, mock.AsyncMock(), pawl.job("noop"))
        self.add("as-dict", at=LATER)
        self.database.commit()
        connection = self.connect()
        self.addCleanup(connection.close)
        if isinstance(connection, sqlite3.Connection):
            connection.row_factory = lambda cursor, row: dict(sqlite3.Row(cursor, row))
        self.assertEqual((outbox.Sender(lambda: connection, client).send(), self.left()), ((1, 0), []))

    def test_a_sender_outlasts_its_database_being_away(self):
        self.add("patient", at=LATER)
        self.database.commit()
        attempts = iter([mock.Mock(side_effect=OSError("down")), self.connect])
        sender = outbox.Sender(lambda: next(attempts)(), client)
        thread = threading.Thread(target=sender.run)
        with self.assertLogs("pawl.outbox"):
            thread.start()
            until(lambda: self.left() == [])
        sender.stop()
        thread.join()

    def test_killed_senders_lose_nothing_and_repeat_nothing(self):
        ids = [self.add(f"many-{number}", owner="killed") for number in range(3000)]
        count = 1 if self.url.startswith("sqlite") else 2
        while waiting := len(self.left()):
            with contextlib.ExitStack() as stack:
                for _ in range(count):
                    stack.callback(stack.enter_context(subprocess.Popen(self.command())).kill)
                until(lambda: len(self.left()) < waiting)
        until(lambda: client.jobs.get(ids[-1])["status"] == "completed")
        runs = lambda: [run["job_id"] for run in client.executions.list(limit=1000) if run["job_id"].startswith("many-")]
        until(lambda: len(runs()) >= len(ids))
        self.assertEqual(sorted(runs()), sorted(ids))
