"""`sundog check`: validates a configuration without a cluster, and checks the prerequisites of this host."""

import os
from collections.abc import Sequence, Sized

import click

from sundog import _facets
from sundog._missing_facet import advise_adding
from sundog.cli.parts import completion
from sundog.cli.parts.command_context import BAD, EXITS, Session, json_option, pass_session
from sundog.cli.parts.host_facts import read_host_facts
from sundog.config.fault_tolerance import describe_fault_tolerance, voters
from sundog.config.load import ValidationResult
from sundog.config.model import Cluster, ZooKeeperHolder
from sundog.config.sections.fencing import describe_protection, summarise_protection
from sundog.config.site_loss import forecast_site_losses, with_voters
from sundog.config.validation_errors import ERROR, RISK, WARNING, ConfigError, Problem
from sundog.control.client import PACEMAKER_FILE, NoDaemon
from sundog.errors import SundogError
from sundog.messages import join, msg, msg_plural
from sundog.resource._callers.needed_facets import list_missing_facets
from sundog.resource._callers.platform_limits import describe_host_limits
from sundog.support.host_check import ACTIVE_CONFIG, HostCheckResult, check_host, read_configuration


@click.command(epilog=EXITS)
@click.argument("file", type=click.Path(), required=False, callback=completion.resolve_config_path)
@click.option(
    "--here", is_flag=True, help="Also check this host: its operating system, cluster key, name, links and devices."
)
@click.option("--explain", is_flag=True, help="Also list the assumptions on which split-brain protection depends.")
@click.option("--offline", is_flag=True, help="Do not ask the nodes of a running cluster to check the file.")
@json_option
@pass_session
def command(session: Session, file: str | None, here: bool, explain: bool, offline: bool) -> int:
    """Validate a configuration, and optionally this host.

    FILE defaults to /etc/sundog/cluster.yaml. Files that it refers to are read from its directory. Nothing is applied,
    and no cluster is needed. If the cluster is running, its nodes also check the changes in FILE, as they do for
    'sundog apply'. A change that a node refuses is an error.

    Each problem is printed as FILE:LINE:COLUMN with its severity: error, warning or risk. The command then shows how
    each node is fenced, and which failures the quorum survives. The exit status is 2 if there is an error or, with
    --here, a missing prerequisite.

    A cluster needs Solaris or illumos. On a Linux host, the command says so, and names each type in FILE that Linux
    lacks. That is an error only with --here, because FILE may be meant for other hosts.

    --here changes nothing on this host. It reports where the host differs from what Sundog expects, and how to fix
    that. If there is no configuration yet, it checks only the host.

    docs/failover-tests.md compares the six test commands: check, preflight, simulate, rehearse, drill and trial.

    \b
    Examples:
      sundog check cluster.yaml
      sundog check --here
      sundog check cluster.yaml --explain
      sundog check cluster.yaml --json | jq -r '.problems[].text, .votes.does_not_protect_from[]'
    """
    if file is None and os.path.exists(PACEMAKER_FILE) and not os.path.exists(ACTIVE_CONFIG):
        file = PACEMAKER_FILE
    if file is not None and os.path.realpath(file) == os.path.realpath(PACEMAKER_FILE):
        return check_agent_settings(session, file, here)
    if here and file is None and not os.path.exists(ACTIVE_CONFIG):
        return report_host_check(session, check_host(None))
    file = file or ACTIVE_CONFIG
    reading = read_configuration(file, asks_host=True, hosts=read_host_facts(session, asks_cluster=not offline))
    host = check_host(reading.cluster) if here else HostCheckResult()
    # Not an error, because the file may be meant for other hosts. With --here, they are missing prerequisites.
    limits = describe_host_limits(reading.cluster) if reading.cluster else []
    limits += map(str, list_missing_facets(reading.cluster)) if reading.cluster else ()
    refusals, unchecked = (
        check_on_nodes(session, reading.cluster)
        if reading.cluster and file != ACTIVE_CONFIG and not offline
        else ([], [])
    )
    voting = reading.cluster if reading.cluster and not reading.cluster.single else None
    fencing = describe_protection(voting) if voting else []
    vote_site, voter_names = (
        _find_moved_votes(session) if voting and voting.sites and file == ACTIVE_CONFIG else ("", [])
    )
    if voting and vote_site:
        voting = with_voters(voting, voter_names)
    votes = describe_fault_tolerance(voting) if voting else None
    sites = forecast_site_losses(voting) if voting else None
    lines = [
        *map(str, reading.problems),
        *(summarise_protection(voting) if voting else ()),
        *(
            [
                msg(
                    "site {site} has the votes until its groups fail back; the configured votes apply again then",
                    site=vote_site,
                )
            ]
            if vote_site
            else ()
        ),
        *(votes.lines() if votes else ()),
        *(sites.lines() if sites else ()),
        *(votes.assumptions() if votes and explain else ()),
        *(() if here else (msg("not on this host: {text}", text=text) for text in limits)),
        *host.lines,
        *_describe_facets(),
        *refusals,
        *unchecked,
        msg("{file}: the nodes refuse it; it cannot be applied", file=file)
        if refusals
        else format_summary(file, reading),
    ]
    if here:
        lines.append(
            msg("the file is valid; this host {lacking}", lacking=host.lacking)
            if reading.cluster and host.lacks
            else host.summary
        )
    ok = reading.cluster is not None and not host.lacks and not refusals
    session.print_result(
        join("\n", lines),
        {
            "ok": ok,
            "problems": [problem.plain() for problem in reading.problems],
            "fencing": fencing,
            "host": host.lacks,
            "host_warnings": host.warnings,
            "assumptions": host.assumptions,
            "votes": votes.plain() if votes else None,
            **({"sites": sites.plain()} if sites else {}),
            **({"vote_site": vote_site} if vote_site else {}),
            "refusals": refusals,
            "unchecked": unchecked,
            "unsupported": limits,
        },
    )
    return 0 if ok else BAD


