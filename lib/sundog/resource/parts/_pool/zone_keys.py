"""Warns of a key that the host could load for a zone's dataset, but leaves to the zone.

Releases up to 0.4.0 loaded such a key, so the dataset would first stay locked at a start after the upgrade.
"""

from collections.abc import Sequence

from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.solaris.storage.encryption_keys import EncryptionKey, list_keys
from sundog.system.run import Run

_FILE_SCHEME = "file://"
_MAX_KEYS = 100
#: The zone chooses the paths, and one may be on a file server that hangs.
_TIMEOUT_S = 2.0
_TEST_FILES = 'for f; do [ -f "$f" ] && echo yes || echo no; done'


def find_problems(run: Run, top: str, keys: Sequence[EncryptionKey]) -> list[Problem]:
    """Return the warning, if any, given the keys from `top` down. Raises CommandFailed."""
    zoned = [key for key in keys if key.is_zoned and ":" in key.place]
    if zoned and "/" in top:
        keys = list_keys(run, top.partition("/")[0])
    host_places = {key.place for key in keys if not key.is_zoned}
    left = [key for key in zoned if key.place not in host_places][:_MAX_KEYS]
    files = [key for key in left if key.place.startswith(_FILE_SCHEME)]
    if files:
        paths = [key.place.removeprefix(_FILE_SCHEME) for key in files]
        answers = run(["/bin/sh", "-c", _TEST_FILES, "sh", *paths], timeout_s=_TIMEOUT_S).out.split()
        in_zone = {key for key, answer in zip(files, answers) if answer == "no"}
        left = [key for key in left if key not in in_zone]
    if not left:
        return []
    text = msg(
        "a start does not load the key of {dataset}, which belongs to a zone: unless the zone loads it, create a "
        "dataset with zoned=off and the same key location in the pool",
        dataset=left[0].name,
    )
    return [CodedProblem("key-unusable", text)]
