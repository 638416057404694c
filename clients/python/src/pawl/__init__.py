"""Client and worker for the Pawl job scheduler. The manual is docs/python.md in Pawl's repository."""

from . import types
from ._client import Client
from ._errors import OutcomeUnknown, PawlError, Rejected
from ._job import job

__version__ = "0.2.0"
__all__ = ["Client", "OutcomeUnknown", "PawlError", "Rejected", "job", "types"]
