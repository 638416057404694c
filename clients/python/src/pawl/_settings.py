"""Finds the servers, the token and the certificate authority in the arguments, or else in the command line's environment variables."""

from __future__ import annotations

import ipaddress
import json
import os
import re
import ssl
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple, Union
from urllib.parse import urlsplit

from ._errors import Rejected

FilePath = Union[str, "os.PathLike[str]"]


class Server(NamedTuple):
    url: str
    is_tls: bool
    host: str
    port: int
    prefix: str


def find_servers(given: str | Sequence[str] | None) -> list[Server]:
    named = os.environ.get("PAWL_SERVER", "") if given is None else given
    texts = [text.strip() for text in (named.split(",") if isinstance(named, str) else named) if text.strip()]
    if not texts:
        raise Rejected("config", "no server: pass servers or set PAWL_SERVER, like http://127.0.0.1:7500")
    return [_server_of(text) for text in texts]


def find_devs() -> list[tuple[list[str], str]]:
    """Returns the servers and the token file of each `pawl dev` that this user is running, newest first."""
    found = []
    for file in Path(os.path.expanduser("~"), ".pawl").glob("dev*.json"):
        with suppress(OSError, ValueError, LookupError, TypeError):
            note = json.loads(file.read_bytes())
            if _is_alive(note["pid"], note.get("birth")):
                found.append((file.stat().st_mtime, note["servers"], note["tokenFile"]))
    return [each[1:] for each in sorted(found, reverse=True)]


def _is_alive(pid: int, birth: str | None) -> bool:
    """Raises OSError if there is no such process. `birth` is its start time on Linux, which shows whether the pid was reused."""
    if birth is not None:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()[19] == birth
    # On Windows, signal 0 would interrupt the process.
    if os.name != "posix" or pid <= 0:
        return False
    os.kill(pid, 0)
    return True


def _server_of(text: str) -> Server:
    """A token leaves this machine over TLS, unless http:// is written out."""
    try:
        if re.fullmatch(r":?\d{1,5}", text):
            url = f"http://127.0.0.1:{text.lstrip(':')}"
        elif "://" in text:
            url = text
        else:
            url = f"{'http' if _is_loopback(urlsplit(f'//{text}').hostname or '') else 'https'}://{text}"
        parts = urlsplit(url)
        is_tls = parts.scheme == "https"
        port = parts.port or (443 if is_tls else 80)
        if parts.scheme in ("http", "https") and parts.hostname and parts.username is None and re.fullmatch(r"[!-~]+", url):
            return Server(url.rstrip("/"), is_tls, parts.hostname, port, parts.path.rstrip("/"))
    except ValueError:
        pass
    raise Rejected("config", f"{text!r} isn't a server's address; write it like https://10.0.0.1:7500")


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


class Token:
    def __init__(self, token: str | None, token_file: FilePath | None) -> None:
        if token is None and token_file is None:
            token = os.environ.get("PAWL_TOKEN") or None
            token_file = os.environ.get("PAWL_TOKEN_FILE") or None
        self._file = token_file if token is None else None
        if self._file is not None:
            self.value = _token_in(self._file)
        elif token is not None:
            self.value = _checked(token, "the token")
        else:
            raise Rejected("config", "no token: pass token or token_file, or set PAWL_TOKEN or PAWL_TOKEN_FILE")

    def reload(self) -> None:
        """Picks up a token that was renewed in its file."""
        if self._file is not None:
            self.value = _token_in(self._file)


def _token_in(file: FilePath) -> str:
    try:
        return _checked(Path(file).expanduser().read_text("utf-8-sig", "replace"), f"the token in {file}")
    except OSError as error:
        raise Rejected("config", f"can't read the token file {file}: {error.strerror}") from None


def _checked(token: str, what: str) -> str:
    if not re.fullmatch(r"[!-~]+", token.strip()):
        raise Rejected("config", f"{what} must be one word of printable characters")
    return token.strip()


class Tls:
    def __init__(self, ca_file: FilePath | None) -> None:
        self._file = ca_file or os.environ.get("PAWL_CA_FILE") or None
        self._path = self._file and os.path.abspath(os.path.expanduser(self._file))
        self._contexts: dict[type, ssl.SSLContext] = {}
        self.context()

    def context(self) -> ssl.SSLContext:
        """gevent replaces the classes of `ssl`, for example after gunicorn's fork. A context from before that no longer works."""
        if ssl.SSLContext not in self._contexts:
            try:
                self._contexts[ssl.SSLContext] = ssl.create_default_context(cafile=self._path)
            except OSError as error:
                raise Rejected("config", f"can't read a certificate authority from {self._file}: {error.strerror}") from None
        return self._contexts[ssl.SSLContext]
