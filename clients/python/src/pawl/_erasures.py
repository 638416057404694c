"""Implements `Pawl.erase`, and an outbox's."""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from ._client import Client
from ._errors import PawlError, invalid

#: How the `job_id` of an erasure's outbox row begins. No job's id has a slash.
ERASURE_ROW = "erase/"
_GAPS_SHOWN_MAX = 3
_REPEATS_MAX = 3
_POLL_SECONDS = 1.0
_PAUSE_SECONDS = 0.1


@dataclass(frozen=True)
class ErasedJobs:
    """`erased` has the ids of the jobs, their descendants and their hooks. Only a dry run returns anything else."""

    erased: list[str]
    #: Why each of these jobs can't be erased now.
    refused: dict[str, str]
    #: The jobs that may be other people's too, each with its reason. `thorough` takes all but those whose id was "reused".
    left: dict[str, str] = field(default_factory=dict)
    #: Why more data may stay.
    warnings: list[str] = field(default_factory=list)


class ErasureIncomplete(PawlError):
    """`erase()` raises this if some data stays. It has erased all that it could, and is safe to repeat. See `ErasedJobs` for the lists."""

    def __init__(self, message: str, jobs: ErasedJobs) -> None:
        super().__init__("conflict", message)
        # Pickling passes these to the constructor.
        self.args = (message, jobs)
        self.erased = jobs.erased
        self.refused = jobs.refused
        self.left = jobs.left
        self.warnings = jobs.warnings


class Erasure:
    """`request` is the body for the API."""

    def __init__(self, client: Client, request: dict[str, Any]) -> None:
        self._client = client
        self._request = request
        self._erased: dict[str, None] = {}
        self.jobs = ErasedJobs([], {})
        #: A job whose attempt or hook had yet to end in the last pass.
        self.running: str | None = None

    def run(self, await_job: Callable[[str], bool] = lambda _: False) -> Erasure:
        """With `cancel`, it goes on until a pass finds nothing, because an attempt can add a job behind the pass that sees it end."""
        repeats = 0
        while True:
            before = len(self._erased)
            self._pass()
            if not self._request.get("cancel") or self._request.get("dry_run"):
                return self
            if self.running is None:
                repeats += 1
            if not (await_job(self.running) if self.running else len(self._erased) > before and repeats <= _REPEATS_MAX):
                return self

    def _pass(self) -> None:
        refused: dict[str, Any] = {}
        left: dict[str, str] = {}
        warnings: dict[str, None] = {}
        request = self._request
        while True:
            page = self._client.erasures.start(**request)
            self._erased.update(dict.fromkeys(page["erased"]))
            for job_id in page["erased"]:
                refused.pop(job_id, None)
            refused.update({each["job_id"]: each for each in page["refused"]})
            left.update({each["job_id"]: each["reason"] for each in page.get("left", [])})
            warnings.update(dict.fromkeys(page.get("warnings", [])))
            if page["cursor"] is None:
                break
            request = {**request, "cursor": page["cursor"]}
        left = {job_id: reason for job_id, reason in left.items() if job_id not in self._erased}
        self.jobs = ErasedJobs(list(self._erased), {job_id: each["message"] for job_id, each in refused.items()}, left, list(warnings))
        self.running = next((job_id for job_id, each in refused.items() if each.get("reason") == "still_running"), None)

    def checked(self) -> ErasedJobs:
        """Raises if any data stays, except in a dry run."""
        jobs = self.jobs
        staying = (f"{job_id} keeps its data, {_why_left(reason)}" for job_id, reason in jobs.left.items())
        gaps = [*jobs.refused.values(), *staying, *jobs.warnings]
        if gaps and not self._request.get("dry_run"):
            more = f" (and {len(gaps) - _GAPS_SHOWN_MAX} more)" if len(gaps) > _GAPS_SHOWN_MAX else ""
            raise ErasureIncomplete(f"the erasure is incomplete: {'. '.join(gaps[:_GAPS_SHOWN_MAX])}{more}", jobs)
        return jobs


def job_waiter(wait: Callable[..., object], pause: Callable[[float], None], seconds: float) -> Callable[[str], bool]:
    """Waits as `result()` does, which also runs what is due in a test. It adds up its waits, because a test's clock stands still."""

    def await_job(job_id: str) -> bool:
        nonlocal seconds
        if seconds <= 0:
            return False
        try:
            wait(job_id, None, min(seconds, _POLL_SECONDS), None)
        except TimeoutError:
            seconds -= _POLL_SECONDS
            return True
        except PawlError as error:
            if error.code not in ("forbidden", "not_found", "gone"):
                raise
        pause(_PAUSE_SECONDS)
        seconds -= _PAUSE_SECONDS
        return True

    return await_job


def erasure_row_id(label: str) -> str:
    """It follows from the label, so that a worker finds the erasures of a job through the table's index."""
    return ERASURE_ROW + hashlib.sha256(label.encode(errors="replace")).hexdigest()


def checked_label(label: object) -> str:
    if not isinstance(label, str) or "=" not in label:
        raise invalid("label", 'must be a name and a value, like "user=42"')
    return label


def _why_left(reason: str) -> str:
    if reason == "reused":
        return "because its id was used again and may be somebody else's now; check it, and erase it by id"
    return f"because this {reason} may serve other people too; to erase it, pass thorough=True"
