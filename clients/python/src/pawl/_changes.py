"""The requests behind enqueue, set and cancel, which the library and the outbox share. Clusters that aren't upgraded get older ones."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, TypeVar

from . import _streams
from ._caller import Call, json_body, key_or_new, segment
from ._client import Client
from ._errors import OutcomeUnknown, PawlError, Rejected
from ._job import with_time

T = TypeVar("T")

JOBS = "/api/v1/jobs"
FINISHED = ("completed", "failed", "cancelled", "missed", "skipped", "unknown")
# After meeting an older member, the older requests are used for this long.
FALLBACK_SECONDS = 10.0
_NEW_NAMES = ("if_exists", "declare_type", "at_latest", "restart", "keep_signals", "finished", "traceparent")
# No older request can carry these settings, so one job that has them must not make every call fall back.
_NEW_SETTINGS = ("rate", "burst", "queue", "large_values")


def _needs_upgrade(error: PawlError) -> bool:
    if error.field in _NEW_SETTINGS:
        return False
    return error.code == "upgrade_pending" or (error.code == "invalid" and error.field in _NEW_NAMES and error._is_unknown_field())


def on_new_route(call: str, send: Callable[[], T]) -> T:
    """For a route that older members lack. Their 404 names no field, unlike the 404 for a missing job."""
    try:
        return send()
    except PawlError as error:
        if error.code != "not_found" or error.field is not None:
            raise
        raise type(error)("upgrade_pending", f"{call}() needs a newer version of Pawl; upgrade every member of the cluster") from None


def _for_older(job: Mapping[str, Any]) -> dict[str, Any]:
    return with_time({name: value for name, value in job.items() if name != "traceparent"})


class Changes:
    def __init__(self, client: Client, *, hold: bool = False) -> None:
        """With `hold`, each request leaves its job on hold."""
        self._hold = hold or None
        self._client = client
        self._caller = client._caller
        self._older_until = 0.0

    def keep(self, job: Mapping[str, Any]) -> Any:
        """Creates the job unless it exists. Its id makes retries safe, so this needs no idempotency key."""
        call = Call("POST", JOBS, {"if_exists": "keep", "declare_type": True, "hold": self._hold}, body=json_body(job))

        def older() -> Any:
            return self._caller.json(Call("POST", JOBS, body=json_body(_for_older(job))))

        try:
            return self._either(partial(self._caller.json, call), older)
        except PawlError as error:
            if error.code == "exists" and self._is_stored(job):
                return {"status": "kept", "job_id": job["job_id"]}
            raise

    def keep_many(self, jobs: Sequence[Mapping[str, Any]], declare_type: bool = True) -> list[Any]:
        """Returns a line with a `status` or an `error` for each job."""
        # An older member refuses the parameters without reading the body, so a large request would hang. A small one finds out first.
        return self._keep_batch(jobs[:1], declare_type) + self._keep_batch(jobs[1:], declare_type)

    def _keep_batch(self, jobs: Sequence[Mapping[str, Any]], declare_type: bool) -> list[Any]:
        def current() -> list[Any]:
            query = {"if_exists": "keep", "declare_type": declare_type, "hold": self._hold}
            lines = _streams.batch(self._caller, Call("POST", f"{JOBS}/batch", query), jobs, is_import=False)
            errors = [line["error"] for line in lines if "error" in line]
            if any(error.get("code") == "upgrade_pending" and error.get("field") not in _NEW_SETTINGS for error in errors):
                raise OutcomeUnknown("upgrade_pending", "some of the jobs need every member to be upgraded")
            return lines

        lines = self._either(current, lambda: _streams.batch(self._caller, Call("POST", f"{JOBS}/batch"), map(_for_older, jobs)))
        return [
            {"status": "kept", "job_id": job["job_id"]} if line.get("error", {}).get("code") == "exists" and self._is_stored(job) else line
            for job, line in zip(jobs, lines)
        ]

    def replace(
        self, body: bytes, at_latest: str | None, key: str | None = None, declare_type: bool = True, restart: bool = False,
        mode: str = "replace", keep_signals: bool = False,
    ) -> Any:
        """With the mode "keep_unfinished", only a finished job is replaced."""
        query = {"if_exists": mode, "at_latest": at_latest, "declare_type": declare_type or None, "hold": self._hold}
        query.update(restart=restart or None, keep_signals=keep_signals or None)
        try:
            return self._caller.json(Call("POST", JOBS, query, body=body, key=key_or_new(key)))
        except PawlError as error:
            if error.code == "invalid" and (error.field == "if_exists" or _needs_upgrade(error)):
                call = "set" if mode == "replace" else "unique"
                raise type(error)("upgrade_pending", f"{call} needs a newer version of Pawl on every member", error.status) from None
            raise

    def cancel(self, job_id: str, key: str | None = None, running: bool = False, final: bool = False) -> bool:
        """Returns False if there is no such job, or it has finished."""
        stop: dict[str, Any] = {"running": "cancel"} if running else {}
        call = Call("DELETE", f"{JOBS}/{segment(job_id)}", {"finished": "leave", "hold": self._hold, **stop}, key=key_or_new(key))
        jobs = self._client.jobs
        try:
            if final:
                return bool(jobs.cancel(job_id, finished="leave", final=True, **stop))
            return self._either(
                lambda: bool(self._caller.json(call)),
                lambda: jobs.get(job_id)["status"] not in FINISHED and bool(jobs.cancel(job_id, idempotency_key=call.key, **stop)),
            )
        except PawlError as error:
            if error.code != "not_found":
                raise
            return False

    def would_cancel(self, job_id: str, running: bool = False, final: bool = False) -> bool:
        """What `cancel` would return. It only reads."""
        try:
            job = self._client.jobs.get(job_id, actions=True)
        except PawlError as error:
            if error.code != "not_found":
                raise
            return False
        actions = job.get("actions", [])
        is_stopped = running and job["status"] == "cancelled" and "cancel_run" in actions
        return "cancel" in actions or is_stopped or (final and "put_aside" in actions)

    def jobs_on_hold(self, limit: int) -> list[str] | None:
        """Returns None if the cluster is too old for holds, or the token can't read jobs."""
        job_ids: list[str] | None = self._about_holds(Call("GET", "/api/v1/holds", {"limit": limit})).get("job_ids")
        return job_ids

    def release(self, job_id: str) -> None:
        if re.fullmatch(r"(?!\.\.?$)[\w.:-]{1,128}", job_id, re.ASCII):
            self._about_holds(Call("POST", f"{JOBS}/{segment(job_id)}/release"))

    def _about_holds(self, call: Call) -> Any:
        try:
            return self._caller.json(call)
        except PawlError as error:
            if error.code not in ("not_found", "upgrade_pending", "forbidden", "invalid"):
                raise
            return {}

    def _is_stored(self, job: Mapping[str, Any]) -> bool:
        """An older cluster says `exists` for every taken id. A newer one says it only if the id belongs to a different job."""
        try:
            stored: Mapping[str, Any] = self._client.jobs.get(job["job_id"])
        except Rejected as error:
            if error.code not in ("not_found", "forbidden"):
                raise
            # A token that can't read jobs can't check, and a derived id already contains the namespace and the type.
            return error.code == "forbidden"
        return all(stored.get(name, "default") == job[name] for name in ("job_type", "namespace") if name in job)

    def wake(self, job_id: str) -> bool:
        try:
            on_new_route("wake", partial(self._client.jobs.wake, job_id))
        except Rejected as error:
            if error.code not in ("not_found", "conflict"):
                raise
            return False
        return True

    def signal(self, job_id: str, signal: Mapping[str, Any], key: str | None = None, hold: bool | None = None) -> Any:
        call = Call("POST", f"{JOBS}/{segment(job_id)}/signal", {"hold": hold}, body=json_body(signal), key=key_or_new(key))
        return on_new_route("signal", partial(self._caller.json, call))

    def _either(self, current: Callable[[], T], older: Callable[[], T]) -> T:
        if time.monotonic() < self._older_until:
            return older()
        try:
            return current()
        except PawlError as error:
            if not _needs_upgrade(error):
                raise
            first = error
        self._older_until = time.monotonic() + FALLBACK_SECONDS
        try:
            return older()
        except Rejected as error:
            # If the first request may have been applied, the outcome stays unknown.
            raise type(first)(error.code, error.message, error.status, error.field)._because(error.reason) from None
