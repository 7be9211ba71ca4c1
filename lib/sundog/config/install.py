"""Installs a configuration and the files that it references on this host. Each file is replaced atomically.

The referenced files are distributed to every node. Resources read them from the subdirectory `files`. A second copy is
placed next to cluster.yaml for editing, unless that would overwrite another file: a host's local files, such as its
secrets, may have the same name.

A crash between two replacements leaves a mix of old and new files. The digest of that mix matches neither
configuration, so the cluster detects it.
"""

import contextlib
import os
from collections.abc import Iterable, Mapping, Sequence

from sundog.atomic_files import TEMP_SUFFIX, rename
from sundog.atomic_files import sync_directory as sync_directory
from sundog.atomic_files import write_atomically as write_atomically
from sundog.config.script_files import SCRIPTS_PREFIX, file_bytes
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg, strerror

DIRECTORY = "/etc/sundog"
FILE = "cluster.yaml"
FILES_SUBDIR = "files"
PREVIOUS_SUBDIR = "before"  # the subdirectory that holds the previous configuration
EDITED_SUBDIR = "edited"  # the subdirectory to which manually edited files are moved
#: Lists the distributed files that have no copy next to cluster.yaml. No distributed file can have this name.
_SHADOWED_LIST = f"{FILES_SUBDIR}/apart~"
PRIVATE_MODE = 0o600  # commands and zone files may contain confidential data
SCRIPT_MODE = 0o700


def install(source: str, files: Mapping[str, str], directory: str = DIRECTORY) -> str:
    """Write the files and then cluster.yaml below `directory`, all or none. Return the path of cluster.yaml.

    Raises ConfigProblem for a name that leads out of the directory, and SundogError if a file cannot be written.
    """
    texts = files_to_write(source, files, directory)
    try:
        for path, text in texts.items():
            os.makedirs(os.path.dirname(path), 0o755, exist_ok=True)
            write_synced(temp_path(path), file_bytes(text), file_mode(directory, path))
        for path in texts:
            commit_temp_file(path)
    except OSError as error:
        discard_temp_files(texts)
        remedy = msg("run it as root, and {advice}", advice=write_failure_hint(directory))
        raise SundogError(msg("{filename}: {error}", filename=error.filename, error=strerror(error)), remedy) from error
    return os.path.join(directory, FILE)


def files_to_write(source: str, files: Mapping[str, str], directory: str) -> dict[str, str]:
    """Return the contents to write below `directory`, by path, with cluster.yaml last. Raises ConfigProblem."""
    shadowed = [name for name, text in files.items() if not _can_overwrite(directory, name, text)]
    texts: dict[str, str] = {path_inside(directory, name): text for name, text in files.items() if name not in shadowed}
    texts.update((path_inside(directory, f"{FILES_SUBDIR}/{name}"), text) for name, text in files.items())
    if shadowed or _shadowed_names(directory):
        texts[os.path.join(directory, _SHADOWED_LIST)] = "\n".join(shadowed)
    texts[os.path.join(directory, FILE)] = source
    return texts


def file_mode(directory: str, path: str) -> int:
    """Return the mode of a file of the configuration in `directory`. Both copies of a script are executable."""
    name = os.path.relpath(path, directory).removeprefix(f"{FILES_SUBDIR}/")
    return SCRIPT_MODE if name.startswith(SCRIPTS_PREFIX) else PRIVATE_MODE


def _can_overwrite(directory: str, name: str, text: str) -> bool:
    """Return whether the path next to cluster.yaml is unused, or holds the old or new version of the
    distributed file.
    """
    path = path_inside(directory, name)
    distributed = path_inside(directory, f"{FILES_SUBDIR}/{name}")
    existing = _read_bytes(path)
    return (
        not os.path.lexists(path) or existing is not None and existing in (file_bytes(text), _read_bytes(distributed))
    )


def _read_bytes(path: str) -> bytes | None:
    with contextlib.suppress(OSError), open(path, "rb") as file:
        return file.read()
    return None


def _shadowed_names(directory: str) -> Sequence[str]:
    """Return the names of the distributed files that have no copy next to cluster.yaml."""
    return (_read_bytes(os.path.join(directory, _SHADOWED_LIST)) or b"").decode().splitlines()


def resolve_file(directory: str, name: str) -> str:
    """Return the path of a file that the cluster.yaml in `directory` references.

    This is the copy next to cluster.yaml, or the one in `files` if that copy is missing or is an unrelated local file.
    """
    path = os.path.join(directory, name)
    distributed = os.path.join(directory, FILES_SUBDIR, name)
    return (
        distributed
        if name in _shadowed_names(directory) or not os.path.lexists(path) and os.path.exists(distributed)
        else path
    )


def shadowed_files(directory: str, names: Iterable[str]) -> Sequence[str]:
    """Return the names for which a different, ignored file exists next to cluster.yaml."""
    return [
        name
        for name in names
        if name in _shadowed_names(directory)
        and _read_bytes(os.path.join(directory, name))
        not in (None, _read_bytes(os.path.join(directory, FILES_SUBDIR, name)))
    ]


def restrict_permissions(directory: str, names: Iterable[str]) -> None:
    """Make the active, previous and edited configurations private. Earlier versions left them readable by all users.

    `names` are the files that the active configuration references.
    """
    copies = [
        os.path.join(parent, file)
        for top in (FILES_SUBDIR, PREVIOUS_SUBDIR, EDITED_SUBDIR)
        for parent, _, files in os.walk(os.path.join(directory, top))
        for file in files
    ]
    for path in (os.path.join(directory, FILE), *(resolve_file(directory, name) for name in names), *copies):
        with contextlib.suppress(OSError):
            if os.stat(path).st_mode & 0o077:
                os.chmod(path, file_mode(directory, path))


def path_inside(directory: str, name: str) -> str:
    """Return the path of a referenced file. Raises ConfigProblem if the name leads out of `directory`."""
    parts = [part for part in name.split("/") if part not in ("", ".")]
    if not parts or name.startswith("/") or ".." in parts:
        raise ConfigProblem(
            msg("file {name!r}: not a path inside {directory}", name=name, directory=directory),
            msg("use a path relative to cluster.yaml"),
        )
    return os.path.join(directory, *parts)


def discard_temp_files(paths: Iterable[str]) -> None:
    for path in paths:
        if os.path.isfile(temp_path(path)):
            os.unlink(temp_path(path))


def temp_path(path: str) -> str:
    """Return the temporary path for a file's new contents.

    It includes the pid, because other processes may write the same file.
    """
    return f"{path}.{os.getpid()}{TEMP_SUFFIX}"


def write_synced(path: str, text: bytes, mode: int) -> None:
    """Write a file and flush it to disk."""
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, mode), "wb") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())


def commit_temp_file(path: str) -> None:
    rename(temp_path(path), path)


def write_failure_hint(directory: str) -> str:
    """Return a remedy with the commands that show why a directory is not writable."""
    return msg("check 'df -h {directory}' and 'ls -ld {directory}'", directory=directory)