def _describe_facets() -> list[str]:
    """Name all optional parts that this host lacks, whether or not the configuration needs them."""
    names = ", ".join(filter(_facets.is_off, _facets.FACETS))
    text = msg(
        "this host lacks the optional parts {names}; to add one, {advice}", names=names, advice=advise_adding("NAME")
    )
    return [text] if names else []


def _find_moved_votes(session: Session) -> tuple[str, list[str]]:
    """Return the site that has the votes in place of the configured voters, or "", and the present voters."""
    try:
        quorum = session.control.ask(op="quorum")["quorum"]
    except SundogError:
        return "", []
    names = [name for name, voter in quorum["holders"].items() if voter["votes"] or voter.get("set_aside")]
    return quorum.get("vote_site") or "", names


def check_on_nodes(session: Session, cluster: Cluster) -> tuple[list[str], list[str]]:
    """Ask the nodes to check a change. Return their errors, and a warning for each check that could not be made.

    Both lists are empty if no coordinator of that cluster runs on this host.
    """
    from sundog.cli.parts import config_change, export_version_comment

    try:
        if session.control.status()["cluster"] != cluster.name:
            return [], []
        source, _ = export_version_comment.split(cluster.source, cluster.name)
        hosts = config_change.request_preview(session, source=source, files=dict(cluster.files))["hosts"]
    except SundogError as error:
        if isinstance(error, NoDaemon) and error.absent:
            return [], []
        return [], [
            msg(
                "warning: the nodes have not checked the file, so 'sundog apply' may still refuse it: {error}",
                error=error,
            )
        ]
    return (
        [
            msg("{node}: error: {text}", node=node, text=text)
            for node, result in hosts.items()
            for text in result["errors"]
        ],
        [
            msg("{node}: warning: {warnings}", node=node, warnings=join("; ", result["warnings"]) or msg("not checked"))
            for node, result in hosts.items()
            if not result["checked"]
        ],
    )


