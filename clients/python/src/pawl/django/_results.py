"""Describes a job, or its row in the outbox, as Django's TaskResult."""

from __future__ import annotations

import json
import re
import sys
from datetime import datetime
from typing import Any

from django.conf import settings
from django.tasks import Task, TaskResult, TaskResultStatus
from django.tasks.base import TaskError
from django.tasks.exceptions import TaskResultDoesNotExist
from django.utils import timezone

from .._attempt import parse_instant
from .._client import Client
from .._errors import Rejected
from .._results import read_outcome
from .._values import Omitted
from ._sending import outbox_database, outbox_model
from ._tasks import Arguments, find_task

#: Stands for a failure without an exception, such as a timeout, a crash or a cancellation.
NO_EXCEPTION = "pawl.JobFailed"
_FAILED = ("failed", "cancelled", "unknown", "missed", "skipped")


class _Result(TaskResult):
    __slots__ = ()

    @property
    def return_value(self) -> Any:
        """A value that is gone must not pass for None."""
        if isinstance(value := super().return_value, Omitted):
            raise value.why
        return value


def new_result(task: Task, job_id: str, arguments: Arguments | None, **fields: Any) -> TaskResult:
    times = dict.fromkeys(("enqueued_at", "started_at", "last_attempted_at", "finished_at"))
    given = {"status": TaskResultStatus.READY, "errors": [], "worker_ids": [], **times, **fields}
    return _Result(task=task, id=job_id, backend=task.backend, **(arguments or Arguments([], {}))._asdict(), **given)


def read_result(client: Client, alias: str, job_id: str) -> TaskResult:
    """A row is deleted only once Pawl has its job, so looking at the outbox first can't miss both."""
    if not isinstance(job_id, str) or not re.fullmatch(r"(?!\.\.?$)[\w.:-]{1,128}", job_id, re.ASCII):
        raise TaskResultDoesNotExist(job_id)
    rows = outbox_model().objects.using(outbox_database()).filter(job_id=job_id, job__contains='"job_type"').order_by("-id")
    row = rows.first()
    if row is not None and row.error is None:
        return _of_job(json.loads(row.job), alias, job_id)
    try:
        job = client.jobs.get(job_id, details=True)
    except Rejected as error:
        if error.code != "not_found":
            raise
        job = None
    if row is not None and (job is None or job["status"] == "cancelled"):
        refusal = TaskError(exception_class_path="pawl.Rejected", traceback=row.error)
        return _of_job(json.loads(row.job), alias, job_id, status=TaskResultStatus.FAILED, errors=[refusal])
    if job is None:
        raise TaskResultDoesNotExist(job_id)
    return _of_stored(client, alias, job)


def _of_job(job: Any, alias: str, job_id: str, **fields: Any) -> TaskResult:
    # A signal's row has its job in `start`.
    job = job.get("start", job)
    if (task := find_task(job.get("job_type"), alias)) is None:
        raise TaskResultDoesNotExist(job_id)
    return new_result(task, job_id, Arguments.of(job.get("payload")), **fields)


def _of_stored(client: Client, alias: str, job: Any) -> TaskResult:
    job_id, details = job["job_id"], job["details"]
    # A cancellation can come too late.
    status = details.get("outcome", "cancelled") if details["status"] == "cancelled" else details["status"]
    execution_id, attempts = _attempts_of(client, job_id) if details.get("attempts") else (None, [])
    failures = [(each["attempt"], each["error"]) for each in attempts if each["error"] and each["status"] not in ("slept", "deferred")]
    if status in _FAILED and details.get("attempts") not in dict(failures):
        failures.append((details.get("attempts"), details.get("error") or f"the job ended as {status}"))
    output = _output_of(client, execution_id) if failures and execution_id else []
    workers = {each["attempt"]: each["node_id"] for each in attempts}
    last_start = details.get("started_at") or next((each["start_time"] for each in reversed(attempts)), None)
    statuses = {"running": TaskResultStatus.RUNNING, "completed": TaskResultStatus.SUCCESSFUL}
    result = _of_job(
        {"job_type": job["job_type"], "payload": details.get("payload")}, alias, job_id,
        status=TaskResultStatus.FAILED if status in _FAILED else statuses.get(status, TaskResultStatus.READY),
        enqueued_at=_time(details["created_at"]), finished_at=_time(details.get("finished_at")), last_attempted_at=_time(last_start),
        started_at=_time(next((each["start_time"] for each in attempts), last_start)),
        worker_ids=[workers.get(number + 1) or "" for number in range(details.get("attempts") or 0)],
        errors=[_error(text, "".join(part["text"] for part in output if part["attempt"] == number)) for number, text in failures],
    )
    omitted = "result_omitted" in details and Omitted(ValueError(f"The return value was omitted: {details['result_omitted']}"))
    object.__setattr__(result, "_return_value", omitted or details.get("result"))
    return result


def _attempts_of(client: Client, job_id: str) -> tuple[str | None, list[Any]]:
    """A node remembers only recent attempts, and a run's record expires."""
    try:
        execution_id = read_outcome(client._caller.json, job_id, None).get("execution_id")
        return execution_id, client.executions.get(execution_id).get("attempts", []) if execution_id else []
    except Rejected as error:
        if error.code not in ("not_found", "gone"):
            raise
        return None, []


def _output_of(client: Client, execution_id: str) -> list[Any]:
    """Output isn't replicated, so it may be missing."""
    try:
        return client.executions.logs(execution_id)
    except Rejected as error:
        if error.code not in ("not_found", "gone", "forbidden"):
            raise
        return []


def _error(text: str, output: str) -> TaskError:
    """Pawl stores an exception as its traceback's last line. Other errors can look like that, but name no class and have no traceback."""
    trace = re.search(r"^[ +]*(Exception Group )?Traceback \(most recent call last\):$.*", output, re.MULTILINE | re.DOTALL)
    module, _, name = text.partition(":")[0].rpartition(".")
    kind = getattr(sys.modules.get(module or "builtins"), "__dict__", {}).get(name)
    is_class = (isinstance(kind, type) and issubclass(kind, BaseException)) or (trace and re.fullmatch(r"[\w.]+", module + name) and module)
    path = f"{module or 'builtins'}.{name}" if is_class else NO_EXCEPTION
    return TaskError(exception_class_path=path, traceback=trace[0] if trace else text)


def _time(text: str | None) -> datetime | None:
    return None if text is None else parse_instant(text) if settings.USE_TZ else timezone.make_naive(parse_instant(text))
