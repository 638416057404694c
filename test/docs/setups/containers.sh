# A stand-in for Docker, in which every container is `echo`. It starts no real container.
set_up() {
  cat > /tmp/engine.py <<'END'
import http.server, json, socketserver, struct, threading

started = threading.Event()
words = []

class Engine(http.server.BaseHTTPRequestHandler):
    def answer(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        path = self.path.split("?")[0]
        self.send_response(404 if self.command == "GET" and path.endswith("/archive") else 200)
        self.send_header("api-version", "1.51")
        self.end_headers()
        if path.endswith("/create"): words[:] = json.loads(body)["Cmd"][1:]
        if path.endswith("/start"): started.set()
        if path.endswith(("/attach", "/wait")): started.wait()
        line = (" ".join(words) + "\n").encode()
        facts = {"ApiVersion": "1.51", "MinAPIVersion": "1.24", "Id": "1", "StatusCode": 0, "State": {"ExitCode": 0},
                 "HostConfig": {"NetworkMode": "bridge"}}
        if path.endswith("/attach"): self.wfile.write(struct.pack(">BxxxI", 1, len(line)) + line)
        else: self.wfile.write(json.dumps([] if path.endswith("/containers/json") else facts).encode())

    do_GET = do_POST = do_PUT = do_DELETE = answer
    def log_message(self, *_): pass

socketserver.ThreadingUnixStreamServer("/tmp/engine.sock", Engine).serve_forever()
END
  setsid -f python3 /tmp/engine.py > /tmp/engine.log 2>&1
  await test -S /tmp/engine.sock
  one_node --container-enabled true --container-socket /tmp/engine.sock
}
