"""The backend and `jobs` as a project's own tests use them, in a TestCase."""

import io
import logging
import uuid
from datetime import timedelta

from django.core.management import call_command
from django.core.management.base import SystemCheckError
from django.db import transaction
from django.tasks import TaskResultStatus, default_task_backend
from django.tasks.exceptions import InvalidTask, TaskResultDoesNotExist, TaskResultMismatch
from django.tasks.signals import task_enqueued, task_finished, task_started
from django.test import SimpleTestCase, TestCase, override_settings
from django.utils import timezone

import pawl
import pawl.django
from pawl.django import current_attempt, jobs
from pawl.django.models import OutboxRow
from pawl.django.testing import test_pawl
from shop import tasks
from shop.models import Note, notes

READY, SUCCESSFUL, FAILED = TaskResultStatus.READY, TaskResultStatus.SUCCESSFUL, TaskResultStatus.FAILED
logging.disable()


def refreshed(result):
    result.refresh()
    return result


def plain():
    pass


def needs_an_argument(text):
    pass


class TasksTest(TestCase):
    """They share a scheduler, which takes a second to start."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.pawl = cls.enterClassContext(test_pawl(now="2027-03-27T00:00:00Z"))

    def ran(self, result):
        self.pawl.advance()
        return refreshed(result)

    def test_a_result_is_ready_until_it_has_run(self):
        result = tasks.add.enqueue(1, 2, times=3)
        unsent = tasks.add.get_result(result.id)
        self.assertEqual((unsent.status, unsent.args, unsent.kwargs, unsent.attempts), (READY, [1, 2], {"times": 3}, 0))
        self.ran(result)
        self.assertEqual((result.status, result.return_value, result.attempts, result.errors), (SUCCESSFUL, 9, 1, []))
        self.assertTrue(result.enqueued_at <= result.started_at == result.last_attempted_at <= result.finished_at <= timezone.now())
        self.assertEqual(default_task_backend.get_result(result.id).args, [1, 2])
        self.assertRaises(TaskResultMismatch, tasks.note.get_result, result.id)
        self.assertFalse(OutboxRow.objects.exists())

    def test_other_ids_have_no_result(self):
        foreign = pawl.Pawl.enqueue(self.pawl, pawl.define_job("shop.undiscovered.task", input=int), 1).id
        for result_id in "missing", "", "a\0b", "../nodes", "x" * 200, None, foreign:
            self.assertRaises(TaskResultDoesNotExist, default_task_backend.get_result, result_id)

    def test_a_rollback_queues_nothing(self):
        with self.assertRaises(ZeroDivisionError), transaction.atomic():
            result = tasks.note.enqueue("never")
            jobs.set(tasks.note, ["never"], key="rollback")
            1 / 0
        self.pawl.advance()
        self.assertEqual(notes(), [])
        self.assertRaises(TaskResultDoesNotExist, result.refresh)

    def test_run_after(self):
        result = tasks.add.using(run_after=timezone.now() + timedelta(minutes=10)).enqueue(1)
        self.pawl.advance("9m59s")
        self.assertEqual(refreshed(result).status, READY)
        self.pawl.advance("1s")
        self.assertEqual(refreshed(result).status, SUCCESSFUL)

    def test_priorities_go_by_their_sign_and_queues_belong_to_the_namespace(self):
        variants = tasks.add.using(priority=1), tasks.add, tasks.add.using(priority=-100, queue_name="mail")
        ids = [*(each.enqueue(1).id for each in variants), jobs.enqueue(variants[0], [1], priority="low", queue="mail").id]
        jobs.queue("mail").pause()
        self.pawl.advance()
        stored = [(job["priority"], job["queue"], job["status"] == "completed") for job in map(jobs.client.jobs.get, ids)]
        jobs.queue("mail").resume()
        self.assertEqual(stored, [("high", "shop", True), ("medium", "shop", True), *[("low", "shop:mail", False)] * 2])

    def test_each_failed_attempt_has_its_error(self):
        recovers, never = tasks.flaky.enqueue(1), tasks.flaky.enqueue(2)
        self.pawl.advance("1s")
        seen = [(refreshed(each).status, each.attempts, len(each.errors)) for each in (recovers, never)]
        self.assertEqual(seen, [(SUCCESSFUL, 2, 1), (FAILED, 2, 2)])
        self.assertEqual(recovers.return_value, jobs.client.jobs.get(recovers.id)["execution_id"])
        for number, error in enumerate(never.errors, 1):
            self.assertIs(error.exception_class, tasks.OutOfStock)
            self.assertRegex(error.traceback, rf"(?s)^Traceback .*in flaky.*OutOfStock: attempt {number}\n$")

    def test_a_hook_gets_the_arguments_and_a_message_is_no_class(self):
        raised, gave_up = tasks.fails.enqueue(how="key"), tasks.fails.enqueue("give up")
        self.pawl.advance("1s")
        self.assertEqual([refreshed(each).errors[0].exception_class for each in (raised, gave_up)], [KeyError, pawl.JobFailed])
        self.assertEqual(sorted(notes()), ["give up: shop.undiscovered.Error: not a class", "key: KeyError: 'key'"])

    def test_a_value_that_cannot_be_stored_does_not_pass_for_none(self):
        result = self.ran(tasks.returns_an_object.enqueue())
        self.assertEqual((result.status, result.attempts), (SUCCESSFUL, 1))
        self.assertRaisesRegex(ValueError, "omitted", lambda: result.return_value)

    def test_an_async_task_sees_the_tests_transaction(self):
        result = self.ran(tasks.note_later.enqueue("async"))
        self.assertEqual((result.return_value, notes()), ([1, result.id, result.id], ["async"]))

    async def test_async_code_can_queue(self):
        result = await tasks.add.aenqueue(1)
        handle = await jobs.aset(tasks.add, [2], key="async")
        self.assertEqual([(await tasks.add.aget_result(each.id)).args for each in (result, handle)], [[1], [2]])

    def test_a_long_path_and_a_task_of_another_backend(self):
        long = tasks.a_task_whose_path_is_longer_than_the_sixty_four_characters_of_a_job_type
        self.assertEqual(self.ran(long.enqueue()).return_value, "long")
        types = [run["job_type"] for run in self.pawl.runs(long)]
        self.assertEqual(types, ["dd582b173565.longer_than_the_sixty_four_characters_of_a_job_type"])
        self.assertEqual(self.ran(tasks.elsewhere.using(backend="default").enqueue()).return_value, "moved")

    def test_signals_tell_of_each_start_and_of_the_end(self):
        heard = []

        def hear(signal, task_result, **_):
            heard.append((signal, task_result.status, task_result.attempts, len(task_result.errors)))
            Note.objects.exists()
            if signal is not task_enqueued:
                raise RuntimeError("a receiver must not fail the task")

        self.pawl.advance()
        for signal in task_enqueued, task_started, task_finished:
            signal.connect(hear)
            self.addCleanup(signal.disconnect, hear)
        tasks.flaky.enqueue(2)
        self.pawl.advance("1s")
        self.assertEqual(self.ran(tasks.note_later.enqueue("")).status, SUCCESSFUL)
        start = [(task_enqueued, READY, 0, 0), (task_started, "RUNNING", 1, 0)]
        retry = [(task_started, "RUNNING", 2, 0), (task_finished, FAILED, 2, 1)]
        self.assertEqual(heard, [*start, *retry, *start, (task_finished, SUCCESSFUL, 1, 0)])

    def test_wrong_arguments_are_refused_at_once(self):
        self.assertRaisesRegex(TypeError, r"add\(\) missing a required argument: 'a'", tasks.add.enqueue)
        self.assertRaisesRegex(TypeError, "Unsupported type", tasks.add.enqueue, uuid.uuid4())
        self.assertRaisesRegex(TypeError, "payloads.1: .*too many", jobs.enqueue_many, tasks.note, [["a"], ["b", "c"]])
        self.assertRaisesRegex(pawl.Rejected, r"like \[7\]", jobs.set, tasks.note, "text", key=1)
        self.assertRaisesRegex(pawl.Rejected, "did you mean in_", jobs.set, tasks.note, ["a"], key=1, countdown=5)
        self.assertRaisesRegex(pawl.Rejected, "run_after", jobs.enqueue, tasks.add.using(run_after=timezone.now()), [1], at=timezone.now())
        self.assertRaisesRegex(TypeError, "use pawl.django.jobs", pawl.Pawl(jobs.client).enqueue, tasks.add, [1])
        self.assertRaisesRegex(RuntimeError, "no task is running", current_attempt)
        self.assertFalse(OutboxRow.objects.exists())

    def test_stored_arguments_that_do_not_fit_wait_for_a_newer_worker(self):
        newer = pawl.define_job("shop.tasks.add", input=dict)
        handle = jobs.enqueue(newer, {"args": [1], "kwargs": {"unit": "kg"}})
        self.pawl.advance("9m")
        self.assertEqual(tasks.add.get_result(handle.id).status, READY)
        self.pawl.advance("2m")
        self.assertRegex(tasks.add.get_result(handle.id).errors[-1].traceback, "unexpected keyword argument 'unit'")

    def test_keys_move_and_cancel(self):
        jobs.set(tasks.note, ["first"], key="moved", in_="1m")
        jobs.set(tasks.note, {"text": "second"}, key="moved", in_="2m")
        cancelled = jobs.set(tasks.note, ["cancelled"], key="cancelled")
        jobs.cancel(tasks.note, "cancelled")
        jobs.cancel(tasks.note.enqueue("by its id").id)
        for text in "kept", "dropped":
            jobs.enqueue(tasks.note, [text], key="once")
        self.pawl.advance("2m")
        self.assertEqual(notes(), ["kept", "second"])
        self.assertEqual(tasks.note.get_result(cancelled.id).status, FAILED)

    def test_the_rows_of_a_task_are_sent_before_the_clock_moves_on(self):
        tasks.chain.enqueue("chained")
        self.pawl.advance("61s")
        self.assertEqual(notes(), ["chained"])

    def test_a_refused_row_fails_the_test_and_its_result(self):
        handle = jobs.set(tasks.add, [1], key="refused", cron="never ever")
        self.assertRaisesRegex(pawl.Rejected, "cron", self.pawl.advance)
        result = tasks.add.get_result(handle.id)
        self.assertEqual((result.status, result.errors[0].exception_class), (FAILED, pawl.Rejected))

    def test_a_group_and_its_key(self):
        group = jobs.enqueue_many(tasks.add, [[1], {"a": 2}], key="group", then=tasks.summary)
        self.assertRaisesRegex(pawl.Rejected, "different list", jobs.enqueue_many, tasks.add, [[3]], key="group")
        self.assertEqual(group.summary.result(), 3)
        self.assertRaisesRegex(pawl.Rejected, "different list", jobs.enqueue_many, tasks.add, [[3]], key="group")
        jobs.enqueue_many(tasks.add, [[1], {"a": 2}], key="group", then=tasks.summary)
        self.assertEqual(jobs.group(tasks.add, "group", then=tasks.summary).status().counts, {"completed": 2})

    def test_items_have_keys_of_their_own(self):
        for text in "first", "second":
            jobs.enqueue_many(tasks.note, [pawl.JobItem([f"{text} {key}"], key=key, in_="1m") for key in ("kept", "dropped")])
            jobs.cancel(tasks.note, "dropped")
            jobs.enqueue_many(tasks.refresh, [pawl.JobItem([f"{text} unique"], key=1)] * 2)
            self.pawl.advance("1m")
        self.assertEqual(notes(), ["first unique", "first kept", "second unique"])
        self.assertRaisesRegex(pawl.Rejected, "after the commit", jobs.enqueue_many, tasks.refresh, [["a"]], key="list")

    def test_a_change_of_many_jobs_follows_their_rows(self):
        campaign = {"campaign": "7"}
        jobs.enqueue_many(tasks.note.using(queue_name="mail"), [["a"], ["b"]], labels=campaign, in_="1m")
        self.assertEqual(jobs.jobs(tasks.note).cancel(labels=campaign).changed, 2)
        jobs.enqueue(tasks.note, ["c"], queue="mail", labels=campaign, in_="1m")
        self.assertEqual(jobs.queue("mail").jobs().cancel(labels=campaign).changed, 1)
        jobs.set(tasks.note, ["woken"], key="woken", in_="1d")
        self.assertTrue(jobs.wake(tasks.note, "woken"))
        self.pawl.advance("2m")
        self.assertEqual(notes(), ["woken"])

    def test_deleting_an_account_keeps_its_place(self):
        ann = {"labels": {"user": "ann"}, "in_": "1m"}
        before = jobs.set(tasks.note, ["before"], key="before", **ann)
        jobs.erase(label="user=ann", cancel=True)
        jobs.set(tasks.note, ["after"], key="after", **ann)
        self.pawl.advance("1m")
        self.assertEqual((notes(), tasks.note.get_result(before.id).args), (["after"], []))

    def test_a_workflow_in_a_tasks_module_runs_too(self):
        handle = jobs.enqueue(tasks.order, "tea", key=1)
        jobs.signal(tasks.order, 1, "paid", "by card")
        self.assertEqual(handle.result(), "tea by card")


class PeriodicTest(TestCase):
    def test_periodic_tasks_run_when_the_test_asks_for_them(self):
        with test_pawl(now="2027-03-27T00:00:00Z", periodic=True) as simulated:
            simulated.advance("2d")
            self.assertEqual([run["scheduled_at"][:16] for run in simulated.runs(tasks.clean_up)], ["2027-03-27T02:00", "2027-03-28T01:00"])
            self.assertEqual(jobs.client.jobs.get("shop:nightly:django")["queue"], "shop:mail")
        self.assertNotEqual(timezone.now(), simulated.now())

    def test_the_migration_matches_the_model(self):
        call_command("makemigrations", "pawl", check=True, dry_run=True, stdout=io.StringIO())


class MistakesTest(SimpleTestCase):
    def test_a_wrong_definition_is_refused_where_it_stands(self):
        for options, message in [
            ({"max_retries": 3}, "did you mean retry"), ({"queue": "mail"}, "queue_name"), ({"priority": "high"}, "must be a number"),
            ({"cron": "0 3 * * *", "zone": "UTC"}, "unknown option"), ({"name": "nightly"}, "same name"), ({"on_failure": 1}, "function"),
        ]:
            with self.subTest(options), self.assertRaisesRegex((pawl.Rejected, InvalidTask, TypeError), message):
                pawl.django.task(**options)(plain)
        self.assertRaisesRegex(TypeError, "missing a required argument", pawl.django.task(every="1h"), needs_an_argument)

    def test_wrong_settings_fail_the_check(self):
        backend = {"BACKEND": "pawl.django.Backend"}
        for wrong, message in [
            ({"TASKS": {"default": {**backend, "OPTIONS": {"server": "x"}}}}, "did you mean servers"),
            ({"TASKS": {"default": backend, "other": backend}}, "must have one entry"),
            ({"TASKS": {"default": backend}, "INSTALLED_APPS": ["shop"]}, "to INSTALLED_APPS"),
        ]:
            with self.subTest(message), override_settings(**wrong):
                self.assertRaisesRegex(SystemCheckError, message, call_command, "check")
