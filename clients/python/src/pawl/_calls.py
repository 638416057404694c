"""What a workflow's handler has called in one attempt, compared with the step log: what was stopped, never read, or no longer asked for."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from ._parking import callbacks_of, closure_of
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
        #: The calls that have returned, and those of them that only an abandoned gather() was waiting for.
        self.returned: set[Label] = set()
        self._abandoned: set[Label] = set()
        #: The tasks of the open waits for signals, and the waits that were still open when their asyncio.wait() got another outcome.
        self.listeners: dict[Label, object] = {}
        self.outrun: set[Label] = set()
        self.stopped: dict[Label, dict[str, Any]] = {}
        self._stored = stored
        self._waits = waits
        self._reported: set[Label] = set()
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

    def note_return(self, label: Label, branch: object) -> None:
        self.returned.add(label)
        self.listeners.pop(label, None)
        waiters = callbacks_of(branch)
        if not waiters:
            return
        self.outrun.discard(label)
        if all(_is_abandoned_gather(each) for each in waiters):
            self._abandoned.add(label)
        races = [each for each in waiters if closure_of(each).get("return_when") == "FIRST_COMPLETED"]
        self.outrun.update(other for other, task in self.listeners.items() if any(each in races for each in callbacks_of(task)))

    def possibly_unread(self) -> list[Label]:
        """Signals that lost a race, and reached their tasks. A handler can compare one with None without leaving a trace."""
        return sorted(label for label in self.outrun & self.returned if self._stored[label]["value"])

    def left_behind(self) -> Iterator[str]:
        read = self.returned - self._abandoned
        for label in sorted(self.after.keys() - read):
            what, outcome = text_of(label), self._stored.get(label, {})
            if label[0] == "signal" and outcome.get("value"):
                yield f"{what} arrived, but was never read"
            if label[0] not in WORK or label in self.stopped:
                continue
            if outcome and _outcome_of(outcome).status == "completed":
                for later, after in self.after.items():
                    if later[0] in WORK and self.after[label] < after <= outcome["position"]:
                        yield f"{what} succeeded after {text_of(later)} began, and was never read; call stop_work before you go on"
            elif label[0] == "step" and label not in self.returned:
                yield f"the handler returned before {what} succeeded"

    def late_successes(self) -> str | None:
        """Call it as a stop returns. A stop that an earlier attempt has got beyond was reported then."""
        ended = [label for label in self.stopped if label[0] in WORK and label in self._stored and label not in self._reported]
        late = [label for label in ended if _outcome_of(self._stored[label]).status == "completed"]
        self._reported.update(late)
        if not late or {*self._stored, *self._waits} - {*self.after, *self.stopped}:
            return None
        return f"{_listed(late)} succeeded during stop_work. A stopped call never returns, so undo it by the outcomes that stop_work returns"

    def children_beside_hook(self) -> str | None:
        children = [label for label in self._waits if label[0] == "call"]
        advice = "wait for every branch, or set stop_on_failure"
        return f"on_failure starts although {_listed(children)} may still be running; {advice}" if children else None

    def compare_topics(self, label: Label, asked: list[str]) -> None:
        if set(topics := self._waits.get(label, {}).get("topics", asked)) != set(asked):
            self._changed_topics = f"{text_of(label)} still listens on {' or '.join(topics)}, although the code now asks for {' or '.join(asked)}"

    def mismatch(self) -> str | None:
        """A handler that can only wait has made every call that earlier attempts made, unless its code has changed."""
        unasked = [label for label in [*self._stored, *self._waits] if label[0] != "sleep" and label not in self.after]
        if not unasked:
            return self._changed_topics
        return f"the code didn't ask for {_listed(unasked)}, which an earlier attempt began"


def text_of(label: Label) -> str:
    return '{} "{}"'.format(*label)


def _listed(labels: list[Label]) -> str:
    return ", ".join(map(text_of, labels[:NAMED_MAX])) + (f" and {len(labels) - NAMED_MAX} more" if len(labels) > NAMED_MAX else "")


def _is_abandoned_gather(callback: object) -> bool:
    outer = closure_of(callback).get("outer")
    return outer is not None and hasattr(outer, "_children") and bool(outer.done())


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
