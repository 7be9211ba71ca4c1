"""The main loop of alertd.

The process exits when no alert is configured, or when the monitord that started it is gone.
"""

import contextlib
import os
import sys
from collections.abc import Callable
from typing import Any

from sundog import _incident_imports, alert, platforms, runtime
from sundog.alertd.dispatcher import AlertDispatcher
from sundog.alertd.queue import QUEUE_DIRECTORY
from sundog.alertd.sender_thread import log_line as log_line
from sundog.alertd.settings import parse_alert_settings
from sundog.config.model import Cluster
from sundog.control.client import CONTROL, Control
from sundog.errors import ConfigProblem
from sundog.system import spawner
from sundog.system.lock import SingleInstanceLock

#: The time between two passes while a message waits, and otherwise.
BUSY_S = 1.0
IDLE_S = 3.0
ANSWER_S = 5.0
#: With this argument, alertd writes a byte to standard output after each pass, to show monitord that it does not hang.
KEEPALIVE_OPTION = "--signs"


class ActiveConfigReader:
    """Returns this node's active configuration, and reads it again when the file changes."""

    def __init__(self, path: str, only_alert_settings: bool = False) -> None:
        self._path = path
        self._only_alert_settings = only_alert_settings
        self._seen: list[Any] = []
        self._cluster: Cluster | None = None

    def __call__(self) -> Cluster | None:
        try:
            file_status = os.stat(self._path)
            signature = [file_status.st_mtime_ns, file_status.st_ino, file_status.st_size]
            if signature != self._seen:
                with open(self._path, encoding="utf-8-sig", errors="replace") as file:
                    self._cluster = self._parse(file.read())
                self._seen = signature
        except OSError:
            pass  # The file is being replaced.
        return self._cluster

    def _parse(self, text: str) -> Cluster | None:
        if self._only_alert_settings:
            return parse_alert_settings(text, self._path, self._cluster)
        from sundog.config.load import validate_file
        from sundog.resource import parameters

        return validate_file(self._path, parameters(), in_force=True).cluster if "alerts" in text else None


def run_alertd(
    var: str = "/var/sundog",
    config: str = "/etc/sundog/cluster.yaml",
    control: str = CONTROL,
    gives_signs: bool = False,
    read_config: Callable[[], Cluster | None] | None = None,
) -> None:
    """Send alerts. `read_config` returns the configuration, if `config` is not a cluster.yaml."""
    parent = os.getppid()
    in_force = read_config or ActiveConfigReader(config, only_alert_settings=True)
    with contextlib.ExitStack() as held:
        try:
            os.makedirs(os.path.join(var, QUEUE_DIRECTORY), 0o700, exist_ok=True)
            held.callback(
                SingleInstanceLock(os.path.join(var, QUEUE_DIRECTORY, "lock"), "another alertd runs", "").close
            )
        except ConfigProblem:
            sys.exit(1)  # The alertd of an earlier monitord is about to exit, and monitord retries.
        except OSError:
            pass  # The disk is full. Continue, because that needs an alert too.
        coordinator = Control(control, ANSWER_S, message_ids=True)
        dispatcher = AlertDispatcher(var, in_force, coordinator, runtime.current().time, runtime.current().monotonic)
        prepared = None
        while (cluster := in_force()) is not None and cluster.alerts and os.getppid() == parent:
            if cluster is not prepared:
                _load_senders(cluster)
                prepared = cluster
            _prepare_spawner(cluster)
            dispatcher.woken.clear()
            is_busy = dispatcher.run_once()
            if gives_signs and not _send_keepalive():
                break
            dispatcher.woken.wait(BUSY_S if is_busy else IDLE_S)
        dispatcher.finish(ANSWER_S)
    if cluster is None and gives_signs:
        log_line(f"the alerts in {config} cannot be read; run 'sundog check {config}'")
        sys.exit(1)  # After status 0, monitord would wait for another file.


def _load_senders(cluster: Cluster) -> None:
    platforms.current().load_parts(("commands",))
    _incident_imports.load(_incident_imports.ALERTD)
    _incident_imports.load_for_types(_incident_imports.ALERTS, (config.type for config in cluster.alerts.values()))


def _prepare_spawner(cluster: Cluster) -> None:
    """Start the spawner as soon as an alert may need it. Later, a dead root disk would stall every sender thread."""
    if any(alert.runs_command(configured.type, configured.params) for configured in cluster.alerts.values()):
        spawner.prepare()


def _send_keepalive() -> bool:
    """Write a keepalive byte, and return whether monitord still reads it."""
    try:
        os.write(1, b".")
    except BrokenPipeError:
        return False
    return True


if __name__ == "__main__":
    spawner.enable(on_demand=True)  # most alerts run no command
    run_alertd(gives_signs=KEEPALIVE_OPTION in sys.argv[1:])
