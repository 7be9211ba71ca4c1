"""`sundog init --pacemaker`: configures the Pacemaker agent on this host, and starts it."""

import os

from sundog.cli.parts.command_context import Session
from sundog.cli.parts.service_setup import report_changes
from sundog.config.fields import BadValue, Name
from sundog.control.client import CLUSTER_FILE, PACEMAKER_FILE
from sundog.errors import SundogError
from sundog.linux import installation
from sundog.linux.service_units import CONSOLE, ServiceUnit
from sundog.messages import msg, strerror
from sundog.pacemaker.cib import CibDocument
from sundog.pacemaker.settings import load_settings
from sundog.pacemaker.tools import PacemakerTools
from sundog.platforms.installation import ServiceChanges
from sundog.system.run import run

# The agent does not depend on Pacemaker's unit: it must run in order to report that Pacemaker does not.
AGENT = ServiceUnit(
    "sundog-pacemaker.service",
    "Sundog agent for Pacemaker",
    "sundog.pacemaker.main",
    service={"Type": "notify", "TimeoutStartSec": "180", "TimeoutStopSec": "30"},
)
_FIRST_SETTINGS = """\
# Settings of Sundog's Pacemaker agent, which reads this file again when it changes. See docs/reference/pacemaker.md.
cluster: "{name}"
# alerts:
#   ops: {{type: mail, server: mail.example.com, to: [ops@example.com]}}
"""


def set_up_agent(session: Session, name: str | None, with_console: bool) -> None:
    """Write the agent's settings if it has none, and start it."""
    session.record_change(False)
    installation.require_installable(run, (AGENT, CONSOLE) if with_console else (AGENT,))
    if os.path.exists(CLUSTER_FILE):
        raise SundogError(
            msg(
                "this host is managed by Sundog ({file}), so it cannot also run the Pacemaker agent",
                file=CLUSTER_FILE,
            ),
            msg("run the command on another node of the Pacemaker cluster"),
        )
    tools = PacemakerTools(run)
    tools.read_version()  # fails if Pacemaker is not installed
    changes = ServiceChanges()
    if not os.path.exists(PACEMAKER_FILE):
        _write_settings(name or _read_cluster_name(tools))
        session.record_change()
        changes = ServiceChanges(written=(PACEMAKER_FILE,))
    cluster = load_settings(PACEMAKER_FILE).name
    if name not in (None, cluster):
        raise SundogError(
            msg("{file} already names the cluster {cluster}", file=PACEMAKER_FILE, cluster=cluster),
            msg("edit that file, or omit --name"),
        )
    session.step(msg("starting Sundog"))
    changes += installation.install_service(run, AGENT) + installation.warn_of_foreign_owner()
    if with_console:
        changes += installation.install_console(run)
    status = session.control.status()
    if status["waits"]:
        changes += ServiceChanges(warnings=(status["waits"],))
    closing = [msg("the agent presents the Pacemaker cluster {cluster}; see 'sundog status'", cluster=cluster)]
    facts = {"cluster": cluster, "manager": status["manager"], "file": PACEMAKER_FILE}
    report_changes(session, changes, closing, facts)


def _read_cluster_name(tools: PacemakerTools) -> str:
    remedy = msg("give the name with --name NAME")
    try:
        name = CibDocument(tools.read_cib()).cluster_name
    except SundogError as error:
        raise SundogError(
            msg("the cluster's name cannot be read: {what}", what=error.what),
            msg("start Pacemaker, or give the name with --name NAME"),
            code=error.code,
        ) from None
    try:
        return str(Name.parse(name))
    except BadValue as error:
        raise SundogError(msg("Pacemaker's cluster-name cannot be used: {what}", what=error.what), remedy) from None


def _write_settings(name: str) -> None:
    try:
        os.makedirs(os.path.dirname(PACEMAKER_FILE), 0o755, exist_ok=True)
        # The address of a webhook may hold a secret.
        with open(os.open(PACEMAKER_FILE, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w", encoding="utf-8") as file:
            file.write(_FIRST_SETTINGS.format(name=name))
    except OSError as error:
        raise SundogError(
            msg("{file}: {error}", file=PACEMAKER_FILE, error=strerror(error)),
            msg("correct that, then repeat the command"),
        ) from None
