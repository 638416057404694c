"""The outside ledger: a service that delivers each idempotency key's message once, limits its rate, and has outages."""

import json
import threading
from collections import deque
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


@dataclass(frozen=True)
class Request:
    at: float
    key: str
    status: int
    message: dict

    @property
    def is_accepted(self):
        return self.status == 200


class Provider(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, now, per_second):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/messages"
        self.requests = []
        #: "down" refuses everything, and "mute" accepts messages but hangs up.
        self.trouble = None
        #: It goes down once it has accepted this many more.
        self.quota = float("inf")
        self._now, self._lock, self._recent = now, threading.Lock(), deque(maxlen=per_second)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def take(self, key, message):
        """Returns the status of the response, or None to hang up."""
        with self._lock:
            at = self._now()
            is_over_limit = len(self._recent) == self._recent.maxlen and at - self._recent[0] < 1
            status = 429 if is_over_limit else 503 if self.trouble == "down" or self.quota <= 0 else 200
            self._recent.append(at)
            self.quota -= status == 200
            self.requests.append(Request(at, key, status, message))
            return None if self.trouble == "mute" else status

    def handle_error(self, *_):
        """A worker that is killed leaves half a request."""


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if status := self.server.take(self.headers["Idempotency-Key"], message):
            self.send_response(status)
            self.send_header("Retry-After", "1")
            self.end_headers()

    def log_message(self, *_):
        pass
