"""Opens a database URL with whichever of the usual drivers is installed."""

from __future__ import annotations

import importlib
import os
import sqlite3
from collections.abc import Callable
from typing import Any
from urllib.parse import parse_qsl, quote, unquote, urlsplit

CONNECT_SECONDS = 10
QUERY_SECONDS = 120


def connector(url: str) -> Callable[[], Any]:
    """Raises ValueError, whose text never contains the URL: that may have a password."""
    scheme, _, rest = url.partition(":")
    if scheme in ("postgres", "postgresql"):
        postgres = _driver("psycopg", "psycopg2")
        return lambda: postgres.connect(url, connect_timeout=CONNECT_SECONDS, keepalives_idle=30, keepalives_interval=10)
    if scheme in ("mysql", "mariadb"):
        mysql, parts = _driver("pymysql", "MySQLdb"), urlsplit(url)
        settings = {
            "host": parts.hostname or "localhost", "port": parts.port or 3306, "database": unquote(parts.path[1:]), "charset": "utf8mb4",
            "user": unquote(parts.username or ""), "password": unquote(parts.password or ""),
            "connect_timeout": CONNECT_SECONDS, "read_timeout": QUERY_SECONDS, **dict(parse_qsl(parts.query)),
        }
        return lambda: mysql.connect(**settings)
    if scheme == "sqlite":
        # Frameworks disagree on how many slashes an absolute path has.
        path = next((each for each in (rest, rest.removeprefix("///")) if os.path.isfile(each)), None)
        if path is None:
            raise ValueError(f"there is no SQLite database at {rest!r}")
        address = f"file:{quote(os.path.realpath(path))}?mode=rw"
        return lambda: sqlite3.connect(address, uri=True, timeout=QUERY_SECONDS)
    raise ValueError("name the database as postgresql://..., mysql://... or sqlite:PATH, in the argument or in DATABASE_URL")


def _driver(*names: str) -> Any:
    for name in names:
        try:
            return importlib.import_module(name)
        except ImportError:
            pass
    raise ValueError(f"this database needs the Python package {' or '.join(names)}")
