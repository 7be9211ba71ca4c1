"""The one way to read what a zone or an application's user controls, with limits (docs/reference/untrusted-input.md).

**Output.** system/run.py limits every command by `find_limits`. A command that enters or asks a zone is
limited without its caller's help. The caller chooses other limits by the class of the command line, which passes
through every wrapper of `run`.

**Files of an application or a zone** are read by the scripts here, because a command has a timeout, can run as the
server's user, and follows a zone's links inside that zone.

**Other files on the host** are read through system/_untrusted_files.py.

Parsing multiplies the size of a text by up to 80. The limits are chosen so that a process grows by less than 10 MB.
"""

import os
from collections.abc import Iterator, Sequence

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.text import clean, format_bytes

#: Enough for a pid file, a lock file or a version file.
START_BYTES = 4096
_MAX_NAME_LENGTH = 300


class InputTooLarge(SundogError):
    """A file that a zone or a user controls exceeds its limit."""

    def __init__(self, path: str, limit: str = "") -> None:
        super().__init__(
            msg(
                "{path} cannot be read within the limit of {limit}",
                path=clean(path, _MAX_NAME_LENGTH),
                limit=limit or format_bytes(Files.MAX_BYTES),
            ),
            msg("make the file, and those that are read with it, smaller"),
        )


# ---- the output of commands


class Reply(tuple[str, ...]):
    """A command line whose output is untrusted, and is parsed.

    The command is killed when both of its streams together reach `MAX_BYTES`. Of each, the first and the last
    `KEPT_BYTES` are kept.
    """

    MAX_BYTES = 128 << 10
    KEPT_BYTES = MAX_BYTES


class Listing(Reply):
    """A command line whose output may be long. Its parser must keep a limited number of items, and not split it."""

    MAX_BYTES = 1 << 20
    KEPT_BYTES = MAX_BYTES


class Files(Listing):
    """A command line that prints files. The limit also applies to all files of one configuration together."""

    MAX_BYTES = 512 << 10
    KEPT_BYTES = MAX_BYTES


class Report(Reply):
    """A command line whose exit status counts, such as an operator's. The middle of its output is discarded.

    Its output thus costs no memory. The limit only ends a command that prints without end.
    """

    MAX_BYTES = 256 << 20
    KEPT_BYTES = 32 << 10


class HostListing(Reply):
    """A command line whose output comes from the host, and grows with the number of its datasets or processes."""

    MAX_BYTES = 256 << 20
    KEPT_BYTES = MAX_BYTES


_ASK_ZONES = ("svcs", "svcprop")


def find_limits(argv: Sequence[str], most: int | None = None) -> type[Reply]:
    """Return the class with the limits of a command. `most` is the argument of `run`."""
    if isinstance(argv, Reply):
        return type(argv)
    if most is not None:
        return Report
    program = os.path.basename(argv[0])
    asks_zone = program in _ASK_ZONES and ("-z" in argv or "-Z" in argv)
    return Reply if asks_zone or program == "zlogin" else HostListing


def describe_flood(command: str, argv: Sequence[str]) -> str:
    """Return the problem of a command that was killed for its output. `argv` is that of its result."""
    limit = format_bytes(find_limits(argv).MAX_BYTES)
    return msg("'{command}' printed more than {limit}, and was killed", command=command, limit=limit)


# ---- files that a command reads. Scripts are one line each, because a user's login shell may be csh.

#: Defines `may_read`, which accepts only a regular file. Root follows only a link of root or of the file's owner.
#: On illumos, the mode of a file with an ACL and 100 links runs into that number.
_MAY_READ = (
    'owner() { /bin/ls -ldn$1 "$2" | { read -r mode links uid rest; '
    'case $mode in *[0-9]) uid=$links;; esac; echo "$uid"; }; }; '
    'may_read() { [ -f "$1" ] && [ -r "$1" ] || return; [ -h "$1" ] && [ -O / ] || return 0; '
    'case $(owner "" "$1") in 0|"$(owner L "$1")") ;; *) return 1;; esac; }; LC_ALL=C; export LC_ALL; '
)
_FOR_EACH_FILE = _MAY_READ + 'count=$1; shift; for f; do may_read "$f" || continue; '
#: These take a number of bytes, and paths. The default tail(1) of Solaris has only the second syntax.
READ_STARTS = _FOR_EACH_FILE + 'dd if="$f" bs=$count count=1 2>/dev/null; done; :'
READ_ENDS = _FOR_EACH_FILE + 'tail -c $count "$f" || tail -${count}c "$f"; done; :'
#: Takes a number of bytes and a shell pattern. Only the null byte can separate the files, because a name may contain
#: any other.
READ_MATCHING = (
    _MAY_READ + 'IFS=; set -- "$1" $2; unset IFS; count=$1; shift; for f; do may_read "$f" || continue; '
    'printf "\\000%s\\000" "$f"; dd if="$f" bs=$count count=1 2>/dev/null | tr "\\000" " "; done; :'
)
#: Takes a number of bytes, a regular expression, and paths. Searches the first 64 MiB of each file. fold(1) keeps an
#: endless line out of the memory of egrep(1).
READ_MATCHING_LINES = (
    _MAY_READ + 'count=$1; words=$2; shift 2; for f; do may_read "$f" || continue; dd if="$f" bs=65536 count=1024; '
    'echo; done 2>/dev/null | tr "\\000" " " | fold -b -w 4096 | egrep -i "$words" 2>/dev/null | '
    "dd obs=4096 2>/dev/null | dd bs=4096 count=$((count / 4096)) 2>/dev/null; :"
)
#: Takes a path. Root stays in the directory that it has checked, to which only links of root or of its owner may lead.
REMOVE_FILE = (
    _MAY_READ + 'd=${1%/*}; cd -P "$d/" || exit; while [ -n "$d" ]; do if [ -h "$d" ]; then '
    'case $(owner "" "$d") in 0|"$(owner "" .)") ;; *) exit 1;; esac; fi; d=${d%/*}; done; rm -f "./${1##*/}"'
)


def split_files(output: str) -> Iterator[tuple[str, str]]:
    """Yield the name and the text of each file in the output of `READ_MATCHING`, unless the name is unprintable."""
    import re

    for file in re.finditer("\0([^\0]*)\0([^\0]*)", output):
        if file[1].isprintable():
            yield file[1], file[2]
