"""Decides what a handler or a hook is called with: the payload and the attempt, only the payload, or nothing."""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Mapping
from types import SimpleNamespace
from typing import Any, TypeVar, get_args, get_origin, get_type_hints

from ._attempt import Attempt
from ._values import _UNIONS, _unwrap, signature_of

_ATTEMPT_NAMES = re.compile(r"_*$|.*(attempt|ctx|context)")


def hints_of(function: Callable[..., Any], written: Mapping[str, object]) -> dict[str, Any]:
    """Resolves some of a function's annotations. Raises NameError if one names what isn't defined."""
    holder: Any = SimpleNamespace(__annotations__={name: each for name, each in written.items() if each is not inspect.Parameter.empty})
    inner = inspect.unwrap(getattr(function, "func", function))
    return get_type_hints(holder, getattr(inner, "__globals__", None) or getattr(inner.__call__, "__globals__", {}))


def parameters_of(function: Callable[..., Any], what: str) -> list[inspect.Parameter]:
    if not callable(function):
        raise TypeError(f"{what} must be a function; got {function!r}")
    signature = signature_of(function, with_types=True)
    parameters = [each for each in signature.parameters.values() if each.kind in (each.POSITIONAL_ONLY, each.POSITIONAL_OR_KEYWORD)][:2]
    if len(parameters) == 2 and not _wants_attempt(function, parameters[1], what):
        del parameters[1]
    try:
        signature.bind(*parameters)
    except TypeError:
        raise TypeError(f"{what} must take (payload, attempt), (payload) or nothing; pass several values in one payload") from None
    return parameters


def _wants_attempt(function: Callable[..., Any], second: inspect.Parameter, what: str) -> bool:
    is_required, is_named = second.default is second.empty, _ATTEMPT_NAMES.match(second.name) is not None
    try:
        kind = hints_of(function, {"second": second.annotation}).get("second", Any)
    except (NameError, AttributeError, TypeError):
        # It is imported only for type checkers, defined later, or written for a newer Python.
        if re.search(r"Attempt\b", str(second.annotation)):
            return True
        return is_required or (is_named and second.default is None)
    kinds = [_unwrap(each) for each in (get_args(kind) if get_origin(kind) in _UNIONS else [kind])]
    if any(isinstance(each, type) and get_origin(each) is None and Attempt in each.__mro__ for each in kinds):
        return True
    if not any(each in (Any, object) or isinstance(each, TypeVar) or getattr(each, "_is_protocol", False) for each in kinds):
        return False
    if second.default is None and not is_named:
        raise TypeError(f"{what} has a second parameter, {second.name}, that may not be for the attempt; annotate it with its type")
    return is_required or second.default is None
