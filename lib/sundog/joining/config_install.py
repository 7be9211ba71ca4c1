"""Installs a cluster's key and configuration on a host that has neither.

All files are first staged beside their final paths, and then put in place together. An existing key is never
overwritten.
"""

import contextlib
import os
from collections.abc import Mapping

from sundog.config.install import (
    PRIVATE_MODE,
    commit_temp_file,
    discard_temp_files,
    file_mode,
    files_to_write,
    sync_directory,
    temp_path,
    write_synced,
)
from sundog.config.script_files import file_bytes
from sundog.errors import SundogError
from sundog.messages import msg, strerror


class StagedInstall:
    """Stages the files on construction. Raises SundogError, and leaves nothing behind, if a file cannot be written."""

    def __init__(self, key_file: str, key: bytes, source: str, files: Mapping[str, str], directory: str) -> None:
        self.key_file = key_file
        self.texts = files_to_write(source, files, directory)
        self.new_key = not _has_key(key_file, key)
        texts = {path: file_bytes(text) for path, text in self.texts.items()}
        try:
            for path, text in {**({key_file: key} if self.new_key else {}), **texts}.items():
                os.makedirs(os.path.dirname(path), 0o755, exist_ok=True)
                write_synced(temp_path(path), text, PRIVATE_MODE if path == key_file else file_mode(directory, path))
        except OSError as error:
            self.abort()
            raise SundogError(
                msg("{path}: {error}", path=error.filename, error=strerror(error)),
                msg("run it as root; is {directory} writable?", directory=directory),
            ) from None

    def commit(self) -> None:
        """Put all files in place, cluster.yaml last. Raises SundogError."""
        try:
            if self.new_key:
                os.link(temp_path(self.key_file), self.key_file)
                os.unlink(temp_path(self.key_file))
                sync_directory(os.path.dirname(self.key_file))
            for path in self.texts:
                commit_temp_file(path)
        except OSError as error:
            self.abort()
            raise SundogError(
                msg("{path}: {error}", path=error.filename2 or error.filename, error=strerror(error)),
                msg("check the file and which program writes it, then try again"),
            ) from None

    def abort(self) -> None:
        """Remove the staged files that are not yet in place."""
        with contextlib.suppress(OSError):
            discard_temp_files((self.key_file, *self.texts))


def _has_key(path: str, key: bytes) -> bool:
    """Return whether this key is already installed. Raises SundogError if a different key is."""
    try:
        with open(path, "rb") as file:
            existing = file.read(4096)
    except FileNotFoundError:
        return False
    except OSError as error:
        raise SundogError(msg("{path}: {error}", path=path, error=strerror(error)), msg("run it as root")) from None
    if existing.strip() != key.strip():
        raise SundogError(
            msg("this host has a key of another cluster: {path}", path=path),
            msg("if that cluster is no longer used, move the key away: mv {path} {path}.old", path=path),
        )
    return True
