"""Keeps connections open between calls. Threads share them; a forked process opens its own."""

from __future__ import annotations

import http.client
import io
import os
import selectors
import socket
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from concurrent.futures import Future, wait
from contextlib import suppress
from typing import Any, NamedTuple, TypeVar

from ._errors import Rejected
from ._moments import Moment
from ._settings import Server, Tls

T = TypeVar("T")

CONNECT_SECONDS = 5.0
TICK_SECONDS = 0.25
# Nodes close a connection after 72 idle seconds, and many proxies after 60. A router may forget one sooner, without a word.
IDLE_SECONDS = 30.0
IDLE_CONNECTIONS_MAX = 16
RESPONSE_MAX_BYTES = 64 * 1024 * 1024
PIECE_BYTES = 64 * 1024

NETWORK_ERRORS = (OSError, http.client.HTTPException)

#: Called now and then while a request waits. It returns the seconds until the next call, or raises to end the request.
Tick = Callable[[], float]
_Idle = tuple[http.client.HTTPConnection, int, Moment]


class Alternative(NamedTuple):
    """A server that has just answered. It is the silent member's own if that is a load balancer."""

    turn: int
    takes_copies: bool


class Address:
    """What a client and its workers know about one server. The times are monotonic."""

    def __init__(self) -> None:
        #: When each member last answered here.
        self.members: dict[str, float] = {}
        #: A connection that has been idle since before this time may lead to a silent member.
        self.renewed_at = 0.0
        #: The connections that have answered a check.
        self.checked: deque[_Idle] = deque()
        self.next_check_at = 0.0
        self.closed_at = 0.0
        #: When a member here was last found silent, and where to go instead.
        self.verdict: tuple[float, Alternative] | None = None


def in_thread(work: Callable[[], T]) -> Future[T]:
    """Unlike an executor's thread, this one never delays the program's exit."""
    future: Future[T] = Future()

    def run() -> None:
        try:
            future.set_result(work())
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=run, name="pawl-call", daemon=True).start()
    return future


class Connections:
    """The idle connections to one server. It needs no lock, which a fork could leave locked: a deque's operations are atomic."""

    def __init__(self, server: Server, tls: Tls | None, address: Address | None = None) -> None:
        self.server = server
        self.tls = tls
        self.address = address or Address()
        self._idle: deque[_Idle] = deque()
        self._sources = [self._idle, self.address.checked]
        # A check can outlast its call, and must leave nothing open if the client has been closed since.
        self._check_began = float("inf")
        self._taken_last: socket.socket | None = None

    def for_check(self) -> Connections:
        """Has at most one kept connection, and gives it back to those that have answered a check."""
        own = Connections(self.server, self.tls, self.address)
        own._idle, own._sources, own._check_began = self.address.checked, [deque()], time.monotonic()
        with suppress(IndexError):
            own._sources[0].append(self.address.checked.pop())
        return own

    def take(self, timeout: float, tick: Tick | None = None) -> http.client.HTTPConnection:
        """Returns an open connection. If this fails, nothing was sent."""
        while (idle := self._pop()) is not None:
            connection, pid, since = idle
            is_recent = since.monotonic >= self.address.renewed_at and since.age() < IDLE_SECONDS
            if pid == os.getpid() and is_recent and not _was_closed(connection):
                break
            connection.close()
        else:
            seconds = min(timeout, CONNECT_SECONDS)
            connection = self._connect(seconds) if tick is None else self._connect_ticking(seconds, tick)
        connection.sock.settimeout(timeout)
        self._taken_last = connection.sock
        return connection

    def send(
        self, connection: http.client.HTTPConnection, method: str, target: str, body: bytes | None, headers: dict[str, str],
        tick: Tick | None = None,
    ) -> Response:
        """From here on, the response owns the connection."""
        try:
            connection.request(method, target, body, headers)
            if tick is not None:
                reader: Any = _TickingReader(connection.sock, tick)
                vars(connection)["response_class"] = lambda *_, **options: http.client.HTTPResponse(reader, **options)
            return Response(connection.getresponse(), connection, self)
        except BaseException:
            connection.close()
            raise
        finally:
            vars(connection).pop("response_class", None)

    def give_back(self, connection: http.client.HTTPConnection) -> None:
        if connection.sock is None or len(self._idle) >= IDLE_CONNECTIONS_MAX or self._check_began <= self.address.closed_at:
            connection.close()
        else:
            self._idle.append((connection, os.getpid(), Moment()))

    def hang_up(self) -> None:
        if self._taken_last is not None:
            # Below TLS, whose state belongs to the thread that reads. It fails if the socket is closed already.
            with suppress(OSError):
                socket.socket.shutdown(self._taken_last, socket.SHUT_RDWR)

    def close(self) -> None:
        self.address.closed_at = time.monotonic()
        while (idle := self._pop()) is not None:
            idle[0].close()

    def _pop(self) -> _Idle | None:
        for source in self._sources:
            try:
                return source.pop()
            except IndexError:
                continue
        return None

    def _connect_ticking(self, timeout: float, tick: Tick) -> http.client.HTTPConnection:
        try:
            connecting = in_thread(lambda: self._connect(timeout))
        except RuntimeError:
            # No thread can start while Python shuts down.
            return self._connect(timeout)
        try:
            seconds = TICK_SECONDS
            while not wait([connecting], seconds).done:
                seconds = tick()
        except BaseException:
            connecting.add_done_callback(_close_late)
            raise
        return connecting.result()

    def _connect(self, timeout: float) -> http.client.HTTPConnection:
        host, port = self.server.host, self.server.port
        connection = (
            http.client.HTTPSConnection(host, port, timeout=timeout, context=self.tls.context())
            if self.server.is_tls and self.tls is not None
            else http.client.HTTPConnection(host, port, timeout=timeout)
        )
        try:
            connection.connect()
        except BaseException:
            connection.close()
            raise
        return connection


