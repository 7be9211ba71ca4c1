"""The file through which the coordinator tells stop methods which resources keep running."""

import os

#: Beside the control socket: the resources that have left the cluster and keep running, as lines of GROUP.RESOURCE.
RELEASE_HINT_FILE = "releasing"


def read_released(run_directory: str) -> "list[str] | None":
    """Return the complete lines of RELEASE_HINT_FILE, or None without that file."""
    try:
        with open(os.path.join(run_directory, RELEASE_HINT_FILE), encoding="utf-8") as file:
            return file.read().split("\n")[:-1]
    except OSError:
        return None
