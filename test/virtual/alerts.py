"""Runs the real alertd on each machine whose configuration has alerts, and records the messages that arrive."""

from pathlib import Path
from typing import NamedTuple

from sundog import runtime
from sundog.alert import ANSWER_S, Message
from sundog.alertd.main import run_alertd
from sundog.errors import SundogError
from virtual import threads
from virtual.process import Process

#: One receiver with the default settings, to be appended to a configuration.
ALERTS = "alerts: {ops: {type: mail, to: [ops@example.com]}}\n"


class Mail(NamedTuple):
    at: float  # the true time of its arrival
    sender: str
    message: Message


class Mailbox(list):
    """The mails of all alerts, in order of arrival.

    The nodes in `unreached_by` fail to deliver at once, and those in `unanswered` after a timeout.
    """

    def __init__(self):
        super().__init__()
        self.unreached_by = set()
        self.unanswered = set()


def deliver(type_name, params, message):
    machine = runtime.current().host
    mailbox = machine.cluster.mailbox
    threads.sleep(ANSWER_S if machine.name in mailbox.unanswered else 0.05)
    if machine.name in mailbox.unreached_by | mailbox.unanswered:
        raise SundogError("the mail server does not answer")
    machine.note(f"MAIL {message.key} {message.subject}")
    mailbox.append(Mail(machine.scheduler.now, machine.name, message))


def find_parent():
    """Replace `os.getppid`, by which alertd notices that its monitord is gone."""
    parent = runtime.current().parent
    return parent if parent.is_alive else None


class VirtualSupervisor:
    """Starts `machine.alertd` from monitord, and again whenever it has ended."""

    def tick(self, interval_s=1.0):
        monitord = runtime.current()
        machine = monitord.host
        if not machine.cluster.config.alerts or (hasattr(machine, "alertd") and machine.alertd.is_alive):
            return
        config = str(Path(machine.paths.etc, "cluster.yaml"))
        machine.alertd = Process(machine)
        machine.alertd.parent = monitord
        machine.alertd.start_main(lambda: run_alertd(machine.paths.var, config, machine.control))
