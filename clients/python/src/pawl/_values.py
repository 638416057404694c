"""Writes Python's usual values as plain JSON that any language can read, and reads them back by their type annotations."""

from __future__ import annotations

import dataclasses
import inspect
import json
import re
import sys
import types
from collections import abc
from collections.abc import Callable, Mapping
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum, EnumMeta
from functools import lru_cache
from typing import Annotated, Any, Literal, TypeVar, Union, get_args, get_origin, get_type_hints
from uuid import UUID

_UNIONS = (Union, getattr(types, "UnionType", Union))
_COLLECTIONS: dict[object, type] = {
    list: list, tuple: tuple, set: set, frozenset: frozenset,
    abc.Sequence: list, abc.MutableSequence: list, abc.Collection: list, abc.Iterable: list, abc.Set: set,
}
_MAPPINGS = (dict, abc.Mapping, abc.MutableMapping)
# What Pydantic writes for a secret.
_MASK = "**********"


class Mismatch(ValueError):
    """A value doesn't fit its annotation. `field` is its path, like payload.items.0.price."""

    def __init__(self, field: str, problem: str) -> None:
        super().__init__(f"{field}: {problem}")
        self.field = field


class Omitted:
    """Stands for a result that can't be stored. The work is done, so the run completes without it."""

    def __init__(self, why: Exception) -> None:
        self.why = why


def signature_of(function: Callable[..., Any], *, with_types: bool = False) -> inspect.Signature:
    """From Python 3.14, inspect.signature() evaluates annotations, and raises if they name something that isn't defined yet."""
    if sys.version_info >= (3, 14):
        from annotationlib import Format

        return inspect.signature(function, annotation_format=Format.FORWARDREF if with_types else Format.STRING)
    return inspect.signature(function)


def simplify(value: Any, path: str = "value") -> Any:
    """Converts a value that the json module can't write, one level deep."""
    if isinstance(value, (UUID, Decimal)):
        return str(value)
    if isinstance(value, datetime):
        # Where nothing is lost, this matches JavaScript's toISOString().
        return value.isoformat(timespec="microseconds" if value.microsecond % 1000 else "milliseconds").replace("+00:00", "Z")
    if isinstance(value, (date, time)):
        return value.isoformat()
    if isinstance(value, timedelta):
        return f"PT{Decimal(value // timedelta.resolution).scaleb(-6).normalize():f}S"
    if isinstance(value, Enum):
        return value.value
    if dataclasses.is_dataclass(type(value)):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, Omitted):
        raise value.why
    if hasattr(type(value), "model_dump"):
        dumped = value.model_dump(mode="json", by_alias=True, round_trip=True)
        if _MASK in repr(dumped):
            _refuse_masked(value.model_dump(by_alias=True, round_trip=True), dumped, path)
        return dumped
    raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable")


def _refuse_masked(own: Any, dumped: Any, path: str) -> None:
    if dumped == _MASK and hasattr(own, "get_secret_value"):
        raise Mismatch(path, "a secret would arrive as asterisks; pass its id, or give it a serializer to store it in the clear")
    if isinstance(dumped, dict) and isinstance(own, Mapping):
        for each, (key, written) in zip(own.values(), dumped.items()):
            _refuse_masked(each, written, f"{path}.{key}")
    elif isinstance(dumped, list) and isinstance(own, abc.Collection):
        for at, (each, written) in enumerate(zip(own, dumped)):
            _refuse_masked(each, written, f"{path}.{at}")


def encode(value: object, path: str) -> Any:
    """Returns a copy that consists only of JSON's own types."""
    if isinstance(value, float) and value - value != 0:
        raise Mismatch(path, f"JSON can't hold {value}")
    if value is None or (isinstance(value, (str, int, float)) and not isinstance(value, Enum)):
        return value
    if isinstance(value, Mapping):
        written = {_key_text(encode(key, path)): encode(each, f"{path}.{key}") for key, each in value.items()}
        if len(written) < len(value):
            raise Mismatch(path, "JSON turns two of its keys into the same text, like 1 and '1'")
        return written
    if isinstance(value, (list, tuple, set, frozenset)):
        items = [encode(each, f"{path}.{at}") for at, each in enumerate(value)]
        # A set's order differs between processes, and equal payloads must have equal JSON.
        return sorted(items, key=json.dumps) if isinstance(value, (set, frozenset)) else items
    try:
        simple = simplify(value, path)
    except TypeError:
        raise Mismatch(path, f"JSON can't hold a value of type {type(value).__name__}") from None
    return encode(simple, path)


