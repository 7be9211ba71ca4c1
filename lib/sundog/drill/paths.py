"""Redirects paths, symbolic links and configuration files from the production mount points to the clone."""

import glob
import os
import re
from collections.abc import Callable, Iterable, Sequence
from contextlib import AbstractContextManager
from pathlib import PurePath

from sundog.drill.events import NotTried
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.replication.planning.names import is_within
from sundog.system import _untrusted, _untrusted_files

MAX_LINKS = 40
#: A pattern counts as this much of a configuration's size, because Python keeps its compiled form.
_PATTERN_BYTES = 256
#: The include directives of PostgreSQL, MySQL, nginx and Apache.
_INCLUDE = re.compile(r"""(?im)(?:^|[;{])[ \t]*!?include\w*[ \t=]+["']?([^\s"';]+)""")
#: A database only reads these files, so a link to one may leave the clone.
_READ_ONLY_SUFFIXES = (".cnf", ".conf", ".crl", ".crt", ".key", ".pem")


class ClonePaths:
    """The production path P is `directory` + P in the clone. `mountpoints` are those of production."""

    def __init__(self, directory: str, mountpoints: Sequence[str], has_other_storage: bool = False) -> None:
        self.directory = directory
        self.mountpoints = mountpoints
        self.has_other_storage = has_other_storage
        alternatives = "|".join(map(re.escape, mountpoints)) or "(?!)"
        self._production_path = re.compile(rf"(?<![\w./-])(?:{alternatives})(?![\w.-])")

    def is_in_clone(self, path: str) -> bool:
        return is_within(path, self.directory)

    def resolve(self, path: str) -> str:
        """Return the real path that `path` would have after a takeover, but in the clone if it is replicated.

        Links on the way that are in the clone are redirected, so that a server follows them to the same place.
        """
        pending = path.removeprefix(self.directory).split("/")
        current = "/"
        links = 0
        while pending:
            current = os.path.normpath(os.path.join(current, pending.pop(0)))
            link = self._locate(current)
            if os.path.islink(link):
                links += 1
                if links > MAX_LINKS:
                    raise SundogError(msg("{path} has a loop of symbolic links", path=path))
                target = os.path.join(os.path.dirname(current), os.readlink(link).removeprefix(self.directory))
                self._relink(link, self._locate(os.path.normpath(target)))
                pending[:0] = target.split("/")
                current = "/"
        return self._locate(current)

    def _locate(self, path: str) -> str:
        return self.directory + path if any(is_within(path, place) for place in self.mountpoints) else path

    def _relink(self, link: str, target: str) -> None:
        if self.is_in_clone(link) and os.path.realpath(link) != os.path.realpath(target):
            with self._open(os.path.dirname(link), os.O_RDONLY) as parent:
                os.unlink(os.path.basename(link), dir_fd=parent)
                os.symlink(target, os.path.basename(link), dir_fd=parent)

    def _open(self, path: str, flags: int) -> AbstractContextManager[int]:
        """Open a file of the clone without following any link, because the server's user may replace a directory."""
        return _untrusted_files.open_below(self.directory, os.path.relpath(path, self.directory), flags)

    def confine_tree(self, top: str) -> list[str]:
        """Make all links below a directory stay in the clone, and return its files. Raises NotTried, SundogError."""
        files = []
        pending = [top]
        seen = set()
        while pending:
            directory = pending.pop()
            if directory in seen:
                continue
            seen.add(directory)
            for entry in list(os.scandir(directory)):
                path = self._confine_link(entry.path) if entry.is_symlink() else entry.path
                if os.path.isdir(path):
                    pending.append(path)
                else:
                    files.append(path)
        return files

    def _confine_link(self, link: str) -> str:
        target = self.resolve(link)
        if not self.is_in_clone(target) and (os.path.isdir(target) or not link.endswith(_READ_ONLY_SUFFIXES)):
            shown = link.removeprefix(self.directory)
            if not os.path.exists(target) and not self.has_other_storage:
                raise SundogError(
                    msg("{shown} leads to {target}, which does not exist on this host", shown=shown, target=target)
                )
            raise NotTried(msg("{shown} leads to {target}, which is not replicated", shown=shown, target=target))
        self._relink(link, target)
        return target

    def redirect_text(self, text: str) -> str:
        return self._production_path.sub(lambda match: self.directory + match[0], text)

    def edit(self, path: str, change: Callable[[str], str]) -> str:
        """Change a file of the clone, and return its new text."""
        with self._open(path, os.O_RDONLY) as descriptor:
            data = _untrusted_files.read_open_file(path, descriptor, _untrusted.Files.MAX_BYTES)
        self._require_small(path, len(data))
        old = os.fsdecode(data)
        new = change(old)
        if new != old:
            with (
                self._open(path, os.O_WRONLY | os.O_TRUNC) as descriptor,
                open(descriptor, "wb", closefd=False) as file,
            ):
                file.write(os.fsencode(new))
        return new

    def _require_small(self, path: str, size: int) -> None:
        """A server may well run with a larger file, so the drill has not failed."""
        if size >= _untrusted.Files.MAX_BYTES:
            raise NotTried(_untrusted.InputTooLarge(path.removeprefix(self.directory)).what)

    def redirect_config(self, path: str) -> str:
        """Return a version of a configuration file that refers to the clone, as do its includes in the clone."""
        main = self.resolve(path)
        if not os.path.isfile(main):
            raise SundogError(msg("{path} does not exist on this host", path=path.removeprefix(self.directory)))
        if not self.is_in_clone(main):
            main = self._mirror(main)
        pending = [main]
        seen = set()
        size = 0
        while pending:
            file = pending.pop()
            if file in seen or not self.is_in_clone(file):
                continue
            seen.add(file)
            patterns: Iterable[str] = [f"{glob.escape(file)}/*"]
            if os.path.isfile(file):
                size += os.path.getsize(file)
                self._require_small(file, size)
                included = (match[1] for match in _INCLUDE.finditer(self.edit(file, self.redirect_text)))
                patterns = (os.path.join(os.path.dirname(base), name) for name in included for base in (file, main))
            for pattern in patterns:
                size += _PATTERN_BYTES if glob.has_magic(pattern) else 0
                self._require_small(file, size)
                for found in glob.iglob(pattern):
                    size += len(found)  # a pattern may match every file of the host
                    self._require_small(file, size)
                    pending.append(self.resolve(found))
        return main

    def _mirror(self, path: str) -> str:
        """Copy a file of the host, with links to its neighbours, which it may name by relative paths.

        A link in the clone may have chosen the file. Each directory above it is therefore copied with its owner and
        mode, so that no user can read the copy who cannot read the file.
        """
        import tempfile

        data, status = _untrusted_files.read_start(path, _untrusted.Files.MAX_BYTES)
        self._require_small(path, len(data))
        parent, name = os.path.split(path)
        top = tempfile.mkdtemp(prefix=".config-", dir=self.directory)
        mirror = top + parent
        os.makedirs(mirror, exist_ok=True)
        for neighbour in set(os.listdir(parent)) - {name}:
            os.symlink(os.path.join(parent, neighbour), os.path.join(mirror, neighbour))
        copy = os.path.join(mirror, name)
        with open(copy, "xb") as target:
            target.write(data)
        statuses = {copy: status, **{top + str(above): os.stat(above) for above in PurePath(path).parents}}
        for created, status in statuses.items():
            os.chmod(created, status.st_mode & 0o777)
            os.chown(created, status.st_uid, status.st_gid)
        return copy
