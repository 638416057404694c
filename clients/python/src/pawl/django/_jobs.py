"""`pawl.django.jobs`: the library's calls, for Django's tasks as well as job definitions.

Every call that names a job by its key, or is made in a transaction, becomes a row of the outbox, so none overtakes another.
A change that has no kind of row goes straight to Pawl, after the committed rows.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping
from contextlib import closing
from functools import partial
from typing import Any

from asgiref.sync import sync_to_async
from django.core.exceptions import ValidationError
from django.db import connections, transaction
from django.tasks import DEFAULT_TASK_QUEUE_NAME, Task
from django.utils import timezone

from .._caller import UNSET, Call, json_body, read_json, segment
from .._changes import JOBS
from .._client import Client
from .._definition import Around, checked
from .._errors import PawlError, Rejected, invalid
from .._groups import GroupHandle
from .._ids import Key, new_id
from .._job_set import JobSet, JobSetChange
from .._library import GROUP_LABEL, JobOutbox, Pawl, _check_same_list, _given, _has_key
from .._log import log
from .._options import SCHEDULE_OPTIONS, check_names, merge, time_fields
from .._queues import QueueHandle
from .._results import JobHandle
from ._gate import DEBOUNCED_LABEL
from ._sending import CALLERS_FAULT, Courier, DjangoSender, outbox_database, outbox_model
from ._tasks import definition_of

LIST_PART_ROWS = 2000
CHECK_SECONDS = 2.0


def _awaitable(name: str) -> Callable[..., Any]:
    async def call(self: DjangoPawl, /, *args: Any, **options: Any) -> Any:
        return await sync_to_async(getattr(self, name))(*args, **options)

    call.__doc__ = f"Like `{name}`, for async code."
    return call


class DjangoPawl(Pawl):
    """A task's payload is a list of its arguments, or a dict of its keyword arguments."""

    def __init__(self, client: Client, *, namespace: str | None = None, around: Around | None = None) -> None:
        super().__init__(client, namespace=namespace, around=around)
        self._courier = Courier(client)

    def enqueue(self, job: Any, payload: Any = UNSET, **options: Any) -> JobHandle[Any]:
        """Like `Pawl.enqueue`. The handle of a row can't tell whether its key was taken."""
        definition, options = _resolved(job, options)
        if "key" not in options and not _is_in_transaction():
            return super().enqueue(definition, payload, **options)
        return self._write_job(JobOutbox.enqueue, definition, payload, options)

    def set(self, job: Any, payload: Any = UNSET, *, key: Key, **options: Any) -> JobHandle[Any]:
        """Like `Pawl.set`."""
        definition, options = _resolved(job, options)
        options, labels = {**options, "key": key}, options.get("labels") or {}
        if isinstance(labels, Mapping) and (options.get("at_latest") is not None or not time_fields(options, self._now())):
            options["labels"] = {**labels, DEBOUNCED_LABEL: "true"}
        return self._write_job(JobOutbox.set, definition, payload, options)

    def validate_schedule(self, **schedule: Any) -> None:
        """Raises ValidationError if Pawl would refuse a `set` with these fields of a schedule. While Pawl is unreachable, they pass."""
        check_names(schedule, ("at", *SCHEDULE_OPTIONS))
        try:
            when = time_fields({**schedule, "key": 0}, self._now())
            self._try_job({"job_type": "validation", "namespace": self._own_namespace(), **when})
        except PawlError as error:
            if error.code not in CALLERS_FAULT or error._is_gateways:
                return log.warning("can't validate a schedule, so it passes: %s", error)
            raise ValidationError(error.message.removeprefix("schedule.").removeprefix("rrule: "), code="invalid") from None

    def cancel(self, job: Any, key: Any = None, *, running: bool = False, final: bool = False) -> None:  # type: ignore[override]
        """Like `Pawl.cancel`, but it can't tell whether there is such a job. It also takes a TaskResult's id."""
        flags = _given(running=bool(running) or UNSET, final=bool(final) or UNSET)
        target = {"job_id": self._target_id(job, key)}
        self._write(lambda outbox: outbox._write(target, cancel=True, **flags, idempotency_key=new_id()))

    def signal(self, job: Any, /, *rest: Any, **options: Any) -> str:
        """Like `Pawl.signal`."""
        return str(self._write(lambda outbox: outbox.signal(definition_of(job), *rest, **options)))

    def enqueue_many(self, job: Any, payloads: Iterable[Any], **options: Any) -> Any:
        """Like `Pawl.enqueue_many`. A task in `then` gets no arguments, unless you pass `then_payload`."""
        definition, options = _resolved(job, options)
        if isinstance(options.get("then"), Task):
            options = {"then_payload": None, **options, "then": definition_of(options["then"])}
        return super().enqueue_many(definition, payloads, **options)

    def erase(self, job: Any = None, key: Any = None, **options: Any) -> Any:
        """Like `Pawl.erase`. With a `label`, it is a row of the outbox, and returns None."""
        if job is None and options.get("label") is not None and not options.get("dry_run"):
            return self._write(lambda outbox: outbox.erase(**{name: value for name, value in options.items() if name != "dry_run"}))
        self._send_committed()
        return super().erase(job, key, **options)

    def wake(self, job: Any, key: Any = None) -> bool:
        self._send_committed()
        return super().wake(job, key)

    def group(self, job: Any, key: Key, *, then: Any = None) -> GroupHandle:
        self._send_committed()
        return super().group(definition_of(job), key, then=definition_of(then))

    def jobs(self, job: Any = UNSET) -> JobSet[Any]:
        return _OrderedSet(self, None if job is UNSET else checked(definition_of(job)))

    def queue(self, name: str) -> QueueHandle:
        """The queue with this `queue_name`."""
        return _OrderedQueue(self, self._queue_name(name))

    def id_of(self, job: Any, key: Key) -> str:
        return super().id_of(definition_of(job), key)

    aenqueue, aset, acancel, aenqueue_many, aerase = map(_awaitable, ("enqueue", "set", "cancel", "enqueue_many", "erase"))

    def _target_id(self, job: Any, key: Any) -> str:
        return super()._target_id(definition_of(job), key)

    def _build(self, job: Any, payload: object, options: Mapping[str, Any]) -> dict[str, Any]:
        return super()._build(definition_of(job), payload, options)

    def _fields(self, job: Any, options: Mapping[str, Any], *rest: Any) -> dict[str, Any]:
        own = {"queue": self._queue_name(options["queue"])} if isinstance(options.get("queue"), str) else {}
        return super()._fields(job, {**options, **own}, *rest)

    def _queue_name(self, name: str) -> str:
        return self._own_namespace() if name == DEFAULT_TASK_QUEUE_NAME else name if ":" in name else f":{name}"

    def _send_list(self, items: list[dict[str, Any]], summary: dict[str, Any] | None, label: str | None, is_unique: bool) -> list[Any]:
        jobs = [*items, *([] if summary is None else [summary])]
        if not _is_in_transaction() and not any(map(_has_key, jobs)):
            return super()._send_list(items, summary, label, is_unique)
        if is_unique and label is not None:
            if _is_in_transaction():
                raise invalid("unique", "only Pawl knows whether such a list has finished, so enqueue it after the commit")
            self._send_committed()
            return super()._send_list(items, summary, label, is_unique)
        if label is not None and jobs:
            for at in {0, len(items) if summary else 0}:
                self._check_list(jobs[at]["job_id"], label)
                jobs[at] = merge(jobs[at], {"labels": {GROUP_LABEL: label}})
        return self._write_list(jobs, is_unique)

    def _try_job(self, job: dict[str, Any]) -> None:
        """Stores nothing. A request waits for this, so each member gets one short try."""
        query, headers = {"if_exists": "replace", "declare_type": True, "dry_run": True}, {"content-type": "application/x-ndjson"}
        caller, call = self.client._caller, Call("POST", f"{JOBS}/batch", query, headers, json_body(job), timeout=CHECK_SECONDS)
        first, count = caller.avoid_silent(), len(caller.servers)
        for turn in range(first, first + count):
            try:
                line = json.loads(caller.once(turn % count, call, lambda response: response.read()).splitlines()[0])
                break
            except PawlError:
                if turn == first + count - 1:
                    raise
        if "error" in line:
            raise Rejected(line["error"]["code"], line["error"]["message"])

    def _check_list(self, job_id: str, label: str) -> None:
        """Refuses another list under the same key. A row must not need the cluster, so that gets one short try."""
        rows = outbox_model().objects.using(outbox_database()).filter(job_id=job_id, error=None).order_by("-id")
        caller, call = self.client._caller, Call("GET", f"{JOBS}/{segment(job_id)}", timeout=CHECK_SECONDS)
        try:
            known = json.loads(row.job or "{}") if (row := rows.first()) else caller.once(caller.avoid_silent(), call, read_json)
        except PawlError:
            return
        if "job_type" in known and known.get("status") != "cancelled":
            _check_same_list(known, label)

    def _write_list(self, jobs: list[dict[str, Any]], is_unique: bool) -> list[Any]:
        """Outside a transaction, each part is sent before the next is written, so that other calls needn't wait behind a long list."""
        is_paced, replies = not _is_in_transaction(), []
        with closing(self._sender()) as sender:
            for start in range(0, len(jobs), LIST_PART_ROWS):
                rows: list[dict[str, Any]] = []
                outbox = JobOutbox(self, rows.append)
                for job in jobs[start : start + LIST_PART_ROWS]:
                    mode = {"if_exists": "keep"}
                    if is_unique and _has_key(job):
                        mode = {"if_exists": "keep_unfinished", "idempotency_key": f"{outbox._stamp()}-{new_id()}"}
                    replies.append({"job_id": outbox._write(job, **mode, declare_type=True), "receipt": outbox.receipt})
                _insert(rows)
                if is_paced and start + LIST_PART_ROWS < len(jobs):
                    try:
                        sender.send_committed()
                    except (PawlError, TimeoutError) as error:
                        is_paced = False
                        log.warning("can't send the outbox now, so the worker will: %s", error)
        self._send_on_commit()
        return replies

    def _write_job(self, call: Callable[..., str], definition: Any, payload: object, options: dict[str, Any]) -> JobHandle[Any]:
        job_id, receipt = self._write(lambda outbox: (call(outbox, definition, payload, **options), outbox.receipt))
        return JobHandle(job_id, "submitted", receipt, partial(self.result, job_id, of=definition, receipt=receipt))

    def _write(self, call: Callable[[JobOutbox], Any]) -> Any:
        rows: list[dict[str, Any]] = []
        value = call(JobOutbox(self, rows.append))
        _insert(rows)
        self._send_on_commit()
        return value

    def _send_on_commit(self) -> None:
        database = connections[outbox_database()]
        # Django doesn't tell of a manual commit, so such rows wait for the worker.
        if database.in_atomic_block or database.get_autocommit():
            transaction.on_commit(self._on_commit, database.alias, robust=True)

    def _on_commit(self) -> None:
        self._courier.wake()

    def _sender(self) -> Any:
        return DjangoSender(self.client)

    def _send_committed(self) -> None:
        with closing(self._sender()) as sender:
            sender.send_committed()


class _OrderedSet(JobSet[Any]):
    def _operate(self, *args: Any, **options: Any) -> JobSetChange:
        pawl: Any = self._pawl
        pawl._send_committed()
        return super()._operate(*args, **options)


class _OrderedQueue(QueueHandle):
    def jobs(self) -> JobSet[Any]:
        return _OrderedSet(self._pawl, queue=self._given_name)


def _resolved(job: Any, options: dict[str, Any]) -> tuple[Any, dict[str, Any]]:
    if (at := getattr(job, "run_after", None)) is not None:
        if "at" in options:
            raise invalid("at", "can't be combined with run_after")
        options = {**options, "at": at if timezone.is_aware(at) else timezone.make_aware(at)}
    return definition_of(job), options


def _is_in_transaction() -> bool:
    """Unlike get_autocommit(), this opens no connection."""
    database = connections[outbox_database()]
    return bool(database.in_atomic_block or not (database.autocommit if database.connection else database.settings_dict["AUTOCOMMIT"]))


def _insert(rows: list[dict[str, Any]]) -> None:
    model = outbox_model()
    model.objects.using(outbox_database()).bulk_create([model(**row) for row in rows])
