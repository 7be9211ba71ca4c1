"""`sundog key`: rotates the cluster key while groups run, and derives the key of a witness."""

import os
from collections.abc import Sequence

import click

from sundog import polling, runtime
from sundog._cautions import costing_a_vote
from sundog.atomic_files import write_atomically
from sundog.cli.local.config_file import load_from_disk
from sundog.cli.parts.command_context import EXITS, Failed, Session, TimedOut, json_option, pass_session
from sundog.config.install import write_synced
from sundog.config.model import Cluster, DiskHolder, DiskLink, WitnessHolder
from sundog.config.sections import heartbeat_links
from sundog.control.client import NoDaemon
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import join, msg, strerror
from sundog.net.key_files import ClusterKey, accepted_keys, derive_witness_key, format_key_file, load_key
from sundog.net.tcp import key_rotation

COORDINATOR = "svc:/system/sundog/coordinator:default"
STEP_MESSAGES = {
    "accepts": msg(
        "{node} accepts the new key as well as the old one; repeat this on every other node, then here again"
    ),
    "speaks": msg(
        "{node} sends with the new key, and still accepts the old one; repeat this on every other node, then here again"
    ),
    "over": msg("{node} uses only the new key; repeat this on every other node, and remove {file}"),
}
_RESTART_TIMEOUT_S = 60.0
_POLL_S = 0.2

Endpoints = Sequence[tuple[str, int]]


@click.group(epilog=EXITS)
def command() -> None:
    """Rotate the cluster key, or create a key for a quorum witness.

    \b
    Examples:
      sundog key change /root/new-key
      sundog key witness w1 /root/w1-key --json
    """


@command.command(epilog=EXITS)
@click.argument("file", type=click.Path())
@click.option(
    "--without",
    "away",
    metavar="NODE",
    multiple=True,
    help="Skip a node that is powered off. Copy the key file to it before its coordinator starts again.",
)
@json_option
@pass_session
def change(session: Session, file: str, away: tuple[str, ...]) -> None:
    """Rotate the cluster key to the one in FILE, one step at a time.

    FILE must be the same on every node. Run the command on each node in turn, for three rounds. In the first round the
    node accepts the new key, in the second it sends with the new key, and in the third it drops the old key. A step
    that would cut a node off is refused. The coordinator restarts, and groups keep running.

    \b
    Example:
      (umask 077; openssl rand -base64 32 > /root/new-key)     # once, then copied to every node
      sundog key change /root/new-key
    """
    cluster = load_from_disk()
    if cluster.single:
        raise ConfigProblem(
            msg("this host is in single mode, so it shares its key with no other node"), msg("see docs/single.md")
        )
    here = os.uname().nodename.split(".")[0]
    if here not in cluster.nodes:
        raise ConfigProblem(
            msg("this host, {host}, is not a node of cluster {cluster}", host=here, cluster=cluster.name),
            msg("run the command on the nodes"),
        )
    if not os.path.exists(file):
        raise ConfigProblem(
            msg("{file} does not exist", file=file),
            msg(
                "all nodes need the same file: copy it from the node that has it; create it only on the first "
                "node: (umask 077; openssl rand -base64 32 > {file})",
                file=file,
            ),
        )
    own = load_key(cluster.key_file)
    new = load_key(file)
    if new.also:
        raise ConfigProblem(msg("{file}: it holds two keys", file=file), msg("name a file with only the new key"))
    if own.also and new not in accepted_keys(own):
        raise ConfigProblem(
            msg(
                "{key_file}: this node is already changing to a different key than the one in {file}",
                key_file=cluster.key_file,
                file=file,
            ),
            msg(
                "finish that change first, with its own file; or, if no other node has that key, abandon it: "
                "(umask 077; head -1 {key_file} > {file}.before); sundog key change {file}.before",
                key_file=cluster.key_file,
                file=file,
            ),
        )
    step = key_rotation.next_step(own, new)
    if accepted_keys(step) != accepted_keys(own):
        blockers = find_blockers(cluster, here, own, new, away) if new in accepted_keys(own) else []
        if blockers:
            raise Failed(join("; ", blockers), msg("then repeat here: sundog key change {file}", file=file))
        write_atomically(cluster.key_file, format_key_file(step), 0o600)
        session.record_change()
        restart_coordinator(session, list(heartbeat_links.lan_endpoints(cluster, here).values()), own, step, new)
    session.record_change(False)
    if step != new:
        name = "accepts"
    elif step.also:
        name = "speaks"
    else:
        name = "over"
    session.print_result(STEP_MESSAGES[name].format(node=here, file=file), {"ok": True, "step": name})


