"""pargs(1) with -a and one process (cmd/ptools/pargs/pargs.c).

The first line has the start of the command line as it was given. The other lines follow the pointers in the process's
memory, so they show what it has changed since: `zfs send` cuts its operand at the @.
"""

from __future__ import annotations

import struct
import sys

#: The room for the arguments in psinfo_t, without the final NUL.
_PSARGS_LENGTH = 79
#: Positions in /proc/PID/stat, after the command's name (proc(5)).
_START_OF_STACK = 25
_START_OF_ARGUMENTS = 45
_POINTER = struct.Struct("P")


def read_arguments(pid: str) -> tuple[bytes, list[bytes]]:
    """Return the original command line, and the present arguments. Raises OSError."""
    with open(f"/proc/{pid}/cmdline", "rb") as file:
        text = file.read()
    with open(f"/proc/{pid}/stat", "rb") as file:
        fields = file.read().rpartition(b")")[2].split()
    if not text:
        return b"", []
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        memory.seek(int(fields[_START_OF_STACK]))
        (count,) = _POINTER.unpack(memory.read(_POINTER.size))
        pointers = _POINTER.iter_unpack(memory.read(count * _POINTER.size))
    starts = [pointer - int(fields[_START_OF_ARGUMENTS]) for (pointer,) in pointers]
    bounds = [*sorted(starts), len(text)]
    # Linux keeps no copy of the original. A NUL inside an argument is taken for the @ that zfs(8) has replaced.
    original = b" ".join(text[start : end - 1].replace(b"\0", b"@") for start, end in zip(bounds, bounds[1:]))
    return original[:_PSARGS_LENGTH], [text[start:].partition(b"\0")[0] for start in starts]


def escape(text: bytes) -> str:
    return text.decode("latin-1").encode("unicode_escape").decode()


def main(argv: list[str]) -> int:
    if len(argv) != 2 or argv[0] != "-a" or not argv[1].isdigit():
        sys.stderr.write("pargs: sunlab: only -a with one process is modelled in this lab\n")
        return 2
    pid = argv[1]
    try:
        original, words = read_arguments(pid)
    except (OSError, struct.error):
        sys.stderr.write(f"pargs: cannot examine {pid}: no such process or core file\n")
        return 1
    sys.stdout.write(f"{pid}:\t{escape(original)}\n" if words else f"{pid}: <defunct>\n")
    sys.stdout.writelines(f"argv[{index}]: {escape(word)}\n" for index, word in enumerate(words))
    return 0
