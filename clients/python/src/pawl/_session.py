"""One instance of a worker, from its first call until it has left (docs/http-workers.md).

One thread keeps a long call open for attempts and cancellations, another sends reports, and the caller's thread keeps time.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from queue import Empty, SimpleQueue
from typing import Any, Literal, Union

from ._attempt import Report
from ._caller import TRANSIENT, Call, Caller, backoff, read_json, to_json
from ._errors import PawlError, refuses_contents
from ._ledger import REPORTS_MAX, Ledger
from ._log import log
from ._moments import Moment

TICK_SECONDS = 0.2
WAIT_MAX_SECONDS = 20.0
RETRY_MAX_SECONDS = 1.0
PAUSE_SECONDS = 0.5
# How long Pawl gets to confirm the last results, and that the worker has left.
FAREWELL_SECONDS = 5.0

Mailbox = SimpleQueue[Union[Literal["stop", "left"], BaseException]]


class Session:
    def __init__(self, caller: Caller, path: str, description: dict[str, Any], lost_after: float, ledger: Ledger, mailbox: Mailbox) -> None:
        self._caller = caller.with_own_connections()
        self._poller = caller.with_own_connections()
        self._path = path
        self._description = description
        # A member that hangs costs at most one wait and one margin. That leaves a third of lost_after to reach another.
        self._wait = self._margin = min(WAIT_MAX_SECONDS, lost_after / 3)
        self._ledger = ledger
        self._mailbox = mailbox
        # What the open call says about leaving, and how often one was closed because that had changed.
        self._polled_leaving: bool | None = None
        self._hang_ups = 0
        self._is_reachable: bool | None = None
        self._over = threading.Event()

    def run(self, grace: float) -> None:
        for name, loop in (("pawl-take", self._poll), ("pawl-report", self._report)):
            threading.Thread(target=self._guarded, args=(loop,), name=name, daemon=True).start()
        try:
            while self._tick() != "stop":
                pass
            self._leave(grace)
        except BaseException:
            self._ledger.leave()
            self._ledger.interrupt()
            while self._ledger.is_running():
                self._ledger.tick()
                time.sleep(TICK_SECONDS / 10)
            raise
        finally:
            self._over.set()
            self._ledger.close()
            for caller in (self._poller, self._caller):
                caller.hang_up()
                caller.close()

    def _tick(self) -> str | None:
        self._ledger.tick()
        if self._polled_leaving not in (None, self._ledger.refuses_work):
            self._hang_ups += 1
            self._poller.hang_up()
        try:
            message = self._mailbox.get(timeout=TICK_SECONDS)
        except Empty:
            return None
        if isinstance(message, BaseException):
            raise message
        return message

    def _leave(self, grace: float) -> None:
        log.info("stopping; running attempts have %g seconds to finish", grace)
        self._ledger.leave()
        busy_at = running_at = time.monotonic()
        interrupt_at = busy_at + grace
        has_left = False
        while not (has_left and self._ledger.is_empty()):
            now = time.monotonic()
            if now >= interrupt_at:
                self._ledger.interrupt()
            if not self._ledger.is_empty():
                busy_at = now
            if self._ledger.is_running():
                running_at = now
            if now >= max(running_at, min(busy_at, interrupt_at)) + FAREWELL_SECONDS:
                log.warning("stopped before every attempt had ended and Pawl had confirmed it; Pawl will treat the rest as lost")
                return
            message = self._tick()
            has_left = has_left or message == "left"
            if message == "stop":
                interrupt_at = min(interrupt_at, now)

    def _guarded(self, loop: Callable[[], None]) -> None:
        try:
            loop()
        except BaseException as error:
            self._mailbox.put(error)

    def _poll(self) -> None:
        sent = Moment()

        def request() -> bytes:
            nonlocal sent
            sent = Moment()
            fields = self._fields()
            self._polled_leaving = fields["leaving"]
            running = [{"token": token} for token in self._ledger.cancellable()]
            # The first answer comes at once, so that the log shows when the worker is connected.
            return to_json({**fields, "running": running, "wait": f"{round(self._wait * 1000) if self._is_reachable else 0}ms"})

        while (answer := self._call(self._poller, request, self._wait + self._margin)) is not None:
            start_by = time.monotonic() - sent.age() + answer.get("valid_for_ms", float("inf")) / 1000
            self._ledger.take(answer["attempts"], int(answer["newest"]), start_by)
            self._ledger.cancel(answer["cancel"], answer.get("timed_out", []))
            if answer["leave"] and self._ledger.is_leaving:
                self._mailbox.put("left")
                return
            if answer["leave"]:
                # It is only paused, and Pawl answers at once while it has no session.
                self._over.wait(PAUSE_SECONDS)

    def _report(self) -> None:
        most = REPORTS_MAX
        while reports := self._ledger.next_reports(most):
            try:
                answer = self._call(self._caller, lambda: self._request_with(reports), self._wait + self._margin)
            except PawlError as error:
                if refuses_contents(error) and [each.field for each in reports] == ["steps"]:
                    self._ledger.confirm(1, [{"stored": False, "error": error.message}])
                    continue
                # One value that Pawl refuses must not hold up the others, so halve the request until it is alone.
                if not refuses_contents(error) or (len(reports) == 1 and not self._ledger.simplify_oldest()):
                    if not error._is_gateways or self._over.wait(RETRY_MAX_SECONDS):
                        raise
                    continue
                if len(reports) == 1:
                    log.warning("Pawl refused a value of the attempt with token %s, so it is left out: %s", reports[0].token, error)
                most = max(1, len(reports) // 2)
                continue
            if answer is None:
                return
            self._ledger.confirm(len(reports), answer.get("steps", []))
            self._ledger.cancel(answer["cancel"], answer.get("timed_out", []))
            most = min(REPORTS_MAX, most * 2)

    def _fields(self) -> dict[str, Any]:
        features = {"features": ["steps", "move", "late_results"]}
        if self._ledger.compares_settings:
            features["features"].append("chosen_settings")
        if light_types := self._ledger.light_types:
            features["light_types"] = light_types
        return {**self._description, **features, "newest": str(self._ledger.newest), "leaving": self._ledger.refuses_work}

    def _request_with(self, reports: list[Report]) -> bytes:
        results, running, steps = (b",".join(each.text for each in reports if each.field == at) for at in ("results", "running", "steps"))
        fields = to_json({**self._fields(), "limit": 0})[:-1]
        return b'%s,"results":[%s],"running":[%s]%s}' % (fields, results, running, steps and b',"steps":[%s]' % steps)

    def _call(self, caller: Caller, request: Callable[[], bytes], timeout: float) -> Any:
        """Calls one member after another until one answers, or refuses for good. Returns None when the session is over."""
        failures = 0
        while not self._over.is_set():
            hang_ups = self._hang_ups
            turn = caller.turn if failures else caller.avoid_silent()
            wait = self._wait if caller is self._poller and self._is_reachable else 0
            try:
                answer = caller.once(turn, Call("POST", self._path, body=request(), timeout=timeout, wait=wait), read_json)
            except PawlError as error:
                may_pass = error._is_gateways and (error.status != 413 or caller is self._poller)
                if error.code not in TRANSIENT and (error.status or 0) < 500 and not may_pass:
                    raise
                if hang_ups != self._hang_ups:
                    continue
                caller.turn = (caller.turn + 1) % len(caller.servers)
                failures += 1
                if failures >= len(caller.servers):
                    if self._is_reachable is not False and not self._over.is_set():
                        log.warning("can't reach the cluster, and will keep trying: %s", error)
                    self._is_reachable = False
                    self._over.wait(min(RETRY_MAX_SECONDS, backoff(failures - len(caller.servers))))
                continue
            if not self._is_reachable:
                log.info("connected to %s for %s", caller.servers[caller.turn].server.url, ", ".join(self._description["types"]))
            self._is_reachable = True
            if failures > 0:
                self._ledger.repeat_progress()
            return answer
        return None
