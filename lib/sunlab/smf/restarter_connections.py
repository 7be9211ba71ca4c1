"""Connections between delegated restarters and svc.startd, in place of librestart.

A restarter sends the request `restarter` with its own FMRI to the door, and keeps the connection open. svc.startd then
sends events and receives state reports, each as one JSON line:

* event: {"event": …, "fmri": …, "enabled": …, "state": …, "detail": …}
* report: {"fmri": …, "state": …, "next": …, "aux": …}
"""

import json
from collections.abc import Callable
from typing import TYPE_CHECKING

from sunlab.smf.configd.fmri import parse
from sunlab.smf.restarter.messages import NotifyRestarter, RestarterBound, RestarterUnbound, StateReported

if TYPE_CHECKING:
    from sunlab.smf.request import Request
    from sunlab.smf.startd_interface import Startd

STATES = ("uninitialized", "disabled", "offline", "online", "degraded", "maintenance")


class RestarterConnections:
    """The delegated restarters that are connected to the door."""

    def __init__(self, startd: "Startd", send: Callable[[int, bytes], None]) -> None:
        self.startd = startd
        self.send = send
        self.restarters: dict[int, str] = {}  # descriptor -> the restarter's FMRI

    def bind(self, descriptor: int, request: "Request") -> bool:
        """Register a connection as a restarter's.

        Return False if the caller may not be that restarter, or if the restarter is already connected.
        """
        name = parse(request.args[0]) if len(request.args) == 1 else None
        if (
            request.uid != 0
            or name is None
            or self.startd.repository.instance(name) is None
            or (str(name) in self.restarters.values())
        ):
            return False
        self.restarters[descriptor] = str(name)
        self.startd.queue.append(RestarterBound(str(name)))
        return True

    def receive_reports(self, descriptor: int, lines: bytes) -> None:
        """Queue the state reports in `lines`, which must be complete lines.

        Raise ValueError or KeyError for an invalid report.
        """
        for line in lines.splitlines():
            report = json.loads(line)
            if report["state"] not in STATES or report["next"] not in (*STATES, "none"):
                raise ValueError(f"no state: {line!r}")
            self.startd.queue.append(StateReported(report["fmri"], report["state"], report["next"], report["aux"]))

    def on_closed(self, descriptor: int) -> None:
        restarter = self.restarters.pop(descriptor, None)
        if restarter is not None:
            self.startd.queue.append(RestarterUnbound(restarter))

    def send_event(self, order: NotifyRestarter) -> None:
        line = (
            json.dumps(
                {
                    "event": order.event,
                    "fmri": order.fmri,
                    "enabled": order.enabled,
                    "state": order.state,
                    "detail": order.detail,
                }
            )
            + "\n"
        )
        for descriptor, restarter in list(self.restarters.items()):
            if restarter == order.restarter:
                self.send(descriptor, line.encode())
