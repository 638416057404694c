"""Warns of queues that are probably meant to be one, and names the settings that a definition has chosen."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ._job import to_timedelta
from ._log import log

QUEUE_NAMES_MAX = 1000


class SettingWarnings:
    def __init__(self) -> None:
        self._warned: set[str] = set()
        # The first name that was used, by the part after its colon.
        self._queues: dict[str, str] = {}
        # The queue in which each recent concurrency key was last used.
        self._key_queues: dict[str, str] = {}

    def note_queue(self, name: object) -> None:
        if not isinstance(name, str):
            return
        shared = name.rpartition(":")[2]
        earlier = self._queues.setdefault(shared, name) if len(self._queues) < QUEUE_NAMES_MAX else self._queues.get(shared, name)
        if (earlier == shared) != (name == shared):
            both = f'"{shared}" and "{earlier if name == shared else name}"'
            self._once(f'{both} are different queues, each with its own jobs, limits and pause; write ":{shared}" for both')

    def note_ordering_key(self, settings: Mapping[str, Any], namespace: str | None) -> None:
        key, queue = settings.get("concurrency_key"), settings.get("queue")
        if not isinstance(key, str) or settings.get("max_concurrent", 1) != 1:
            return
        # ":mail" and "shop:mail" are one queue.
        name = queue[max(0, queue.find(":")) :] if isinstance(queue, str) and queue != (namespace or "default") else ""
        earlier = self._key_queues.get(key, name)
        if len(self._key_queues) >= QUEUE_NAMES_MAX:
            self._key_queues.clear()
        self._key_queues[key] = name
        if earlier != name:
            both = " and ".join(f'"{each}"' if each else "the namespace's own queue" for each in (earlier, name))
            advice = "if their order matters, give them one queue"
            self._once(f"jobs with one concurrency key are in {both}, so they can start in any order; {advice}", "key order")

    def _once(self, message: str, topic: str | None = None) -> None:
        if (topic or message) not in self._warned:
            self._warned.add(topic or message)
            log.warning("%s", message)


def chosen_settings(fields: Mapping[str, Any], namespace: str | None = None) -> list[str]:
    """The fields of a definition that aren't at their defaults, as the cluster names them for a job."""
    retry = fields.get("retry", {})
    is_chosen = {
        "delivery": fields.get("delivery") == "at_most_once",
        "retry": retry.get("max_attempts", 3) != 3 or to_timedelta(retry.get("initial_delay", 1), "delay").total_seconds() != 1,
        "timeout": to_timedelta(fields.get("timeout", 3600), "timeout").total_seconds() != 3600,
        "queue": fields.get("queue") not in (None, "default", namespace),
        "priority": fields.get("priority", "medium") != "medium",
        "placement": fields.get("placement", {}).get("tags"),
        **{name: fields.get(name) for name in ("heartbeat_timeout", "concurrency_key", "max_concurrent", "rate", "keep", "expires")},
    }
    return [name for name, value in is_chosen.items() if value]
