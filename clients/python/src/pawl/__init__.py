"""Client and worker for the Pawl job scheduler. The manual is docs/python.md in Pawl's repository."""

from . import types
from ._attempt import Attempt, Cancelled, GiveUp, Retry
from ._calls import WorkOutcome
from ._client import Client
from ._definition import JobDefinition, define_job, define_workflow
from ._details import CurrentStep, DeadLetterDetails, HookDetails, JobDetails
from ._erasures import ErasedJobs, ErasureIncomplete
from ._errors import JobFailed, OutcomeUnknown, PawlError, Rejected
from ._groups import GroupHandle, GroupMember, GroupSnapshot, JobItem
from ._job import job
from ._job_set import JobSet, JobSetChange, JobSetCounts, JobSetEntry, JobSetRefusal, ReleasedSummaries
from ._library import EnqueuedJobs, JobGroup, JobOutbox, Pawl, connect
from ._queues import QueueHandle, QueuePause, QueueSnapshot
from ._results import JobHandle, JobSnapshot
from ._schedules import Schedule, ScheduleChanges
from ._step_errors import StepError
from ._stop_work import stop_work, stop_work_async
from ._version import __version__ as __version__
from ._worker import Worker
from ._workflow import ReceivedSignal

__all__ = [
    "Attempt", "Cancelled", "Client", "EnqueuedJobs", "GiveUp", "JobDefinition", "JobFailed", "JobGroup", "JobHandle", "JobOutbox",
    "JobSnapshot", "OutcomeUnknown", "Pawl", "PawlError", "Rejected", "Retry", "StepError", "Worker", "connect", "define_job", "job",
    "define_workflow", "ReceivedSignal", "types", "GroupHandle", "GroupMember", "GroupSnapshot", "Schedule", "ScheduleChanges",
    "JobSet", "JobSetChange", "JobSetCounts", "JobSetEntry", "JobSetRefusal", "QueueHandle", "QueuePause", "QueueSnapshot",
    "ReleasedSummaries", "CurrentStep", "DeadLetterDetails", "HookDetails", "JobDetails",
    "ErasedJobs", "ErasureIncomplete", "WorkOutcome", "stop_work", "stop_work_async", "JobItem",
]
