"""Sends the result of each patch run that is complete. A run that has stopped is the problem `patch-failed`."""

import os
from collections.abc import Iterator, Mapping
from typing import Any

from sundog.alertd.messages import DueMessage, patch_message
from sundog.alertd.state_files import read_object, write_object

FILE = "patch-run"
#: A run that has ended this long before alertd first sees it is not sent, as when the first alert is configured.
OLD_S = 600.0


class PatchResults:
    def __init__(self, folder: str) -> None:
        self._path = os.path.join(folder, FILE)
        self._handled = self._saved = read_object(self._path).get("since")  # the start of the last complete run

    def due(self, cluster: str, status: Mapping[str, Any], wall: float) -> Iterator[DueMessage]:
        run = status.get("patch")
        if run is None or run["state"] != "done" or run["since"] == self._handled:
            return
        self._handled = run["since"]
        if (run["nodes"] or run["updated_resources"]) and wall < run["changed_at"] + OLD_S:
            yield DueMessage(patch_message(cluster, run), "done")

    def save(self) -> None:
        if self._handled != self._saved and write_object(self._path, {"since": self._handled}):
            self._saved = self._handled
