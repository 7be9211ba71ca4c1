"""The interface of svc.startd that the commands and the door may use. It is imported only for type checks."""

import select
from collections import deque
from collections.abc import Iterable
from typing import Any, Protocol

from sunlab.platform import Platform
from sunlab.smf.configd.fmri import Fmri
from sunlab.smf.configd.repository import Repository
from sunlab.smf.configd.store import Store
from sunlab.smf.restarter.contracts import Contracts
from sunlab.smf.restarter.messages import Event
from sunlab.smf.restarter.methods import MethodRunner
from sunlab.smf.restarter.state_machine import StartdMachine


class Startd(Protocol):
    platform: Platform
    zone: str
    milestone: str
    store: Store
    repository: Repository
    contracts: Contracts
    queue: deque[Event]
    methods: MethodRunner
    machine: StartdMachine
    epoll: select.epoll
    shutdown: Any  # used only by smf/shutdown.py
    outside_milestone: set[str]

    def write_console(self, text: str) -> None: ...

    def process_queue(self) -> None: ...

    def load(self, names: Iterable[Fmri]) -> None: ...

    def refresh(self, names: Iterable[Fmri]) -> None: ...

    def remove_instance(self, name: Fmri) -> None: ...
