"""`sundog init`: creates a cluster on its first node, or sets up a single host or a witness."""

import sys
from collections.abc import Sequence
from dataclasses import asdict, replace

import click

from sundog import platforms
from sundog.cli.parts import dialogue, replicated_pair, risk_options, virtual_machine_advice
from sundog.cli.parts._state_file_system import file_system_option, offer_file_system
from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session
from sundog.cli.parts.site_options import parse_site, site_option
from sundog.config.fields import BadValue, Name, Network, RawPartition
from sundog.config.model import NEW_CLUSTER_TIMEOUT, Timing
from sundog.config.schema import Timeout
from sundog.config.validation_errors import RISK
from sundog.errors import SundogError
from sundog.joining import host_discovery
from sundog.joining.cluster_init import init_cluster
from sundog.joining.initial_config import InitialConfig
from sundog.joining.node_paths import NodePaths
from sundog.messages import join, msg
from sundog.resource._callers.platform_limits import require_cluster_mode
from sundog.solaris.global_zone_check import require_global_zone
from sundog.system.run import run

PLACES = NodePaths()
CLEAR_COMMAND = "svcadm clear sundog/coordinator"
#: The options that choose something other than a cluster, each with the options that it takes.
MODE_OPTIONS = {
    "--single": ("--name", "--console"),
    "--pacemaker": ("--name", "--console"),
    "--as-witness": ("--name", "--key", "--listen"),
}


def is_terminal() -> bool:
    return sys.stdin is not None and sys.stdin.isatty()


def start_command() -> str:
    """Return the command that starts Sundog on this host."""
    platform = platforms.current()
    if platform.has_cluster_mode and host_discovery.is_coordinator_in_maintenance(run):
        return CLEAR_COMMAND
    return platform.commands.enable_sundog()


def check_option_modes(context: click.Context) -> None:
    """Raise a usage error if an option does not belong to the chosen kind of host."""
    given = {option.opts[0] for option in context.command.params if context.params.get(option.name or "")}
    modes = [mode for mode in MODE_OPTIONS if mode in given]
    if len(modes) > 1:
        raise click.UsageError(msg("{first} and {second} exclude each other", first=modes[0], second=modes[1]))
    for option in sorted(given - set(modes)):
        owners = [mode for mode, options in MODE_OPTIONS.items() if option in options]
        if modes and modes[0] not in owners:
            raise click.UsageError(msg("{first} and {second} exclude each other", first=modes[0], second=option))
        if not modes and owners and option != "--name":
            raise click.UsageError(msg("{option} needs {options}", option=option, options=join(msg(" or "), owners)))


def parse_name_option(context: click.Context, option: click.Parameter, value: str | None) -> str | None:
    return value if value is None else parse_cluster_name(value)


def parse_partition_option(context: click.Context, option: click.Parameter, value: str | None) -> str | None:
    return value if value is None else parse_partition(value)


def parse_timeout_option(context: click.Context, option: click.Parameter, value: str | None) -> str | None:
    try:
        return value if value is None else str(Timeout.parse(value.strip()))
    except BadValue as error:
        raise click.BadParameter(str(error)) from error


def parse_cluster_name(value: str) -> str:
    try:
        return str(Name.parse(value.strip()))
    except BadValue as error:
        raise click.BadParameter(str(error)) from error


