"""The worker command and the outbox, with a real node and real commits. PAWL_TOKEN has only the grants that the manual names."""

import json
import logging
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
import uuid
from contextlib import closing, contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from unittest import mock

from django.conf import settings
from django.core.exceptions import ValidationError
from django.core.management import call_command
from django.db import connection, transaction
from django.tasks import TaskResultStatus, default_task_backend
from django.test import TransactionTestCase, override_settings, tag

import pawl
from pawl.django import jobs
from pawl.django._sending import Courier, DjangoSender
from pawl.django.models import OutboxRow
from shop import tasks
from shop.models import Note, notes
from support import closed_port, until

admin = pawl.Client(token=os.environ["ADMIN_TOKEN"])
logging.disable()


def finished(result):
    until(lambda: result.refresh() or result.is_finished)
    return result


def is_sent():
    return not OutboxRow.objects.exists()


def without_sending():
    """As if the process had died right after its commit."""
    return mock.patch.object(Courier, "wake")


@contextmanager
def stuck_outbox():
    """Takes the senders' lock."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_advisory_lock('pawl_outbox'::regclass::oid::bigint)")
        try:
            yield
        finally:
            cursor.execute("SELECT pg_advisory_unlock_all()")


def without_pawl(test):
    options = {"namespace": "shop", "servers": closed_port(test), "retry_for": 0}
    return override_settings(TASKS={"default": {**settings.TASKS["default"], "OPTIONS": options}})


def daily(*more):
    """Its first reminder is due at once."""
    start = f"{datetime.now(UTC) + timedelta(hours=1):%Y%m%dT%H%M%S}Z"
    return start, {"rrule": [f"DTSTART:{start}", "RRULE:FREQ=DAILY", *more], "before": "2h"}


def first_run(handle):
    return until(lambda: [*admin.executions.list(job_id=handle.id)])[-1]


class RealCase(TransactionTestCase):
    def setUp(self):
        self.enterContext(mock.patch("pawl.django._sending.LINGER_SECONDS", 0))
        self.addCleanup(until, lambda: all(each.name != "pawl-courier" for each in threading.enumerate()))

    def manage(self, *arguments, database=None, **env):
        """Starts a command on the test's database. Returns its process, and a function that reads its log."""
        log = Path(self.enterContext(tempfile.TemporaryDirectory()), "log")
        own = {**json.loads(os.environ["DATABASE"]), "NAME": connection.settings_dict["NAME"], **(database or {})}
        self.name = uuid.uuid4().hex
        env = {**os.environ, "DATABASE": json.dumps(own), "PAWL_WORKER_NAME": self.name, **env}
        with log.open("w") as file:
            process = subprocess.Popen([sys.executable, "-m", "django", *arguments], stdout=file, stderr=file, env=env)
        self.addCleanup(process.kill)
        self.addCleanup(process.wait, 60)
        self.addCleanup(process.terminate)
        return process, log.read_text

    def start_worker(self, *arguments, **options):
        process, log = self.manage("pawl_worker", *arguments, **options)
        until(lambda: self.assertIsNone(process.poll(), log()) or "connected to" in log())
        return process, log


