"""Lists the datasets that may have a drill's clones. Every coordinator asks, also if it has no replica."""

import os

#: Has a file for each dataset that may have a drill's clones. It contains the group's name.
MARKERS = "/var/sundog/drills"


def list_marked_datasets(directory: str = MARKERS) -> list[str]:
    try:
        return [name.replace("+", "/") for name in sorted(os.listdir(directory))]
    except OSError:
        return []
