"""Collects what this host and its running cluster know about the nodes' hosts, for the validation of a file."""

import os
from contextlib import suppress

from sundog.cli.parts.command_context import Session
from sundog.config.lease_doubts import GUEST
from sundog.config.risks import HostFacts
from sundog.errors import SundogError
from sundog.solaris.virtual_machine import detect_virtual_machine
from sundog.system.run import run


def read_host_facts(session: Session, asks_cluster: bool = True) -> HostFacts:
    guests = set()
    with suppress(SundogError):
        if detect_virtual_machine(run):
            guests.add(os.uname().nodename.split(".")[0])
    mirrored: set[str] = set()
    if asks_cluster:
        with suppress(SundogError):
            status = session.control.status()
            guests.update(status.get("virtual_machines", {}))
            mirrored.update(pool for group in status["groups"].values() for pool in group.get("mirrored_pools", ()))
    return HostFacts(mirrored_pools=frozenset(mirrored)).with_trait(GUEST, guests)
