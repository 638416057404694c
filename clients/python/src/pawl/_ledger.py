"""The attempts that a worker holds and the reports that Pawl hasn't confirmed. It makes no calls; one lock guards all of it.

An attempt is taken only if its token is above `newest`, so none starts twice. A report stays until a call that carried it succeeds.
"""

from __future__ import annotations

import asyncio
import threading
import time
from collections import OrderedDict, deque
from collections.abc import Mapping, Sequence
from itertools import islice
from typing import Any

from ._attempt import Attempt, Report, StopReason
from ._caller import to_json
from ._light_types import LightTypes
from ._log import log
from ._runner import Handler, Obstacle, Processes, Runner
from ._steps import Answered

REPORTS_MAX = 1000
# A request can have 1 MiB and 10,000 keys. The rest is for the worker's description.
REPORTS_MAX_BYTES = 900 * 1024
REPORTS_MAX_KEYS = 9000
STEP_KEYS = 5
WORKFLOW_STEP_KEYS = 11
# How long a handler that is still executing after a stop keeps its slot, job and key.
OVERRUN_MAX_SECONDS = 30.0


class Ledger:
    def __init__(
        self, handlers: Mapping[str, Handler], loop: asyncio.AbstractEventLoop | None, concurrency: int, slots: int, pool: Processes | None,
        obstacle: Obstacle | None = None,
    ) -> None:
        self.newest = 0
        self.is_leaving = False
        #: A definition has settings that its jobs could lack.
        self.compares_settings = False
        self._overrun_ends: dict[str, float] = {}
        #: Stuck handlers have left no thread for new attempts, so it asks for none.
        self.is_paused = False
        self._concurrency = concurrency
        self._slots = slots
        self._warned = ""
        self._runner = Runner(handlers, loop, self._ended, pool, obstacle=obstacle)
        self._changed = threading.Condition(threading.Lock())
        self._waiting: OrderedDict[str, Attempt] = OrderedDict()
        self._running: dict[str, Attempt] = {}
        self._reports: deque[Report] = deque()
        # Each attempt has at most one progress report in the queue, which bounds it while the cluster is away.
        self._reporting: set[str] = set()
        self._is_closed = False
        self._light = LightTypes()

    @property
    def light_types(self) -> list[str]:
        with self._changed:
            self._light.expire(time.monotonic())
        # With prefetch, the attempts of a group could wait for each other while other workers are idle.
        return self._light.types if self._slots == self._concurrency else []

    @property
    def refuses_work(self) -> bool:
        return self.is_leaving or self.is_paused

    def is_running(self) -> bool:
        """Whether a handler is still waited for."""
        return any(not attempt._is_withdrawn for attempt in list(self._running.values()))

    def is_empty(self) -> bool:
        with self._changed:
            return not (self.is_running() or self._waiting or self._reports)

    def cancellable(self) -> list[str]:
        """Leaves out attempts that were told to stop, or else every call would return at once to say so again."""
        with self._changed:
            return [*self._waiting, *(token for token, attempt in self._running.items() if attempt._reason is None)]

    def take(self, attempts: list[dict[str, Any]], newest: int, start_by: float) -> None:
        with self._changed:
            for attempt in (Attempt(sent, start_by, self) for sent in attempts):
                if attempt.fencing_token <= self.newest:
                    continue
                if self.is_leaving:
                    self._report(attempt._declined())
                else:
                    self._waiting[attempt._token] = attempt
            self.newest = max(self.newest, newest)
            self._start_waiting()
            self._shed()

    def cancel(self, tokens: list[str], timed_out: list[dict[str, str]]) -> None:
        with self._changed:
            for each in timed_out:
                self._stop(each["token"], "timeout")
            for token in tokens:
                self._stop(token, "cancelled")

    def repeat_progress(self) -> None:
        """Progress isn't replicated, so another member, or one that has restarted, needs it again."""
        with self._changed:
            for attempt in self._running.values():
                attempt._repeat_progress()

    def leave(self) -> None:
        """Hands back what hasn't started, now and from now on."""
        with self._changed:
            self.is_leaving = True
            for token in list(self._waiting):
                self._stop(token, "stopping")

    def interrupt(self) -> None:
        with self._changed:
            for token in list(self._running):
                self._stop(token, "stopping")

    def tick(self) -> None:
        """Queues progress reports, hands back what has waited too long, and enforces timeouts even without the cluster."""
        now = time.monotonic()
        for attempt in list(self._running.values()):
            if attempt._steps is not None and (outcome := attempt._steps.abandon_stuck(now)) is not None:
                with self._changed:
                    attempt._is_withdrawn = True
                    attempt._stop("timeout")
                    self._report(attempt._ended(outcome, {}, {}))
        with self._changed:
            for token, attempt in [*self._running.items(), *self._waiting.items()]:
                self._light.running(attempt.job_type, now - (attempt._started_at or now))
                is_late = now >= attempt._hand_back_at
                if is_late and token in self._running and attempt._reason is None and attempt._withdraw():
                    self._report(attempt._declined())
                    self._pause("the event loop is blocked")
                elif now >= self._overrun_ends.get(token, float("inf")) and not attempt._is_withdrawn:
                    attempt._is_withdrawn = True
                    self._report(attempt._ended(attempt._stopped_outcome(), {}, {}))
                elif now >= attempt.deadline + attempt._overrun or (is_late and token in self._waiting):
                    self._stop(token, "timeout")
                elif token not in self._reporting and (report := attempt._progress(now) or attempt._step_report(now)) is not None:
                    self._reporting.add(token)
                    self._report(report)
            self._shed()

    def next_reports(self, most: int) -> list[Report]:
        """Waits for the oldest reports that fit into one request. Returns none once the ledger is closed."""
        with self._changed:
            self._changed.wait_for(lambda: self._reports or self._is_closed)
            chosen: list[Report] = []
            progressing: set[str] = set()
            size = keys = 0
            for report in () if self._is_closed else self._reports:
                size += len(report.text)
                step_keys = WORKFLOW_STEP_KEYS if b'"seen":' in report.text else STEP_KEYS
                keys += step_keys if report.field == "steps" else report.text.count(b'":')
                # An attempt's result goes in a later request than its progress, which keeps them in order.
                must_wait = report.field == "results" and report.token in progressing
                if chosen and (len(chosen) == most or size > REPORTS_MAX_BYTES or keys > REPORTS_MAX_KEYS or must_wait):
                    # Waits that begin together must share a request, so that the oldest early signal wins.
                    others = [at for at, each in enumerate([*chosen, report]) if not _is_signal_wait(each)]
                    return chosen[: others[-1] + 1] if others else chosen
                chosen.append(report)
                if report.field == "running":
                    progressing.add(report.token)
            return chosen

    def store(self, step: dict[str, Any], answered: Answered) -> None:
        self.store_together([(step, answered)])

    def store_together(self, writes: Sequence[tuple[dict[str, Any], Answered]]) -> None:
        with self._changed:
            for step, answered in writes:
                self._report(Report(step["token"], "steps", to_json(step), answered=answered))

    def confirm(self, count: int, steps: list[dict[str, Any]]) -> None:
        with self._changed:
            verdicts = iter(_with_shared_news([each for each in islice(self._reports, count) if each.answered is not None], steps))
            for _ in range(count):
                report = self._reports.popleft()
                if report.field == "running":
                    self._reporting.discard(report.token)
                elif report.answered is not None:
                    verdict = next(verdicts)
                    report.answered(None if verdict["stored"] else verdict["error"], verdict.get("news"))
                    if not verdict["stored"]:
                        self._stop(report.token, "cancelled")

    def simplify_oldest(self) -> bool:
        """Takes the handler's values out of the oldest report. Returns False if it has none."""
        with self._changed:
            token, field, _, plain, _ = self._reports[0]
            if plain is not None:
                self._reports[0] = Report(token, field, to_json(plain))
            return plain is not None

    def close(self) -> None:
        with self._changed:
            self._is_closed = self.is_leaving = True
            self._changed.notify()
            self._runner.close()

    def _ended(self, report: Report) -> None:
        with self._changed:
            self._overrun_ends.pop(report.token, None)
            attempt, now = self._running.pop(report.token), time.monotonic()
            self._light.ended(attempt.job_type, now - (attempt._started_at or now), now)
            if not attempt._is_withdrawn:
                self._report(report)
            self._start_waiting()
            self.is_paused = self.is_paused and len(self._running) == self._concurrency
            if self._warned and not self.is_paused and not any(attempt._reason for attempt in self._running.values()):
                self._warned = ""
                log.info("no handler is stuck any more")

    def _shed(self) -> None:
        """Pawl frees the slot of an attempt that it gave up on, though its handler may keep the thread. Hands back what came for it."""
        if not self._waiting or not (stuck := [attempt.job_id for attempt in self._running.values() if attempt._is_stuck()]):
            return
        room = 0 if len(stuck) == self._concurrency else self._slots - self._concurrency
        for token in list(self._waiting)[room:]:
            self._stop(token, "stopping")
            self._pause(f"{len(stuck)} of {self._concurrency} are stuck after a timeout or cancellation, the first in job {stuck[0]}")

    def _pause(self, why: str) -> None:
        # With only some handlers stuck, it pauses each time the others are busy.
        if why != self._warned:
            log.warning("taking attempts only while a handler is free: %s", why)
        self._warned = why
        self.is_paused = True

    def _report(self, report: Report) -> None:
        self._reports.append(report)
        self._changed.notify()

    def _start_waiting(self) -> None:
        while self._waiting and len(self._running) < self._concurrency:
            token, attempt = self._waiting.popitem(last=False)
            self._running[token] = attempt
            self._runner.start(attempt, len(self._running))

    def _stop(self, token: str, reason: StopReason) -> None:
        if token in self._waiting:
            self._report(self._waiting.pop(token)._declined())
        elif (attempt := self._running.get(token)) is not None and attempt._reason is None:
            attempt._stop(reason)
            self._runner.cancel(attempt)
            self._overrun_ends[token] = time.monotonic() + OVERRUN_MAX_SECONDS


def _with_shared_news(writes: Sequence[Report], verdicts: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Of an attempt's writes in a row, only the last gets the news. Without it, each of the others would ask again.

    A write without a name does ask again, because only its own news tells about the family.
    """
    shared = list(verdicts)
    token = news = None
    for at, write in reversed(list(enumerate(writes))):
        if "news" in verdicts[at] or write.token != token or not verdicts[at]["stored"]:
            token, news = write.token, verdicts[at].get("news")
        elif b'"name":' in write.text:
            shared[at] = {**verdicts[at], "news": news}
    return shared


def _is_signal_wait(report: Report) -> bool:
    return report.field == "steps" and b'"kind":"signal"' in report.text
