"""The example's processes and a Pawl node, all on a clock that libfaketime moves."""

import json
import os
import subprocess
import sys
import time
from bisect import bisect_right
from collections import Counter
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from urllib.parse import urlencode

import pawl
import psycopg
from psycopg.rows import dict_row

from provider import Provider

WORKERS = ("worker-1", "worker-2")
CONCURRENCY = 4
PATIENCE_SECONDS = 300


def until(what, look):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < deadline:
        try:
            if seen := look():
                return seen
        except pawl.PawlError as error:
            if error.code not in ("unavailable", "no_quorum", "not_found"):
                raise
        time.sleep(0.1)
    raise TimeoutError(what)


def connect():
    return psycopg.connect(dbname="agenda", autocommit=True, row_factory=dict_row)


class Deployment:
    """`setup` comes from agenda.test.ts."""

    def __init__(self, setup, rate):
        self.setup = setup
        self.kills = Counter()
        self._jumps = [(0, 0)]
        self._processes = {}
        self._log_starts = {}
        # The attempts that had started before a second began can all arrive within it.
        self.provider = Provider(self.now, rate + len(WORKERS) * CONCURRENCY)
        self.database = connect()
        self.admin = pawl.Client(setup["server"], token=setup["admin_token"])
        self.jobs = pawl.Pawl(self.admin, namespace="agenda")
        self._token_file = Path(setup["folder"], "agenda.token")

    def now(self):
        return self.faked(time.time())

    def faked(self, real):
        return real + self._jumps[bisect_right(self._jumps, (real, float("inf"))) - 1][1]

    def sql(self, query, *values):
        cursor = self.database.execute(query, values or None)
        return cursor.fetchall() if cursor.description else []

    def install(self, at, rate):
        subprocess.run([sys.executable, "manage.py", "migrate", "-v0"], cwd=self.setup["example"], check=True)
        self.sql(Path(__file__).with_name("history.sql").read_text())
        self._jump(at)
        self.start("node")
        self._token_file.write_text(self.admin.tokens.create(name="agenda", grants=self.setup["grants"])["token"])
        self.jobs.queue(":mail").set(rate=f"{rate}/1s")
        self.start("web", *WORKERS)

    def restart_at(self, at):
        self.close()
        self._jump(at)
        self.start("node", "web", *WORKERS)

    def _jump(self, at):
        self._jumps.append((time.time(), round(at - time.time())))

    def start(self, *names):
        for name in names:
            with open(Path(self.setup["folder"], f"{name}.log"), "a") as log:
                self._log_starts[name] = log.tell()
                command, env = self._command(name)
                env = {**os.environ, "LD_PRELOAD": self.setup["faketime"], "FAKETIME": f"{self._jumps[-1][1]:+}", **env}
                command = ["setpriv", "--pdeathsig", "KILL", *command]
                self._processes[name] = subprocess.Popen(command, cwd=self.setup["example"], env=env, stdout=log, stderr=log)
        if "node" in names:
            until("the node is up", lambda: self.check_alive() or self.admin.cluster.status()["leader_id"])
        if "web" in names:
            until("the web server is up", lambda: self.check_alive() or self.request("GET", "/")[0])

    def _command(self, name):
        if name == "node":
            return self.setup["node"], {"FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        env = {"PAWL_SERVER": self.setup["server"], "PAWL_TOKEN_FILE": str(self._token_file), "PROVIDER_URL": self.provider.url}
        if name == "web":
            return [sys.executable, "manage.py", "runserver", "--noreload", f"127.0.0.1:{self.setup['web_port']}"], env
        return [sys.executable, "manage.py", "pawl_worker", f"--concurrency={CONCURRENCY}"], {**env, "PAWL_WORKER_NAME": name}

    def check_alive(self):
        for name, process in self._processes.items():
            assert process.poll() is None, f"{name} has ended:\n{Path(self.setup['folder'], f'{name}.log').read_text()[-3000:]}"

    def kill(self, name):
        process = self._processes.pop(name)
        process.kill()
        process.wait()
        self.kills[name.partition("-")[0]] += 1

    def stop(self, *names):
        for name in names:
            # A worker that is still starting doesn't handle the signal yet.
            until(f"{name} has connected", lambda: self.check_alive() or "connected to" in self._log_since_start(name))
            process = self._processes.pop(name)
            process.terminate()
            code = process.wait(PATIENCE_SECONDS)
            assert code == 0, f"{name} exited with {code}:\n{self._log_since_start(name)[-3000:]}"

    def _log_since_start(self, name):
        return Path(self.setup["folder"], f"{name}.log").read_bytes()[self._log_starts[name] :].decode()

    def close(self):
        for name in [*self._processes]:
            self.kill(name)

    def request(self, method, path, **form):
        """Returns the status and the JSON. The status is None if the web server didn't answer."""
        connection = HTTPConnection("127.0.0.1", self.setup["web_port"], timeout=PATIENCE_SECONDS)
        try:
            body = urlencode({name: value for name, value in form.items() if value is not None})
            connection.request(method, path, body, {"Content-Type": "application/x-www-form-urlencoded"})
            response = connection.getresponse()
            return response.status, json.load(response) if response.status in (200, 400) else None
        except (ConnectionError, HTTPException, json.JSONDecodeError):
            return None, None
        finally:
            connection.close()

    def call(self, method, path, **form):
        status, body = self.request(method, path, **form)
        assert status == 200, (method, path, form, status, body)
        return body

    def is_sent(self):
        return not self.sql("SELECT id FROM pawl_outbox WHERE error IS NULL LIMIT 1")

    def settle(self):
        """Waits until nothing that is due is left to do, and returns a time up to which that holds."""

        def look():
            self.check_alive()
            at, is_sent, counts = self.now(), self.is_sent(), self.jobs.jobs().counts()
            return is_sent and counts.waiting + counts.running + counts.retrying == 0 and self.is_sent() and at

        return until("all due work is done", look)
