"""The size limits of a configuration, used by all code that reads, accepts or transfers one."""

import json
from collections.abc import Mapping

from sundog.config.install import FILE
from sundog.config.script_files import file_bytes
from sundog.errors import ConfigProblem
from sundog.messages import msg

#: The limit for cluster.yaml, and for each file that it references.
MAX_FILE_BYTES = 4 << 20
#: The limit for all files together, in their transfer encoding: see `transfer_size`.
MAX_TOTAL_BYTES = 16 << 20
#: The limit for a message that can contain configurations. A merge in the console contains three, and a diff two.
MAX_MESSAGE_BYTES = 4 * MAX_TOTAL_BYTES
SHRINK_REMEDY = msg("remove comments or groups; see 'Size limits' in docs/reference/configuration.md")
TOTAL_TOO_LARGE = msg(
    "{file} and the files that it names are larger than {max_total_bytes} MiB together",
    file=FILE,
    max_total_bytes=MAX_TOTAL_BYTES >> 20,
)


class TooLarge(ConfigProblem):
    """A node could not start with this configuration, or could not receive it."""


def size_of(text: str) -> int:
    """Return the size in bytes of a file with this text."""
    try:
        return len(file_bytes(text))
    except UnicodeEncodeError:
        return len(text.encode(errors="replace"))


def transfer_size(name: str, text: str) -> int:
    """Return the size of a file and its name in JSON."""
    return len(json.dumps({name: text}))


def larger_than_limit(name: str, limit: int = MAX_FILE_BYTES) -> str:
    return msg("{name} is larger than {limit} MiB", name=name, limit=limit >> 20)


def all_texts(source: str, files: Mapping[str, str]) -> Mapping[str, str]:
    """Return the contents of cluster.yaml and its referenced files, by name."""
    return {**files, FILE: source}


def require_total_fits(new: Mapping[str, str], old: Mapping[str, str]) -> None:
    """Raise TooLarge if the texts grow past the total limit. An earlier version may have accepted more."""
    new_size, old_size = (sum(transfer_size(*file) for file in contents.items()) for contents in (new, old))
    if new_size > max(MAX_TOTAL_BYTES, old_size):
        raise TooLarge(TOTAL_TOO_LARGE, SHRINK_REMEDY)
