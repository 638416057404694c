"""Derives job ids and group labels. They must match the TypeScript library's, and must never change."""

from __future__ import annotations

import hashlib
import json
import os
import re
import time
from decimal import Decimal
from typing import Any, Union
from urllib.parse import unquote
from uuid import UUID

from ._errors import invalid

Key = Union[str, int, UUID]

ID_MAX_CHARS = 128
PREFIX_CHARS = 83
HASH_CHARS = 43
KEY_PREFIX_CHARS = 100
ESCAPES = [chr(byte) if re.match("[A-Za-z0-9.-]", chr(byte)) else f"_{byte:02x}" for byte in range(256)]


def key_text(key: object) -> str:
    if isinstance(key, int) and not isinstance(key, bool):
        return str(int(key))
    if isinstance(key, UUID):
        return str(key)
    if not isinstance(key, str) or not key or re.search("[\ud800-\udfff]", key):
        raise invalid("key", f"must be an integer, a UUID, or text that is valid Unicode and not empty; got {key!r}")
    return key


def concurrency_key_text(key: object) -> object:
    """Fits a key to the API's rule. Two keys with one hash would only share a limit, so FNV-1a is enough."""
    if isinstance(key, (int, UUID)) and not isinstance(key, bool):
        key = key_text(key)
    if not isinstance(key, str) or re.fullmatch(r"[^\x00-\x1f\x7f]{0,128}", key):
        return key
    digest = 0xCBF29CE484222325
    for byte in key.encode(errors="replace"):
        digest = (digest ^ byte) * 0x100000001B3 % 2**64
    return f"{re.sub('[^ -~]', '_', key[:KEY_PREFIX_CHARS])}#{digest:x}"


def derive_id(namespace: str, *parts: Key) -> str:
    """Escaped parts have no colons and aren't empty, so different parts never give the same id."""
    escaped = (key_text(part).encode().decode("latin-1").translate(ESCAPES) for part in parts)
    whole = ":".join([namespace, *escaped])
    return whole if len(whole) <= ID_MAX_CHARS else f"{whole[:PREFIX_CHARS]}::{_sha256(whole)[:HASH_CHARS]}"


def key_in(job_id: str, namespace: str, job_type: str) -> str | None:
    """The key from which `derive_id` made this id. None if the id was made in another way, or is truncated."""
    key = unquote(job_id.rpartition(":")[2].replace("_", "%"))
    return key if key and derive_id(namespace, job_type, key) == job_id else None


def new_id() -> str:
    """A UUID of version 7, which sorts by time."""
    raw = bytearray((time.time_ns() // 1_000_000).to_bytes(6, "big") + os.urandom(10))
    raw[6] = raw[6] & 0x0F | 0x70
    raw[8] = raw[8] & 0x3F | 0x80
    return str(UUID(bytes=bytes(raw)))


def group_label(then_type: str | None, payloads: list[Any]) -> str:
    return _sha256(_canonical([then_type, payloads]))[:32]


def _sha256(text: str) -> str:
    return hashlib.sha256(text.encode("utf-8", "backslashreplace")).hexdigest()


def _canonical(value: Any) -> str:
    """JSON as JavaScript writes it, with keys in the order of JavaScript's sort()."""
    if isinstance(value, dict):
        keys = sorted(value, key=lambda key: str(key).encode("utf-16-be", "surrogatepass"))
        return "{" + ",".join(f"{_canonical(key)}:{_canonical(value[key])}" for key in keys) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(_canonical, value)) + "]"
    if isinstance(value, float):
        number = Decimal(repr(float(value)).removesuffix(".0"))
        return "0" if value == 0 else format(number, "f" if 1e-6 <= abs(value) < 1e21 else "e")
    return json.dumps(value, ensure_ascii=False)
