"""Tries a call on one server after another, and decides what to raise if none succeeds.

Every attempt of a change has the same Idempotency-Key, so the change happens at most once.
Once an attempt may have happened, the outcome stays unknown until one succeeds: a later refusal says nothing about it.
The requests of one change carry one id. Each that follows one that may have happened has a higher number, and stops it.
If a change with `retry_for` gives up, it may still have a request on its way. The next change first stops that one.
"""

from __future__ import annotations

import copy
import itertools
import json
import math
import os
import random
import socket
import ssl
import time
import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import partial
from typing import Any, TypeVar, cast
from urllib.parse import parse_qs, quote, urlencode, urlsplit

from ._connections import NETWORK_ERRORS, TICK_SECONDS, Connections, Response, Tick
from ._delays import TimedBody, reading_of, with_clock
from ._errors import OutcomeUnknown, PawlError, Rejected, failure_of, may_be_too_new, old_server_refusal
from ._hedging import TRANSIENT as TRANSIENT
from ._hedging import COPIED_MAX_BYTES, HedgedAttempt, Success, hedging_of, proves_nothing_done
from ._job import duration, instant, to_timedelta
from ._settings import FilePath, Tls, Token, find_servers
from ._silence import CHECK_PATH, Stopwatch, Watch, look
from ._values import simplify
from ._version import __version__

T = TypeVar("T")

BODY_MAX_BYTES = 1024 * 1024
RETRY_MIN_SECONDS = 0.1
RETRY_MAX_SECONDS = 2.0
# How long a call without `retry_for` waits because of Retry-After.
RETRY_AFTER_MAX_SECONDS = 15.0
COPY_NUMBER_MAX = 9999
# A call that has used up its time on one silent member gets this long to reach another.
LAST_ATTEMPT_SECONDS = 3.0

# The default of an argument for which None means "remove the setting".
UNSET: Any = object()


@dataclass(frozen=True)
class Call:
    method: str
    path: str
    query: Mapping[str, object] = field(default_factory=dict)
    headers: Mapping[str, object] = field(default_factory=dict)
    body: bytes | None = None
    key: str | None = None
    timeout: float | None = None
    #: How long the server may hold the request on purpose.
    wait: float = 0
    #: False for streams and imports, which never go to two members at once.
    may_copy: bool = True


# A change that does nothing. As a later copy of a call, it still stops the earlier ones.
_EMPTY_BATCH = Call("POST", "/api/v1/jobs/batch", {"if_exists": "keep"}, {"content-type": "application/x-ndjson"}, b"\n")


def seconds_held(wait: str | None) -> float:
    """For `Call.wait`. The server refuses what isn't a duration."""
    try:
        return to_timedelta(wait or 0, "wait").total_seconds()
    except PawlError:
        return 0


class _Copies:
    """What the requests of one call share."""

    def __init__(self, call: Call) -> None:
        self._id = None if call.method == "GET" else os.urandom(16).hex()
        self._number = 0
        self.maybe_done = False
        #: Set once the cluster is known to stop earlier copies.
        self.stops_earlier = False
        #: The answer to an earlier copy of a change, which came while a later one could still take effect.
        self.earlier: Success | None = None

    def next_header(self) -> str | None:
        self._number = min(self._number + self.maybe_done, COPY_NUMBER_MAX)
        return self._id and f"{self._id}.{self._number}"