def _key_text(key: object) -> str:
    return key if isinstance(key, str) else json.dumps(key)


def decode(kind: Any, value: Any, path: str) -> Any:
    """Builds a `kind` from JSON. Raises Mismatch if the value doesn't fit, and TypeError if no value could."""
    kind = _unwrap(kind)
    origin, arguments = get_origin(kind) or kind, get_args(kind)
    if kind is Any or kind is object or isinstance(kind, TypeVar):
        return value
    if origin in _UNIONS:
        return _union(arguments, value, path)
    if origin is Literal:
        return _choice(arguments, value, path)
    if kind in _SCALARS:
        return _scalar(kind, value, path)
    if origin in _COLLECTIONS:
        return _collection(origin, arguments, value, path)
    if origin in _MAPPINGS:
        keys, values = arguments or (Any, Any)
        return {_key(keys, key, path): decode(values, each, f"{path}.{key}") for key, each in _expect(dict, value, path).items()}
    try:
        return _instance(origin, arguments, value, path)
    except Mismatch:
        raise
    except ValueError as error:
        # The class has checks of its own, such as __post_init__.
        raise Mismatch(path, str(error)) from error


def _unwrap(kind: Any) -> Any:
    """Looks through annotations that only name or mark another type."""
    if get_origin(kind) is Annotated or _marker(kind) in ("Required", "NotRequired", "ReadOnly", "Final"):
        return _unwrap(get_args(kind)[0])
    if type(alias := get_origin(kind) or kind).__name__ == "TypeAliasType":
        return _unwrap(_fill(alias.__value__, dict(zip(alias.__type_params__, get_args(kind)))))
    if hasattr(kind, "__supertype__"):
        return _unwrap(kind.__supertype__)
    return type(None) if kind is None else kind


def _marker(kind: Any) -> object:
    # Markers are compared by name, because older Pythons get them from typing_extensions.
    return getattr(get_origin(kind), "_name", None)


def _unexpected(wanted: str, value: object, path: str) -> Mismatch:
    return Mismatch(path, f"expected {wanted}, got {json.dumps(value)[:60]}")


def _expect(kind: type, value: Any, path: str) -> Any:
    if not isinstance(value, kind):
        raise _unexpected("an object" if kind is dict else "a list", value, path)
    return value


def _iso(text: str) -> str:
    """Before 3.11, fromisoformat() reads neither a Z nor fractions of every length."""
    return re.sub(r"\.\d+", lambda fraction: fraction[0].ljust(7, "0")[:7], text.replace("Z", "+00:00"))


def _timedelta(text: str) -> timedelta:
    found = re.fullmatch(r"P(?=.*\d)(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(-?[\d.]+)S)?)?", text)
    if found is None:
        raise ValueError(text)
    days, hours, minutes, seconds = found.groups("0")
    return timedelta(days=int(days), hours=int(hours), minutes=int(minutes), microseconds=round(Decimal(seconds).scaleb(6)))


# For each type, the JSON types that can hold it and the function that reads it.
_SCALARS: dict[type, tuple[tuple[type, ...], Callable[[Any], object]]] = {
    type(None): ((type(None),), lambda _: None),
    bool: ((bool,), bool),
    int: ((int,), int),
    float: ((int, float), float),
    str: ((str,), str),
    UUID: ((str,), UUID),
    Decimal: ((str, int, float), lambda value: Decimal(str(value))),
    date: ((str,), date.fromisoformat),
    time: ((str,), lambda text: time.fromisoformat(_iso(text))),
    datetime: ((str,), lambda text: datetime.fromisoformat(_iso(text))),
    timedelta: ((str,), _timedelta),
}


def _scalar(kind: type, value: object, path: str) -> object:
    holders, read = _SCALARS[kind]
    try:
        if isinstance(value, holders) and isinstance(value, bool) == (kind is bool):
            return read(value)
    except (ValueError, ArithmeticError):
        pass
    raise _unexpected("None" if kind is type(None) else kind.__name__, value, path)