class WorkerTest(RealCase):
    def test_no_task_sees_what_an_earlier_one_has_set_and_none_writes_lines_of_the_log(self):
        for flags in [], ["--threads"]:
            worker, log = self.start_worker("--concurrency=1", *flags, DJANGO_LOG="1")
            for each in [tasks.changes_its_language, tasks.changes_its_language_later] * 2:
                self.assertEqual(finished(each.enqueue()).return_value, [settings.LANGUAGE_CODE, settings.TIME_ZONE])
            first, second = (finished(tasks.users_of_its_cache_client.enqueue()).return_value for _ in range(2))
            self.assertEqual(second, first * 2)
            finished(tasks.greets.enqueue("a\x1b]0;T\x07\nFORGED"))
            self.assertEqual(log().count("\nValueError: no such user: a^[]0;T^G\n    FORGED\n"), 2, log())
            worker.terminate()
            worker.wait(60)

    @tag("sqlite")
    def test_tasks_run_in_processes_and_in_threads(self):
        for flags in [], ["--threads"]:
            worker, log = self.start_worker(*flags)
            with mock.patch.object(OutboxRow.objects, "using", side_effect=AssertionError("a call without a key needs no row")):
                results = tasks.add.enqueue(1, 2), tasks.note_later.enqueue("async"), tasks.flaky.enqueue(2)
            added, noted, failed = map(finished, results)
            self.assertEqual((added.return_value, added.worker_ids, noted.status), (3, [self.name], TaskResultStatus.SUCCESSFUL))
            self.assertEqual([each.exception_class for each in failed.errors], [tasks.OutOfStock] * 2)
            self.assertRegex(failed.errors[1].traceback, "(?s)in flaky.*attempt 2")
            worker.terminate()
            self.assertEqual(worker.wait(60), 0, log())
            self.assertNotIn("WARNING", log())
        self.assertEqual(admin.jobs.get("shop:nightly:django")["schedule"]["timezone"], "Europe/Berlin")

    def test_what_is_left_is_sent_before_any_work_and_the_rest_later(self):
        jobs.set(tasks.note, ["cancelled while no worker was up"], key="left")
        until(is_sent)
        with without_sending():
            with transaction.atomic():
                for number in range(200):
                    jobs.cancel(tasks.add, number)
            jobs.cancel(tasks.note, "left")
            self.start_worker()
            finished(tasks.note.get_result(jobs.enqueue(tasks.note, ["later"], key="later").id))
        self.assertEqual(notes(), ["later"])

    def set_held(self, names, **options):
        """Returns jobs that are due, in the queue `mail`, which is paused."""
        jobs.queue("mail").pause()
        self.addCleanup(jobs.queue("mail").resume)
        task = options.pop("task", tasks.note)
        options = {"queue": "mail", **(options or {"at": datetime.now(UTC)})}
        handles = [jobs.set(task, [name], key=f"{self.name}-{name}", labels={"user": name}, **options) for name in names]
        until(is_sent)
        return handles

    def test_no_task_starts_ahead_of_a_row_that_cancels_or_moves_it(self):
        for flags, task in ([], tasks.note), (["--threads"], tasks.note_later):
            worker, _ = self.start_worker(*flags)
            start, series = daily()
            handles = self.set_held(["cancelled", "moved", "erased", "untouched"], task=task)
            handles += self.set_held(["excluded", "renamed"], task=task, **series)
            with stuck_outbox(), without_sending():
                jobs.cancel(handles[0].id)
                jobs.set(task, ["moved"], key=f"{self.name}-moved", in_="1h")
                jobs.erase(label="user=erased", cancel=True)
                jobs.set(task, ["excluded"], key=f"{self.name}-excluded", **{**series, "rrule": [*series["rrule"], f"EXDATE:{start}"]})
                jobs.set(task, ["new name"], key=f"{self.name}-renamed", **series)
                jobs.queue("mail").resume()
                until(lambda: all(run["attempt"] > 1 or run["end_time"] for run in map(first_run, handles)))
                self.assertEqual(notes(), ["untouched"])
            until(lambda: is_sent() and all(run["end_time"] for run in map(first_run, handles)))
            self.assertEqual(notes(), ["untouched", "renamed"])
            worker.terminate()
            worker.wait(60)
            Note.objects.all().delete()

    def test_no_task_starts_whose_row_was_sent_just_after_it_was_handed_out(self):
        worker, _ = self.start_worker()
        handles = self.set_held(["cancelled", "moved"])
        handles += self.set_held(["debounced"], in_="1h", at_latest=0) + self.set_held(["refreshed"], in_=0)
        worker.send_signal(signal.SIGSTOP)
        self.addCleanup(worker.send_signal, signal.SIGCONT)
        jobs.queue("mail").resume()
        until(lambda: all(first_run(each)["status"] == "running" for each in handles))
        direct = pawl.Pawl(jobs.client, namespace="shop")
        direct.cancel(handles[0])
        for name in "moved", "debounced", "refreshed":
            direct.set(pawl.define_job("shop.tasks.note", input=dict), {"args": ["later"]}, key=f"{self.name}-{name}", in_="1h")
        worker.send_signal(signal.SIGCONT)
        until(lambda: all(first_run(each)["end_time"] for each in handles))
        # A job that is set all the time would otherwise never run.
        self.assertEqual(sorted(notes()), ["debounced", "refreshed"])

    def test_a_crash_and_a_timeout_cost_one_attempt_and_leave_no_lock(self):
        self.start_worker()
        crashed = finished(tasks.fails.enqueue("crash"))
        self.assertEqual([each.exception_class for each in crashed.errors], [pawl.JobFailed])
        self.assertRegex(until(notes)[0], "^crash: the handler's process was ended by signal 9")
        hung = finished(tasks.hangs_in_a_transaction.get_result(jobs.enqueue(tasks.hangs_in_a_transaction, timeout="1s").id))
        self.assertRegex(hung.errors[0].traceback, "timed out")
        self.assertEqual(len(notes()), 1)

    def test_a_process_keeps_its_own_connection_and_replaces_a_broken_one(self):
        def session():
            return finished(tasks.database_session.enqueue()).return_value

        self.start_worker("--concurrency=1", database={"CONN_MAX_AGE": None, "CONN_HEALTH_CHECKS": True})
        first = session()
        self.assertEqual(session(), first)
        with connection.cursor() as cursor:
            others = "datname = current_database() AND pid <> pg_backend_pid()"
            cursor.execute(f"SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE {others}")
        pid, backend = session()
        self.assertEqual((pid, backend == first[1]), (first[0], False))
        with without_sending():
            jobs.set(tasks.note, ["the sender has reconnected"], key="reconnected")
        until(notes)

    def test_no_process_inherits_a_connection(self):
        program = "from django.db import connection as c; c.ensure_connection(); print('backend', c.connection.info.backend_pid);"
        program += "from django.core.management import call_command; call_command('pawl_worker')"
        _, log = self.manage("shell", "-c", program, database={"CONN_MAX_AGE": None})
        _, backend = finished(tasks.database_session.enqueue()).return_value
        self.assertRegex(log(), rf"backend (?!{backend}\n)\d+\n")

    def test_an_account_is_deleted_once_its_attempt_has_ended(self):
        self.start_worker()
        ann = {"labels": {"user": "ann"}}
        running = tasks.waits_for_a_note.get_result(jobs.enqueue(tasks.waits_for_a_note, ["ann's text"], **ann).id)
        until(lambda: running.refresh() or running.status == TaskResultStatus.RUNNING)
        with transaction.atomic():
            reminder = jobs.set(tasks.note, ["ann's reminder"], key="ann", in_="1h", **ann)
            jobs.erase(label="user=ann", cancel=True)
        # Other people's rows don't wait for it.
        jobs.set(tasks.note, ["ann's text"], key="bob")
        until(is_sent)
        self.assertEqual([default_task_backend.get_result(each.id).args for each in (reminder, running)], [[], []])
        self.assertEqual(tasks.note.get_result(reminder.id).status, TaskResultStatus.FAILED)

    def test_a_worker_that_could_not_work_says_why(self):
        narrow = admin.tokens.create(name="narrow", grants=["worker:run@shop"])["token"]
        unerasing = admin.tokens.create(name="unerasing", grants=["worker:run@shop", "submitter@shop"])["token"]
        row_id = OutboxRow.objects.create(job_id="left").id
        for process, log, message in [
            (*self.manage("pawl_worker", PAWL_TOKEN=narrow), "the token lacks jobs:write"),
            (*self.manage("pawl_worker", PAWL_TOKEN=unerasing), "the token lacks jobs:erase;"),
            (*self.manage("pawl_worker", PAWL_TOKEN="wrong"), "unauthorized"),
            (*self.manage("pawl_worker", database={"NAME": "postgres"}), "run manage.py migrate"),
            (*self.manage("pawl_worker", "--concurrency=0"), "concurrency must be at least 1"),
        ]:
            self.assertEqual(process.wait(60), 1)
            self.assertRegex(log(), f"^CommandError: .*{message}")
        self.assertIsNone(OutboxRow.objects.get(id=row_id).error)

    def test_a_worker_waits_for_its_database_and_can_be_stopped_meanwhile(self):
        process, log = self.manage("pawl_worker", database={"HOST": os.devnull})
        until(lambda: "can't start yet" in log())
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(60), 0, log())


