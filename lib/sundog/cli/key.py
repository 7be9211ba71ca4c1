"""`sundog key`: change the cluster's key while groups run, and make the key of a witness."""

import asyncio
import os
import time
from pathlib import Path
from typing import Sequence

import click

from sundog.cli.here.configuration import read
from sundog.cli.parts.session import EXITS, Failed, Session, TimedOut, json_option, pass_session
from sundog.config.install import DIRECTORY, write, write_whole
from sundog.config.load import text_of
from sundog.config.model import Cluster, DiskHolder, DiskLink, WitnessHolder
from sundog.config.sections import paths
from sundog.control.client import NoDaemon
from sundog.errors import ConfigProblem, SundogError
from sundog.link.key import Key, accepted, load_key, witness_key, written
from sundog.link.tcp import rekey

COORDINATOR = "svc:/system/sundog/coordinator:default"
STEPS = {
    "accepts": "accepts the new key beside the old one; do the same on every other node, then here again",
    "speaks": "speaks with the new key, and accepts the old one; do the same on every other node, then here again",
    "over": "has the new key alone; do the same on every other node, and remove {file}",
}
_BACK_WITHIN_S = 60.0
_LOOK_S = 0.2

Seats = Sequence[tuple[str, int]]


@click.group(epilog=EXITS)
def command() -> None:
    """Change the cluster's key while groups run, and make the key of a witness.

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
    help="A node that is switched off: it is given the key file before its coordinator starts again.",
)
@json_option
@pass_session
def change(session: Session, file: str, away: tuple[str, ...]) -> None:
    """Make this node's next step to the new key in FILE, the same on every node.

    Type it on every node, one after the other, three times round: each accepts the new key, then speaks with it, then
    forgets the old one. A step that would cut a node off is refused. The coordinator restarts; what runs goes on.

    \b
    Example:
      (umask 077; openssl rand -base64 32 > /root/new-key)     # once, then copied to every node
      sundog key change /root/new-key
    """
    cluster = configuration()
    here = os.uname().nodename.split(".")[0]
    if here not in cluster.nodes:
        raise ConfigProblem(f"this host is called {here}, and is no node of {cluster.name}", "type it on the nodes")
    if not os.path.exists(file):
        raise ConfigProblem(
            f"{file} is not there",
            "all nodes need the same one: copy it from the node that has it; "
            f"on the first alone make it: (umask 077; openssl rand -base64 32 > {file})",
        )
    own = load_key(cluster.key_file)
    new = load_key(file)
    if new.also:
        raise ConfigProblem(f"{file}: it holds two keys", "name a file with the new one alone")
    if own.also and new not in accepted(own):
        raise ConfigProblem(
            f"{cluster.key_file}: a change to another key than that in {file} is under way here",
            "end that first, with its own file; or, if no other node has that key, give it up: (umask 077; head -1 "
            f"{cluster.key_file} > {file}.before); sundog key change {file}.before",
        )
    step = rekey.next_step(own, new)
    if accepted(step) != accepted(own):
        hindered = hindrances(cluster, here, own, new, away) if new in accepted(own) else []
        if hindered:
            raise Failed("; ".join(hindered), f"then here again: sundog key change {file}")
        write_whole(cluster.key_file, written(step), 0o600)
        session.record_change()
        restart(session, list(paths.seats(cluster, here).values()), own, step, new)
    session.record_change(False)
    name = "accepts" if step != new else "speaks" if step.also else "over"
    session.say(f"{here} {STEPS[name].format(file=file)}", {"ok": True, "step": name})


def configuration() -> Cluster:
    path = Path(DIRECTORY) / "cluster.yaml"
    return read(text_of(path), str(path))


def hindrances(cluster: Cluster, here: str, own: Key, new: Key, away: tuple[str, ...]) -> list[str]:
    """Who would be cut off by the next step of this node, and what to do."""
    wanted = (rekey.SPEAKS,) if own == new else (rekey.SPEAKS, rekey.ACCEPTS)
    found = []
    for node in cluster.nodes:
        stands = (
            rekey.SPEAKS if node in away else asyncio.run(rekey.standing(paths.seats(cluster, node).values(), own, new))
        )
        if stands == rekey.SILENT:
            found.append(f"{node} does not answer: start its coordinator, or, if it is switched off, --without {node}")
        elif stands == rekey.UNKNOWN:
            found.append(f"{node} runs an earlier version of Sundog, or has no openssl: update it first")
        elif stands not in wanted:
            found.append(
                f"{node} has yet to make the step before: "
                + (f"svcadm restart {COORDINATOR}" if node == here else "type the same there first")
            )
    return found + (unchanged(cluster, here, new) if own == new else [])


def unchanged(cluster: Cluster, here: str, new: Key) -> list[str]:
    """What keeps votes, or shows pulses, under the old key."""
    from sundog.link.partition import initdisk
    from sundog.link.witness import Witness

    found = []
    disks = [
        one for one in (*cluster.holders.values(), *cluster.links.values()) if isinstance(one, (DiskHolder, DiskLink))
    ]
    for device in dict.fromkeys(one.devices.get(here, one.device) for one in disks):
        if not initdisk.life(device, cluster.name, new):
            found.append(
                f"{device} has the old key: sundog quorum init-disk {device} --force sundog, then wait until "
                "'sundog quorum status' says that it answers"
            )
    for holder in cluster.holders.values():
        if isinstance(holder, WitnessHolder):
            line = Witness(holder.address, holder.port, cluster.name, "new-key", new, 5.0, holder.name)
            try:
                line.exchange(None)
            except SundogError as error:
                found.append(f"witness {holder.name} has not the new key: {error}")
            finally:
                line.close()
    return found


def restart(session: Session, seats: Seats, old: Key, key: Key, new: Key) -> None:
    """Have the coordinator of this host, if one runs, read its key file, and wait until it has a lease again."""
    from sundog.solaris import smf
    from sundog.solaris.run import run

    try:
        session.control.status()
    except NoDaemon as error:
        if error.absent:
            return
        raise
    smf.act(run, "restart", [], [COORDINATOR])
    # Which key it must show to take another way than before the restart, and how.
    shown, wanted = (new, rekey.ACCEPTS if key != new else rekey.SPEAKS) if key.also else (old.also[0], rekey.REFUSES)
    until = time.monotonic() + _BACK_WITHIN_S
    while asyncio.run(rekey.standing(seats, key, shown)) != wanted or not leased(session):
        if time.monotonic() > until:
            raise TimedOut(
                "the coordinator of this host has restarted, and has no lease yet",
                "'sundog status' tells why; go on with the next node when it has",
            )
        session.step("the coordinator of this host restarts, and has no lease yet")
        time.sleep(_LOOK_S)


def leased(session: Session) -> bool:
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
    """Write the key of the witness NAME, as quorum.holders calls it, into a new FILE.

    It is made from the cluster's key, and good for this witness alone: with it nobody can speak as a node. Copy it
    to the witness, under the name that witness.yaml gives it.

    \b
    Example:
      sundog key witness w1 /root/w1-key
    """
    key = load_key(configuration().key_file)
    if os.path.lexists(file):
        raise ConfigProblem(f"{file} is there already", "name a new file")
    try:
        write(file, written(witness_key(key, name)), 0o600)
    except OSError as error:
        raise ConfigProblem(f"{file}: {error.strerror}", "name a file in a folder that you may write") from None
    session.record_change()
    session.say(f"{file} has the key of witness {name}: copy it there, then remove it here", {"ok": True, "file": file})