def check_agent_settings(session: Session, file: str, here: bool) -> int:
    """Validate the settings of the Pacemaker agent, and return the exit status."""
    from sundog.pacemaker.settings import load_settings

    host = check_host(None) if here else HostCheckResult()
    try:
        summary = msg(
            "{file}: the agent's settings for cluster {cluster} are valid",
            file=file,
            cluster=load_settings(file).name,
        )
    except ConfigError as error:
        return report_host_check(
            session, host, msg("{file}: the agent cannot use this file", file=file), error.problems
        )
    return report_host_check(session, host, summary)


def report_host_check(
    session: Session, host: HostCheckResult, summary: str = "", errors: Sequence[Problem] = ()
) -> int:
    """Print the result for a host that has no cluster.yaml. Return the exit status."""
    ok = not host.lacks and not errors
    summary = summary or msg("{summary}; there is no {file} yet", summary=host.summary, file=ACTIVE_CONFIG)
    session.print_result(
        join("\n", [*map(str, errors), *host.lines, *_describe_facets(), summary]),
        {
            "ok": ok,
            "problems": [problem.plain() for problem in errors],
            "fencing": [],
            "host": host.lacks,
            "host_warnings": host.warnings,
            "assumptions": host.assumptions,
            "votes": None,
            "refusals": [],
            "unchecked": [],
            "unsupported": [],
        },
    )
    return 0 if ok else BAD


def format_summary(file: str, reading: ValidationResult) -> str:
    severities = [problem.severity for problem in reading.problems]
    counts = join(", ", (_count(severities.count(kind), kind) for kind in (ERROR, WARNING, RISK) if kind in severities))
    if reading.cluster is None:
        return msg("{file}: {counts}; it cannot be used", file=file, counts=counts)
    cluster = reading.cluster
    groups = format_count(cluster.groups, "group")
    size = msg(
        "{nodes}, {links}, {groups}; {votes}",
        nodes=format_count(cluster.nodes, "node"),
        links=format_count(cluster.links, "link"),
        groups=groups,
        votes=describe_votes(cluster),
    )
    if cluster.single:
        size = msg(
            "a single host, {groups}, {monitors} of its own",
            groups=groups,
            monitors=format_count(cluster.monitors, "monitor"),
        )
    return msg("{file}: cluster {cluster} is valid: {size}", file=file, cluster=cluster.name, size=size) + (
        "; " + counts if counts else ""
    )


def format_count(things: Sized, noun: str) -> str:
    return _count(len(things), noun)


def _count(count: int, noun: str) -> str:
    counts = {
        ERROR: msg_plural("{count} error", "{count} errors", count),
        WARNING: msg_plural("{count} warning", "{count} warnings", count),
        RISK: msg_plural("{count} risk", "{count} risks", count),
        "group": msg_plural("{count} group", "{count} groups", count),
        "node": msg_plural("{count} node", "{count} nodes", count),
        "link": msg_plural("{count} link", "{count} links", count),
        "monitor": msg_plural("{count} monitor", "{count} monitors", count),
    }
    return counts.get(noun, f"{count} {noun}{'' if count == 1 else 's'}")


def describe_votes(cluster: Cluster) -> str:
    """Describe the voters, and the failures that the quorum survives."""
    if any(isinstance(holder, ZooKeeperHolder) for holder in cluster.holders.values()):
        return msg(
            "ZooKeeper stores the ledger: a node keeps running only while it reaches the ensemble, even if it is alone"
        )
    members = voters(cluster)
    count = len(members)
    names = join(", ", map(str, members))
    if count == 1:
        return msg("1 vote ({names}), which must not fail", names=names)
    text = msg(
        "{count} votes ({names}): {spare} of them may fail",
        count=count,
        names=names,
        spare=(count - 1) // 2 or msg("none"),
    )
    if sum(voter.kind == "node" for voter in members) == 2 and any(voter.kind == "witness" for voter in members):
        text += "; " + msg(
            "with the witness, either node survives the loss of the other, and both survive the loss of the witness"
        )
    return text
