"""The routes whose requests or responses are streams: events, live figures, output, backups and lists of jobs."""

from __future__ import annotations

import json
import time
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any, NamedTuple

from ._caller import BODY_MAX_BYTES, Call, Caller, backoff, key_or_new, to_json
from ._connections import NETWORK_ERRORS, Response
from ._delays import reading_of, with_clock
from ._errors import OutcomeUnknown, Rejected

# Nodes send a comment on an idle stream much more often than this.
SILENCE_SECONDS = 60.0
EVENT_MAX_BYTES = 1024 * 1024
BATCH_LINES_MAX = 4096


class _Sent(NamedTuple):
    id: str
    event: str
    data: str


def _open(caller: Caller, call: Call) -> Iterator[bytes]:
    return caller.run(replace(call, timeout=SILENCE_SECONDS, may_copy=False), Response.pieces)


def _server_sent(pieces: Iterator[bytes]) -> Iterator[_Sent]:
    """Ends when the stream ends or breaks. It also yields blocks without data, which carry an id or are a sign of life."""
    rest = b""
    try:
        for piece in pieces:
            *blocks, rest = (rest + piece).split(b"\n\n")
            if len(rest) > EVENT_MAX_BYTES:
                raise Rejected("too_large", f"an event is larger than {EVENT_MAX_BYTES} bytes")
            for block in blocks:
                lines = [line.partition(":") for line in block.decode().split("\n")]
                yield _Sent(*("\n".join(text.removeprefix(" ") for name, _, text in lines if name == part) for part in _Sent._fields))
    except NETWORK_ERRORS:
        return


def events(caller: Caller, call: Call) -> Iterator[Any]:
    """Connects at once, so that the caller sees every event that happens after this returns."""
    stream = _server_sent(_open(caller, call))
    first = next(stream, None)
    if first is None:
        raise Rejected("unavailable", "the event stream was cut off before it began")
    return _resumed(caller, call, first, stream)


def _resumed(caller: Caller, call: Call, first: _Sent, stream: Iterator[_Sent]) -> Iterator[Any]:
    after = first.id or call.query.get("after")
    if first.data:
        yield json.loads(first.data)
    failures = 0
    while True:
        for sent in stream:
            failures = 0
            after = sent.id or after
            if sent.data:
                yield json.loads(sent.data)
        failures += 1
        if failures > caller.attempts:
            raise Rejected("unavailable", "the event stream keeps disconnecting")
        time.sleep(backoff(failures))
        stream = _server_sent(_open(caller, replace(call, query={**call.query, "after": after})))


def live(caller: Caller, call: Call) -> Iterator[Any]:
    for sent in _server_sent(_open(caller, call)):
        if sent.event == "live":
            yield json.loads(sent.data)
    raise Rejected("unavailable", "the live stream was cut off")


def output(caller: Caller, call: Call) -> Iterator[Any]:
    for sent in _server_sent(_open(caller, replace(call, query={**call.query, "follow": True}))):
        if sent.event in ("output", "end"):
            yield json.loads(sent.data)
        if sent.event == "end":
            return
    raise Rejected("unavailable", "the output was cut off before the run ended; follow it again")


def download(caller: Caller, call: Call) -> Iterator[bytes]:
    try:
        yield from _open(caller, call)
    except NETWORK_ERRORS as error:
        raise Rejected("unavailable", f"the download was cut off: {error}") from error


def batch(caller: Caller, call: Call, jobs: Iterable[object], is_import: bool = True) -> list[Any]:
    """Sends the jobs in several requests. Where it cuts depends on the list alone, so the same key and list submit nothing twice."""
    key = key_or_new(call.key)
    results: list[Any] = []
    for number, (before, body) in enumerate(_cut(jobs)):
        part = replace(call, headers={"content-type": "application/x-ndjson"}, body=body, key=f"{key}-{number}")
        part = replace(part, may_copy=not is_import)
        try:
            results += ({**line, "line": before + line["line"]} for line in caller.run(part, _read_batch))
        except (Rejected, OutcomeUnknown) as failure:
            if number == 0 and isinstance(failure, Rejected):
                raise
            unknown = OutcomeUnknown(failure.code, f"stopped after {before} jobs: {failure.message}", failure.status)
            unknown._because(failure.reason)
            unknown.idempotency_key = key
            raise unknown from failure
    return results


def _cut(jobs: Iterable[object]) -> Iterator[tuple[int, bytes]]:
    before, size = 0, 0
    lines: list[bytes] = []
    readings: list[int | None] = []
    for each in jobs:
        readings.append(reading_of(each))
        lines.append(to_json(each) + b"\n")
        size += len(lines[-1])
        if len(lines) == BATCH_LINES_MAX or size >= BODY_MAX_BYTES:
            yield before, with_clock(b"".join(lines), readings)
            before, size, lines, readings = before + len(lines), 0, [], []
    if lines:
        yield before, with_clock(b"".join(lines), readings)


def _read_batch(response: Response) -> list[Any]:
    try:
        *lines, last = (json.loads(line) for line in response.read().splitlines())
    except ValueError:
        raise ConnectionError("the response isn't JSON") from None
    if "error" in last and "line" not in last:
        raise OutcomeUnknown(last["error"]["code"], last["error"]["message"])._because(last["error"].get("reason"))
    if "done" not in last:
        raise ConnectionError("the response ends early")
    return sorted((line for line in lines if "line" in line), key=lambda line: int(line["line"]))
