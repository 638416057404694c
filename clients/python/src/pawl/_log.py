"""The package's loggers. Their records quote users' text, which must neither steer a terminal nor pass for a line of the log."""

from __future__ import annotations

import logging
import re
from collections.abc import Iterator
from contextlib import suppress
from traceback import TracebackException
from typing import Any

# Control characters, line separators, marks that reverse the text, and surrogates, which no log file can encode.
_CONTROL = re.compile("[\x00-\x1f\x7f-\x9f\u200e\u200f\u2028-\u202e\u2066-\u2069\ud800-\udfff]")
_CARET = 0x40


def plain_text(text: str) -> str:
    """Returns one line, with ^[ for escape, as the rest of Pawl shows it."""
    return _CONTROL.sub(_shown, text)


def _shown(match: re.Match[str]) -> str:
    if match[0] in "\t\n\r":
        return " "
    return f"^{chr(code + _CARET)}" if (code := ord(match[0])) < 0x20 else f"\\u{code:04x}"


def plain_traceback(error: BaseException) -> str:
    """Python's own traceback, except that an exception's text is indented from its second line on."""
    whole = TracebackException(type(error), error, error.__traceback__)
    pending = [whole]
    for each in pending:
        pending += filter(None, (each.__cause__, each.__context__, *(getattr(each, "exceptions", None) or ())))
        _indent_text(each)
    return "\n".join(map(plain_text, "".join(whole.format()).rstrip("\n").split("\n")))


def _indent_text(exception: TracebackException) -> None:
    text = "".join(exception.format_exception_only()).rstrip("\n").replace("\n", "\n    ")

    def format_exception_only(**_: Any) -> Iterator[str]:
        yield f"{text}\n"

    setattr(exception, "format_exception_only", format_exception_only)


def keep_plain(record: logging.LogRecord) -> bool:
    """A filter for a logger. It leaves the message's template and `exc_info` to error trackers."""
    # An argument that can't be described is the handler's to report. An error here would reach the code that logs.
    with suppress(Exception):
        if record.exc_info and record.exc_info[1] is not None:
            record.exc_text = plain_traceback(record.exc_info[1])
        if isinstance(record.args, tuple):
            record.args = tuple(plain_text(text) if _CONTROL.search(text := str(each)) else each for each in record.args)
    return True


log = logging.getLogger("pawl")
outbox_log = logging.getLogger("pawl.outbox")
# A logger's filter doesn't see the records of its children.
log.addFilter(keep_plain)
outbox_log.addFilter(keep_plain)
