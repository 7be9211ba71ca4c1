"""Put a configuration and the files that it names on this host. Every file is whole at any time, old or new.

What travels has a folder of its own, `files`, where resources read it. It also stands beside cluster.yaml, to be edited
there, but takes the place of nothing else there: a host's own files, such as its secrets, may have the same name.

A crash between two of them leaves a mixture; its digest is neither the old nor the new one, so the cluster sees it.
"""

import contextlib
import os
from typing import Iterable, Mapping, Optional, Sequence

from sundog.errors import ConfigProblem, SundogError

DIRECTORY = "/etc/sundog"
FILE = "cluster.yaml"
TRAVELLING = "files"
BEFORE = "before"  # the directory below etc with the configuration before the one in force
ASIDE = "edited"  # that which edited files are put into
BESIDE = ".new"
#: Names the files that are not beside cluster.yaml. No file that travels may have such a name.
_APART = f"{TRAVELLING}/apart~"
PRIVATE = 0o600  # commands and zones' files may say what is nobody else's business


def install(source: str, files: Mapping[str, str], directory: str = DIRECTORY) -> str:
    """Write the files and then cluster.yaml below `directory`, all or none. The path of cluster.yaml.

    Raises ConfigProblem for a name that leads out of the directory, SundogError.
    """
    texts = places(source, files, directory)
    try:
        for path, text in texts.items():
            os.makedirs(os.path.dirname(path), 0o755, exist_ok=True)
            write(beside(path), text.encode(), PRIVATE)
        for path in texts:
            put_in_place(path)
    except OSError as error:
        discard(texts)
        remedy = f"run it as root, and {to_look_at(directory)}"
        raise SundogError(f"{error.filename}: {error.strerror}", remedy) from error
    return os.path.join(directory, FILE)


def places(source: str, files: Mapping[str, str], directory: str) -> dict[str, str]:
    """What a configuration writes below `directory`: path -> text, cluster.yaml last. Raises ConfigProblem."""
    apart = [name for name, text in files.items() if not _is_free(directory, name, text)]
    texts: dict[str, str] = {place(directory, name): text for name, text in files.items() if name not in apart}
    texts.update((place(directory, f"{TRAVELLING}/{name}"), text) for name, text in files.items())
    if apart or _apart(directory):
        texts[os.path.join(directory, _APART)] = "\n".join(apart)
    texts[os.path.join(directory, FILE)] = source
    return texts


def _is_free(directory: str, name: str, text: str) -> bool:
    """Is there nothing beside cluster.yaml by that name but the file that has travelled, as it was or will be?"""
    path = place(directory, name)
    travelled = place(directory, f"{TRAVELLING}/{name}")
    there = _bytes(path)
    return not os.path.lexists(path) or there is not None and there in (text.encode(), _bytes(travelled))


def _bytes(path: str) -> Optional[bytes]:
    with contextlib.suppress(OSError), open(path, "rb") as file:
        return file.read()
    return None


def _apart(directory: str) -> Sequence[str]:
    """Names of files that travel and are in the folder alone."""
    return (_bytes(os.path.join(directory, _APART)) or b"").decode().splitlines()


def named(directory: str, name: str) -> str:
    """The path of what a cluster.yaml in `directory` names: beside it, or where that is another file, in the folder."""
    path = os.path.join(directory, name)
    travelled = os.path.join(directory, TRAVELLING, name)
    return travelled if name in _apart(directory) or not os.path.lexists(path) and os.path.exists(travelled) else path


def hidden(directory: str, names: Iterable[str]) -> Sequence[str]:
    """Those that have another file of the same name beside cluster.yaml, which does not count."""
    return [
        name
        for name in names
        if name in _apart(directory)
        and _bytes(os.path.join(directory, name)) not in (None, _bytes(os.path.join(directory, TRAVELLING, name)))
    ]


def keep_private(directory: str, names: Iterable[str]) -> None:
    """Earlier versions let every user of the host read a configuration, also the one before and one that was edited.

    `names`: of the files that travel with the one in force.
    """
    below = [
        os.path.join(folder, file)
        for top in (TRAVELLING, BEFORE, ASIDE)
        for folder, _, files in os.walk(os.path.join(directory, top))
        for file in files
    ]
    for path in (os.path.join(directory, FILE), *(named(directory, name) for name in names), *below):
        with contextlib.suppress(OSError):
            if os.stat(path).st_mode & 0o077:
                os.chmod(path, PRIVATE)


def place(directory: str, name: str) -> str:
    """Where a file that a configuration names stands. Raises ConfigProblem."""
    parts = [part for part in name.split("/") if part not in ("", ".")]
    if not parts or name.startswith("/") or ".." in parts:
        raise ConfigProblem(f"file {name!r}: not a path inside {directory}", "name it relative to cluster.yaml")
    return os.path.join(directory, *parts)


def discard(paths: Iterable[str]) -> None:
    for path in paths:
        if os.path.isfile(beside(path)):
            os.unlink(beside(path))


def write_whole(path: str, text: bytes, mode: int = PRIVATE) -> None:
    """Replace a file so that after a crash it is either the old one or the new one."""
    write(beside(path), text, mode)
    put_in_place(path)


def beside(path: str) -> str:
    """Where the new text of a file is until it is whole: a place of this process alone, others may write the same."""
    return f"{path}.{os.getpid()}{BESIDE}"


def write(path: str, text: bytes, mode: int) -> None:
    """A file that is on the disk when this returns."""
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, mode), "wb") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())


def put_in_place(path: str) -> None:
    os.replace(beside(path), path)
    sync_directory(os.path.dirname(path))


def to_look_at(folder: str) -> str:
    """What shows why nothing can be written in a folder."""
    return f"look at 'df -h {folder}' and 'ls -ld {folder}'"


def sync_directory(path: str) -> None:
    fd = os.open(path or ".", os.O_RDONLY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)
