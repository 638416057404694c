"""Implements `Pawl.erase`."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from ._client import Client
from ._errors import PawlError

_GAPS_SHOWN_MAX = 3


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
    jobs = ErasedJobs(list(erased), refused, left, list(warnings))
    gaps = [*refused.values(), *(f"{job_id} keeps its data, {_why_left(reason)}" for job_id, reason in left.items()), *warnings]
    if gaps and not dry_run:
        more = f" (and {len(gaps) - _GAPS_SHOWN_MAX} more)" if len(gaps) > _GAPS_SHOWN_MAX else ""
        raise ErasureIncomplete(f"the erasure is incomplete: {'. '.join(gaps[:_GAPS_SHOWN_MAX])}{more}", jobs)
    return jobs


def _why_left(reason: str) -> str:
    if reason == "reused":
        return "because its id was used again and may be somebody else's now; check it, and erase it by id"
    return f"because this {reason} may serve other people too; to erase it, pass thorough=True"