class Caller:
    def __init__(
        self, servers: str | Sequence[str] | None, token: str | None, token_file: FilePath | None, ca_file: FilePath | None,
        timeout: float, attempts: int,
    ) -> None:
        found = find_servers(servers)
        tls = Tls(ca_file) if any(server.is_tls for server in found) else None
        self.servers = [Connections(server, tls) for server in found]
        self.attempts = max(attempts, len(found))
        self._token = Token(token, token_file)
        self._timeout = timeout
        secret = self._token
        self._watch = Watch(self.servers, lambda: _headers_of(Call("GET", ""), secret.value))
        self.turn = 0
        self._is_new_enough = False
        # No new change leaves while this has any, so it holds only calls that were under way together.
        self._abandoned: set[_Copies] = set()
        #: For this many seconds, a call keeps trying even after it has used up its attempts.
        self.retry_for: float | None = None

    def json(self, call: Call) -> Any:
        return self.run(call, read_json)

    def text(self, call: Call) -> str:
        return self.run(call, lambda response: response.read().decode())

    def pages(self, call: Call) -> Iterator[Any]:
        while True:
            items, link = self.run(call, lambda response: (read_json(response), response.headers.get("Link", "")))
            yield from items
            if 'rel="next"' not in link:
                return
            # Only the cursor is used, because the next page may come from another server.
            cursor = parse_qs(urlsplit(link[link.index("<") + 1 : link.index(">")]).query)["cursor"][0]
            call = replace(call, query={**call.query, "cursor": cursor})

    def run(self, call: Call, read: Callable[[Response], T]) -> T:
        """Returns what `read` makes of the first successful response."""
        failures: list[PawlError] = []
        # Other threads move `turn` too, and this call must still reach every server.
        turn, count = self.avoid_silent(), len(self.servers)
        copies = _Copies(call)
        started = time.monotonic()
        retry_until = started + (self.retry_for or 0)
        is_bounded = self.retry_for is not None and call.timeout is None and not call.wait
        ends_at = max(retry_until, started + self._timeout) + LAST_ATTEMPT_SECONDS if is_bounded else math.inf
        not_before = [0.0] * count
        for attempt in itertools.count():
            now = time.monotonic()
            if now >= ends_at or (attempt >= self.attempts and now >= retry_until and not self._was_cut_short(failures, started)):
                break
            turn = min(((turn + step) % count for step in range(count)), key=lambda each: max(now, not_before[each]))
            if not_before[turn] > now:
                # With `retry_for`, the last attempt comes when the time is up, even if the server asked for longer.
                wake = not_before[turn] if self.retry_for is None else min(not_before[turn], retry_until)
                if wake <= now or (self.retry_for is None and wake > started + RETRY_AFTER_MAX_SECONDS):
                    break
                time.sleep(wake - now)
            if attempt >= count:
                time.sleep(backoff(attempt - count))
            if attempt > 0 and is_bounded:
                call = replace(call, timeout=min(self._timeout, max(TICK_SECONDS, ends_at - time.monotonic())))
            try:
                if self._abandoned and call.method != "GET" and not copies.maybe_done:
                    self._stop_abandoned(turn, call.timeout)
                answer = self._hedged(turn, call, read, copies)
                # With a key, a later copy repeats the first answer. Without one, it finds the work done.
                return answer if copies.earlier is None or call.key is not None else cast(T, copies.earlier.value)
            except PawlError as failure:
                failures.append(failure)
                copies.maybe_done |= isinstance(failure, OutcomeUnknown)
                if failure.code not in TRANSIENT:
                    break
                not_before[turn] = failure._not_before
                turn = self.turn = (turn + 1) % count
        is_proven = copies.stops_earlier and call.key is not None and proves_nothing_done(call.path, failures[-1])
        if copies.maybe_done and not is_proven and self.retry_for is not None:
            self._abandoned.add(copies)
        if copies.earlier is not None:
            return cast(T, copies.earlier.value)
        raise _verdict(failures, call.key, copies.maybe_done and not is_proven)

    def _was_cut_short(self, failures: Sequence[PawlError], started: float) -> bool:
        """Whether the only attempt used up the call's time. Behind a load balancer, another may reach a member that answers."""
        return bool(self.retry_for) and len(failures) == 1 and time.monotonic() >= started + self._timeout

    def _stop_abandoned(self, turn: int, timeout: float | None) -> None:
        """A token that may not create jobs can't send the empty batch, and must still be able to go on."""
        for copies in self._abandoned.copy():
            try:
                if copies in self._abandoned:
                    self._hedged(turn, replace(_EMPTY_BATCH, timeout=timeout), lambda response: response.read(), copies)
            except PawlError as failure:
                # A token that is refused has stopped nothing, and it may be accepted again.
                if failure.code in (*TRANSIENT, "unauthorized") or failure._is_gateways:
                    refusal = Rejected(failure.code, failure.message, failure.status)
                    refusal._is_gateways, refusal._not_before = failure._is_gateways, failure._not_before
                    raise refusal from failure
            self._abandoned.discard(copies)

    def avoid_silent(self) -> int:
        """Moves on from a server that a call of this process has found silent, and returns the turn."""
        turn = self.turn = self._watch.first_heard(self.turn)
        return turn

    def once(self, turn: int, call: Call, read: Callable[[Response], T]) -> T:
        """One attempt, for a loop that builds each request anew. It fails early if the member is silent."""
        home, clock = self.servers[turn], Stopwatch()

        def tick() -> float:
            if look(self._watch, turn, home, clock, call.wait) is not None:
                raise Rejected("unavailable", f"{home.server.url} doesn't respond")
            return TICK_SECONDS

        return self.attempt(turn, call, read, tick)

    def _hedged(self, turn: int, call: Call, read: Callable[[Response], T], copies: _Copies) -> T:
        may_copy = call.may_copy and len(call.body or b"") <= COPIED_MAX_BYTES
        hedging = hedging_of(call.method, call.path) if may_copy and (self.attempts > 1 or self.retry_for) else None
        if hedging is None:
            return self.attempt(turn, call, read, None, copies.next_header())

        def prepare(to: int, is_copy: bool) -> Callable[[Tick], T]:
            if is_copy and hedging == "change":
                copies.maybe_done = copies.stops_earlier = True
            header = copies.next_header()
            return lambda tick: self.attempt(to, call, read, tick, header)

        attempt = HedgedAttempt(self._watch, self.servers, hedging, call.path, call.wait, prepare)
        maybe_done = copies.maybe_done
        outcome = attempt.run(turn)
        if all(isinstance(each, Rejected) for each in attempt.outcomes):
            copies.maybe_done = maybe_done
        if attempt.alternative is not None:
            self.turn = attempt.alternative.turn
            earlier = (each for each in attempt.outcomes if isinstance(each, Success) and each is not outcome and hedging == "change")
            copies.earlier = copies.earlier or next(earlier, None)
        if isinstance(outcome, Exception):
            raise outcome
        return cast(T, cast(Success, outcome).value)

    def attempt(self, turn: int, call: Call, read: Callable[[Response], T], tick: Tick | None = None, header: str | None = None) -> T:
        """Calls one server. `header` names this copy of a change."""
        token = self._token.value
        try:
            return self._send(self.servers[turn], call, token, read, tick, header)
        except Rejected as failure:
            if failure.code != "unauthorized":
                raise
            self._token.reload()
            if self._token.value == token:
                raise
        return self._send(self.servers[turn], call, self._token.value, read, tick, header)

    def _send(self, home: Connections, call: Call, token: str, read: Callable[[Response], T], tick: Tick | None, header: str | None) -> T:
        is_change = call.method != "GET"
        target, headers = home.server.prefix + _target_of(call), _headers_of(call, token)
        if header is not None:
            headers.setdefault("pawl-call", header)
        try:
            connection = home.take(call.timeout or self._timeout, tick)
        except NETWORK_ERRORS as error:
            self._watch.failed(home, isinstance(error, socket.timeout))
            raise Rejected("unavailable", f"can't connect to {home.server.url}: {error}{_certificate_advice(error)}") from error
        try:
            response = home.send(connection, call.method, target, call.body, headers, tick)
            self._watch.heard(home, response.headers.get("Pawl-Node"))
            if response.status < 300:
                return read(response)
            body = response.read()
        except NETWORK_ERRORS as error:
            self._watch.failed(home, isinstance(error, socket.timeout))
            kind = OutcomeUnknown if is_change else Rejected
            raise kind("unavailable", f"no complete response from {home.server.url}: {error}") from error
        if response.status == 503:
            # Behind a load balancer, the idle connections may lead to the same member, and only a new one reaches another.
            home.close()
        failure = failure_of(response.status, body, is_change, response.headers)
        if may_be_too_new(failure) and call.path != CHECK_PATH:
            raise self._refusal_if_old(home) or failure
        raise failure

    def _refusal_if_old(self, home: Connections) -> Rejected | None:
        """Ordinary responses name no version, so this asks for it. Once a server has turned out to be new enough, it asks no more."""
        if self._is_new_enough:
            return None
        try:
            me = self._send(home, Call("GET", CHECK_PATH), self._token.value, read_json, None, None)
        except PawlError:
            return None
        refusal = old_server_refusal(me.get("version"))
        self._is_new_enough = refusal is None
        return refusal

    def with_own_connections(self) -> Caller:
        twin = copy.copy(self)
        twin.servers = [Connections(each.server, each.tls, each.address) for each in self.servers]
        return twin

    def hang_up(self) -> None:
        """Makes the call that another thread is waiting in fail. Only for a caller that one thread uses."""
        for server in self.servers:
            server.hang_up()

    def close(self) -> None:
        for server in self.servers:
            server.close()


