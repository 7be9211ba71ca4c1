"""`sundog check`: every mistake of a configuration, without a cluster, and what a host has other than assumed."""

import os
from typing import Optional, Sized

import click

from sundog.cli.parts import names
from sundog.cli.parts.session import BAD, EXITS, Session, json_option, pass_session
from sundog.config.load import Reading
from sundog.config.model import Cluster, ZooKeeperHolder
from sundog.config.problems import ERROR, RISK, WARNING
from sundog.config.sections.fencing import protection
from sundog.config.survival import survival, voters
from sundog.control.client import NoDaemon
from sundog.errors import SundogError
from sundog.support.host_check import IN_FORCE, Host, looked_at, read


@click.command(epilog=EXITS)
@click.argument("file", type=click.Path(), required=False, callback=names.exported_file)
@click.option("--here", is_flag=True, help="Look at this host as well: its system, key, name, links, devices.")
@click.option("--explain", is_flag=True, help="Say also what is assumed, so that a group has no two owners.")
@click.option("--offline", is_flag=True, help="Do not ask the hosts of a running cluster.")
@json_option
@pass_session
def command(session: Session, file: Optional[str], here: bool, explain: bool, offline: bool) -> int:
    """Check the configuration in FILE, or in /etc/sundog/cluster.yaml.

    The files that it names are read from beside it; nothing is applied and no cluster is needed. Where that cluster
    runs, its hosts check what is new in FILE, as for 'sundog apply'; what they refuse is an error.

    Each mistake is FILE:LINE:COLUMN: error, warning or risk. An error makes the exit status 2, and so does, with
    --here, what this host lacks. Then comes what switches each node off, and what the votes protect from and what not.

    --here changes nothing on this host. It says where the host is not as Sundog was made for, and what to do; without
    any configuration it looks at the host alone.

    \b
    Examples:
      sundog check cluster.yaml
      sundog check --here
      sundog check cluster.yaml --explain
      sundog check cluster.yaml --json | jq -r '.problems[].text, .votes.does_not_protect_from[]'
    """
    if here and file is None and not os.path.exists(IN_FORCE):
        return say_host(session, looked_at(None))
    file = file or IN_FORCE
    reading = read(file)
    host = looked_at(reading.cluster) if here else Host()
    refusals, unchecked = (
        ask_hosts(session, reading.cluster) if reading.cluster and file != IN_FORCE and not offline else ([], [])
    )
    voting = reading.cluster if reading.cluster and not reading.cluster.single else None
    fencing = protection(voting) if voting else []
    votes = survival(voting) if voting else None
    lines = [
        *map(str, reading.problems),
        *fencing,
        *(votes.lines() if votes else ()),
        *(votes.assumptions() if votes and explain else ()),
        *host.lines,
        *refusals,
        *unchecked,
        f"{file}: the hosts refuse it; it cannot be applied" if refusals else summary(file, reading),
    ]
    if here:
        lines.append(f"the file is good; this host {host.lacking}" if reading.cluster and host.lacks else host.verdict)
    ok = reading.cluster is not None and not host.lacks and not refusals
    session.say(
        "\n".join(lines),
        {
            "ok": ok,
            "problems": [problem.plain() for problem in reading.problems],
            "fencing": fencing,
            "host": host.lacks,
            "host_warnings": host.warnings,
            "assumptions": host.assumptions,
            "votes": votes.plain() if votes else None,
            "refusals": refusals,
            "unchecked": unchecked,
        },
    )
    return 0 if ok else BAD


def ask_hosts(session: Session, cluster: Cluster) -> tuple[list[str], list[str]]:
    """The errors that the hosts find in a change, and a warning for each check that could not be made.

    Both are empty where no coordinator of that cluster runs.
    """
    from sundog.cli.parts import changes, stamp

    try:
        if session.control.status()["cluster"] != cluster.name:
            return [], []
        source, _ = stamp.split(cluster.source, cluster.name)
        hosts = changes.foretold(session, source=source, files=dict(cluster.files))["hosts"]
    except SundogError as error:
        if isinstance(error, NoDaemon) and error.absent:
            return [], []
        return [], [f"warning: the hosts have not checked it, so 'sundog apply' may still refuse it: {error}"]
    return (
        [f"{node}: error: {text}" for node, verdict in hosts.items() for text in verdict["errors"]],
        [
            f"{node}: warning: {'; '.join(verdict['warnings']) or 'not checked'}"
            for node, verdict in hosts.items()
            if not verdict["checked"]
        ],
    )


def say_host(session: Session, host: Host) -> int:
    """The answer where there is no configuration."""
    session.say(
        "\n".join([*host.lines, f"{host.verdict}; there is no {IN_FORCE} yet"]),
        {
            "ok": not host.lacks,
            "problems": [],
            "fencing": [],
            "host": host.lacks,
            "host_warnings": host.warnings,
            "assumptions": host.assumptions,
            "votes": None,
            "refusals": [],
            "unchecked": [],
        },
    )
    return BAD if host.lacks else 0


def summary(file: str, reading: Reading) -> str:
    severities = [problem.severity for problem in reading.problems]
    said = ", ".join(
        f"{severities.count(severity)} {severity}{'s' if severities.count(severity) > 1 else ''}"
        for severity in (ERROR, WARNING, RISK)
        if severity in severities
    )
    if reading.cluster is None:
        return f"{file}: {said}; it cannot be used"
    cluster = reading.cluster
    groups = counted(cluster.groups, "group")
    size = f"{counted(cluster.nodes, 'node')}, {counted(cluster.links, 'link')}, {groups}; {votes(cluster)}"
    if cluster.single:
        size = f"a single host, {groups}, {counted(cluster.monitors, 'monitor')} of its own"
    return f"{file}: cluster {cluster.name} is good: {size}" + (f"; {said}" if said else "")


def counted(things: Sized, noun: str) -> str:
    return f"{len(things)} {noun}{'' if len(things) == 1 else 's'}"


def votes(cluster: Cluster) -> str:
    """Who votes, and what the cluster survives by that."""
    if any(isinstance(holder, ZooKeeperHolder) for holder in cluster.holders.values()):
        return "ZooKeeper keeps the ledger: any one node that reaches the ensemble carries on, none without it"
    found = voters(cluster)
    count = len(found)
    names = ", ".join(map(str, found))
    if count == 1:
        return f"1 vote ({names}), which must not fail"
    said = f"{count} votes ({names}): {(count - 1) // 2 or 'none'} of them may fail"
    if sum(one.kind == "node" for one in found) == 2 and any(one.kind == "witness" for one in found):
        said += "; with the witness either node carries on without the other, and both do without the witness"
    return said
