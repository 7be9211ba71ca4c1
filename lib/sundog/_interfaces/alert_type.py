"""The interface of an alert type: every operation and trait, with its default."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from sundog._plugin_type import PluginType
from sundog.kinds import ALERTS

if TYPE_CHECKING:
    from sundog.alert import Message


class AlertType(PluginType):
    """A way to notify people of incidents and health problems. Each file in sundog/alert/ is one.

    A type defines `Params` and `send`, and whatever else differs from the defaults.
    """

    # Sending

    #: The longest time that `send` may take, if that is not `sundog.alert.LONGEST_SEND_S`.
    LONGEST_SEND_S: float | None = None
    #: It gets the cluster's state instead of incidents.
    SHOWS_STATE: bool = False

    def send(self, params: Any, message: Message) -> None:
        """Return when the receiver has accepted the message. Otherwise raise SundogError, and it is retried later.

        It may take minutes, because each alert has its own thread in sundog/alertd.
        """
        raise self._report_undefined("send")

    def runs_command(self, params: Any) -> bool:
        """Return whether `send` may start a process."""
        return False

    # The receiver

    def keeps_alerts_open(self, params: Any) -> bool:
        """Return whether the receiver needs the end of each alert."""
        return False

    def forgets_alerts(self, params: Any) -> bool:
        """Return whether the receiver loses the open alerts when it restarts, so that they must be repeated."""
        return False

    def describe_receiver_setup(self, params: Any, cluster: str) -> str:
        """Return a setting that the receiver needs, or "". `sundog alert test` shows it."""
        return ""

    # Configuration

    def find_key_conflict(self, keys: Mapping[str, Any]) -> str:
        """Describe an invalid combination of keys, or return ""."""
        return ""


def load_alert_type(name: str) -> AlertType:
    """Import an alert type. Raises ConfigProblem if there is none, and SundogError if it is defective."""
    return AlertType(ALERTS.module(name))