def _verdict(failures: list[PawlError], key: str | None, maybe_done: bool) -> PawlError:
    """A final refusal says most, then a node's own reason, then a broken connection."""
    best = max(reversed(failures), key=lambda each: (each.code not in TRANSIENT, each.code != "unavailable", each.status is not None))
    if not maybe_done:
        return best
    unknown = OutcomeUnknown(best.code, best.message, best.status, best.field)._because(best.reason)
    unknown.idempotency_key, unknown._is_gateways = key, best._is_gateways
    unknown.__cause__ = best.__cause__
    return unknown


def backoff(failures: int) -> float:
    """Doubles each time and varies by half, so that clients that failed together don't come back together."""
    return min(RETRY_MAX_SECONDS, RETRY_MIN_SECONDS * 2.0 ** min(failures, 16)) * random.uniform(0.5, 1)


def read_json(response: Response) -> Any:
    try:
        return json.loads(response.read())
    except ValueError:
        raise ConnectionError("the response isn't JSON") from None


def to_json(value: object) -> bytes:
    return _ENCODER.encode(value).encode("utf-8", "backslashreplace")


def json_body(value: object) -> bytes:
    """Refuses a large body here, because a node would close the connection while it arrives, and the outcome would be unknown."""
    body = to_json(value)
    if len(body) > BODY_MAX_BYTES:
        raise Rejected("too_large", f"the request has {len(body)} bytes, and the limit is {BODY_MAX_BYTES}")
    reading = reading_of(value)
    return body if reading is None else with_clock(body, [reading])


