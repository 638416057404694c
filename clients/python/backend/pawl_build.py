"""Builds the package for pip (PEP 517 and 660) with the standard library alone, so that installing it downloads nothing."""

from __future__ import annotations

import base64
import hashlib
import io
import re
import tarfile
import zipfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
SOURCES = ROOT / "src"
VERSION = re.findall(r'^__version__ = "(.+)"$', (SOURCES / "pawl" / "_version.py").read_text("utf-8"), re.MULTILINE)[0]
STEM = f"pawl_client-{VERSION}"
METADATA = f"""\
Metadata-Version: 2.1
Name: pawl-client
Version: {VERSION}
Summary: Client and worker for the Pawl job scheduler
License: Apache-2.0
Requires-Python: >=3.9
Classifier: Typing :: Typed
Description-Content-Type: text/markdown

{(ROOT / "README.md").read_text("utf-8")}""".encode()
WHEEL = b"Wheel-Version: 1.0\nGenerator: pawl_build\nRoot-Is-Purelib: true\nTag: py3-none-any\n"


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    return _write_wheel(wheel_directory, {path.relative_to(SOURCES).as_posix(): path.read_bytes() for path in _package_files()})


def build_editable(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    return _write_wheel(wheel_directory, {"pawl_client.pth": f"{SOURCES}\n".encode()})


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    paths = [*_package_files(), *(ROOT / name for name in ("pyproject.toml", "README.md", "LICENSE", "backend/pawl_build.py"))]
    files = {"PKG-INFO": METADATA, **{path.relative_to(ROOT).as_posix(): path.read_bytes() for path in paths}}
    with tarfile.open(Path(sdist_directory, f"{STEM}.tar.gz"), "w:gz") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(f"{STEM}/{name}")
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    return f"{STEM}.tar.gz"


def _package_files() -> list[Path]:
    return sorted([*SOURCES.glob("pawl/**/*.py"), SOURCES / "pawl" / "py.typed"])


def _write_wheel(directory: str, package: dict[str, bytes]) -> str:
    info = f"{STEM}.dist-info"
    files = {**package, f"{info}/METADATA": METADATA, f"{info}/WHEEL": WHEEL, f"{info}/LICENSE": (ROOT / "LICENSE").read_bytes()}
    record = "".join(f"{name},sha256={_digest(content)},{len(content)}\n" for name, content in files.items())
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    wheel = f"{STEM}-py3-none-any.whl"
    with zipfile.ZipFile(Path(directory, wheel), "w") as archive:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = 0o100644 << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return wheel


def _digest(content: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