def find_blockers(cluster: Cluster, here: str, own: ClusterKey, new: ClusterKey, away: tuple[str, ...]) -> list[str]:
    """Return a message, with its remedy, for each node or quorum device that this node's next step would cut off."""
    wanted = (key_rotation.SPEAKS,) if own == new else (key_rotation.SPEAKS, key_rotation.ACCEPTS)
    blockers = []
    for node in cluster.nodes:
        key_state = (
            key_rotation.SPEAKS
            if node in away
            else runtime.current().run_loop(
                key_rotation.query_key_state(heartbeat_links.lan_endpoints(cluster, node).values(), own, new)
            )
        )
        if key_state == key_rotation.SILENT:
            blockers.append(
                msg(
                    "{node} does not answer: start its coordinator or repair the links to it, "
                    "or, if it is switched off, --without {node}",
                    node=node,
                )
            )
        elif key_state == key_rotation.UNKNOWN:
            blockers.append(msg("{node} offers no encrypted connection: it has another key, or no openssl", node=node))
        elif key_state not in wanted:
            blockers.append(
                msg(
                    "{node} has not done the previous step: {remedy}",
                    node=node,
                    remedy=f"svcadm restart {COORDINATOR}" if node == here else msg("run the same command there first"),
                )
            )
    return blockers + (find_devices_with_old_key(cluster, here, new) if own == new else [])


def find_devices_with_old_key(cluster: Cluster, here: str, new: ClusterKey) -> list[str]:
    """Return a message for each quorum disk, heartbeat disk and witness that still uses the old key."""
    from sundog.quorum.disk import init_disk
    from sundog.quorum.witness_client import WitnessClient

    blockers = []
    disks = [
        disk
        for disk in (*cluster.holders.values(), *cluster.links.values())
        if isinstance(disk, (DiskHolder, DiskLink)) and cluster.is_attached(here, disk.name)
    ]
    for device in dict.fromkeys(disk.devices.get(here, disk.device) for disk in disks):
        if not init_disk.read_store_id(device, cluster.name, new):
            blockers.append(
                costing_a_vote(
                    msg(
                        "{device} has the old key: sundog quorum init-disk {device} --force sundog, then wait "
                        "until 'sundog quorum status' shows that it answers",
                        device=device,
                    )
                )
            )
    for holder in cluster.holders.values():
        if isinstance(holder, WitnessHolder):
            client = WitnessClient(holder.address, holder.port, cluster.name, "new-key", new, 5.0, holder.name)
            try:
                client.exchange(None)
            except SundogError as error:
                blockers.append(
                    msg("witness {holder} does not have the new key: {error}", holder=holder.name, error=error)
                )
            finally:
                client.close()
    return blockers


def restart_coordinator(
    session: Session, endpoints: Endpoints, old: ClusterKey, key: ClusterKey, new: ClusterKey
) -> None:
    """Restart this node's coordinator, if it runs, so that it reads the key file. Wait until it has a lease again."""
    from sundog.solaris import smf
    from sundog.system.run import run

    try:
        session.control.status()
    except NoDaemon as error:
        if error.absent:
            return
        raise
    smf.run_svcadm(run, "restart", [], [COORDINATOR])
    # Probe with a key to which the restarted coordinator responds differently than the old one.
    shown, wanted = (
        (new, key_rotation.ACCEPTS if key != new else key_rotation.SPEAKS)
        if key.also
        else (old.also[0], key_rotation.REFUSES)
    )
    for _ in polling.attempts(_RESTART_TIMEOUT_S, _POLL_S):
        state = runtime.current().run_loop(key_rotation.query_key_state(endpoints, key, shown))
        if state == wanted and has_lease(session):
            return
        session.step(msg("waiting for the restarted coordinator to get a lease"))
    raise TimedOut(
        msg("the coordinator on this node has restarted, but has no lease yet"),
        msg("see 'sundog status' for the reason; continue with the next node when it has a lease"),
    )


def has_lease(session: Session) -> bool:
    try:
        return session.control.status().get("lease_s") is not None
    except SundogError:
        return False


@command.command(epilog=EXITS)
@click.argument("name")
@click.argument("file", type=click.Path())
@json_option
@pass_session
def witness(session: Session, name: str, file: str) -> None:
    """Write the key for the witness NAME into a new FILE.

    NAME is the witness's name under quorum.holders. The key is derived from the cluster key and is valid only for this
    witness, so it cannot be used to impersonate a node. Copy FILE to the witness, and run
    'sundog init --as-witness --key FILE' there.

    \b
    Example:
      sundog key witness w1 /root/w1-key
    """
    key = load_key(load_from_disk().key_file)
    if os.path.lexists(file):
        raise ConfigProblem(msg("{file} already exists", file=file), msg("name a new file"))
    try:
        write_synced(file, format_key_file(derive_witness_key(key, name)), 0o600)
    except OSError as error:
        raise ConfigProblem(
            msg("{file}: {error}", file=file, error=strerror(error)), msg("name a file in a writable directory")
        ) from None
    session.record_change()
    session.print_result(
        msg("{file} has the key of witness {name}: copy it there, then remove it here", file=file, name=name),
        {"ok": True, "file": file},
    )
