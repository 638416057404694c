"""The outbox rows that must wait while others go on: a proxy refuses them, or a cancelled attempt hasn't ended.

Rows that have to follow one wait with it. After a few seconds, all are tried again in their order.
"""

from __future__ import annotations

import math
import time
from collections.abc import Iterable, Mapping
from typing import Any

from ._errors import PawlError, Rejected
from ._log import outbox_log

DEFER_SECONDS = 3.0
WARN_SECONDS = 30.0
JOBS_MAX = 400


class DeferredRows:
    def __init__(self) -> None:
        self.job_ids: set[str] = set()
        #: Why the first of them waits.
        self.reason: PawlError | None = None
        self._keys: set[str] = set()
        #: The labels and job ids of the erasures that wait.
        self._erasing: set[str] = set()
        self._since = self._warned_at = -math.inf

    def add(self, row_id: int, job: Mapping[str, Any], failure: PawlError, erasing: Iterable[str] = ()) -> None:
        self._include(job)
        self._erasing.update(erasing)
        self._since = time.monotonic()
        self.reason = self.reason or Rejected(failure.code, f"row {row_id} waits: {failure.message}")._because(failure.reason)
        if self._since - self._warned_at >= WARN_SECONDS:
            self._warned_at = self._since
            outbox_log.warning("outbox %s", self.reason)

    def holds_back(self, job: Mapping[str, Any]) -> bool:
        """Defers the row if it has to follow a deferred one."""
        if self.reason is None:
            return False
        must_follow = "depends_on" in job or not self._keys.isdisjoint(order_keys(job)) or not self._erasing.isdisjoint(subjects_of(job))
        if must_follow:
            self._include(job)
        return must_follow

    def release_if_due(self) -> None:
        if len(self.job_ids) >= JOBS_MAX or time.monotonic() - self._since >= DEFER_SECONDS:
            self.job_ids, self._keys, self._erasing, self.reason = set(), set(), set(), None

    def _include(self, job: Mapping[str, Any]) -> None:
        self.job_ids.add(job["job_id"])
        self._keys.update(order_keys(job))


def subjects_of(job: Mapping[str, Any]) -> list[str]:
    """What an erasure may share with the row: its job's id, and its labels as in "user=42"."""
    labels = [each["labels"] for each in _jobs_in(job) if isinstance(each.get("labels"), Mapping)]
    return [job["job_id"], str(job.get("label", "")), *(f"{name}={value}" for each in labels for name, value in each.items())]


def order_keys(job: Mapping[str, Any]) -> list[str]:
    return [str(each["concurrency_key"]) for each in _jobs_in(job) if each.get("concurrency_key") and each.get("max_concurrent") in (None, 1)]


def _jobs_in(job: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """A signal's row has its job in `start`."""
    return [each for each in (job, job.get("start")) if isinstance(each, Mapping)]
