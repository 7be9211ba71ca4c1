"""Monitor type `nic`: checks that a datalink is up, and warns about each port of an aggregation that is not."""

from typing import Annotated, NamedTuple

from sundog.linux import network_links
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, TargetMissing
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.host_checks import SystemName, read_output, require_stdout, run_command
from sundog.monitor.parts.linux_checks import read_linux

TITLE = "network link"
EXAMPLE = "{type: nic, link: net1}"
INSPECT_COMMAND = "dladm show-link"
RESTARTS = 0
IS_COMPARED_WITH_PEERS = True
DLADM = "/usr/sbin/dladm"
#: The messages with which different versions of dladm report an unknown link.
NO_LINK = ("object not found", "does not exist")


class Params(NamedTuple):
    link: Annotated[SystemName, "a physical link, VNIC or aggregation"]


def is_per_host(params: Params) -> bool:
    return True


def probe(p: Params, call: CheckContext) -> str:
    argv = DLADM, "show-link", "-p", "-o", "class,state", p.link
    result = run_command(call, *argv, inside=True)
    if result.rc and any(text in result.err for text in NO_LINK):
        raise TargetMissing(msg("there is no link {link}", link=p.link), msg("dladm show-link lists them"))
    kind, _, state = require_stdout(argv, result).strip().partition(":")
    if state == "down":
        raise CheckFailed(msg("link {link} is down", link=p.link))
    if state != "up":
        raise CheckInconclusive(
            msg("the state of link {link} is unknown", link=p.link),
            msg("a link reports it only while it is in use"),
            tells=True,
        )
    if kind == "aggr":
        ports = read_output(call, DLADM, "show-aggr", "-x", "-p", "-o", "port,state", p.link, inside=True)
        for port, _, state in (line.partition(":") for line in ports.splitlines()):
            if port and state != "up":
                call.warn(msg("port {port} of {link} is {state}", port=port, link=p.link, state=state))
    return msg("link {link} is up", link=p.link)


def probe_on_linux(p: Params, call: CheckContext) -> str:
    state = read_linux(lambda: network_links.read_state(p.link))
    if state is None:
        raise TargetMissing(msg("there is no link {link}", link=p.link), msg("ip link lists them"))
    if state == "down":
        raise CheckFailed(msg("link {link} is down", link=p.link))
    if state != "up":
        raise CheckInconclusive(msg("the state of link {link} is unknown", link=p.link), tells=True)
    for port, state in read_linux(lambda: network_links.read_port_states(p.link)).items():
        if state != "up":
            call.warn(msg("port {port} of {link} is {state}", port=port, link=p.link, state=state))
    return msg("link {link} is up", link=p.link)
