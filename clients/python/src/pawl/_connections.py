"""Keeps connections open between calls. Threads share them; a forked process opens its own."""

from __future__ import annotations

import http.client
import os
import selectors
import socket
import time
from collections import deque
from collections.abc import Iterator
from contextlib import suppress

from ._errors import Rejected
from ._settings import Server, Tls

CONNECT_SECONDS = 5.0
# Nodes close a connection after 72 idle seconds, and many proxies after 60.
IDLE_SECONDS = 50.0
IDLE_CONNECTIONS_MAX = 16
RESPONSE_MAX_BYTES = 64 * 1024 * 1024
PIECE_BYTES = 64 * 1024

NETWORK_ERRORS = (OSError, http.client.HTTPException)


class Connections:
    """The idle connections to one server. It needs no lock, which a fork could leave locked: a deque's operations are atomic."""

    def __init__(self, server: Server, tls: Tls | None) -> None:
        self.server = server
        self.tls = tls
        self._idle: deque[tuple[http.client.HTTPConnection, int, float]] = deque()
        self._taken_last: socket.socket | None = None

    def take(self, timeout: float) -> http.client.HTTPConnection:
        """Returns an open connection. If this fails, nothing was sent."""
        while (idle := self._pop()) is not None:
            connection, pid, since = idle
            if pid == os.getpid() and time.monotonic() - since < IDLE_SECONDS and not _was_closed(connection):
                break
            connection.close()
        else:
            connection = self._connect(min(timeout, CONNECT_SECONDS))
        connection.sock.settimeout(timeout)
        self._taken_last = connection.sock
        return connection

    def send(
        self, connection: http.client.HTTPConnection, method: str, target: str, body: bytes | None, headers: dict[str, str]
    ) -> Response:
        """From here on, the response owns the connection."""
        try:
            connection.request(method, target, body, headers)
            return Response(connection.getresponse(), connection, self)
        except BaseException:
            connection.close()
            raise

    def give_back(self, connection: http.client.HTTPConnection) -> None:
        if connection.sock is None or len(self._idle) >= IDLE_CONNECTIONS_MAX:
            connection.close()
        else:
            self._idle.append((connection, os.getpid(), time.monotonic()))

    def hang_up(self) -> None:
        if self._taken_last is not None:
            # Below TLS, whose state belongs to the thread that reads. It fails if the socket is closed already.
            with suppress(OSError):
                socket.socket.shutdown(self._taken_last, socket.SHUT_RDWR)

    def close(self) -> None:
        while (idle := self._pop()) is not None:
            idle[0].close()

    def _pop(self) -> tuple[http.client.HTTPConnection, int, float] | None:
        try:
            return self._idle.pop()
        except IndexError:
            return None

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
