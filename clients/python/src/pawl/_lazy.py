"""A client that reads its settings at its first call, for `connect(lazy=True)`."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ._caller import Caller
from ._client import Client
from ._routes import Routes


class LazyClient(Client):
    def __init__(self, create: Callable[[], Client]) -> None:
        Routes.__init__(self, _LazyCaller(create))


class _LazyCaller(Caller):
    def __init__(self, create: Callable[[], Client]) -> None:
        self._create = create

    def __getattr__(self, name: str) -> Any:
        """Python calls this only for an attribute that is missing. copy() looks for special methods, which need no settings."""
        if not name.startswith("__"):
            for each, value in vars(self._create()._caller).items():
                vars(self).setdefault(each, value)
        return object.__getattribute__(self, name)

    def close(self) -> None:
        if "servers" in vars(self):
            super().close()
