"""The client that programs use. The methods for its routes are generated, in _routes.py."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta, timezone
from typing import Any
from uuid import UUID, uuid4

from ._caller import Call, Caller, json_body, key_or_new, read_json
from ._connections import Response
from ._errors import invalid
from ._job import delayed, has_trigger, job
from ._routes import Routes
from ._settings import FilePath


class Client(Routes):
    """Calls a cluster. Create one and share it: it is safe across threads and forks, and connects on first use.

    `servers`, the token and `ca_file` default to PAWL_SERVER, PAWL_TOKEN or PAWL_TOKEN_FILE, and PAWL_CA_FILE.
    `timeout` is how many seconds a server may be silent. A call makes up to `attempts` attempts, and at least one per server.
    """

    def __init__(
        self, servers: str | Sequence[str] | None = None, *, token: str | None = None, token_file: FilePath | None = None,
        ca_file: FilePath | None = None, timeout: float = 15.0, attempts: int = 4,
    ) -> None:
        super().__init__(Caller(servers, token, token_file, ca_file, timeout, attempts))

    def enqueue(
        self, job_type: str, payload: Any = None, *, job_id: str | UUID | None = None, at: datetime | timedelta | str | None = None,
        idempotency_key: str | None = None, **fields: Any,
    ) -> str:
        """Submits the job that `pawl.job` builds from these arguments, and returns its id."""
        # A repeated call must send the same job, so a generated key records the time that "now" stood for.
        key = f"{uuid4().hex}-at-{int(datetime.now(timezone.utc).timestamp() * 1000)}" if idempotency_key is None else idempotency_key
        if isinstance(at, timedelta) or (at is None and not has_trigger(fields)):
            at = delayed(_time_in(key), at or timedelta())
        return self.jobs.submit(job(job_type, payload, job_id=job_id, at=at, **fields), idempotency_key=key)["job_id"]

    def request(
        self, method: str, path: str, body: Any = None, *, query: Mapping[str, object] | None = None,
        headers: Mapping[str, str] | None = None, idempotency_key: str | None = None, timeout: float | None = None,
    ) -> Any:
        """Calls any path, like "/api/v1/jobs", with failover. Returns the parsed JSON, or the text if the response isn't JSON."""
        if not path.startswith("/") or not all("!" <= character <= "~" for character in path):
            raise ValueError(f"the path must start with / and be URL-encoded: {path!r}")
        method = method.upper()
        key = None if method == "GET" else key_or_new(idempotency_key)
        call = Call(method, path, query or {}, headers or {}, None if body is None else json_body(body), key, timeout)
        return self._caller.run(call, _json_or_text if method == "GET" else read_json)

    def close(self) -> None:
        """Closes idle connections. A later call opens a new one."""
        self._caller.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _time_in(key: str) -> datetime:
    found = re.fullmatch(r"[0-9a-f]{32}-at-(\d{1,14})", key)
    if found is None:
        raise invalid("at", "a job with your own idempotency_key needs a datetime; pass the same one whenever you repeat the call")
    return datetime.fromtimestamp(int(found[1]) / 1000, timezone.utc)


def _json_or_text(response: Response) -> Any:
    return read_json(response) if response.headers.get_content_type() == "application/json" else response.read().decode("utf-8", "replace")