@click.command(epilog=EXITS)
@click.option("--name", callback=parse_name_option, metavar="NAME", help="The cluster's name.")
@click.option("--single", is_flag=True, help="Set up this host in single mode, and start Sundog.")
@click.option("--pacemaker", is_flag=True, help="Start the agent that presents this node's Pacemaker cluster.")
@click.option("--console", is_flag=True, help="With --single or --pacemaker: also start the web console.")
@click.option("--as-witness", is_flag=True, help="Set up this host as the witness of a cluster, and start it.")
@click.option("--key", metavar="FILE", help="With --as-witness: the key that 'sundog key witness' has written.")
@click.option(
    "--listen", metavar="ADDRESS[:PORT]", help="With --as-witness: where to listen. Default: this host's only address."
)
@click.option(
    "--link",
    "links",
    multiple=True,
    metavar="NETWORK[,ROUTED]",
    help="A heartbeat network, such as 10.0.0.0/24. May be repeated. Default: all networks of this host.",
)
@click.option(
    "--vote-disk",
    callback=parse_partition_option,
    metavar="DEVICE",
    help="A blank raw partition that all nodes can reach, to use as the quorum disk.",
)
@click.option("--witness", metavar="ADDRESS", help="A third host that runs a witness, in place of a quorum disk.")
@click.option(
    "--timeout",
    callback=parse_timeout_option,
    metavar="DURATION",
    help=f"How long a node may be silent before its groups fail over; 500ms to 60s. Default: {NEW_CLUSTER_TIMEOUT}.",
)
@click.option("--replicate", metavar="DATASET", help="A dataset of this host to replicate to the standby.")
@click.option("--standby", metavar="HOST", help="With --replicate: the name of the second host.")
@click.option(
    "--standby-address",
    "standby_addresses",
    multiple=True,
    metavar="ADDRESS",
    help="With --replicate: an address of the second host. Repeat it for each heartbeat network.",
)
@click.option(
    "--max-loss",
    metavar="DURATION",
    help="With --replicate: the most writes that a failover may lose, such as 60s. With 0s, it waits for an operator.",
)
@risk_options.no_tie_breaker_option
@risk_options.unfenced_vms_option
@site_option
@click.option(
    "--standby-site",
    callback=parse_site,
    metavar="SITE",
    help="With --site and --replicate: the site of the second host.",
)
@file_system_option
@json_option
@pass_session
def command(
    session: Session,
    name: str | None,
    single: bool,
    pacemaker: bool,
    console: bool,
    as_witness: bool,
    key: str | None,
    listen: str | None,
    links: tuple[str, ...],
    vote_disk: str | None,
    witness: str | None,
    replicate: str | None,
    standby: str | None,
    standby_addresses: tuple[str, ...],
    site: str,
    standby_site: str,
    timeout: str | None = None,
    file_system: bool | None = None,
    max_loss: str | None = None,
    no_tie_breaker: bool = False,
    unfenced_vms: str | None = None,
) -> None:
    """Create a new cluster, or set up a single host or a witness.

    The command writes the cluster key and a commented /etc/sundog/cluster.yaml. It detects this host's addresses,
    networks and management controller, and possible quorum disks. At a terminal it asks for settings that no option
    gives. It overwrites no file, and starts nothing. A script accepts a risk only with --max-loss, --no-tie-breaker or
    --unfenced-vms; otherwise the cluster waits for an operator where it would have to take that risk.

    For two hosts without a shared disk, it also writes the second node, a witness, and a group that replicates a
    dataset. The second host then gets the files with 'sundog join', as usual.

    With --single or --as-witness, the command keeps an existing configuration, and starts the services. On Linux it
    also writes their systemd units. Repeat it there after an upgrade with pip: it restarts the daemons, and groups keep
    running. A cluster needs Solaris or illumos.

    \b
    Examples:
      sundog init
      sundog init --name shop --link 10.0.0.0/24 --link 192.168.7.0/24 --json
      sundog init --name shop --link 10.0.0.0/24 --replicate tank/shop \\
        --standby n2 --standby-address 10.0.0.2 --witness 10.0.0.9 \\
        --max-loss 60s
      sundog init --name shop --site east --link 10.0.0.0/24,172.16.1.0/24
      sundog init --name shop --vote-disk /dev/rdsk/c0t5d0s6 --timeout 2s
      sundog init --single
      sundog init --pacemaker --console
      sundog init --as-witness --name shop --key /root/w1-key
    """
    check_option_modes(click.get_current_context())
    if pacemaker:
        from sundog.cli.parts.pacemaker_setup import set_up_agent

        set_up_agent(session, name, console)
        return
    if single or as_witness:
        from sundog.cli.parts import service_setup

        if single:
            service_setup.set_up_single(session, PLACES, name, console)
        else:
            service_setup.set_up_witness(session, PLACES, name, key, listen)
        return
    require_cluster_mode()
    if witness is not None and vote_disk not in (None, "-"):
        raise click.UsageError(msg("a new cluster takes one tie-breaker: --vote-disk or --witness"))
    if no_tie_breaker and (witness is not None or vote_disk not in (None, "-")):
        raise click.UsageError(msg("--no-tie-breaker excludes --vote-disk and --witness"))
    if standby_site and not site:
        raise click.UsageError(msg("--standby-site needs --site"))
    require_global_zone()
    PLACES.check_not_in_cluster(session.control)
    is_interactive = not session.json and is_terminal()
    if name is None and not is_interactive:
        raise click.UsageError(msg("the cluster needs a name: --name NAME"))
    node = host_discovery.local_node_name()
    available = host_discovery.find_primary_addresses(run)
    if not available:
        raise SundogError(
            msg("this host has no address at which other nodes could reach it"),
            msg("create one with 'ipadm create-addr'; 'ipadm show-addr' lists the existing addresses"),
        )
    cluster = name or dialogue.prompt(msg("Name of the cluster"), value_proc=parse_cluster_name)
    selected = choose_networks(available, links, is_interactive)
    offer_file_system(session, file_system, is_interactive)
    machine = host_discovery.detect_virtual_machine(run)
    controller = host_discovery.find_bmc_address(
        run
    )  # must run first: on illumos no command starts while a thread waits for a disk
    candidates = host_discovery.find_quorum_disk_candidates()
    is_pair = replicate is not None or standby is not None or bool(standby_addresses or standby_site or max_loss)
    disk = (vote_disk or "-").strip("-")
    if is_interactive and not is_pair and vote_disk is None and not no_tie_breaker:
        disk = ask_for_disk(candidates) if witness is None else ""
        is_pair = not disk and dialogue.confirm(replicated_pair.OFFER)
    settings = replicated_pair.PairSettings(node, selected, is_interactive, standby_site not in ("", site))
    pair = settings.choose_pair(replicate, standby, standby_addresses) if is_pair else None
    needs_witness = pair is not None and not disk and not no_tie_breaker
    witness_address = settings.choose_witness(witness, pair) if witness is not None or needs_witness else ""
    timeout = timeout or NEW_CLUSTER_TIMEOUT
    if pair is not None:
        pair = replace(pair, max_loss=settings.choose_max_loss(max_loss, Timing(Timeout(timeout).seconds)))
    if is_interactive and machine is not None and pair is None and unfenced_vms is None:
        dialogue.echo(msg("This host is a virtual machine, and has no fence device yet."))
        unfenced_vms = risk_options.ask_for_choice("unfenced_vms")
    draft = InitialConfig(
        cluster,
        node,
        selected,
        PLACES.key,
        disk,
        tuple(candidates),
        controller,
        witness_address,
        pair,
        machine,
        site,
        standby_site or site,
        timeout,
        no_tie_breaker,
        unfenced_vms or "",
    )
    reading, new_key = init_cluster(draft, PLACES)
    session.record_change()
    addresses = [candidate.address for candidate in selected]
    session.print_result(
        join(
            "\n",
            (
                (
                    msg("{file}: created") if new_key else msg("{file}: already exists, and is used as the cluster key")
                ).format(file=PLACES.key),
                msg(
                    "{file}: cluster {cluster}, node {node} at {addresses}",
                    file=PLACES.file,
                    cluster=cluster,
                    node=node,
                    addresses=", ".join(addresses),
                ),
                *(str(problem) for problem in reading.problems if problem.severity == RISK),
                *virtual_machine_advice.format_advice(node, machine, draft.unfenced_vms),
                describe_next_steps(draft),
            ),
        ),
        {
            "ok": True,
            "cluster": cluster,
            "node": node,
            "addresses": addresses,
            "file": PLACES.file,
            "key": PLACES.key,
            "new_key": new_key,
            **({"site": site} if site else {}),
            "timeout_s": Timeout(draft.timeout).seconds,
            "vote_disk": disk or None,
            "vote_candidates": candidates,
            "controller": draft.controller or None,
            "witness": draft.witness or None,
            "replica": None if pair is None else {"group": draft.replicated_group, **asdict(pair)},
            "problems": [problem.plain() for problem in reading.problems],
            **virtual_machine_advice.json_fields(machine),
        },
    )