def _close_late(connecting: Future[http.client.HTTPConnection]) -> None:
    if connecting.exception() is None:
        connecting.result().close()


class _TickingReader(io.RawIOBase):
    """Stands in for the socket of a response, and calls `tick` while no bytes arrive. A socket's own file is useless after a timeout."""

    def __init__(self, sock: socket.socket, tick: Tick) -> None:
        self._sock = sock
        self._tick = tick
        self._timeout = sock.gettimeout() or 0.0
        # This keeps the socket open for the body, even if the response closes the connection.
        self._file = sock.makefile("rb", 0)
        sock.settimeout(min(self._timeout, TICK_SECONDS))

    def makefile(self, _: str) -> io.BufferedReader:
        return io.BufferedReader(self)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        deadline = time.monotonic() + self._timeout
        while True:
            try:
                return self._sock.recv_into(buffer)
            except socket.timeout as error:
                # The kernel's own timeout has a number, and ends the connection.
                if error.errno is not None or (left := deadline - time.monotonic()) <= 0:
                    raise
            self._sock.settimeout(min(left, self._tick()))

    def close(self) -> None:
        self._file.close()
        super().close()


def _was_closed(connection: http.client.HTTPConnection) -> bool:
    """An idle connection becomes readable only when the other side closes it."""
    # select() can't take descriptors above 1023, and Windows has nothing else.
    with getattr(selectors, "PollSelector", selectors.SelectSelector)() as selector:
        selector.register(connection.sock, selectors.EVENT_READ)
        return bool(selector.select(0))


class Response:
    """A response whose body hasn't been read yet. Reading it raises one of NETWORK_ERRORS if it breaks off."""

    def __init__(self, raw: http.client.HTTPResponse, connection: http.client.HTTPConnection, home: Connections) -> None:
        self.status = raw.status
        self.headers = raw.headers
        self._raw = raw
        self._connection = connection
        self._home = home

    def read(self) -> bytes:
        body = bytearray()
        for piece in self.pieces():
            body += piece
            if len(body) > RESPONSE_MAX_BYTES:
                raise Rejected("too_large", f"the response is larger than {RESPONSE_MAX_BYTES} bytes")
        return bytes(body)

    def pieces(self) -> Iterator[bytes]:
        try:
            while piece := self._raw.read1(PIECE_BYTES):
                yield piece
            if self._raw.length:
                raise http.client.IncompleteRead(b"", self._raw.length)
        except BaseException:
            self._connection.close()
            raise
        finally:
            self._raw.close()
        self._home.give_back(self._connection)
