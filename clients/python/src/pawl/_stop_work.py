"""Lets a workflow's handler stop what it began."""

from __future__ import annotations

from collections.abc import Coroutine
from typing import Any, cast

from ._attempt import Attempt, as_coroutine_function
from ._calls import WorkOutcome
from ._steps import run_now


def stop_work(attempt: Attempt, name: str) -> dict[str, WorkOutcome]:
    """Ends the run's backoffs and waits, and cancels its unfinished descendants. Like a sleep, it needs a unique name.

    Once they and the steps in flight have ended, it returns the outcome of every call so far, by name.
    """
    return cast("dict[str, WorkOutcome]", run_now(attempt._workflow("stop_work").stop_work(name, blocks=True)))


@as_coroutine_function
def stop_work_async(attempt: Attempt, name: str) -> Coroutine[Any, Any, dict[str, WorkOutcome]]:
    """Like `stop_work`, for an async handler. The stopped calls raise CancelledError."""
    (steps := attempt._workflow("stop_work_async")).unstarted.add(f'sleep "{name}"')
    return steps.stop_work(name, blocks=False)
