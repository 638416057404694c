"""Warns of settings that have no effect where they are used. Programs that have them run, so they can't be refused."""

from __future__ import annotations

from collections.abc import Mapping

from ._runner import log

QUEUE_NAMES_MAX = 1000
_REASONS = {
    "schedule": {"keep": "doesn't cover a schedule's runs, whose results and output stay for history.retention_days"},
    "list": {"unique": "doesn't apply to enqueue_many(), where a key stays taken after the jobs have finished; use a new key for each list"},
    "summary": {
        "unique": "doesn't apply to a summary; to run it again, call summarize()",
        "misfire": "doesn't apply to a summary, which has no time to miss",
    },
    "child": {"unique": "doesn't apply to call(), which always creates a child"},
}


class SettingWarnings:
    def __init__(self) -> None:
        self._warned: set[str] = set()
        # The first name that was used, by the part after its colon.
        self._queues: dict[str, str] = {}

    def unused(self, job_type: str, role: str, settings: Mapping[str, object]) -> None:
        for name, reason in _REASONS[role].items():
            if settings.get(name):
                self._once(f"the setting `{name}` of {job_type} {reason}")

    def note_queue(self, name: object) -> None:
        if not isinstance(name, str):
            return
        shared = name.rpartition(":")[2]
        earlier = self._queues.setdefault(shared, name) if len(self._queues) < QUEUE_NAMES_MAX else self._queues.get(shared, name)
        if (earlier == shared) != (name == shared):
            both = f'"{shared}" and "{earlier if name == shared else name}"'
            self._once(f'{both} are different queues, each with its own jobs, limits and pause; write ":{shared}" for both')

    def _once(self, message: str) -> None:
        if message not in self._warned:
            self._warned.add(message)
            log.warning("%s", message)


#: For a workflow's calls, which belong to no connection.
process_warnings = SettingWarnings()
