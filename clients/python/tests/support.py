"""A server that responds from a script, and waiting with a bound."""

import json
import socket
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace

import pawl

HANG_UP = object()


def scripted(test, *script):
    """Each step is HANG_UP, (status, body), (status, body, headers), or a function of the request that returns one. The last repeats."""
    requests = []

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def respond(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            request = SimpleNamespace(path=self.path, headers=self.headers, body=body, port=self.client_address[1])
            requests.append(request)
            step = script[min(len(requests), len(script)) - 1]
            step = step(request) if callable(step) else step
            if step is HANG_UP:
                self.close_connection = True
                return
            text = step[1] if isinstance(step[1], bytes) else json.dumps(step[1]).encode()
            headers = {"Content-Type": "application/json", "Content-Length": len(text), **(step[2] if len(step) > 2 else {})}
            self.send_response(step[0])
            for name, value in headers.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(text)

        do_GET = do_POST = do_PUT = do_DELETE = respond

        def log_message(self, *_):
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.handle_error = lambda *_: None
    threading.Thread(target=server.serve_forever, args=(0.005,), daemon=True).start()
    test.addCleanup(server.server_close)
    test.addCleanup(server.shutdown)
    return SimpleNamespace(url=f"http://127.0.0.1:{server.server_port}", requests=requests)


def closed_port(test):
    """A port that is ours, where nothing listens."""
    holder = socket.socket()
    holder.bind(("127.0.0.1", 0))
    test.addCleanup(holder.close)
    return f"http://127.0.0.1:{holder.getsockname()[1]}"


def until(look, seconds=60):
    deadline, failure = time.monotonic() + seconds, None
    while time.monotonic() < deadline:
        try:
            if seen := look():
                return seen
        except pawl.PawlError as error:
            failure = error
        time.sleep(0.02)
    raise AssertionError(f"not within {seconds} seconds") from failure
