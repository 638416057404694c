"""Converts a step's error to the JSON that the step log stores, and back. src/handler/step-errors.ts uses the same format."""

from __future__ import annotations

import math
import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from ._caller import to_json

ERROR_MAX_BYTES = 4096
MESSAGE_MAX_CHARS = 2048
NAME_MAX_CHARS = 64
DEPTH_MAX = 4
RELATED_MAX = 20

# HTTP clients attach their request to an error.
_CREDENTIAL = re.compile("authorization|cookie|password|secret|token|api.?key", re.IGNORECASE)
_SKIPPED = object()


class StepError(Exception):
    """A step's stored failure. `name` is the class name of the original error.

    That error's JSON attributes, such as `code`, are attributes of this one, and are also in `fields`. `outcome` is
    "unknown" if a try timed out or was cancelled, so that the step may have taken effect.
    """

    _is_final = False

    def __init__(self, step: str, name: str, message: str, fields: dict[str, Any] | None = None) -> None:
        super().__init__(step, name, message)
        self.step = step
        self.name = name
        self.message = message
        self.fields = fields or {}
        self.outcome = self.fields.get("outcome")

    def __str__(self) -> str:
        return self.message

    def __getattr__(self, name: str) -> Any:
        try:
            return vars(self)["fields"][name]
        except KeyError:
            raise AttributeError(f"the stored error has no field {name!r}") from None


def error_text(error: BaseException, tries: int | None = None, is_unknown: bool = False) -> str:
    """Keeps the error's name, message, causes and as many of their JSON attributes as fit, smallest first."""

    def fits() -> bool:
        return len(to_json(top)) <= ERROR_MAX_BYTES

    chain = [error]
    while len(chain) < DEPTH_MAX and (cause := chain[-1].__cause__) is not None:
        chain.append(cause)
    stored = [_outline(each) for each in chain]
    top = stored[0] = stored[0] if tries is None else {"tries": tries, **stored[0]}
    if getattr(error, "_is_final", False) is True:
        top["final"] = True
    if is_unknown:
        top["fields"] = {"outcome": "unknown"}
    while not fits():
        top["message"] = top["message"][: len(top["message"]) // 2]
    for outer, inner in zip(stored, stored[1:]):
        outer["cause"] = inner
        if not fits():
            del outer["cause"]
    fields = [(owner, name, value) for owner, each in zip(stored, chain) for name, value in _fields_of(each)]
    for owner, name, value in sorted(fields, key=lambda field: len(to_json(field[2]))):
        before = owner.get("fields", {})
        owner["fields"] = {name: value, **before}
        if not fits():
            owner["fields"] = before
            if not before:
                del owner["fields"]
            break
    return to_json(top).decode()


def step_error(step: str, stored: dict[str, Any]) -> StepError:
    error = StepError(step, stored["name"], stored["message"], stored.get("fields"))
    error._is_final = stored.get("final") is True
    if "cause" in stored:
        error.__cause__ = step_error(step, stored["cause"])
    return error


def related_errors(error: BaseException) -> list[BaseException]:
    """The error, and those that it wraps or groups."""
    found = [error]
    for each in found:
        grouped = getattr(each, "exceptions", None)
        inner = [each.__cause__, *(grouped if isinstance(grouped, tuple) else ())]
        found.extend([one for one in inner if isinstance(one, BaseException)][: RELATED_MAX - len(found)])
    return found


def _outline(error: BaseException) -> dict[str, Any]:
    message = ""
    with suppress(Exception):
        message = str(error)[:MESSAGE_MAX_CHARS]
    return {"name": type(error).__name__[:NAME_MAX_CHARS], "message": message}


def _fields_of(error: BaseException) -> Iterator[tuple[str, Any]]:
    """The common ones are often attributes or properties of the class."""
    for name in dict.fromkeys([*vars(error), "code", "status", "status_code", "errno"]):
        with suppress(Exception):
            is_kept = not name.startswith("_") and name not in ("name", "message", "step") and not _CREDENTIAL.search(name)
            if is_kept and (value := _plain_copy(getattr(error, name), 0)) is not _SKIPPED:
                if value is not None or name in vars(error):
                    yield name, value


def _plain_copy(value: object, depth: int) -> object:
    if value is None or isinstance(value, (str, int)) or (isinstance(value, float) and math.isfinite(value)):
        return value
    if depth < DEPTH_MAX and isinstance(value, (list, tuple)):
        return [None if (copy := _plain_copy(each, depth + 1)) is _SKIPPED else copy for each in value[:ERROR_MAX_BYTES]]
    if depth < DEPTH_MAX and isinstance(value, dict):
        copies = {str(name): _plain_copy(each, depth + 1) for name, each in value.items() if not _CREDENTIAL.search(str(name))}
        return {name: each for name, each in copies.items() if each is not _SKIPPED}
    return _SKIPPED
