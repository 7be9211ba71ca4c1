"""Keeps the message IDs of a JSON file in a second file, because the first is read by position, also by 0.7.0.

The second file may be missing, damaged or outdated. The texts then stay in English.
"""

import contextlib
import json
from typing import Any

from sundog.atomic_files import write_atomically
from sundog.message_codec import KEY, attach, restore

IDS_SUFFIX = ".ids"


def save_ids(path: str, content: Any) -> None:
    """Store the IDs of the messages in `content`, which has been written to `path`."""
    descriptions = attach({"content": content}).get(KEY)
    if descriptions:
        with contextlib.suppress(OSError):
            write_atomically(path + IDS_SUFFIX, json.dumps(descriptions).encode(), 0o600, sync=False)


def load_with_ids(path: str) -> Any:
    """Return the content of a JSON file. Raises OSError or ValueError."""
    with open(path, "rb") as file:
        content = json.load(file)
    with contextlib.suppress(OSError, ValueError), open(path + IDS_SUFFIX, "rb") as file:
        content = restore({"content": content, KEY: json.load(file)})["content"]
    return content
