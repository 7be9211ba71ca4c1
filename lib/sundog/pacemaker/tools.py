"""Runs the commands of Pacemaker and Corosync. Every call blocks.

Each value is joined to its option with `=`, so a name that begins with a hyphen is never read as an option.
"""

import re
from collections.abc import Sequence
from xml.etree.ElementTree import Element, tostring

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.pacemaker.cib import move_constraint_id
from sundog.pacemaker.crm_mon import START_REMEDY
from sundog.pacemaker.model import PacemakerDown
from sundog.system.run import CommandFailed, CommandMissing, CommandResult, Run
from sundog.text import clean

DIRECTORY = "/usr/sbin"
TIMEOUT_S = 10.0
#: The exit status of Pacemaker's commands if they cannot connect to a daemon (CRM_EX_DISCONNECT).
_DISCONNECTED = 102
#: The first release whose crm_mon has --output-as.
_HAS_OUTPUT_AS = (2, 0, 3)

#: A command that changes the cluster, without its directory.
Change = tuple[str, ...]


class PacemakerTools:
    """The commands of the Pacemaker on this host. Every method may raise PacemakerDown or another SundogError."""

    def __init__(self, run: Run) -> None:
        self._run = run

    def _call(self, command: Sequence[str], input: str | None = None) -> CommandResult:
        name = command[0]
        try:
            done = self._run([f"{DIRECTORY}/{name}", *command[1:]], timeout_s=TIMEOUT_S, input=input)
        except CommandMissing:
            raise PacemakerDown(
                msg(
                    "Pacemaker is not installed on this host: there is no {directory}/{command}",
                    directory=DIRECTORY,
                    command=name,
                ),
                msg("run the agent on a node of the Pacemaker cluster"),
            ) from None
        if done.timed_out:
            raise PacemakerDown(
                msg(
                    "Pacemaker does not respond: {command} did not end within {timeout_s:g} s",
                    command=name,
                    timeout_s=TIMEOUT_S,
                ),
                START_REMEDY,
            )
        if done.rc == _DISCONNECTED:
            raise PacemakerDown(msg("Pacemaker is not running on this node"), START_REMEDY)
        return done

    def _output(self, *command: str, input: str | None = None) -> str:
        done = self._call(command, input)
        if not done.ok:
            raise CommandFailed(done)
        return done.out

    def read_version(self) -> str:
        version = re.search(r"[0-9]+\.[0-9]+\.[0-9]+", self._output("crm_mon", "--version"))
        return version[0] if version else ""

    def read_local_node(self) -> str:
        return self._output("crm_node", "--name").strip()

    def read_cib(self) -> str:
        return self._output("cibadmin", "--query")

    def read_status(self, version: str) -> str:
        is_old = bool(version) and tuple(map(int, version.split("."))) < _HAS_OUTPUT_AS
        return self._output("crm_mon", "--as-xml" if is_old else "--output-as=xml", "--inactive")

    def read_controller_state(self, node: str) -> str:
        """Return the state of a node's controller, such as S_IDLE. The reply proves that the cluster is alive."""
        done = self._call(("crmadmin", f"--status={node}"))
        states = re.findall(r"\bS_[A-Z_]+\b", done.said)
        if not done.ok or not states:
            raise PacemakerDown(
                msg(
                    "the controller on {node} does not respond: {output}",
                    node=node,
                    output=clean(done.last_line, 200),
                ),
                START_REMEDY,
            )
        return str(states[-1])

    def write_transition(self, cib: str, path: str) -> None:
        """Write the actions that the scheduler would take for this CIB to a file. The cluster is not changed."""
        self._output("crm_simulate", "--xml-pipe", "--run", "--quiet", f"--save-graph={path}", input=cib)

    def has_quorum_without(self, node_id: str) -> bool:
        """Return whether Corosync keeps its quorum without this node."""
        text = self._output("corosync-quorumtool", "-s")
        total = re.search(r"(?m)^Total votes: +([0-9]+)", text)
        needed = re.search(r"(?m)^Quorum: +([0-9]+)", text)
        votes = dict(re.findall(r"(?m)^ +([0-9]+) +([0-9]+) ", text))
        if total is None or needed is None or node_id not in votes:
            raise SundogError(msg("the output of corosync-quorumtool does not list the node's votes"))
        return int(total[1]) - int(votes[node_id]) >= int(needed[1])

    def apply(self, change: Change) -> None:
        self._output(*change)


def set_meta_attribute(resource: str, name: str, value: str) -> Change:
    """Without --force, crm_resource may choose a member or the parent instead of the resource."""
    return (*_address_meta(resource), f"--set-parameter={name}", f"--parameter-value={value}")


def delete_meta_attribute(resource: str, name: str) -> Change:
    return (*_address_meta(resource), f"--delete-parameter={name}")


def _address_meta(resource: str) -> Change:
    return "crm_resource", f"--resource={resource}", "--meta", "--force"


def move_resource(resource: str, node: str) -> Change:
    return "crm_resource", f"--resource={resource}", "--move", f"--node={node}"


def delete_move_constraint(resource: str, node: str) -> Change:
    """`crm_resource --clear` would delete an operator's bans too."""
    constraint = Element("rsc_location", id=move_constraint_id(resource), node=node)
    return "cibadmin", "--delete", "--scope=constraints", f"--xml-text={tostring(constraint, encoding='unicode')}"


def clean_up_resource(resource: str, node: str) -> Change:
    return ("crm_resource", f"--resource={resource}", "--cleanup", *([f"--node={node}"] if node else []))


def set_standby(node: str) -> Change:
    return "crm_attribute", f"--node={node}", "--name=standby", "--lifetime=forever", "--update=on"


def delete_node_attribute(node: str, name: str, lifetime: str) -> Change:
    return "crm_attribute", f"--node={node}", f"--name={name}", f"--lifetime={lifetime}", "--delete"


def set_maintenance_mode(is_on: bool) -> Change:
    return "crm_attribute", "--type=crm_config", "--name=maintenance-mode", f"--update={str(is_on).lower()}"
