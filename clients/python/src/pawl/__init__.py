"""Client and worker for the Pawl job scheduler. The manual is docs/python.md in Pawl's repository."""

from . import types
from ._attempt import Attempt, Cancelled, GiveUp, Retry
from ._client import Client
from ._errors import OutcomeUnknown, PawlError, Rejected
from ._job import job
from ._worker import Worker

__version__ = "0.3.0"
__all__ = ["Attempt", "Cancelled", "Client", "GiveUp", "OutcomeUnknown", "PawlError", "Rejected", "Retry", "Worker", "job", "types"]