def fields_body(always: Mapping[str, object], optional: Mapping[str, object]) -> bytes:
    given = {**always, **{name: value for name, value in optional.items() if value is not None}}
    return json_body({name: value for name, value in given.items() if value is not UNSET})


def key_or_new(key: str | None) -> str:
    return uuid.uuid4().hex if key is None else key


def segment(text: str) -> str:
    # An empty segment or dots would lead to another route.
    if text in ("", ".", ".."):
        raise Rejected("invalid", f"{text!r} isn't a valid name or id")
    return quote(str(text) if isinstance(text, uuid.UUID) else text, safe="")


def _simplify(value: object) -> Any:
    if isinstance(value, datetime):
        return instant(value)
    if isinstance(value, timedelta):
        return duration(value)
    return simplify(value)


_ENCODER = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=False, default=_simplify)


def _query_text(value: object) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    return str(_simplify(value) if isinstance(value, (datetime, timedelta)) else value)


def _certificate_advice(error: BaseException) -> str:
    if not isinstance(error, ssl.SSLCertVerificationError):
        return ""
    if "has expired" in str(error):
        return "; renew it (see docs/certificates.md), or correct this machine's clock"
    if "not yet valid" in str(error):
        return "; set this machine's clock, which is probably behind"
    return "; check the address, and ca_file or PAWL_CA_FILE"


def _target_of(call: Call) -> str:
    query = urlencode({name: _query_text(value) for name, value in call.query.items() if value is not None}, quote_via=quote)
    return f"{call.path}{'&' if '?' in call.path else '?'}{query}" if query else call.path


def _headers_of(call: Call, token: str) -> dict[str, str]:
    headers: dict[str, object] = {
        "authorization": f"Bearer {token}",
        "user-agent": f"pawl-python/{__version__}",
        "accept": "application/json, */*",
        "content-type": None if call.body is None else "application/json",
        "idempotency-key": call.key,
        "pawl-clock": call.body.clock if isinstance(call.body, TimedBody) else None,
        **{name.lower(): value for name, value in call.headers.items()},
    }
    return {name: str(value) for name, value in headers.items() if value is not None}
