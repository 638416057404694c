"""Pawl as a backend of `django.tasks`, for Django 6 and later. The manual is docs/django.md in Pawl's repository."""

from ._backend import Backend, jobs
from ._tasks import current_attempt, task

__all__ = ["Backend", "current_attempt", "jobs", "task"]