def describe_next_steps(draft: InitialConfig) -> str:
    steps = replicated_pair.preparation_steps(draft)
    if not steps:
        return msg(
            "next: add the other nodes with 'sundog invite',\n      then run '{command}' on each node",
            command=start_command(),
        )
    if draft.pair is None:
        steps.append(msg("run 'sundog invite' to add another node"))
    steps.append(msg("run '{command}' on each node", command=start_command()))
    return join("\n", (msg("next:"), *(f"  {number}. " + step for number, step in enumerate(steps, 1))))


def choose_networks(
    available: Sequence[host_discovery.HostAddress], links: Sequence[str], is_interactive: bool
) -> tuple[host_discovery.HostAddress, ...]:
    """Return the addresses whose networks will carry heartbeats. A link may list routed subnets, with commas."""
    subnets = {link: [part.strip() for part in link.split(",")] for link in links}
    unknown = [link for link in links if not any(candidate.network in subnets[link] for candidate in available)]
    if unknown:
        raise click.BadParameter(
            msg(
                "this host has no address in {network}; it is in {available}",
                network=unknown[0],
                available=", ".join(candidate.network for candidate in available),
            ),
            param_hint="'--link'",
        )
    if links:
        return tuple(
            _with_routed_subnets(candidate, listed)
            for candidate in available
            for listed in subnets.values()
            if candidate.network in listed
        )
    if not is_interactive or len(available) == 1:
        return tuple(available)
    dialogue.echo(msg("Choose the networks for heartbeats:"))
    selected = tuple(
        candidate
        for candidate in available
        if dialogue.confirm(f"  {candidate.network} ({candidate.interface}, {candidate.address})", default=True)
    )
    if not selected:
        raise SundogError(
            msg("a cluster needs a network for its heartbeats"), msg("run the command again, and choose one")
        )
    return selected


def _with_routed_subnets(own: host_discovery.HostAddress, subnets: Sequence[str]) -> host_discovery.HostAddress:
    try:
        return own._replace(routed=tuple(str(Network.parse(subnet)) for subnet in subnets if subnet != own.network))
    except BadValue as error:
        raise click.BadParameter(str(error), param_hint="'--link'") from error


def ask_for_disk(candidates: list[str]) -> str:
    """Ask which of the blank partitions, if any, becomes the quorum disk."""
    if not candidates:
        dialogue.echo(
            msg(
                "Found no blank partition for a quorum disk. A two-node cluster can get one later with "
                "'sundog quorum add'."
            )
        )
        return ""
    dialogue.echo(
        msg(
            "A two-node cluster needs a tie-breaker. Blank partitions here: {candidates}",
            candidates=", ".join(candidates),
        )
    )
    answer = dialogue.prompt(msg("Quorum disk that all nodes can reach, or '-' for none"), value_proc=parse_partition)
    return "" if answer == "-" else str(answer)


def parse_partition(value: str) -> str:
    if value.strip() == "-":
        return "-"
    try:
        return str(RawPartition.parse(value.strip()))
    except BadValue as error:
        raise click.BadParameter(str(error)) from error
