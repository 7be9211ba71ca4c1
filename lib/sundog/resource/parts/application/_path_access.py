"""Finds out who can change a path, on the host or in a zone.

A path is followed name by name, as the kernel does. Whoever can write to a directory on the way can replace everything
below it, by a link or by renaming, so the owner of the last name alone proves nothing. The walk begins at the root
directory. A user who changes the path meanwhile is therefore still found, at the first directory that the user owns.
"""

import posixpath
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from enum import Enum, auto
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.resource.parts.application.shell import SH, ServerShell
from sundog.system._untrusted import Files, InputTooLarge
from sundog.system.run import CommandFailed

MAX_LINKS = 40
MAX_PATH_LENGTH = 1024
#: The names that one decision may read, which a zone or a user could otherwise multiply.
MAX_NAMES = 5000
#: The paths of one command, which must fit a command line of zlogin(1).
BATCH_SIZE = 200
#: Defines `create_log FILE`, which fails unless FILE then is a regular file with no other name. /var/log may be
#: writable by a group. With -C, the shell creates a file only if its name is unused.
DEFINE_CREATE_LOG = (
    'create_log() { if [ -h "$1" ] || [ -e "$1" ]; then '
    '[ -n "$(find "$1" -prune -type f -links 1)" ] && return; rm -f "$1"; fi; (set -C; : >"$1"); }; '
)
#: Lists the paths that exist. The text of a link could forge rows, so each link is listed alone, behind a mark.
_LIST = (
    'nl=$(printf "\\n."); nl=${nl%.}; for p; do shift; if [ -h "$p" ]; then row=$(/bin/ls -ldn "$p"); '
    'case $row in *"$nl"*) row=;; esac; printf "=%s\\n%s\\n" "$p" "=$row"; '
    'elif [ -e "$p" ]; then set -- "$@" "$p"; fi; done; /bin/ls -ldn / "$@"; :'
)
#: The ls(1) of Linux has no -V, and needs none: there, the group's bits limit all entries of an ACL.
_LIST_ACL = '/bin/ls -dV / >/dev/null 2>&1 || exit 0; /bin/ls -ldnV "$1"'
_ROW = re.compile(r"(\S{10})([^ 0-9]?) *[0-9]+ +([0-9]{1,10}) +([0-9]{1,10}) .*? (/.*)")
#: An entry of an NFSv4 ACL, and one of UFS.
_ACE = re.compile(r" *(.+):([-a-zA-Z]{14}):([-a-zA-Z]+):(\w+)")
_UFS_ENTRY = re.compile(r" *\d+:(default:)?(\w+:[^:]*):?([-rwx]{3})\b.*")
_ACL_NAME = re.compile(r"^( *(?:\d+:)?)(user|group):([A-Za-z_][\w.-]*):")
_MAX_ACL_NAMES = 32
#: To write, append, delete, delete a child, change the ACL and take ownership.
_ACE_CHANGES = frozenset("wpdDCo")


class WriterKind(Enum):
    USER = auto()
    GROUP = auto()
    OTHERS = auto()  # all users, or those of an ACL whom Sundog cannot identify
    UNKNOWN = auto()  # the path is beyond a limit, or cannot be followed


class Writer(NamedTuple):
    """Someone other than root who can change the file or directory `path`."""

    kind: WriterKind
    number: int  # the ID of the user or group
    path: str


class PathAccess(NamedTuple):
    """Where a path leads, and who besides root has a say in that."""

    target: str  # without links
    kind: str = ""  # as ls(1) shows it, such as "d" or "-"; empty if the target does not exist
    owner: int | None = None
    redirectors: tuple[Writer, ...] = ()  # can make the path lead elsewhere, or create it
    writers: tuple[Writer, ...] = ()  # can change the target itself
    link_makers: tuple[Writer, ...] = ()  # those of `redirectors` who could have made a link that was followed

    @property
    def is_diverted(self) -> bool:
        """Whether a link of a user other than root may have led to something that is not that user's."""
        return any(writer.kind is not WriterKind.USER or writer.number != self.owner for writer in self.link_makers)


class _Entry(NamedTuple):
    mode: str
    owner: int
    writers: tuple[Writer, ...]  # the owner, and those in the ACL
    guests: tuple[Writer, ...]  # those in the mode, whom a sticky directory restricts to their own names
    link: str = ""


