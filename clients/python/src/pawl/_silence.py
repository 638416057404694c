"""Tells a silent member from a slow call. It works like the TypeScript client's silence.ts, and has the same limits.

When a response is overdue, its address gets a few cheap requests. Each response names its member, so behind a load balancer the check
passes only if every member that was seen there answers. A member counts as silent only if another one does answer.
"""

from __future__ import annotations

import itertools
import time
from collections.abc import Callable, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, wait
from contextlib import suppress
from functools import partial

from ._connections import TICK_SECONDS, Alternative, Connections, in_thread

CHECK_PATH = "/api/v1/auth/me"
OVERDUE_SECONDS = 1.0
CHECK_SECONDS = 1.0
# How many connections a check tries: at first, and once the address is known to lead to several members.
CHECKS_MIN = 3
CHECKS_MAX = 10
AVOID_SECONDS = 30.0
ADDRESSES_MAX = 256
MEMBERS_MAX = 16
COPIES_MAX = 64
COPY_EARNED_SECONDS = 0.5

# When each address was last found silent. All clients of a process share this.
_silences: dict[str, float] = {}


class Watch:
    """What the threads of one client share. Like the connections, it has no lock. At worst, two threads check the same address."""

    def __init__(self, servers: Sequence[Connections], headers: Callable[[], dict[str, str]]) -> None:
        self._servers = servers
        self._headers = headers
        self._full_at = 0.0
        # No fixed number is safe: behind a round-robin proxy, it could put every copy in step with the silent member.
        self._balanced_counts = itertools.cycle((CHECKS_MAX, CHECKS_MAX - 1))

    def heard(self, home: Connections, member: str | None) -> None:
        _silences.pop(home.server.url, None)
        members = home.address.members
        if member is not None and (member in members or len(members) < MEMBERS_MAX):
            members[member] = time.monotonic()

    def failed(self, home: Connections, is_timeout: bool) -> None:
        """A request got no response. The idle connections may all lead to the same member."""
        home.address.renewed_at = time.monotonic()
        if is_timeout:
            _avoid(home)

    def first_heard(self, turn: int) -> int:
        """The first turn, from this one on, whose server hasn't been silent lately."""
        if not _silences:
            return turn
        count, since = len(self._servers), time.monotonic() - AVOID_SECONDS
        turns = ((turn + step) % count for step in range(count))
        return next((each for each in turns if _silences.get(self._servers[each].server.url, since) <= since), turn)

    def may_copy(self) -> bool:
        """Takes one copy from the budget, if it has any."""
        now = time.monotonic()
        full_at = max(self._full_at, now) + COPY_EARNED_SECONDS
        if full_at - now > COPIES_MAX * COPY_EARNED_SECONDS:
            return False
        self._full_at = full_at
        return True

    def check_soon(self, turn: int) -> None:
        address, now = self._servers[turn].address, time.monotonic()
        if now < address.next_check_at:
            return
        # A check that never ends, as in a forked child, holds up the next one only for this long.
        address.next_check_at = now + 3 * CHECK_SECONDS
        in_thread(partial(self._check, turn))

    def _check(self, turn: int) -> None:
        home, began = self._servers[turn], time.monotonic()
        address = home.address
        alternative = self._find_alternative(turn, began)
        address.next_check_at = time.monotonic() + (OVERDUE_SECONDS if alternative is None else 0)
        if alternative is None:
            return
        address.members = {member: at for member, at in address.members.copy().items() if at >= began}
        address.renewed_at = max(address.renewed_at, began)
        address.verdict = (time.monotonic(), alternative)
        if alternative.turn != turn:
            _avoid(home)

    def _find_alternative(self, turn: int, began: float) -> Alternative | None:
        """Returns None if the member answers, or if no other does."""
        address = self._servers[turn].address
        own = self._ask_all([turn] * (next(self._balanced_counts) if len(address.members) > 1 else CHECKS_MIN))
        asked, has_asked_others, clock = list(own), False, Stopwatch()
        while (age := clock.read()) < 2 * CHECK_SECONDS:
            heard = [at >= began for at in address.members.copy().values()]
            is_balanced, is_done = len(heard) > 1, all(each.done() for each in own)
            if is_balanced and is_done and len(own) == CHECKS_MIN:
                own = self._ask_all([turn] * next(self._balanced_counts))
                asked += own
                continue
            answers = [each.result() for each in asked if each.done() and each.exception() is None]
            have_all_answered = all(heard) and (bool(heard) or any(each.done() and each.exception() is None for each in own))
            # At first, one answer can't tell whether the address leads to other members too.
            if have_all_answered and (is_done or (not is_balanced and age >= CHECK_SECONDS)):
                return None
            if age >= CHECK_SECONDS:
                if (alternative := next(filter(None, answers), None)) is not None:
                    return alternative
                if not has_asked_others:
                    has_asked_others = True
                    asked += self._ask_all([other for other in range(len(self._servers)) if other != turn])
            # The future that never ends makes this wait even if all others are done.
            never: Future[Alternative | None] = Future()
            wait([never, *(each for each in asked if not each.done())], TICK_SECONDS / 5, FIRST_COMPLETED)
        return None

    def _ask_all(self, turns: Sequence[int]) -> list[Future[Alternative | None]]:
        """Shares out the kept connections first, so that each request takes another."""
        homes = [self._servers[turn].for_check() for turn in turns]
        return [in_thread(partial(self._ask, turn, home)) for turn, home in zip(turns, homes)]

    def _ask(self, turn: int, home: Connections) -> Alternative | None:
        headers = {**self._headers(), "Pawl-Call": "check"}
        response = home.send(home.take(2 * CHECK_SECONDS), "GET", home.server.prefix + CHECK_PATH, None, headers)
        member = response.headers.get("Pawl-Node")
        response.read()
        self.heard(home, member)
        return Alternative(turn, response.headers.get("Pawl-Copies") == "1") if response.status == 200 and member is not None else None


class Stopwatch:
    """A long gap between two readings counts as a short one, so a process that was stopped or busy can't make a member look silent."""

    def __init__(self) -> None:
        self.started = self._read_at = time.monotonic()
        self._seconds = 0.0

    def read(self) -> float:
        now = time.monotonic()
        self._seconds += min(now - self._read_at, 2 * TICK_SECONDS)
        self._read_at = now
        return self._seconds


def look(watch: Watch, turn: int, home: Connections, clock: Stopwatch, wait_seconds: float) -> Alternative | None:
    """Called while a request waits. Returns where to go if its member may be silent."""
    age, verdict = clock.read(), home.address.verdict
    if verdict is not None and verdict[0] >= clock.started:
        # Behind a load balancer, a young request may be on its way to a healthy member.
        return verdict[1] if age >= OVERDUE_SECONDS else None
    if age >= wait_seconds + OVERDUE_SECONDS:
        # No thread can start while Python shuts down.
        with suppress(RuntimeError):
            watch.check_soon(turn)
    return None


def _avoid(home: Connections) -> None:
    if len(_silences) >= ADDRESSES_MAX:
        _silences.clear()
    _silences[home.server.url] = time.monotonic()
