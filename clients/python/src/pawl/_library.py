"""`connect`, and the calls that an application makes with its job definitions. They go through a Client and a Worker."""

from __future__ import annotations

import os
import re
import time
from collections import OrderedDict
from collections.abc import Container, Iterable, Mapping, Sequence
from dataclasses import dataclass, fields as fields_of
from datetime import datetime, timezone as zones, tzinfo
from functools import partial
from itertools import groupby
from typing import Any, Generic, Literal, TypeVar, cast, overload

from ._attempt import storable_copy
from ._caller import UNSET, json_body
from ._changes import BEING_CANCELLED, Changes
from ._client import Client
from ._definition import Around, JobDefinition, P, R, checked, handlers_of
from ._details import check_details, details_from
from ._erasures import ErasedJobs, Erasure, checked_label, erasure_row_id, job_waiter
from ._errors import OutcomeUnknown, PawlError, Rejected, invalid, old_server_refusal
from ._groups import GroupHandle, JobItem, ids_to_run_again
from ._ids import Key, derive_id, group_label, key_text, new_id
from ._job import Duration, to_timedelta
from ._job_set import JobSet
from ._lanes import Lanes
from ._lazy import LazyClient
from ._log import log
from ._options import (
    ENQUEUE_OPTIONS, ONE_OFF_OPTIONS, RECURRING, as_written_at, default_cap_seconds, expires_from_now, is_recurring, is_unique, iso_duration,
    merge, queue_in, setting_fields, time_fields, traceparent_of,
)
from ._queues import QueueHandle
from ._results import JobHandle, JobSnapshot, OnProgress, read_outcome, read_output, result_of, wait_for_outcome
from ._runner import is_inside_handler
from ._schedules import Schedule, ScheduleChanges, build_schedules, send_schedules
from ._setting_warnings import SettingWarnings, chosen_settings
from ._settings import FilePath, find_devs, find_servers
from ._steps import LARGE_VALUE_MAX_BYTES
from ._values import encode
from ._worker import Worker
from .types import NewJob

Q = TypeVar("Q")
S = TypeVar("S")
Self = TypeVar("Self")
AnyJob = JobDefinition[Any, Any]

GROUP_ITEMS_MAX = 1000
GROUP_LABEL = "pawl-group"
# The roles and the permission that allow creating jobs.
WRITERS = ("submitter", "operator", "admin", "jobs:write")
OUTBOX_RECEIPTS_MAX = 10_000

# The receipts of the newest outbox rows, by the identity of the id that was returned, since a job can have several rows. Each entry keeps
# its id alive. A subclass of str could carry the receipt, but some database drivers and serializers refuse those.
_outbox_receipts: OrderedDict[int, tuple[str, str | None]] = OrderedDict()


def connect(
    servers: str | Sequence[str] | None = None, *, token: str | None = None, token_file: FilePath | None = None,
    ca_file: FilePath | None = None, namespace: str | None = None, retry_for: Duration = 15, around: Around | None = None,
    lazy: bool = False,
) -> Pawl:
    """Connects to the cluster in PAWL_SERVER and PAWL_TOKEN, or to a `pawl dev` on this machine. It sends nothing until you use it.

    `namespace` defaults to the only one that the token can write to, or else "default". While the cluster is unreachable, a call keeps
    trying for `retry_for`. `around` gets each attempt that `work` runs, and returns a context manager for it.
    With `lazy`, the servers, token and CA are read at the first call, so that a build can import your code without them.
    """
    create = partial(_create_client, servers, token, token_file, ca_file, retry_for)
    try:
        return Pawl(LazyClient(create) if lazy else create(), namespace=namespace, around=around)
    except Rejected as error:
        if error.code != "config":
            raise
        raise Rejected("config", f"{error.message}. To check this at the first call instead, pass lazy=True") from None


def _create_client(
    servers: str | Sequence[str] | None, token: str | None, token_file: FilePath | None, ca_file: FilePath | None, retry_for: Duration
) -> Client:
    if servers is None and not os.environ.get("PAWL_SERVER"):
        servers = next((urls for urls, _ in find_devs()), None)
        if servers is None:
            raise Rejected("config", "no server: start `pawl dev`, set PAWL_SERVER (like http://127.0.0.1:7500), or pass servers")
    if token is None and token_file is None and not (os.environ.get("PAWL_TOKEN") or os.environ.get("PAWL_TOKEN_FILE")):
        # The token of a `pawl dev` goes only to its own servers.
        token_file = next((file for urls, file in find_devs() if all(each.url in urls for each in find_servers(servers))), None)
    client = Client(servers, token=token, token_file=token_file, ca_file=ca_file, attempts=1)
    client._caller.retry_for = to_timedelta(retry_for, "retry_for").total_seconds()
    return client


