"""Implements `Pawl.erase`."""

from __future__ import annotations

import logging
from dataclasses import dataclass, field
from typing import Any

from ._client import Client

_log = logging.getLogger("pawl")
_LEFT = "relatives or jobs past their keep still have their data; see `left` in the result, or pass thorough=True"


@dataclass(frozen=True)
class ErasedJobs:
    """`erased` has the ids of the jobs and their hooks. `refused` says, by id, why a job with the label wasn't erased."""

    erased: list[str]
    refused: dict[str, str]
    #: The jobs that `thorough` would take, each with its reason.
    left: dict[str, str] = field(default_factory=dict)
    #: Why the erasure may be incomplete.
    warnings: list[str] = field(default_factory=list)


def erase(client: Client, thorough: bool, dry_run: bool, **selection: Any) -> ErasedJobs:
    erased: dict[str, None] = {}
    refused: dict[str, str] = {}
    left: dict[str, str] = {}
    warnings: dict[str, None] = {}
    while True:
        page = client.erasures.start(**selection, thorough=bool(thorough), dry_run=bool(dry_run))
        erased.update(dict.fromkeys(page["erased"]))
        for job_id in page["erased"]:
            refused.pop(job_id, None)
        refused.update({each["job_id"]: each["message"] for each in page["refused"]})
        left.update({each["job_id"]: each["reason"] for each in page.get("left", [])})
        warnings.update(dict.fromkeys(page.get("warnings", [])))
        if page["cursor"] is None:
            break
        selection["cursor"] = page["cursor"]
    left = {job_id: reason for job_id, reason in left.items() if job_id not in erased}
    if not dry_run:
        for gap in ([_LEFT] if left else []) + list(warnings):
            _log.warning("erase(): %s", gap)
    return ErasedJobs(list(erased), refused, left, list(warnings))