class PathInspector:
    """Reads each name only once, so use one instance for one decision. Methods raise SundogError.

    A drill has its files elsewhere: `locate` returns where a path is, and `prefix` is what it may put in front.
    """

    def __init__(self, shell: ServerShell, locate: Callable[[str], str] = str, prefix: str = "") -> None:
        self.shell = shell
        self.locate = locate
        self._prefix = prefix
        self._entries: dict[str, _Entry | None] = {}
        self._ids: dict[tuple[str, str], str] = {}

    def inspect(self, path: str) -> PathAccess:
        return self.inspect_all([path])[path]

    def inspect_all(self, paths: Iterable[str]) -> dict[str, PathAccess]:
        """Follow absolute paths. That takes one command for all, and another for each level of links."""
        wanted = list(paths)
        while True:
            results = {}
            unread: set[str] = set()
            for path in wanted:
                result = self._follow(path)
                if isinstance(result, PathAccess):
                    results[path] = result
                elif len(unread) < BATCH_SIZE:
                    unread.update(result)
            if not unread:
                return results
            self._read_entries(sorted(unread))

    def expand(self, patterns: Sequence[str]) -> list[str]:
        """Return the existing paths that match shell patterns, including dangling links. Raises InputTooLarge."""
        if not patterns:
            return []
        script = 'IFS=; for p; do for f in $p; do [ -e "$f" ] || [ -h "$f" ] && printf "%s\\n" "$f"; done; done; :'
        try:
            result = self.shell.run(Files([SH, "-c", script, "sh", *map(self.locate, patterns)]))
        except CommandFailed as error:
            if error.done.flooded:
                raise InputTooLarge(patterns[0]) from None
            raise
        if not result.ok:
            raise CommandFailed(result)
        if result.out.count("\n") > MAX_NAMES:
            raise InputTooLarge(patterns[0], msg("{count} entries", count=MAX_NAMES))
        return [line.removeprefix(self._prefix) for line in result.out.split("\n") if line.startswith("/")]

    def _follow(self, path: str) -> PathAccess | list[str]:
        """Return the result, or the paths that must be read first."""
        names = path.split("/")
        current = "/"
        redirectors: tuple[Writer, ...] = ()
        link_makers: tuple[Writer, ...] = ()
        links = 0
        while names:
            name = names.pop(0)
            child = posixpath.normpath(posixpath.join(current, name))
            if name in ("", ".", ".."):
                current = child
                continue
            if not _is_plain(name) or links > MAX_LINKS or len(child) + len(names) > MAX_PATH_LENGTH:
                return PathAccess(current, redirectors=(*redirectors, Writer(WriterKind.UNKNOWN, 0, current)))
            if child not in self._entries and len(self._entries) > MAX_NAMES:
                return PathAccess(current, redirectors=(*redirectors, Writer(WriterKind.UNKNOWN, 0, child)))
            if child not in self._entries:
                steps = _list_steps(current, [name, *names[:BATCH_SIZE]])
                return [step for step in steps if step not in self._entries]
            entry = self._entries[child]
            redirectors = tuple(dict.fromkeys(redirectors + _list_replacers(self._entries[current], entry)))
            if entry is None:
                return PathAccess(posixpath.join(child, *names), redirectors=redirectors)
            if entry.link:
                links += 1
                link_makers = redirectors
                names[:0] = entry.link.removeprefix(self._prefix).split("/")
                current = "/" if entry.link.startswith("/") else current
            else:
                current = child
        if current not in self._entries:
            return [current]
        entry = self._entries[current]
        if entry is None:
            return PathAccess(current, redirectors=redirectors)
        # Everyone may write to /dev/null, which changes nothing.
        writers = () if entry.mode[0] == "c" else entry.writers + entry.guests
        return PathAccess(current, entry.mode[0], entry.owner, redirectors, writers, link_makers)

    def _read_entries(self, paths: Sequence[str]) -> None:
        places = {self.locate(path): path for path in ("/", *paths)}
        rows = iter(self.shell.require(_LIST, *places).split("\n"))
        found: dict[str, _Entry] = {}
        for row in filter(None, rows):
            if row.startswith("=") and row[1:] in places:
                # A link whose text cannot be read leads to a name that is not plain.
                link = next(rows, "").partition(f" {row[1:]} -> ")[2] or "\n"
                found[places[row[1:]]] = _Entry("l", 0, (), (), link if len(link) <= MAX_PATH_LENGTH else "\n")
                continue
            fields = _ROW.fullmatch(row)
            if fields is None or row.startswith("l") or fields[5] not in places:
                raise self._describe_unreadable(paths[-1])
            mode, mark, owner, group, place = fields.groups()
            found[places[place]] = self._build_entry(places[place], mode, mark == "+", int(owner), int(group))
        if "/" not in found:
            raise self._describe_unreadable(paths[-1])
        self._entries.update({path: found.get(path) for path in paths})

    def _build_entry(self, path: str, mode: str, has_acl: bool, owner: int, group: int) -> _Entry:
        writers = [Writer(WriterKind.USER, owner, path)]
        guests = [Writer(WriterKind.GROUP, group, path)] if mode[5] == "w" else []
        if has_acl:
            lines = self.shell.require(_LIST_ACL, self.locate(path)).splitlines()[1:]
            entries = (_ACL_NAME.sub(self._resolve_name, line, 1) for line in lines if line.strip())
            writers += filter(None, (parse_acl_entry(line, path, group) for line in entries))
            if guests and not lines:
                guests = [Writer(WriterKind.OTHERS, 0, path)]
        if mode[8] == "w":
            guests = [Writer(WriterKind.OTHERS, 0, path)]
        lesser = (writer for writer in writers if writer.kind is not WriterKind.USER or writer.number)
        return _Entry(mode, owner, tuple(lesser), tuple(guests))

    def _resolve_name(self, named: re.Match[str]) -> str:
        """Some versions of ls(1) print the names in an ACL despite -n. An unknown name stays, and counts as others."""
        prefix, kind, name = named.groups()
        if (kind, name) not in self._ids and len(self._ids) < _MAX_ACL_NAMES:
            fields = self.shell.run(["/usr/bin/getent", "passwd" if kind == "user" else kind, name]).out.split(":")
            self._ids[kind, name] = fields[2] if fields[2:] and fields[2].isdecimal() else name
        return f"{prefix}{kind}:{self._ids.get((kind, name), name)}:"

    def _describe_unreadable(self, path: str) -> SundogError:
        return SundogError(
            msg("the permissions of {path} cannot be read {where}", path=path, where=self.shell.where),
            msg("check that the path is not being changed, and try again"),
        )