@tag("sqlite")
class OutboxTest(RealCase):
    def test_rows_are_sent_on_commit_without_a_worker(self):
        with transaction.atomic():
            result = tasks.add.enqueue(1)
            self.assertRaisesRegex(pawl.Rejected, "not_found", admin.jobs.get, result.id)
        until(is_sent)
        self.assertEqual(admin.jobs.get(result.id)["payload"], {"args": [1], "kwargs": {}})

    def test_a_script_sends_its_rows_before_it_exits(self):
        program = "from pawl.django import jobs; from shop import tasks; jobs.set(tasks.add, [1], key='script', in_='1h')"
        process, log = self.manage("shell", "-c", program)
        self.assertEqual((process.wait(60), is_sent()), (0, True), log())

    def test_calls_with_keys_outlast_an_outage_in_order(self):
        with without_pawl(self):
            handle = jobs.set(tasks.add, [1], key="outage", in_="1h")
            jobs.enqueue_many(tasks.add, [[1], [2]], key="outage", in_="1h")
            self.assertEqual(tasks.add.get_result(handle.id).status, TaskResultStatus.READY)
            self.assertRaisesRegex(pawl.Rejected, "unavailable", tasks.add.enqueue, 1)
            self.assertRaisesRegex(pawl.Rejected, "unavailable", jobs.jobs(tasks.add).cancel)
        self.assertEqual(OutboxRow.objects.count(), 3)
        jobs.set(tasks.add, [2], key="outage", in_="1h")
        until(is_sent)
        self.assertEqual(admin.jobs.get(handle.id)["payload"]["args"], [2])

    def test_a_form_hears_what_is_wrong_with_a_schedule(self):
        good, bad = daily()[1], {**daily()[1], "rrule": ["DTSTART:20270301T090000Z", "RRULE:FREQ=WEEKLY;BYDAYS=MO"]}
        jobs.validate_schedule(**good)
        for schedule, message in [
            (bad, '^RRULE has "BYDAYS", which isn.t supported; did you mean BYDAY'), ({**good, "before": "soon"}, "^before: "),
            ({"cron": "* * * * *", "before": "1d"}, "^before: over 1000 events"), ({"cron": "@daily", "timezone": "Mars"}, "^timezone: "),
            ({"rrule": "x" * 2_000_000}, "the limit is"), ({"rrule": "\ud800\0"}, "surrogate|Unicode"),
        ]:
            with self.subTest(message), self.assertRaises(ValidationError) as caught:
                jobs.validate_schedule(**schedule)
            self.assertRegex(caught.exception.messages[0], message)
        self.assertRaisesRegex(pawl.Rejected, "did you mean rrule", jobs.validate_schedule, rule="")
        self.assertEqual([*admin.jobs.list(job_type="validation")], [])
        with without_pawl(self):
            jobs.validate_schedule(**bad)

    def test_a_refused_schedule_ends_the_old_one_and_stays_until_it_is_mended(self):
        def set_rule(*more):
            handle = jobs.set(tasks.add, [1], key="refused", **daily(*more)[1])
            until(lambda: not OutboxRow.objects.filter(error=None).exists())
            return admin.jobs.get(handle.id)["status"] == "cancelled", tasks.add.get_result(handle.id)

        set_rule()
        is_cancelled, result = set_rule("EXRULE:FREQ=DAILY")
        self.assertEqual((is_cancelled, result.status, OutboxRow.objects.count()), (True, TaskResultStatus.FAILED, 1))
        self.assertIn("EXRULE", result.errors[0].traceback)
        is_cancelled, result = set_rule()
        self.assertEqual((is_cancelled, result.status, is_sent()), (False, TaskResultStatus.READY, True))
        jobs.cancel(tasks.add, "refused")

    def test_the_migration_adopts_a_table_that_was_made_by_hand(self):
        page = (Path(__file__).parents[4] / "docs" / "outbox.md").read_text()
        table, index = re.findall("CREATE [^;]+", page.replace("BIGSERIAL", "INTEGER" if connection.vendor == "sqlite" else "BIGSERIAL"))
        for statements, fake_initial in ([table, index], True), ([table, index], False), ([table], False):
            call_command("migrate", "pawl", "zero", verbosity=0)
            with connection.cursor() as cursor:
                for statement in *statements, "INSERT INTO pawl_outbox (job_id) VALUES ('left')":
                    cursor.execute(statement)
                call_command("migrate", "pawl", fake_initial=fake_initial, verbosity=0)
                self.assertIn("pawl_outbox_job", connection.introspection.get_constraints(cursor, "pawl_outbox"))
            self.assertEqual(OutboxRow.objects.get().job_id, "left")
            handle = jobs.set(tasks.add, [len(statements)], key="adopted", in_="1h")
            until(is_sent)
            self.assertEqual(admin.jobs.get(handle.id)["payload"]["args"], [len(statements)])

    def test_a_long_list_never_fills_the_outbox(self):
        sizes, send = [], DjangoSender.send_committed

        def counted(sender):
            sizes.append(OutboxRow.objects.count())
            send(sender)

        self.enterContext(mock.patch("pawl.django._jobs.LIST_PART_ROWS", 10))
        with mock.patch.object(DjangoSender, "send_committed", counted), without_sending():
            jobs.enqueue_many(tasks.add, ([number] for number in range(35)), key="long", in_="1h", labels={"list": "long"})
            self.assertEqual(jobs.jobs(tasks.add).cancel(labels={"list": "long"}).changed, 35)
        self.assertEqual(sizes, [10, 10, 10, 5])

    def test_senders_take_turns(self):
        sent, release = [], threading.Event()

        def slowly(sender, change, *_):
            sent.append(change.job["job_id"])
            release.wait(60)

        def send():
            with closing(DjangoSender(admin)) as sender:
                sender.send_committed()

        OutboxRow.objects.create(job_id="only")
        with mock.patch.object(DjangoSender, "_send_alone", slowly):
            (first := threading.Thread(target=send)).start()
            until(lambda: sent)
            with mock.patch("pawl._outbox_connection.QUERY_SECONDS", 0.3), mock.patch("pawl.django._sending.QUERY_SECONDS", 0.3):
                self.assertRaises(TimeoutError, send)
            release.set()
            first.join(60)
        self.assertEqual((sent, is_sent()), (["only"], True))
