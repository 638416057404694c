"""What a workflow's handler has called in one attempt, compared with the step log: what was stopped, never read, or no longer asked for."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from ._step_errors import step_error
from ._steps import NAMED_MAX

Label = tuple[str, str]
WORK = ("step", "call")


@dataclass(frozen=True)
class WorkOutcome:
    """How a step, child or wait has ended. `value` is plain JSON. Whatever didn't complete may still have done part of its work."""

    status: Literal["completed", "failed", "cancelled", "unknown"]
    value: Any = None
    error: str | None = None


class Calls:
    def __init__(self, stored: Mapping[Label, dict[str, Any]], waits: Mapping[Label, dict[str, Any]]) -> None:
        #: For each call, the position after the newest outcome that the handler had by then.
        self.after: dict[Label, int] = {}
        self.returned: set[Label] = set()
        self.stopped: dict[Label, dict[str, Any]] = {}
        self._stored = stored
        self._waits = waits
        self._changed_topics: str | None = None
        for (kind, _), outcome in stored.items():
            self.stop(json.loads(outcome["value"] or "[]") if kind == "sleep" else ())
        for wait in waits.values():
            self.stop(wait.get("stops", ()))

    def stop(self, calls: Iterable[dict[str, Any]]) -> None:
        self.stopped.update({(call["kind"], call["name"]): call for call in calls})

    def stop_open(self, own: Label, in_flight: Iterable[str]) -> list[dict[str, Any]]:
        """A step is known to have had no effect only during a backoff. If the stop is already stored, the open waits are later ones."""
        is_replayed = own in self._stored or own in self._waits
        labels = {*self.after, *(() if is_replayed else self._waits)} - {own, *self.returned, *self.stopped}
        calm = {name for (kind, name), wait in self._waits.items() if kind == "step" and not wait.get("unknown")} - {*in_flight}
        calls = [{"kind": kind, "name": name, "unknown": is_replayed or (kind == "step" and name not in calm)} for kind, name in sorted(labels)]
        self.stop(calls)
        return calls

    def outcomes(self) -> dict[str, WorkOutcome]:
        """By name. A step or child hides a wait of the same name."""
        found = {}
        for kind, name in sorted(self.after, key=lambda label: label[0] in WORK):
            if (stored := self._stored.get((kind, name))) is None:
                found[name] = WorkOutcome("unknown" if self.stopped.get((kind, name), {}).get("unknown") else "cancelled")
            elif kind != "sleep" or not stored["value"]:
                found[name] = _outcome_of(stored)
        return found

    def left_behind(self) -> Iterator[str]:
        for label in sorted(self.after.keys() - self.returned):
            if label[0] == "signal" and self._stored.get(label, {}).get("value"):
                yield f"{text_of(label)} arrived, but was never read"
            elif label[0] == "step" and label not in self.stopped and label not in self._stored:
                yield f"the handler returned before {text_of(label)} succeeded"

    def unasked_work(self) -> set[Label]:
        return {label for label in [*self._stored, *self._waits] if label[0] in WORK and label not in self.after}

    def compare_topics(self, label: Label, asked: list[str]) -> None:
        if set(topics := self._waits.get(label, {}).get("topics", asked)) != set(asked):
            self._changed_topics = f"{text_of(label)} still listens on {' or '.join(topics)}, although the code now asks for {' or '.join(asked)}"

    def mismatch(self) -> str | None:
        """A handler that can only wait has made every call that earlier attempts made, unless its code has changed."""
        unasked = [label for label in [*self._stored, *self._waits] if label[0] != "sleep" and label not in self.after]
        if not unasked:
            return self._changed_topics
        return f"the code didn't ask for {listed(unasked)}, which an earlier attempt began"


def text_of(label: Label) -> str:
    return '{} "{}"'.format(*label)


def listed(labels: list[Label]) -> str:
    return ", ".join(map(text_of, labels[:NAMED_MAX])) + (f" and {len(labels) - NAMED_MAX} more" if len(labels) > NAMED_MAX else "")


def _outcome_of(stored: dict[str, Any]) -> WorkOutcome:
    kind, value = stored["kind"], json.loads(stored["value"] or "null")
    if kind == "failure":
        error = step_error(stored["name"], value)
        return WorkOutcome("unknown" if error.outcome == "unknown" else "failed", error=error.message)
    if kind == "call":
        status: Any = value["status"] if value["status"] in ("completed", "failed", "unknown") else "cancelled"
        return WorkOutcome(status, json.loads(value.get("result") or "null"), value.get("error"))
    if kind == "signal" and value is not None:
        value = {"topic": value["topic"], "value": json.loads(value["value"] or "null")}
    return WorkOutcome("completed", value)
