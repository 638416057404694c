"""Gives each attempt its own copy of the context variables with which its worker began, so that nothing passes from one job to the next."""

from __future__ import annotations

import sys
from collections.abc import Callable
from contextvars import Context, ContextVar, copy_context
from typing import Any


class StartingContext:
    """Keeps a copy of the current context, in which it calls `prepare`."""

    def __init__(self, prepare: Callable[[], object] = lambda: None) -> None:
        current = copy_context()
        self._context = _separate_copy(current, _changeable_in(current))
        self._context.run(prepare)
        self._changeable = _changeable_in(self._context)

    def copy(self) -> Context:
        return _separate_copy(self._context, self._changeable)


def _separate_copy(context: Context, changeable: list[ContextVar[Any]]) -> Context:
    copy = context.copy()
    for variable in changeable:
        copy.run(variable.set, context[variable].copy())
    return copy


def _changeable_in(context: Context) -> list[ContextVar[Any]]:
    """Two libraries change their values in place: decimal, and asgiref before 3.9, which holds Django's language and time zone."""
    decimal_context = getattr(sys.modules.get("decimal"), "Context", None)
    return [
        variable for variable, value in context.items()
        if type(value) is decimal_context or (variable.name == "asgiref.local" and type(value) is dict)
    ]
