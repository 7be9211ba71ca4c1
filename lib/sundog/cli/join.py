"""`sundog join`: adds this host to the cluster of another host."""

from dataclasses import replace
from typing import TextIO

import click

from sundog.cli.init import is_terminal, start_command
from sundog.cli.parts import dialogue, risk_options, virtual_machine_advice
from sundog.cli.parts._new_nodes import advise_on_new_nodes
from sundog.cli.parts._state_file_system import file_system_option, offer_file_system
from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session
from sundog.cli.parts.site_options import site_option, votes_option
from sundog.config.risks import NO_HOST_FACTS, find_unaccepted_risks
from sundog.joining import host_discovery
from sundog.joining.admission import JoiningHost
from sundog.joining.invitation_code import BadCode, parse_code
from sundog.joining.joiner import JoinOffer, join_cluster
from sundog.joining.joiner_connect import connect_to_inviter
from sundog.joining.json_connection import PORT
from sundog.joining.node_paths import NodePaths
from sundog.messages import join, msg
from sundog.resource._callers.platform_limits import require_cluster_mode
from sundog.solaris.global_zone_check import require_global_zone
from sundog.solaris.host import Host
from sundog.system.run import run

PLACES = NodePaths()


@click.command(epilog=EXITS)
@click.argument("host")
@click.option(
    "--port",
    default=PORT,
    show_default=True,
    type=click.IntRange(1, 65535),
    help="The TCP port on which 'sundog invite' listens. If the console has the default port, the next is tried.",
)
@click.option(
    "--code-file",
    type=click.File(errors="replace"),
    metavar="FILE",
    help="Read the code from FILE, or from standard input if FILE is '-'. Default: prompt for it.",
)
@click.option("--yes", is_flag=True, help="Do not ask for confirmation before joining.")
@risk_options.no_tie_breaker_option
@site_option
@votes_option
@file_system_option
@json_option
@pass_session
def command(
    session: Session,
    host: str,
    port: int,
    code_file: TextIO | None,
    yes: bool,
    site: str,
    votes: int | None,
    file_system: bool | None = None,
    no_tie_breaker: bool = False,
) -> None:
    """Add this host to the cluster that HOST belongs to.

    First run 'sundog invite' or 'sundog node replace' on HOST, which shows a code. Both hosts prove to each other that
    they know the code. This host then receives the cluster key and the configuration, with itself added as a node.
    Nothing is written before you confirm, and nothing is started.

    \b
    Examples:
      sundog join 10.0.0.1
      sundog join 10.0.0.1 --site west
      sundog join n1 --code-file - --yes --file-system --json
    """
    require_cluster_mode()
    require_global_zone()
    is_interactive = is_terminal() and not session.json
    if not is_interactive and (code_file is None or not yes):
        raise click.UsageError(msg("there is no terminal to prompt on; use --code-file FILE and --yes"))
    PLACES.check_not_in_cluster(session.control)
    offer_file_system(session, file_system, is_interactive and not yes)
    guest = JoiningHost(
        host_discovery.local_node_name(),
        host_discovery.find_all_addresses(run),
        Host().hostid(),
        0.0,
        host_discovery.find_bmc_address(run),
        site,
        votes,
    )
    machine = host_discovery.detect_virtual_machine(run)
    code = parse_code(code_file.read(4096)) if code_file is not None else prompt_for_code()

    def confirm_join(offer: JoinOffer) -> bool:
        return yes or dialogue.confirm(
            msg(
                "Cluster {cluster} consists of {nodes}. Add this host as {node}, at {addresses}?",
                cluster=offer.cluster,
                nodes=", ".join(offer.nodes),
                node=offer.node,
                addresses=", ".join(offer.addresses),
            )
        )

    def accept_no_tie_breaker() -> bool:
        return no_tie_breaker or (is_interactive and not yes and risk_options.confirm_no_tie_breaker())

    connection = connect_to_inviter(host.strip(), port, code)
    try:
        subnet = host_discovery.find_subnet(run, connection.sock.getsockname()[0])
        if subnet:
            guest = replace(guest, subnet=subnet, inviter_address=connection.sock.getpeername()[0])
        cluster = join_cluster(
            connection,
            guest,
            PLACES,
            confirm_join,
            lambda text: dialogue.echo(text, err=session.json),
            accept_no_tie_breaker,
        )
    finally:
        connection.close()
    session.record_change()
    from sundog.backup.ledger_and_vote_files import store_configuration
    from sundog.support.host.prerequisites import find_missing_prerequisites

    if cluster.unconfirmed_shares:
        store_configuration(cluster, PLACES.var)
    missing = find_missing_prerequisites(cluster)
    node = cluster.nodes[guest.name]
    addresses = list(node.addresses)
    risks = [risk.text for risk in find_unaccepted_risks(cluster, NO_HOST_FACTS)]
    advice = [msg("risk: {text}", text=text) for text in risks]
    if guest.name not in cluster.fence:
        advice += virtual_machine_advice.format_advice(guest.name, machine, cluster.unfenced_vms)
    session.print_result(
        join(
            "\n",
            (
                msg(
                    "this host is now node {node} of cluster {cluster}, at {addresses}",
                    node=guest.name,
                    cluster=cluster.name,
                    addresses=", ".join(addresses),
                ),
                *([msg("site: {site}; votes: {votes}", site=node.site, votes=node.votes)] if node.site else ()),
                *(msg("missing prerequisite: {text}", text=text) for text in missing),
                *advice,
                msg("next: {command}", command=start_command()),
                *advise_on_new_nodes(cluster, [guest.name]),
            ),
        ),
        {
            "ok": True,
            "cluster": cluster.name,
            "node": guest.name,
            "addresses": addresses,
            **({"site": node.site, "votes": node.votes} if node.site else {}),
            "host": missing,
            "risks": risks,
            **virtual_machine_advice.json_fields(machine),
        },
    )


def prompt_for_code() -> str:
    """Prompt for the code until it is well formed, so that a mistyped code is never sent."""
    while True:
        try:
            return parse_code(dialogue.prompt(msg("Code")))
        except BadCode as error:
            dialogue.echo(str(error))
