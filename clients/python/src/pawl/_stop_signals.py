"""Stops a worker on SIGTERM or SIGINT, while the processes that its handlers fork treat those signals as they would without it."""

from __future__ import annotations

import os
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

# The program's own handlers, while a worker has replaced them.
_replaced: dict[int, Any] = {}
_forking = threading.local()


@contextmanager
def stopping_on_signals(stop: Callable[[], None]) -> Iterator[None]:
    """Does nothing outside the main thread, which alone can set handlers."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    for number in signal.SIGTERM, signal.SIGINT:
        _replaced[number] = signal.signal(number, lambda *_: stop()) or signal.SIG_DFL
    try:
        yield
    finally:
        _restore_handlers()


def _restore_handlers() -> None:
    while _replaced:
        signal.signal(*_replaced.popitem())


def _hold_signals() -> None:
    """Python forgets a signal that its handler catches during a fork. One that is blocked stays pending instead."""
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, list(_replaced)) if _replaced else None


def _release_signals() -> None:
    if (mask := getattr(_forking, "mask", None)) is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _start_child() -> None:
    _restore_handlers()
    _release_signals()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_hold_signals, after_in_parent=_release_signals, after_in_child=_start_child)
