"""Checks that a dataclass or a Pydantic model comes back from its JSON as it was. Aliases and validators can change it on the way."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping
from typing import Any

from ._values import Mismatch, decode, encode

_MISSING = object()


def encode_for(kind: Any, value: object, path: str) -> Any:
    """Like `encode`, but raises Mismatch if a reader of `kind` would get something else. One that can't read it gets its own error."""
    written = encode(value, path)
    if type(written) is type(value) and written == value:
        return written
    try:
        read = decode(kind, written, path)
    except (Mismatch, TypeError):
        return written
    check_unchanged(value, read, path)
    return written


def check_unchanged(sent: Any, read: Any, path: str, is_field: bool = False) -> None:
    """Only what was a field is compared. A dict that the reader builds into a model is meant to change."""
    if (names := _field_names(read)) is not None and _field_names(sent) is not None:
        if not isinstance(sent, type(read)) and _class_name(sent) != _class_name(read):
            raise Mismatch(path, f"this {type(sent).__name__} would arrive as {type(read).__name__}; add a field that tells them apart")
        for name in names:
            check_unchanged(getattr(sent, name, _MISSING), getattr(read, name, _MISSING), f"{path}.{name}", True)
    elif isinstance(sent, Mapping) and isinstance(read, Mapping) and len(sent) == len(read):
        if is_field and not _is_same(dict.fromkeys(sent), dict.fromkeys(read)):
            raise Mismatch(path, "would arrive with other keys")
        for (key, each), other in zip(sent.items(), read.values()):
            check_unchanged(each, read.get(key, other), f"{path}.{key}", is_field)
    elif isinstance(sent, (list, tuple)) and isinstance(read, (list, tuple)) and len(sent) == len(read):
        for at, (each, other) in enumerate(zip(sent, read)):
            check_unchanged(each, other, f"{path}.{at}", is_field)
    elif (is_field or _holds_records(sent, read)) and not _is_same(sent, read):
        # The values stay out of the message, since they may be secrets.
        raise Mismatch(path, "would arrive with another value; its alias, serializer and validators must read back what they write")


def _field_names(value: object) -> list[str] | None:
    kind: Any = type(value)
    if dataclasses.is_dataclass(kind):
        return [field.name for field in dataclasses.fields(kind) if field.compare]
    return [*kind.model_fields, *(getattr(value, "model_extra") or ())] if hasattr(kind, "model_validate_json") else None


def _class_name(value: object) -> str:
    """A module can be imported twice, and a generic model names its arguments."""
    return type(value).__name__.partition("[")[0]


def _holds_records(*collections: object) -> bool:
    return all(isinstance(each, (set, frozenset, list, tuple)) and any(map(_field_names, each)) for each in collections)


def _is_same(sent: Any, read: Any) -> bool:
    """A field without a type of its own arrives as plain JSON, and one that was given a dict arrives as its declared class."""
    if sent == read or (isinstance(sent, Mapping) and _field_names(read) is not None):
        return True
    try:
        return bool(encode(sent, "") == encode(read, ""))
    except Mismatch:
        return False