@dataclass(frozen=True)
class EnqueuedJobs(Generic[R]):
    #: One handle for each payload, in order.
    items: list[JobHandle[R]]


@dataclass(frozen=True)
class JobGroup(EnqueuedJobs[R], Generic[R, S]):
    #: The job that runs after all items.
    summary: JobHandle[S]


def _given(**options: Any) -> dict[str, Any]:
    """Keeps None, so that a key or a date that is missing by mistake is refused."""
    return {name: value for name, value in options.items() if value is not UNSET}


class Pawl:
    """What `connect` returns. Create one and share it: it is safe across threads and forks. Its calls block."""

    _has_warned_of_result = False
    _has_warned_of_row = False

    def __init__(self, client: Client, *, namespace: str | None = None, around: Around | None = None) -> None:
        if namespace is not None and not re.fullmatch("(?!-)[a-z0-9-]{1,63}(?<!-)", namespace):
            raise invalid("namespace", "must be 1 to 63 lowercase letters, digits or inner hyphens")
        #: Calls any other route of the API.
        self.client = client
        self._namespace = self._known_namespace = namespace
        self._around = around
        self._changes = Changes(client)
        self._lanes = Lanes(lambda: client._caller.retry_for)
        self._warnings = SettingWarnings()
        self._capped_types: set[str] = set()

    def enqueue(
        self, job: JobDefinition[P, R], payload: P = UNSET, *, key: Key = UNSET, in_: Duration | None = None, at: datetime | str = UNSET,
        cron: str = UNSET, every: Duration = UNSET, timezone: str | tzinfo | None = None, traceparent: str | None = None,
        unique: Literal["unfinished"] | None = None, **settings: Any,
    ) -> JobHandle[R]:
        """Adds a job, which is due now unless you pass a time or a schedule. If its `key` is taken, returns the existing job.

        It also takes the API's other fields of a schedule, such as `rrule`, `before` and `end_at`. With `timezone`, times can be local.
        With `unique`, here or in the definition, the key is free again once its job has finished. If `at` is in the past, the job is due
        at once, and goes before waiting jobs with its concurrency key that were due later.
        """
        options = _given(key=key, in_=in_, at=at, cron=cron, every=every, timezone=timezone, traceparent=traceparent, **settings)
        built = self._build(job, payload, options)
        send = partial(self._changes.keep, built, key is not UNSET)
        if _is_unique(job, unique, key):
            send = partial(self._changes.replace, json_body(built), None, mode="keep_unfinished")
        return self._handle(job, send() if key is UNSET else self._lanes.run(built["job_id"], send, is_keep=True), key)

    def set(
        self, job: JobDefinition[P, R], payload: P = UNSET, *, key: Key, in_: Duration | None = None, at: datetime | str = UNSET,
        cron: str = UNSET, every: Duration = UNSET, timezone: str | tzinfo | None = None, at_latest: Duration | None = None,
        restart: bool = False, keep_signals: bool | None = None, traceparent: str | None = None, **settings: Any,
    ) -> JobHandle[R]:
        """Creates the job with this key, or replaces its time and payload, in one step. A running or finished job runs once more.

        To debounce, pass `in_`. With `at_latest`, the job runs at most that long after the first call, however many follow.
        A workflow that has begun is replaced only with `restart`, which cancels it first. The new run gets its unread signals,
        unless `keep_signals` is false.
        """
        options = _given(key=key, in_=in_, at=at, cron=cron, every=every, timezone=timezone, traceparent=traceparent, **settings)
        built = self._build(job, payload, options)
        send = partial(self._changes.replace, json_body(built), _latest(built, at_latest), restart=restart, keep_signals=keep_signals)
        return self._handle(job, self._lanes.run(built["job_id"], send, is_set=True), key)

    @overload
    def cancel(self, job: AnyJob, key: Key, *, running: bool = False, final: bool = False, dry_run: bool = False) -> bool: ...
    @overload
    def cancel(self, job: str | JobHandle[Any], *, running: bool = False, final: bool = False, dry_run: bool = False) -> bool: ...
    def cancel(self, job: Any, key: Any = None, *, running: bool = False, final: bool = False, dry_run: bool = False) -> bool:
        """Cancels a job by its key or its id. Returns False if there is none, or it has finished.

        A running attempt goes on to its end, unless `running` is true. A job that has begun keeps its key, and with `final`, any job does.
        A dead letter is cancelled too, but one whose `on_cancel` may undo its work twice only with `final`. With `dry_run`, it only returns
        whether the job would be cancelled.
        """
        job_id = self._target_id(job, key)
        send: Any = self._changes.would_cancel if dry_run else self._changes.cancel
        return bool(self._lanes.run(job_id, partial(send, job_id, running=running, final=final), is_set=False))

    @overload
    def enqueue_many(
        self, job: JobDefinition[P, R], payloads: Iterable[P | JobItem[P]], *, key: Key, then: JobDefinition[Q, S], then_payload: Q = ...,
        then_labels: Mapping[str, str] | None = None, **options: Any,
    ) -> JobGroup[R, S]: ...
    @overload
    def enqueue_many(
        self, job: JobDefinition[P, R], payloads: Iterable[P | JobItem[P]], *, key: Key = ..., then: None = None, **options: Any
    ) -> EnqueuedJobs[R]: ...
    def enqueue_many(
        self, job: AnyJob, payloads: Iterable[Any], *, key: Key = UNSET, then: Any = None, then_payload: Any = UNSET,
        then_labels: Mapping[str, str] | None = None, **options: Any,
    ) -> Any:
        """Adds one job for each payload. With a `key`, repeating the call adds only what is missing, and a different list is refused.

        A `JobItem` in place of a payload has its own time and labels, and its own key if the list has none.
        With `then`, it is a group of up to 1,000: that job runs when all items have ended, and finds them in `attempt.upstream`.
        Its payload is `then_payload`, or else {"key": key}. `options` are those of a one-off job, and apply to the items.
        The summary gets their `labels` and `keep` too, and `then_labels` besides.
        """
        if isinstance(payloads, (str, bytes, Mapping)):
            raise invalid("payloads", "must be a list")
        if then is None and then_payload is not UNSET:
            raise invalid("then_payload", "needs then")
        if then is None and then_labels is not None:
            raise invalid("then_labels", "needs then")
        if then is not None and key is UNSET:
            raise invalid("key", "a group needs a key, so that repeating the call can complete it")
        items = self._items(job, payloads, key, options)
        then_options = {"traceparent": options.get("traceparent"), **({} if then_labels is None else {"labels": then_labels})}
        summary = None if then is None else self._summary(then, then_payload, key, job, items, then_options)
        if summary is not None:
            # It gets its items' results, so the call's labels and `keep` follow them. What it sets itself wins.
            given = setting_fields(options, ONE_OFF_OPTIONS)
            summary.update({name: {**given[name], **summary.get(name, {})} for name in ("labels", "keep") if name in given})
        label = None if key is UNSET else group_label(then and then.type, [item["payload"] for item in items])
        send = partial(self._send_list, items, summary, label, job._is_unique)
        replies = send() if key is UNSET else self._lanes.run(self.id_of(job, key), send)
        handles = [self._handle(job, reply, item["job_id"] if _has_key(item) else UNSET) for item, reply in zip(items, replies)]
        return EnqueuedJobs(handles) if then is None else JobGroup(handles, self._handle(then, replies[-1], key))

    @overload
    def result(
        self, job: str | JobHandle[Any], *, of: JobDefinition[Any, R], receipt: str | None = None, timeout: Duration | None = None,
        on_progress: OnProgress | None = None,
    ) -> R: ...
    @overload
    def result(
        self, job: str | JobHandle[Any], *, receipt: str | None = None, timeout: Duration | None = None,
        on_progress: OnProgress | None = None,
    ) -> Any: ...
    def result(
        self, job: str | JobHandle[Any], *, of: AnyJob | None = None, receipt: str | None = None, timeout: Duration | None = None,
        on_progress: OnProgress | None = None,
    ) -> Any:
        """Like a handle's `result`, from any process that has the job's id. Without its definition in `of`, the result is plain JSON."""
        job_id, receipt = _reference(job, receipt)
        if not self._has_warned_of_result and is_inside_handler():
            self._has_warned_of_result = True
            log.warning("result() inside a handler keeps its slot, and can block the job that it waits for; use call() in a workflow")
        if not self._has_warned_of_row and timeout is None and (receipt or "").startswith("outbox-"):
            self._has_warned_of_row = True
            log.warning("result() keeps waiting for an outbox row that was rolled back or refused; pass a timeout")
        value = result_of(job_id, self._wait(job_id, receipt, timeout, on_progress))
        return value if of is None else of.read_result(value)

    def status(self, job: str | JobHandle[Any], *, receipt: str | None = None, details: bool = False, output: bool = False) -> JobSnapshot:
        """Returns a job's status, progress and result without waiting.

        `details` adds its payload, times, attempts, hook and parent. `output` adds its run's output, with the traceback of each error.
        """
        check_details(details)
        job_id, receipt = _reference(job, receipt)
        outcome = read_outcome(self.client._caller.json, job_id, receipt)
        if output:
            outcome["output"] = read_output(self.client._caller.json, outcome.get("execution_id"))
        if details:
            outcome["details"] = details_from(dict(self.client.jobs.get(job_id, details=True, receipt=receipt)["details"]))
        return JobSnapshot(**{field.name: outcome.get(field.name) for field in fields_of(JobSnapshot)})

    @overload
    def wake(self, job: AnyJob, key: Key) -> bool: ...
    @overload
    def wake(self, job: str | JobHandle[Any]) -> bool: ...
    def wake(self, job: Any, key: Any = None) -> bool:
        """Ends a job's backoff, sleep or delay, without adding a run. Returns False if there is none to end."""
        job_id = self._target_id(job, key)
        return bool(self._lanes.run(job_id, partial(self._changes.wake, job_id)))

    @overload
    def signal(
        self, job: JobDefinition[P, Any], key: Key, topic: str, /, value: object = ..., *, id: Key | None = None, start: P = ...
    ) -> str: ...
    @overload
    def signal(self, job: str | JobHandle[Any], topic: str, /, value: object = ..., *, id: Key | None = None) -> str: ...
    def signal(self, job: Any, /, *rest: Any, **options: Any) -> str:
        """Signals a one-off job, by its key or its id, and returns that id. The signal is kept until a `wait_for` reads it.

        The run ignores a later signal with the same `id`. If there is no such job, `start` is the payload to create it with.
        """
        job_id, signal = self._signal(job, rest, options)
        self._lanes.run(job_id, partial(self._changes.signal, job_id, signal))
        return job_id

    def erase(
        self, job: Any = None, key: Any = None, *, label: str | None = None, cancel: bool = False, timeout: Duration | None = None,
        thorough: bool = False, dry_run: bool = False,
    ) -> ErasedJobs:
        """Erases the data of a finished job for good, or of those in your namespace with a `label` like "user=42".

        To delete an account, pass `cancel`. That cancels unfinished jobs first, and waits for their attempts and hooks, for up to `timeout`
        or an hour. Raises `ErasureIncomplete` if any data stays. `thorough` also erases their parents and summaries. `dry_run` changes nothing.
        """
        if timeout is not None and not cancel:
            raise invalid("timeout", "needs cancel=True")
        await_job = job_waiter(self._wait, self._pause, to_timedelta("1h" if timeout is None else timeout, "timeout").total_seconds())
        flags = {**({"cancel": True} if cancel else {}), "thorough": bool(thorough), "dry_run": bool(dry_run)}

        def send(**selection: Any) -> ErasedJobs:
            return Erasure(self.client, {**selection, **flags}).run(await_job).checked()

        if label is None:
            job_id = self._target_id(job, key)
            return cast(ErasedJobs, self._lanes.run(job_id, partial(send, job_id=job_id)))
        if job is not None:
            raise invalid("label", "can't be combined with a job")
        return send(label=checked_label(label), namespace=self._own_namespace())

    def group(self, job: AnyJob, key: Key, *, then: AnyJob | None = None) -> GroupHandle:
        """The group that `enqueue_many(job, ..., key=key)` created. `then` reads the summary's result, and finds it without a worker."""
        name = {"job_type": checked(job).type, "key": key_text(key), "summary_type": then and checked(then).type}

        def send(route: Any, **more: Any) -> Any:
            identity = self._identity(job, key)
            request = partial(route, namespace=identity["namespace"], **name, **more)
            return self._lanes.run(identity["job_id"], request)

        result: Any = self.result
        return GroupHandle(self.client, send, lambda job_id: JobHandle(job_id, "submitted", None, partial(result, job_id, of=then)))

    @overload
    def jobs(self, job: JobDefinition[P, Any]) -> JobSet[P]: ...
    @overload
    def jobs(self) -> JobSet[Any]: ...
    def jobs(self, job: Any = UNSET) -> JobSet[Any]:
        """The jobs of this type in your namespace, or all of them, to count, list or change them."""
        return JobSet(self, None if job is UNSET else checked(job))

    def queue(self, name: str) -> QueueHandle:
        """A queue of your namespace: the one with its name, or one named like ":mail" or "shop:mail"."""
        self._warnings.note_queue(name)
        return QueueHandle(self, name)

    def set_schedules(self, name: str, schedules: Iterable[Schedule[Any]], *, version: int = 0) -> ScheduleChanges:
        """Makes the named set of recurring jobs equal to this list. A removed job's due runs still finish, and a paused job stays paused.

        Call it at every start, with a `version` that grows with each deployment. If the set's version is higher, nothing changes.
        """
        jobs = build_schedules(name, schedules, self._build)
        body = {"name": name, "namespace": self._own_namespace(), "version": version, "jobs": jobs}
        changes: ScheduleChanges = self._lanes.run(f"set {name}", partial(send_schedules, self.client, body))
        return changes

    def id_of(self, job: AnyJob, key: Key) -> str:
        """Returns the id of the job with this key, whether or not it exists."""
        return self._identity(checked(job), key_text(key))["job_id"]

    def work(self, jobs: Iterable[AnyJob], *, concurrency: int = 10, around: Around | None = None, **options: Any) -> None:
        """Runs these jobs until SIGTERM or SIGINT, and lets running attempts finish. `options` are those of Worker."""
        self.worker(jobs, concurrency=concurrency, around=around, **options).run()

    def worker(self, jobs: Iterable[AnyJob], *, concurrency: int = 10, around: Around | None = None, **options: Any) -> Worker:
        """Returns the Worker that `work` would run, for when you need its `run_async` or `stop`."""
        options.update({name: to_timedelta(options[name], name).total_seconds() for name in ("grace", "lost_after") if name in options})
        options.setdefault("namespaces", [] if self._namespace is None else [self._namespace])
        worker = Worker(self.client, concurrency=concurrency, **options)
        jobs = [checked(job) for job in jobs]
        for job in jobs:
            self._warnings.note_queue(job._fields.get("queue"))
        worker._compares_settings = any(chosen_settings(job._fields) for job in jobs)
        for job_type, handler in handlers_of(jobs, around or self._around).items():
            worker.handler(job_type)(handler)
        return worker

    def outbox(self, cursor: Any) -> JobOutbox:
        """Queues jobs in the transaction of a DB-API cursor or a SQLAlchemy session, or through a function that inserts each row.

        Pass `namespace` to `connect`, so that this never asks the cluster.
        """
        return JobOutbox(self, cursor)

    def close(self) -> None:
        """Closes idle connections."""
        self.client.close()

    def __enter__(self: Self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _target_id(self, job: Any, key: Any) -> str:
        return self.id_of(job, key) if key is not None or isinstance(job, JobDefinition) else _reference(job, None)[0]

    def _signal(self, job: Any, rest: Sequence[Any], options: Mapping[str, Any]) -> tuple[str, dict[str, Any]]:
        def by_key(key: Key, topic: str, /, value: object = UNSET, *, id: Key | None = None, start: object = UNSET) -> Any:
            created = {} if start is UNSET else {"start": self._build(job, start, {"key": key})}
            return self.id_of(job, key), {**_signal_fields(topic, value, id=id), **created}

        if isinstance(job, JobDefinition):
            return cast("tuple[str, dict[str, Any]]", by_key(*rest, **options))
        return _reference(job, None)[0], _signal_fields(*rest, **options)

    def _now(self) -> datetime:
        return datetime.now(zones.utc)

    def _pause(self, seconds: float) -> None:
        time.sleep(seconds)

    def _wait(self, job_id: str, receipt: str | None, timeout: Duration | None, on_progress: OnProgress | None) -> Any:
        return wait_for_outcome(self.client._caller, job_id, receipt, timeout, on_progress)

    def _fields(self, job: AnyJob, options: Mapping[str, Any], allowed: Sequence[str] = ENQUEUE_OPTIONS) -> dict[str, Any]:
        settings = merge(checked(job)._fields, setting_fields(options, allowed))
        if "retry" in settings:
            settings["retry"] = self._retry_policy(job, settings["retry"])
        when = time_fields(options, self._now())
        if not is_recurring(options):
            self._warnings.note_ordering_key(settings, self._known_namespace)
            if options.get("before") is None and (traceparent := traceparent_of(options.get("traceparent"))):
                when["traceparent"] = traceparent
        if "queue" in settings:
            self._warnings.note_queue(settings["queue"])
            settings["queue"] = queue_in(self._own_namespace, settings["queue"])
        return {"job_type": job.type, "keep_result": True, **settings, **when}

    def _retry_policy(self, job: AnyJob, retry: Mapping[str, Any]) -> dict[str, Any]:
        policy = dict(retry)
        if policy.pop("invalid", True) != job._fields.get("retry", {}).get("invalid", True):
            raise invalid("retry.invalid", "belongs in the job's definition, where the worker reads it")
        if job.type not in self._capped_types and (cap := default_cap_seconds(policy)) is not None:
            self._capped_types.add(job.type)
            log.warning("the retry delays of %s stop growing at %g seconds; set max_delay in retry to choose the limit", job.type, cap)
        return policy

    def _build(self, job: AnyJob, payload: object, options: Mapping[str, Any]) -> dict[str, Any]:
        fields = self._fields(job, options)
        written = job._write_payload(None if payload is UNSET else payload)
        return {**fields, **({} if payload is UNSET else {"payload": written}), **self._identity(job, options.get("key", UNSET))}

    def _identity(self, job: AnyJob, key: Key, *more: Key) -> dict[str, str]:
        if key is UNSET:
            return {"job_id": new_id(), **({} if self._namespace is None else {"namespace": self._namespace})}
        namespace = self._own_namespace()
        return {"job_id": derive_id(namespace, job.type, key, *more), "namespace": namespace}

    def _own_namespace(self) -> str:
        namespace = self._known_namespace = self._known_namespace or self._ask_namespace()
        return namespace

    def _ask_namespace(self) -> str:
        """Chooses the namespace that the cluster would choose for this token, or else the only one that it can read."""
        me = self.client.auth.me()
        if (refusal := old_server_refusal(me.get("version"))) is not None:
            raise refusal
        grants = [grant.rpartition("@") for grant in me["grants"]]
        allowed = sorted({namespace for role, _, namespace in grants if role in WRITERS})
        readable = {namespace for role, _, namespace in grants if role in ("viewer", "jobs:read")}
        if not allowed and len(readable) == 1:
            allowed = list(readable)
        if not allowed or "*" in allowed or "default" in allowed:
            return "default"
        if len(allowed) > 1:
            raise invalid("namespace", f"pass one of {', '.join(allowed)} to connect()")
        return allowed[0]

    def _handle(self, job: JobDefinition[Any, R], reply: Any, key: Key) -> JobHandle[R]:
        job_id, receipt = reply["job_id"], reply.get("receipt")
        # A random id can only have been taken by an earlier try of the same call.
        status: Any = "submitted" if key is UNSET else reply.get("status", "submitted")
        return JobHandle(job_id, status, receipt, lambda **options: self.result(job_id, of=job, receipt=receipt, **options))

    def _items(self, job: AnyJob, payloads: Iterable[Any], key: Key, options: Mapping[str, Any]) -> list[dict[str, Any]]:
        time = {name: options[name] for name in ("in_", "at", "timezone") if name in options}
        fields, now = self._fields(job, {name: options[name] for name in options if name not in time}, ONE_OFF_OPTIONS), self._now()
        items, common = [], None
        for at, each in enumerate(payloads):
            if not isinstance(each, JobItem):
                common = time_fields(time, now) if common is None else common
                items.append({**fields, **common, "payload": job._write_payload(each, f"payloads.{at}"), **self._identity(job, key, at)})
                continue
            if key is not UNSET and each.key is not UNSET:
                raise invalid("key", "give either the list a key, or its items; a group's items can't have keys")
            try:
                own = each._fields(time, fields.get("labels", {}), now)
            except Rejected as error:
                raise Rejected(error.code, f"item {at}: {error.message}", None, error.field) from None
            identity = self._identity(job, each.key) if key is UNSET else self._identity(job, key, at)
            items.append({**fields, **own, "payload": job._write_payload(each.payload, f"payloads.{at}"), **identity})
        return items

    def _summary(self, then: AnyJob, payload: object, key: Key, job: AnyJob, items: list[Any], options: dict[str, Any]) -> dict[str, Any]:
        if len(items) > GROUP_ITEMS_MAX:
            problem = f"a group can have up to {GROUP_ITEMS_MAX} items, not {len(items)}; split it, or give each item more work"
            raise Rejected("too_large", f"payloads: {problem}", None, "payloads")
        summary = {**self._fields(then, options), **self._identity(then, key, "of", job.type)}
        summary["payload"] = then._write_payload({"key": key_text(key)} if payload is UNSET else payload, "then_payload")
        if items:
            summary.pop("misfire", None)
            summary["depends_on"] = [{"job_id": item["job_id"], "on": "completion"} for item in items]
        return summary

    def _send_list(self, items: list[dict[str, Any]], summary: dict[str, Any] | None, label: str | None, is_unique: bool) -> list[Any]:
        """The first item goes alone, so that a different list or an invalid setting is refused before anything is queued."""
        ids = [job["job_id"] for job in (items if summary is None else [*items, summary])]
        again: Container[str] = ()
        if is_unique:
            again = {item["job_id"] for item in items if _has_key(item)} if label is None else ids_to_run_again(self.client, ids)
        if summary is not None and summary["job_id"] not in again:
            self._check_summary(summary["job_id"], label)
        replies = [self._keep_labelled(item, label, item["job_id"] in again) for item in items[:1]]
        try:
            lines: list[Any] = []
            for runs_again, part in groupby(items[1:], lambda item: item["job_id"] in again):
                lines += self._changes.keep_many(list(part), mode="keep_unfinished" if runs_again else "keep")
            for at, line in enumerate(lines):
                if line.get("error", {}).get("reason") == BEING_CANCELLED:
                    lines[at] = self._changes.keep(items[at + 1])
            replies += (line for line in lines if "error" not in line)
            for at, line in enumerate(lines, 1):
                if "error" in line:
                    raise Rejected(line["error"]["code"], f"item {at}: {line['error']['message']}")._because(line["error"].get("reason"))
            if summary is not None and summary["job_id"] in again:
                # What a job depends on can't change.
                self._changes.delete(summary["job_id"])
            return replies if summary is None else [*replies, self._keep_labelled(summary, label)]
        except PawlError as error:
            if not replies:
                raise
            repeat = "adds only what is missing" if all(map(_has_key, items)) else "would queue them again, because it has no key"
            message = f"{error.message}. At least {len(replies)} of {len(items)} items are queued; repeating the call {repeat}"
            raise OutcomeUnknown(error.code, message, error.status, error.field)._because(error.reason) from error

    def _keep_labelled(self, job: dict[str, Any], label: str | None, runs_again: bool = False) -> Any:
        if not _has_key(job):
            return self._changes.keep(job, False)
        labelled = job if label is None else merge(job, {"labels": {GROUP_LABEL: label}})
        reply = self._changes.replace(json_body(labelled), None, mode="keep_unfinished") if runs_again else self._changes.keep(labelled)
        if reply["status"] == "kept" and label is not None:
            _check_same_list(self.client.jobs.get(job["job_id"]), label)
        return reply

    def _check_summary(self, job_id: str, label: str | None) -> None:
        """An earlier group may have no first item to compare with, for example because it was empty."""
        try:
            job = self.client.jobs.get(job_id)
        except PawlError as error:
            if error.code in ("not_found", "forbidden"):
                return
            raise
        if job["status"] != "cancelled":
            _check_same_list(job, label)


def _has_key(job: Mapping[str, Any]) -> bool:
    """A random id has no colon."""
    return ":" in job["job_id"]


def _signal_fields(topic: str, /, value: object = UNSET, *, id: Key | None = None) -> dict[str, Any]:
    if not isinstance(topic, str) or not topic:
        raise invalid("topic", f"must be text that isn't empty; got {topic!r}")
    try:
        written = UNSET if value is UNSET else storable_copy(encode(value, "value"), "signal", LARGE_VALUE_MAX_BYTES)
    except (ValueError, RecursionError) as error:
        raise invalid("value", str(error)) from None
    return _given(topic=topic, value=written, id=UNSET if id is None else str(id))


def _check_same_list(job: Mapping[str, Any], label: str | None) -> None:
    """A job that finished under Pawl 0.5.0 lost the hash with its body."""
    stored = job.get("labels", {}).get(GROUP_LABEL)
    if stored == label:
        return
    problem = "belongs to a different list with this key; use a new key"
    if stored is None and "removed" in job:
        problem = "has finished, and its list can no longer be compared; a new key would run every item again"
    raise Rejected("conflict", f"key: {job['job_id']} {problem}", None, "key")


class JobOutbox:
    """Writes calls to the table pawl_outbox. They take effect only if your transaction commits."""

    def __init__(self, pawl: Pawl, cursor: Any) -> None:
        self._pawl = pawl
        self._cursor = cursor
        #: The receipt of the last `enqueue` or `set`. With it, `result` waits for that row's run from any process.
        self.receipt: str | None = None

    def enqueue(self, job: JobDefinition[P, Any], payload: P = UNSET, **options: Any) -> str:
        """Like `Pawl.enqueue`. Returns the id that the job will have."""
        unique = options.pop("unique", None)
        built = self._pawl._build(job, payload, options)
        if _is_unique(job, unique, options.get("key", UNSET)):
            return self._write(built, if_exists="keep_unfinished", declare_type=True, idempotency_key=f"{self._stamp()}-{new_id()}")
        return self._write(built, if_exists="keep", declare_type=True)

    def set(
        self, job: JobDefinition[P, Any], payload: P = UNSET, *, key: Key, at_latest: Duration | None = None, restart: bool = False,
        keep_signals: bool | None = None, **options: Any,
    ) -> str:
        """Like `Pawl.set`. Returns the id that the job will have."""
        built = self._pawl._build(job, payload, {**options, "key": key})
        latest = _latest(built, at_latest) or UNSET
        once = f"{self._stamp()}-{new_id()}"
        flags = {"restart": restart or UNSET, "keep_signals": keep_signals if restart and keep_signals is not None else keep_signals or UNSET}
        # Its time is only that of the row, so it runs even if the job has just run for that time.
        flags["due_now"] = expires_from_now(built) or UNSET
        return self._write(built, if_exists="replace", at_latest=latest, declare_type=True, **flags, idempotency_key=once)

    def cancel(self, job: AnyJob, key: Key, *, running: bool = False, final: bool = False) -> None:
        """Like `Pawl.cancel`."""
        flags = {"running": bool(running) or UNSET, "final": bool(final) or UNSET}
        self._write({"job_id": self._pawl.id_of(job, key)}, cancel=True, **flags, idempotency_key=new_id())

    def signal(self, job: AnyJob | str | JobHandle[Any], /, *rest: Any, **options: Any) -> str:
        """Like `Pawl.signal`."""
        job_id, signal = self._pawl._signal(job, rest, options)
        return self._write({"job_id": job_id, **signal}, signal=True, idempotency_key=new_id())

    def erase(self, *, label: str, cancel: bool = False, thorough: bool = False) -> None:
        """Like `Pawl.erase`. It comes after the earlier rows of the jobs with this label, and their later rows wait for it."""
        selection = {"label": checked_label(label), "namespace": self._pawl._own_namespace()}
        self._write({"job_id": erasure_row_id(label), **selection, "cancel": bool(cancel), "thorough": bool(thorough)})

    def _stamp(self) -> str:
        return f"outbox-{int(self._pawl._now().timestamp() * 1000)}"

    def _write(self, job: dict[str, Any], **instructions: Any) -> str:
        # `python3 -m pawl.outbox` would warn if the package had already imported that module.
        from .outbox import add

        receipt = instructions.get("idempotency_key") or self._stamp()
        job = as_written_at(job, self._pawl._now())
        job_id = add(self._cursor, cast(NewJob, {**job, "pawl": _given(**instructions)} if instructions else job))
        if "if_exists" in instructions:
            self.receipt = receipt
            _outbox_receipts[id(job_id)] = job_id, receipt
            if len(_outbox_receipts) > OUTBOX_RECEIPTS_MAX:
                _outbox_receipts.popitem(last=False)
        return job_id


def _is_unique(job: AnyJob, unique: object, key: object) -> bool:
    if not (is_unique(unique) or job._is_unique):
        return False
    if key is UNSET:
        raise invalid("key", f"{job.type} is unique while unfinished, so it needs one")
    return True


def _latest(job: dict[str, Any], at_latest: Duration | None) -> str | None:
    if at_latest is not None and not job.get("schedule", {}).keys().isdisjoint(RECURRING):
        raise invalid("at_latest", "only applies to a one-off job")
    return iso_duration(at_latest, "at_latest")


def _reference(job: object, receipt: str | None) -> tuple[str, str | None]:
    if isinstance(job, JobHandle):
        return job.id, receipt or job.receipt
    if not isinstance(job, str):
        raise invalid("id", f"must be a job's id, as enqueue(), set() and id_of() give it; got {job!r}")
    return (job, receipt) if receipt is not None else _outbox_receipts.get(id(job), (job, None))
