"""The outbox rows that must wait while others go on: a proxy refuses them, or their job's cancelled attempt hasn't ended.

Rows that have to follow one wait with it. After a few seconds, all are tried again in their order.
"""

from __future__ import annotations

import logging
import math
import time
from collections.abc import Mapping
from typing import Any

from ._errors import PawlError, Rejected

DEFER_SECONDS = 3.0
WARN_SECONDS = 30.0
JOBS_MAX = 400


class DeferredRows:
    def __init__(self, log: logging.Logger) -> None:
        self.job_ids: set[str] = set()
        #: Why the first of them waits.
        self.reason: PawlError | None = None
        self._log = log
        self._keys: set[str] = set()
        self._since = self._warned_at = -math.inf

    def add(self, row_id: int, job: Mapping[str, Any], failure: PawlError) -> None:
        self._include(job)
        self._since = time.monotonic()
        self.reason = self.reason or Rejected(failure.code, f"row {row_id} waits: {failure.message}")._because(failure.reason)
        if self._since - self._warned_at >= WARN_SECONDS:
            self._warned_at = self._since
            self._log.warning("outbox %s", self.reason)

    def holds_back(self, job: Mapping[str, Any]) -> bool:
        """Defers the row if it has to follow a deferred one."""
        must_follow = self.reason is not None and ("depends_on" in job or not self._keys.isdisjoint(_order_keys(job)))
        if must_follow:
            self._include(job)
        return must_follow

    def release_if_due(self) -> None:
        if len(self.job_ids) >= JOBS_MAX or time.monotonic() - self._since >= DEFER_SECONDS:
            self.job_ids, self._keys, self.reason = set(), set(), None

    def _include(self, job: Mapping[str, Any]) -> None:
        self.job_ids.add(job["job_id"])
        self._keys.update(_order_keys(job))


def _order_keys(job: Mapping[str, Any]) -> list[str]:
    """A signal's row has its job in `start`."""
    jobs = [each for each in (job, job.get("start")) if isinstance(each, Mapping)]
    return [str(each["concurrency_key"]) for each in jobs if each.get("concurrency_key") and each.get("max_concurrent") in (None, 1)]