def _choice(choices: tuple[object, ...], value: object, path: str) -> object:
    for choice in choices:
        if encode(choice, path) == value and isinstance(choice, bool) == isinstance(value, bool):
            return choice
    raise _unexpected(f"one of {json.dumps(encode(choices, path))}", value, path)


def _union(members: tuple[Any, ...], value: object, path: str) -> object:
    """Prefers the first member that loses nothing, because a dataclass also fits an object with more fields."""
    fitting, mismatches = [], []
    for member in members:
        try:
            fitting.append(decode(member, value, path))
        except Mismatch as mismatch:
            mismatches.append(mismatch)
    if not fitting:
        raise max(mismatches, key=lambda each: each.field.count("."))
    return next((each for each in fitting if len(fitting) == 1 or encode(each, path) == value), fitting[0])


def _collection(origin: Any, kinds: tuple[Any, ...], value: object, path: str) -> Any:
    items = _expect(list, value, path)
    if origin is not tuple or not kinds or kinds[-1] is ...:
        kinds = (kinds[:1] or (Any,)) * len(items)
    if len(kinds) != len(items):
        raise _unexpected(f"{len(kinds)} items", value, path)
    return _COLLECTIONS[origin](decode(kinds[at], each, f"{path}.{at}") for at, each in enumerate(items))


def _key(kind: Any, text: str, path: str) -> object:
    """JSON's keys are text, so a number or a tuple was written as its JSON."""
    try:
        return decode(kind, text, f"{path}.{text}")
    except Mismatch as mismatch:
        try:
            return decode(kind, json.loads(text), path)
        except ValueError:
            raise mismatch from None


def _instance(kind: Any, arguments: tuple[Any, ...], value: object, path: str) -> object:
    if hasattr(kind, "model_validate_json"):
        return kind.model_validate_json(json.dumps(value))
    if isinstance(kind, EnumMeta):
        return kind(value)
    if hasattr(kind, "_fields"):
        return kind(*_collection(tuple, tuple(_hints(kind, arguments).get(name, Any) for name in kind._fields), value, path))
    if hasattr(kind, "__required_keys__"):
        hints = _hints(kind, arguments)
        # With postponed annotations, __required_keys__ misses the markers.
        required = [
            name for name, hint in hints.items()
            if _marker(hint) == "Required" or (name in kind.__required_keys__ and _marker(hint) != "NotRequired")
        ]
        return _fields(hints, required, value, path)
    if hasattr(kind, "__dataclass_fields__"):
        return _dataclass(kind, _hints(kind, arguments), value, path)
    raise TypeError(f"{path}: can't read {kind!r} from JSON; use a dataclass, a TypedDict or Any")


def _dataclass(kind: Any, hints: dict[str, Any], value: object, path: str) -> object:
    """Ignores unknown fields, so that an application can add one before its workers know it."""
    fields = dataclasses.fields(kind)
    required = [each.name for each in fields if each.init and each.default is each.default_factory is dataclasses.MISSING]
    values = _fields(hints, required, value, path)
    built = kind(**{each.name: values[each.name] for each in fields if each.init and each.name in values})
    for each in fields:
        if not each.init and each.name in values:
            object.__setattr__(built, each.name, values[each.name])
    return built


def _fields(hints: dict[str, Any], required: list[str], value: object, path: str) -> dict[str, Any]:
    given = _expect(dict, value, path)
    for name in required:
        if name not in given:
            raise Mismatch(f"{path}.{name}", "is required")
    return {name: decode(hints.get(name, Any), each, f"{path}.{name}") for name, each in given.items()}


@lru_cache(maxsize=1024)
def _hints(kind: Any, arguments: tuple[Any, ...]) -> dict[str, Any]:
    """The annotations of a class's fields, with the arguments of a generic class filled in."""
    bound = dict(zip(getattr(kind, "__parameters__", ()), arguments))
    return {name: _fill(hint, bound) for name, hint in get_type_hints(kind, include_extras=True).items()}


def _fill(hint: Any, bound: dict[Any, Any]) -> Any:
    """Replaces the type variables in an annotation."""
    if isinstance(hint, TypeVar):
        return bound.get(hint, Any)
    variables = getattr(hint, "__parameters__", ()) if get_origin(hint) else ()
    return hint[tuple(_fill(each, bound) for each in variables)] if variables else hint
