"""The errors that a call raises, and how a failed response becomes one."""

from __future__ import annotations

import json
import re
import time
from email.message import Message
from email.utils import mktime_tz, parsedate_tz
from typing import ClassVar, Literal, TypeVar

E = TypeVar("E", bound="PawlError")

# For responses of gateways. Only Pawl's own response says anything about a job, so their 404 or 409 is an outage, like their 5xx.
_CODE_OF_STATUS = {400: "invalid", 401: "unauthorized", 403: "forbidden", 413: "too_large", 429: "overloaded", 504: "timeout"}
_OUTAGES = frozenset({404, 408, 409, 410, 422})
_PROBLEM_FIELDS = frozenset({"title", "status", "detail", "code", "field", "errors", "outcome"})


class PawlError(Exception):
    """A call failed. `code` is stable, `status` is None if no response came, and `field` names the field at fault, if any."""

    outcome: ClassVar[Literal["rejected", "unknown"]] = "rejected"
    #: Stable like `code`. It tells apart some errors with the same code.
    reason: str | None = None
    #: The `time.monotonic()` until which the server asked not to be called again.
    _not_before = 0.0
    #: The response came from a proxy, so it may pass, and says nothing about a job or a token.
    _is_gateways = False

    def __init__(self, code: str, message: str, status: int | None = None, field: str | None = None) -> None:
        # All four go to the base class, so that the error can be pickled.
        super().__init__(code, message, status, field)
        self.code = code
        self.message = message
        self.status = status
        self.field = field

    def _because(self: E, reason: str | None) -> E:
        if reason is not None:
            self.reason = reason
        return self

    def __str__(self) -> str:
        return f"{self.message} ({self.code})"


class Rejected(PawlError):
    """The call changed nothing, and never will."""


class OutcomeUnknown(PawlError):
    """The change may have happened, or may still happen. It is safe to send it again with `idempotency_key`."""

    outcome = "unknown"
    idempotency_key: str | None = None


class JobFailed(Exception):
    """`result()` and `call()` raise this if the run didn't complete. `status` is failed, cancelled, missed, skipped or unknown."""

    def __init__(self, message: str, job_id: str, status: str, execution_id: str | None = None) -> None:
        super().__init__(message, job_id, status, execution_id)
        self.message = message
        self.job_id = job_id
        self.status = status
        self.execution_id = execution_id

    def __str__(self) -> str:
        return self.message


def invalid(field: str, problem: str) -> Rejected:
    return Rejected("invalid", f"{field}: {problem}", None, field)


def refuses_contents(error: PawlError) -> bool:
    """Of a proxy's refusals, only one of the size speaks of what the request holds."""
    return error.status == 413 or (error.status in (400, 422) and not error._is_gateways)


def may_be_too_new(error: PawlError) -> bool:
    """Whether an old server could be behind this failure. Every release refuses the routes, fields and values that it lacks."""
    return error.code == "invalid" or (error.code == "not_found" and error.message.startswith("there is no /"))


def old_server_refusal(version: object) -> Rejected | None:
    """The refusal of a server that is older than 0.8.0, given the `version` that it reports."""
    if not isinstance(version, str) or not re.match(r"0\.[0-7]\.", version):
        return None
    return Rejected("upgrade_pending", f"the server runs Pawl {version}, but 0.8.0 or later is needed; upgrade the members first")


def failure_of(status: int, body: bytes, is_change: bool, headers: Message | None = None) -> PawlError:
    try:
        parsed = json.loads(body)
    except ValueError:
        parsed = None
    problem = {name: value for name, value in parsed.items() if isinstance(value, str)} if isinstance(parsed, dict) else {}
    # Pawl always sends `type`. A test double may leave it out, but other servers with a `code` have fields of their own.
    has_code = re.fullmatch("[a-z_]+", problem.get("code", "")) is not None
    is_pawls = has_code and (problem.get("type", "").startswith("urn:pawl:problem:") or _PROBLEM_FIELDS.issuperset(parsed))
    failure = (_own_failure if is_pawls else _gateway_failure)(status, problem, is_change)
    failure._is_gateways = not is_pawls
    # Pawl rounds every shorter delay up to a second. The usual backoff finds a new leader sooner.
    if headers is not None and (delay := _retry_after(headers)) > (1 if is_pawls else 0):
        failure._not_before = time.monotonic() + delay
    return failure


def _own_failure(status: int, problem: dict[str, str], is_change: bool) -> PawlError:
    outcome = problem.get("outcome", "unknown" if is_change and status >= 500 else "rejected")
    kind = OutcomeUnknown if outcome == "unknown" else Rejected
    failure = kind(problem["code"], problem.get("detail", f"the server responded with status {status}"), status, problem.get("field"))
    return failure._because(problem.get("reason"))


def _gateway_failure(status: int, problem: dict[str, str], is_change: bool) -> PawlError:
    """Even a 404 leaves a change's outcome unknown: nginx sends one if Pawl's response is lost and its own error page is missing."""
    detail = f" ({problem['detail']})" if "detail" in problem else ""
    message = f"the server responded with status {status}{detail}, but the response isn't Pawl's; check the address and any proxy"
    if status < 500 and status not in _OUTAGES:
        return Rejected(_CODE_OF_STATUS.get(status, "io"), message, status)
    return (OutcomeUnknown if is_change else Rejected)(_CODE_OF_STATUS.get(status, "unavailable"), message, status)


def _retry_after(headers: Message) -> float:
    """In seconds. A date is measured against the response's own, because the two machines' clocks may differ."""
    asked = headers.get("Retry-After", "").strip()
    if asked.isdecimal():
        return float(asked)
    try:
        until, now = parsedate_tz(asked), parsedate_tz(headers.get("Date", ""))
        return 0 if until is None else mktime_tz(until) - (time.time() if now is None else mktime_tz(now))
    except (ValueError, OverflowError):
        return 0
