"""Reads a clp.conf, and the folder `scripts` next to it, into memory."""

import os
import stat
from collections.abc import Mapping
from typing import NamedTuple

from sundog.clusterpro.importer.xml_reader import MAX_BYTES
from sundog.config.size_limits import MAX_FILE_BYTES, MAX_TOTAL_BYTES
from sundog.errors import ConfigProblem
from sundog.messages import msg, strerror

CONFIG_NAME = "clp.conf"
SCRIPTS = "scripts"
MAX_FILES = 5000
MAX_FOLDER_DEPTH = 10


class Unreadable(NamedTuple):
    """Why a file or folder below `scripts` was not read."""

    reason: str
    leaves_folder: bool = False


class Source(NamedTuple):
    """The input of a conversion. `name` is for messages. The keys of the mappings look like scripts/g/r/start.sh."""

    name: str
    data: bytes
    files: Mapping[str, bytes] = {}
    unreadable: Mapping[str, Unreadable] = {}
    folder: str = ""  # the folder that holds `scripts`, if the input is on this host


def read_source(path: str) -> Source:
    """Read a clp.conf, a folder that `clpcfctrl --pull` wrote, or an installation. Raises ConfigProblem."""
    file = _find_config(path) if os.path.isdir(path) else path
    try:
        with open(file, "rb") as stream:
            data = stream.read(MAX_BYTES + 1)
    except OSError as error:
        raise ConfigProblem(
            msg("{file}: {error}", file=file, error=strerror(error)), msg("name a clp.conf, or the folder that has it")
        ) from None
    folder = os.path.dirname(os.path.abspath(file))
    if os.path.basename(folder) == "etc" and not os.path.lexists(os.path.join(folder, SCRIPTS)):
        folder = os.path.dirname(folder)  # an installation has etc/clp.conf and scripts/
    reader = _ScriptReader(os.path.realpath(folder))
    if os.path.lexists(os.path.join(folder, SCRIPTS)):
        reader.read(SCRIPTS)
    return Source(file, data, reader.files, reader.unreadable, reader.folder)


def is_inside(path: str, folder: str) -> bool:
    """Return whether `path` is `folder` or below it, once symbolic links are resolved."""
    real = os.path.realpath(folder)
    return os.path.commonpath([os.path.realpath(path), real]) == real


def _find_config(folder: str) -> str:
    for name in (CONFIG_NAME, f"etc/{CONFIG_NAME}"):
        if os.path.lexists(os.path.join(folder, name)):
            return os.path.join(folder, name)
    raise ConfigProblem(
        msg("{folder} has no {config_name}", folder=folder, config_name=CONFIG_NAME),
        msg("name the folder that 'clpcfctrl --pull -l -x FOLDER' wrote"),
    )


class _ScriptReader:
    def __init__(self, folder: str) -> None:
        self.folder = folder
        self.files: dict[str, bytes] = {}
        self.unreadable: dict[str, Unreadable] = {}
        self.entries = 0
        self.total_bytes = 0

    def read(self, name: str) -> None:
        """Read a file, or everything in a folder. Symbolic links are followed only within the input's folder."""
        path = os.path.join(self.folder, name)
        self.entries += 1
        if self.entries > MAX_FILES or self.total_bytes > MAX_TOTAL_BYTES:
            raise ConfigProblem(
                msg(
                    "{folder}/{scripts} has more than {max_files} files, or more than {max_total_bytes} MiB",
                    folder=self.folder,
                    scripts=SCRIPTS,
                    max_files=MAX_FILES,
                    max_total_bytes=MAX_TOTAL_BYTES >> 20,
                ),
                msg("import a copy that has only the scripts"),
            )
        try:
            if not is_inside(path, self.folder):
                self.unreadable[name] = Unreadable(msg("a symbolic link leads out of the folder"), leaves_folder=True)
            elif os.path.isdir(path):
                self.read_folder(name, path)
            else:
                self.read_file(name, path)
        except OSError as error:
            self.unreadable[name] = Unreadable(strerror(error) or msg("it cannot be read"))

    def read_folder(self, name: str, path: str) -> None:
        if name.count("/") > MAX_FOLDER_DEPTH or is_inside(os.path.dirname(path), path):
            self.unreadable[name] = Unreadable(msg("the folders are nested too deeply, or form a loop"))
            return
        for entry in sorted(os.listdir(path)):
            self.read(f"{name}/{entry}")

    def read_file(self, name: str, path: str) -> None:
        if not stat.S_ISREG(os.stat(path).st_mode):
            self.unreadable[name] = Unreadable(msg("it is not a regular file"))
            return
        with open(path, "rb") as stream:
            data = stream.read(MAX_FILE_BYTES + 1)
        if len(data) > MAX_FILE_BYTES:
            self.unreadable[name] = Unreadable(
                msg("it is larger than {max_file_bytes} MiB", max_file_bytes=MAX_FILE_BYTES >> 20)
            )
        else:
            self.files[name] = data
            self.total_bytes += len(data)