def _is_plain(name: str) -> bool:
    """Return whether the name survives a listing: it has no control character, and no byte that was not decoded."""
    return re.search("[\x00-\x1f\x7f\ud800-\udfff\ufffd]", name) is None


def _list_steps(directory: str, names: Sequence[str]) -> Iterator[str]:
    """Yield the paths that a walk from `directory` visits if it meets no link."""
    yield directory
    for name in filter(_is_plain, names):
        directory = posixpath.normpath(posixpath.join(directory, name))
        yield directory


def _list_replacers(directory: _Entry | None, entry: _Entry | None) -> tuple[Writer, ...]:
    """Return who can put something else in the place of an entry of a directory.

    A sticky directory, such as /tmp, protects only its subdirectories. Anyone could have put a hard link there.
    """
    if directory is None:
        return ()
    if directory.mode[9] in "tT" and directory.guests and entry is not None and entry.mode[0] == "d":
        return directory.writers + entry.writers
    return directory.writers + directory.guests


def parse_acl_entry(line: str, path: str, group: int) -> Writer | None:
    """Return whom a line of `ls -nV` allows to change the file, unless that is its owner. A denial is not relied on."""
    ace = _ACE.fullmatch(line)
    ufs_entry = _UFS_ENTRY.fullmatch(line)
    if ace is not None:
        who = ace[1]
        can_change = ace[4] == "allow" and "i" not in ace[3] and not _ACE_CHANGES.isdisjoint(ace[2])
    elif ufs_entry is not None:
        who = {"user:": "owner@", "group:": "group@"}.get(ufs_entry[2], ufs_entry[2])
        can_change = "w" in ufs_entry[3] and not ufs_entry[1] and not who.startswith("mask")
    else:
        return Writer(WriterKind.OTHERS, 0, path)
    if not can_change or who in ("owner@", "user:root"):
        return None
    named = re.fullmatch(r"(user|group):([0-9]{1,10})", f"group:{group}" if who == "group@" else who)
    return Writer(WriterKind[named[1].upper()], int(named[2]), path) if named else Writer(WriterKind.OTHERS, 0, path)
