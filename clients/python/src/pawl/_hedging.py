"""One attempt of a call, which goes to another member too if its own is silent.

The first request stays open, in the caller's thread. A read takes the first answer. A change waits for its newest copy, because only a
later copy stops an earlier one.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Literal, NamedTuple, Union

from ._connections import TICK_SECONDS, Alternative, Connections, Tick, in_thread
from ._errors import OutcomeUnknown, PawlError, Rejected
from ._silence import OVERDUE_SECONDS, Stopwatch, Watch, look

# Another server, or the same one a little later, may respond differently to these.
TRANSIENT = frozenset({"history_incomplete", "no_quorum", "not_leader", "unavailable", "timeout", "overloaded"})
COPIES_PER_ATTEMPT_MAX = 4
# How often a caller whose response is overdue looks for news from other threads.
NEWS_SECONDS = 0.05

_STREAMS = re.compile(r"/api/v1/(?:events|live|cluster/backup)(?:\?|$)|.*[?&]follow=")
_POSTED_READS = re.compile(r"/api/v1/(?:results|schedules/preview)(?:\?|$)")
# These routes act only through the log, where an earlier copy can be stopped.
_COPIED_CHANGES = re.compile(r"/api/v1/(?:jobs|executions/[^/]+/(?:cancel|wake)|queues|schedule-sets)(?:[/?]|$)")
_KEY_FIRST = re.compile(r"/api/v1/(?:jobs|executions)(?:[/?]|$)")
_STATE_REFUSALS = ("not_found", "conflict", "exists", "has_dependants")
#: On a slow link, a copy would halve the speed of a larger body's upload.
COPIED_MAX_BYTES = 64 * 1024

Hedging = Literal["read", "change"]


class Success(NamedTuple):
    value: Any


#: None while the request is open.
Outcome = Union[Success, Exception, None]


class _Decided(Exception):
    """Ends a request whose response is no longer needed."""


def hedging_of(method: str, path: str) -> Hedging | None:
    if method == "GET":
        return None if _STREAMS.match(path) else "read"
    return "change" if _COPIED_CHANGES.match(path) else "read" if _POSTED_READS.match(path) else None


def proves_nothing_done(path: str, refusal: PawlError) -> bool:
    """Whether this refusal comes only after the key was looked up. For a copy that stopped the earlier ones, none has then happened."""
    return isinstance(refusal, Rejected) and refusal.code in _STATE_REFUSALS and _KEY_FIRST.match(path) is not None


def decide(outcomes: Sequence[Outcome], is_change: bool, path: str) -> Outcome:
    """The outcome that ends the attempt, given those of its copies, oldest first."""
    is_over = all(each is not None for each in outcomes)
    if not is_change:
        return next(filter(_is_answer, outcomes), outcomes[-1] if is_over else None)
    newest = next((each for each in reversed(outcomes) if not _is_transient(each) or isinstance(each, OutcomeUnknown)), outcomes[-1])
    # Any other refusal may have come before the copy stopped the earlier ones, so only their own answers can make it certain.
    is_certain = _is_answer(newest) and (not isinstance(newest, PawlError) or proves_nothing_done(path, newest))
    return newest if is_over or is_certain else None


def _is_transient(outcome: Outcome) -> bool:
    return isinstance(outcome, PawlError) and outcome.code in TRANSIENT


def _is_answer(outcome: Outcome) -> bool:
    return outcome is not None and not _is_transient(outcome)


class HedgedAttempt:
    def __init__(
        self, watch: Watch, servers: Sequence[Connections], hedging: Hedging, path: str, wait: float,
        prepare: Callable[[int, bool], Callable[[Tick], Any]],
    ) -> None:
        """`prepare` gets a turn and whether the request is a copy, and returns what sends it."""
        self.outcomes: list[Outcome] = [None]
        #: Set once the first member has turned out to be silent.
        self.alternative: Alternative | None = None
        self._watch = watch
        self._servers = servers
        self._is_change = hedging == "change"
        self._path = path
        self._wait = wait
        self._prepare = prepare
        self._silent: dict[int, tuple[int, Alternative]] = {}
        self._next_copy_at = 0.0
        self._is_over = False

    def run(self, turn: int) -> Outcome:
        try:
            self._send(0, self._prepare(turn, False), partial(self._tick_first, turn, Stopwatch()))
            if len(self.outcomes) == 1:
                return self.outcomes[0]
            while (outcome := decide(list(self.outcomes), self._is_change, self._path)) is None:
                self._copy_if_needed()
                time.sleep(NEWS_SECONDS)
            return outcome
        finally:
            self._is_over = True

    def _send(self, at: int, send: Callable[[Tick], Any], tick: Tick) -> None:
        try:
            self.outcomes[at] = Success(send(tick))
        except _Decided:
            pass
        except Exception as error:
            # A signal handler's exception, such as a timeout of the application, must reach the caller at once.
            if at == 0 and not isinstance(error, PawlError):
                raise
            self.outcomes[at] = error

    def _tick_first(self, turn: int, clock: Stopwatch) -> float:
        if decide(list(self.outcomes), self._is_change, self._path) is not None:
            raise _Decided
        self._tick(0, turn, clock)
        self._copy_if_needed()
        return NEWS_SECONDS if self._silent or clock.read() >= self._wait + OVERDUE_SECONDS else TICK_SECONDS

    def _tick(self, at: int, turn: int, clock: Stopwatch) -> float:
        if self._is_over:
            raise _Decided
        if (alternative := look(self._watch, turn, self._servers[turn], clock, self._wait)) is not None:
            self._silent[at] = (turn, alternative)
            self.alternative = alternative
        return TICK_SECONDS

    def _copy_if_needed(self) -> None:
        outcomes = list(self.outcomes)
        waiting = [at for at, each in enumerate(outcomes) if each is None]
        if not waiting or any(at not in self._silent for at in waiting) or len(outcomes) > COPIES_PER_ATTEMPT_MAX:
            return
        is_refused = any(isinstance(each, PawlError) and (each.code == "overloaded" or _is_answer(each)) for each in outcomes)
        if is_refused or time.monotonic() < self._next_copy_at:
            return
        silent, alternative = self._silent[waiting[-1]]
        if (self._is_change and not alternative.takes_copies) or not self._watch.may_copy():
            return
        others = [silent] if alternative.turn == silent else [each for each in range(len(self._servers)) if each != silent]
        at, turn = len(outcomes), others[(others.index(alternative.turn) + len(outcomes) - 1) % len(others)]
        self._next_copy_at = time.monotonic() + TICK_SECONDS
        self.outcomes.append(None)
        # No thread can start while Python shuts down.
        with suppress(RuntimeError):
            in_thread(partial(self._send, at, self._prepare(turn, True), partial(self._tick, at, turn, Stopwatch())))
            return
        self.outcomes.pop()
