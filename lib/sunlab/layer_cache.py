"""Keeps the parts of a lab's image as tar archives, because unpacking one takes a tenth of the time of building it.

An archive is named after the hash of everything that it is built from, so an edit leads to a new one.
"""

import contextlib
import fcntl
import hashlib
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import BinaryIO

#: The archives that stay in a folder. The tests use several versions of the package side by side.
KEPT_ARCHIVES = 5

#: A text, the bytes of a file, or the path of a file or directory. Of a path, only the content counts.
type Input = str | bytes | Path


def unpack(
    folder: Path, list_inputs: Callable[[], Iterable[Input]], build: Callable[[Path], None], target: Path
) -> None:
    """Add the files that `build` puts into an empty directory to `target`.

    `build` is not called if `folder` has an archive of the same inputs. Several processes may share `folder`.
    """
    with _open_archive(folder, list_inputs, build) as archive:
        subprocess.run(["tar", "-xp", "--numeric-owner", "-C", target], stdin=archive, check=True)


@contextlib.contextmanager
def locked(folder: Path) -> Iterator[None]:
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def _open_archive(folder: Path, list_inputs: Callable[[], Iterable[Input]], build: Callable[[Path], None]) -> BinaryIO:
    """Return an open file, which stays readable if another process removes the archive."""
    key = _hash_inputs(list_inputs())
    archive = folder / f"{key}.tar"
    with locked(folder):
        if archive.exists():
            archive.touch()
            return archive.open("rb")
        for unused in sorted(folder.glob("*.tar"), key=os.path.getmtime, reverse=True)[KEPT_ARCHIVES - 1 :]:
            unused.unlink()
        partial = folder / "partial"
        partial.unlink(missing_ok=True)
        with tempfile.TemporaryDirectory() as directory:
            os.chmod(directory, 0o755)
            build(Path(directory))
            subprocess.run(["tar", "-cf", partial, "--numeric-owner", "-C", directory, "."], check=True)
        built = partial.open("rb")
        os.fsync(built.fileno())
        if _hash_inputs(list_inputs()) == key:  # after an edit during the build, the archive matches neither version
            partial.replace(archive)
        return built


def _hash_inputs(inputs: Iterable[Input]) -> str:
    """Hash the inputs, and what affects every build: the user, the umask and this Python."""
    (umask,) = (line for line in Path("/proc/self/status").read_text().splitlines() if line.startswith("Umask:"))
    digest = hashlib.sha256(f"{os.geteuid()} {umask} {sys.base_prefix} {sys.version}".encode())
    for source in inputs:
        for part in _read_path(source) if isinstance(source, Path) else [source]:
            content = part.encode() if isinstance(part, str) else part
            digest.update(len(content).to_bytes(8))
            digest.update(content)
    return digest.hexdigest()[:32]


def _read_path(path: Path) -> Iterator[str | bytes]:
    """Yield the mode and content of a file, or the names, modes and contents below a directory without byte code."""
    if not path.exists():
        yield "missing"
    elif path.is_dir():
        names = sorted(set(os.listdir(path)) - {"__pycache__"})
        yield repr(names)
        for name in names:
            yield from _read_path(path / name)
    else:
        yield oct(path.stat().st_mode)
        yield path.read_bytes()
