"""The requests behind enqueue, set and cancel, which the library and the outbox share."""

from __future__ import annotations

import re
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from . import _streams
from ._caller import Call, backoff, json_body, key_or_new, segment
from ._client import Client
from ._errors import PawlError, Rejected

JOBS = "/api/v1/jobs"
#: The reason of a refusal that passes once a cancelled attempt has ended.
BEING_CANCELLED = "being_cancelled"


class Changes:
    def __init__(self, client: Client, *, hold: bool = False) -> None:
        """With `hold`, each request leaves its job on hold."""
        self._hold = hold or None
        self._client = client
        self._caller = client._caller

    def keep(self, job: Mapping[str, Any], has_key: bool = True) -> Any:
        """Creates the job unless it exists. It waits for up to `retry_for` if the key's cancelled attempt hasn't ended.

        Without an idempotency key, a late copy would create the job again if it had been cancelled in between. That is harmless only for a
        job that nobody can name yet, and that may run twice anyway.
        """
        call = Call("POST", JOBS, {"if_exists": "keep", "declare_type": True, "hold": self._hold}, body=json_body(job))
        if not has_key and job.get("delivery") != "at_most_once":
            return self._caller.json(call)
        until, failures = time.monotonic() + (self._caller.retry_for or 0), 0
        while True:
            try:
                return self._caller.json(replace(call, key=key_or_new(None)))
            except Rejected as refusal:
                if refusal.reason != BEING_CANCELLED or time.monotonic() >= until:
                    raise
            time.sleep(backoff(failures))
            failures += 1

    def keep_many(self, jobs: Sequence[Mapping[str, Any]], declare_type: bool = True, mode: str = "keep") -> list[Any]:
        """Returns a line with a `status` or an `error` for each job."""
        query = {"if_exists": mode, "declare_type": declare_type, "hold": self._hold}
        return _streams.batch(self._caller, Call("POST", f"{JOBS}/batch", query), jobs, is_import=False)

    def replace(
        self, body: bytes, at_latest: str | None, key: str | None = None, declare_type: bool = True, restart: bool = False,
        mode: str = "replace", keep_signals: bool | None = None,
    ) -> Any:
        """With the mode "keep_unfinished", only a finished job is replaced."""
        query: dict[str, Any] = {"if_exists": mode, "at_latest": at_latest, "declare_type": declare_type or None, "hold": self._hold}
        query.update(restart=restart or None, keep_signals=keep_signals if restart else keep_signals or None)
        return self._caller.json(Call("POST", JOBS, query, body=body, key=key_or_new(key)))

    def cancel(self, job_id: str, key: str | None = None, running: bool = False, final: bool = False) -> bool:
        """Returns False if there is no such job, or nothing of it is left to cancel."""
        query = {"finished": "leave", "hold": self._hold, "running": "cancel" if running else None, "final": True if final else None}
        return self.delete(job_id, query, key)

    def delete(self, job_id: str, query: Mapping[str, Any] | None = None, key: str | None = None) -> bool:
        try:
            return bool(self._caller.json(Call("DELETE", f"{JOBS}/{segment(job_id)}", query or {}, key=key_or_new(key))))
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
        """Returns None if the token can't read jobs."""
        job_ids: list[str] | None = self._about_holds(Call("GET", "/api/v1/holds", {"limit": limit})).get("job_ids")
        return job_ids

    def release(self, job_id: str) -> None:
        if re.fullmatch(r"(?!\.\.?$)[\w.:-]{1,128}", job_id, re.ASCII):
            self._about_holds(Call("POST", f"{JOBS}/{segment(job_id)}/release"))

    def _about_holds(self, call: Call) -> Any:
        try:
            return self._caller.json(call)
        except PawlError as error:
            if error.code not in ("not_found", "forbidden"):
                raise
            return {}

    def wake(self, job_id: str) -> bool:
        try:
            self._client.jobs.wake(job_id)
        except Rejected as error:
            if error.code not in ("not_found", "conflict"):
                raise
            return False
        return True

    def signal(self, job_id: str, signal: Mapping[str, Any], key: str | None = None, hold: bool | None = None) -> Any:
        call = Call("POST", f"{JOBS}/{segment(job_id)}/signal", {"hold": hold}, body=json_body(signal), key=key_or_new(key))
        return self._caller.json(call)
