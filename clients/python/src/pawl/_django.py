"""Looks after Django's database and cache connections, which Django itself does only around requests. Without Django, it does nothing."""

from __future__ import annotations

import sys
from concurrent.futures import Future
from contextlib import suppress
from typing import Any

from ._log import log


def _database() -> Any:
    """django.db, if the program has loaded and configured it."""
    settings = getattr(sys.modules.get("django.conf"), "settings", None)
    return sys.modules.get("django.db") if settings is not None and settings.configured else None


def close_old_connections() -> None:
    """Treats an attempt in this thread like a request."""
    try:
        if (database := _database()) is not None:
            database.close_old_connections()
    except Exception as error:
        log.warning("can't renew Django's database connections: %s", error)


def close_connections() -> None:
    """Before a fork, so that no two processes talk over one connection."""
    if (database := _database()) is None:
        return
    for each in database.connections.all():
        each.close()
        if hasattr(each, "close_pool"):
            each.close_pool()
    if (cache := sys.modules.get("django.core.cache")) is not None:
        cache.close_caches()


def _caches() -> Any:
    """Django keeps its cache clients in a context variable."""
    return getattr(sys.modules.get("django.core.cache"), "caches", ()) if _database() is not None else ()


def forget_caches() -> None:
    """Threads must not share a client, since that of Memcached would mix up their replies."""
    for alias in (caches := _caches()):
        with suppress(AttributeError):
            del caches[alias]


def open_caches() -> None:
    """Creates this thread's clients, or each of its attempts would connect anew. A client connects when it is first used."""
    for alias in (caches := _caches()):
        # A cache that is set up wrongly fails the handler that uses it.
        with suppress(Exception):
            caches[alias]


class SharedConnections:
    """Django runs the queries of all async handlers in one thread. Others may be using its connections, so only broken ones are closed."""

    def __init__(self) -> None:
        self._check: Future[None] | None = None

    def check(self) -> None:
        """Doesn't wait. The thread works in order, so the check comes before the handler's first query."""
        bridge = getattr(sys.modules.get("asgiref.sync"), "SyncToAsync", None)
        thread = getattr(bridge, "single_thread_executor", None)
        if thread is not None and _database() is not None and (self._check is None or self._check.done()):
            # It accepts no work once the interpreter is exiting.
            with suppress(RuntimeError):
                self._check = thread.submit(_close_broken_connections)


def _close_broken_connections() -> None:
    for each in _database().connections.all():
        if each.connection is not None and not each.in_atomic_block and not each.is_usable():
            each.close()
