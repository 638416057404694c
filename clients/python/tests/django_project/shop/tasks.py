import os
import signal
import threading
import time

from django.core.cache import caches
from django.db import connection
from django.tasks import task
from django.utils import timezone, translation

import pawl
import pawl.django
from pawl.django import current_attempt, jobs
from support import until

from .models import Note


class OutOfStock(Exception):
    pass


@task
def add(a, b=0, *, times=1):
    return (a + b) * times


@task
def note(text):
    Note.objects.create(text=text)


@task(takes_context=True)
async def note_later(context, text):
    await Note.objects.acreate(text=text)
    return [context.attempt, context.task_result.id, current_attempt().job_id]


@pawl.django.task(takes_context=True, retry={"attempts": 2, "delay": 0})
def flaky(context, failures):
    if context.attempt <= failures:
        raise OutOfStock(f"attempt {context.attempt}")
    return current_attempt().execution_id


def note_failure(how):
    Note.objects.create(text=f"{how}: {current_attempt().error}")


@pawl.django.task(retry={"attempts": 1}, on_failure=note_failure)
def fails(how):
    if how == "crash":
        os.kill(os.getpid(), signal.SIGKILL)
    raise pawl.GiveUp("shop.undiscovered.Error: not a class") if how == "give up" else KeyError(how)


@task
def changes_its_language():
    seen = [translation.get_language(), timezone.get_current_timezone_name()]
    translation.activate("de")
    timezone.activate("Asia/Tokyo")
    return seen


@task
async def changes_its_language_later():
    return changes_its_language.func()


@task
def users_of_its_cache_client():
    """Returns the threads that have used this task's client, once for each task."""
    users = vars(caches["default"]).setdefault("users", [])
    users.append(threading.get_ident())
    return users


@pawl.django.task(retry={"attempts": 1})
def greets(name):
    raise ValueError(f"no such user: {name}")


@task
def returns_an_object():
    return object()


@pawl.django.task(unique="unfinished")
def refresh(text):
    Note.objects.create(text=text)


@task
def chain(text):
    jobs.set(note, [text], key=text, in_="1m")


@task
def summary():
    return sum(run["result"] for run in current_attempt().upstream)


@pawl.django.task(retry={"attempts": 1})
def database_session():
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_backend_pid()")
        return [os.getpid(), cursor.fetchone()[0]]


@pawl.django.task(retry={"attempts": 1})
def hangs_in_a_transaction():
    with connection.cursor() as cursor:
        cursor.execute("BEGIN; INSERT INTO shop_note (text) VALUES ('never'); LOCK TABLE shop_note")
    time.sleep(600)


@task
def waits_for_a_note(text):
    until(Note.objects.filter(text=text).exists)


@pawl.django.task(cron="0 3 * * *", timezone="Europe/Berlin", queue_name="mail", name="nightly")
def clean_up():
    Note.objects.create(text="cleaned up")


@task
def a_task_whose_path_is_longer_than_the_sixty_four_characters_of_a_job_type():
    return "long"


@task(backend="immediate")
def elsewhere():
    return "moved"


@pawl.define_workflow("order")
def order(item: str, attempt: pawl.Attempt) -> str:
    return f"{item} {attempt.wait_for('paid', timeout='1d').value}"
