"""How large a configuration may be. Everything that reads, accepts or carries one takes its limit from here."""

import json
from typing import Any, Callable, Mapping, Optional

from sundog.config.install import FILE
from sundog.errors import ConfigProblem

#: Of cluster.yaml, and of each file that it names.
MAX_FILE_BYTES = 4 << 20
#: The same in versions of Sundog that do not know format 3 of the ledger. They do not start with a larger file.
EARLIER_FILE_BYTES = 256 << 10
#: Of all of them together, as they travel: see `travelling_size`.
MAX_TOTAL_BYTES = 16 << 20
#: Of a message that can carry configurations. A merge in the console has three, and a difference has two.
MAX_MESSAGE_BYTES = 4 * MAX_TOTAL_BYTES
SHRINK = "remove comments or groups; see 'Size limits' in docs/reference/configuration.md"
TOO_LARGE_IN_ALL = f"{FILE} and the files that it names are larger than {MAX_TOTAL_BYTES >> 20} MiB together"


class TooLarge(ConfigProblem):
    """A node could not start with this configuration, or could not receive it."""


def size_of(text: str) -> int:
    """Return the size of the text's file."""
    return len(text.encode(errors="replace"))


def travelling_size(name: str, text: str) -> int:
    """Return the size of a file and its name in JSON."""
    return len(json.dumps({name: text}))


def larger_than_limit(name: str) -> str:
    return f"{name} is larger than {MAX_FILE_BYTES >> 20} MiB"


def texts(source: str, files: Mapping[str, str]) -> Mapping[str, str]:
    return {**files, FILE: source}


def must_fit(new: Mapping[str, str], old: Mapping[str, str]) -> None:
    """Raise TooLarge if the `texts` grow past the total limit. An earlier version may have accepted more."""
    new_size, old_size = (sum(travelling_size(*file) for file in one.items()) for one in (new, old))
    if new_size > max(MAX_TOTAL_BYTES, old_size):
        raise TooLarge(TOO_LARGE_IN_ALL, SHRINK)


def earlier_refusal(new: Mapping[str, str], old: Mapping[str, str] = {}) -> Optional[TooLarge]:
    """Return the refusal of `texts` that would keep an earlier version from starting, unless `old` does already."""
    for name, text in new.items():
        if size_of(text) > EARLIER_FILE_BYTES >= size_of(old.get(name, "")):
            return TooLarge(
                f"{name} would be larger than {EARLIER_FILE_BYTES >> 10} KiB, and a node may run an "
                "earlier version of Sundog, which does not start with such a file",
                "upgrade and start every node first, or make the file smaller",
            )
    return None


def must_suit_coordinator(source: str, files: Mapping[str, str], quorum: Callable[[], Mapping[str, Any]]) -> None:
    """Raise TooLarge in place of a coordinator of an earlier version, which would accept the file and not restart.

    `quorum` asks the coordinator. Only one that checks sizes itself reports the ledger's `format`.
    """
    refusal = earlier_refusal(texts(source, files))
    if refusal is not None and "format" not in quorum():
        raise refusal
