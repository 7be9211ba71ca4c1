"""Begin a cluster on this host: make its key, and a cluster.yaml of what was found. All is written, or nothing."""

import base64
import secrets

from sundog.config.load import Reading, examine
from sundog.config.problems import ConfigError
from sundog.errors import SundogError
from sundog.joining.draft import Draft
from sundog.joining.laying import Laying
from sundog.joining.places import Places
from sundog.link.key import KEY_BYTES, load_key
from sundog.resource import parameters


def begin(draft: Draft, places: Places) -> tuple[Reading, bool]:
    """What there is to say of the file, and whether the key is new. Raises ConfigError, SundogError."""
    text = draft.text()
    reading = examine(text, name=places.file, types=parameters(), fetch=_nothing)
    if reading.cluster is None:
        raise ConfigError(reading.problems)
    key, new = _key(draft)
    if draft.vote_disk:
        from sundog.link.partition.initdisk import must_be_usable

        must_be_usable(draft.vote_disk, draft.cluster, (draft.node,), base64.b64decode(key.split()[0]))
    laying = Laying(draft.key_file, key, text, {}, places.etc)
    laying.settle()
    return reading, new


def _key(draft: Draft) -> tuple[bytes, bool]:
    """That which is there, as somebody may have made it for this cluster; else a new one."""
    try:
        with open(draft.key_file, "rb") as file:
            there = file.read(4096)
    except FileNotFoundError:
        return base64.b64encode(secrets.token_bytes(KEY_BYTES)) + b"\n", True
    except OSError as error:
        raise SundogError(f"{draft.key_file}: {error.strerror}", "run it as root") from None
    load_key(draft.key_file)
    return there, False


def _nothing(file: str) -> str:
    raise SundogError(f"{file}: a new configuration names no files")
