"""`sundog fence`: fences a node, lists and tests fence devices, and confirms that a node is off."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

import click

from sundog.cli.parts import completion, dialogue
from sundog.cli.parts._confirmation import require_confirmation
from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session
from sundog.config.fence_offers import GUEST_KEYS
from sundog.messages import msg, msg_in
from sundog.terminal import formatting
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.common import FenceDeviceStatus

COLUMNS = ("NODE", "LEVEL", "DEVICE", "POWER", "TESTED", "TROUBLE")
_POWER_STATES = {
    "on": msg_in("power", "on"),
    "off": msg_in("power", "off"),
    "untested": msg_in("power", "untested"),
    "remote": msg_in("power", "remote"),
    "operator": msg_in("power", "operator"),
}


class FenceCommandGroup(click.Group):
    """Treats an unknown subcommand as a node name: `sundog fence n1` means `sundog fence off n1`."""

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        if args and args[0] not in self.commands and not args[0].startswith("-"):
            return "off", self.commands["off"], args
        return super().resolve_command(ctx, args)


@click.group(cls=FenceCommandGroup, epilog=EXITS)
def command() -> None:
    """Fence a node (STONITH), or list and test fence devices.

    \b
    Examples:
      sundog fence list
      sundog fence test n2 --json
      sundog fence n1 --yes
      sundog fence confirm n1
    """


@command.command("off", epilog=EXITS)
@click.argument("node", shell_complete=completion.complete_nodes)
@click.option("--yes", is_flag=True, help="Do not ask for confirmation. Everything that runs on NODE is killed.")
@click.option("--force", is_flag=True, help="Fence NODE even if the cluster loses quorum without it.")
@json_option
@pass_session
def off(session: Session, node: str, yes: bool, force: bool) -> None:
    """Fence NODE: power it off, or block its access to shared disks.

    The node's groups fail over when fencing has succeeded. A node that was powered off is powered on again, unless its
    fence device has 'after: stay-off'. A node that was blocked from its disks resets itself if it runs a group;
    otherwise you must reboot it.

    'sundog fence n1' is short for 'sundog fence off n1'.

    \b
    Examples:
      sundog fence n1 --yes
      sundog fence off n1 --yes --force
    """
    require_confirmation(session, msg("Fence {node}? Everything that runs on it will be killed.", node=node), yes)
    text = session.control.fence("fence-forced" if force else "fence", node)
    session.record_change()
    session.print_result(
        msg("{text}; 'sundog log --follow' shows when it is off", text=text), {"ok": True, "node": node, "text": text}
    )


@command.command(epilog=EXITS)
@click.argument("node", shell_complete=completion.complete_nodes)
@click.option("--yes", is_flag=True, help="Do not ask for confirmation. You have verified that NODE is powered off.")
@json_option
@pass_session
def confirm(session: Session, node: str, yes: bool) -> None:
    """Confirm manually that NODE is powered off.

    Use this when a failover, a start or a new resource waits for NODE, and no fence device can verify that it is off.

    Disconnect the node's power first. A node that only hangs or is paused can resume writing to pools that another node
    has imported. Such a split brain destroys the pools.

    \b
    Example:
      sundog fence confirm n1
    """
    require_confirmation(
        session,
        msg("Have you verified that {node} is powered off? If it is not, its pools may be destroyed.", node=node),
        yes,
    )
    text = session.control.fence("fence-confirm", node)
    session.record_change()
    session.print_result(text, {"ok": True, "node": node, "text": text})


@command.command("list", epilog=EXITS)
@json_option
@pass_session
def list_devices(session: Session) -> None:
    """List the fence devices of all nodes.

    Each row shows the result of the last test of that device from this node.

    \b
    Examples:
      sundog fence list
      sundog fence list --json | jq '.n1[].state'
    """
    levels = session.control.status().get("fence", {})
    _print_devices(session, levels)


@command.command(epilog=EXITS)
@click.argument("node", required=False, default="", shell_complete=completion.complete_nodes)
@json_option
@pass_session
def test(session: Session, node: str) -> int:
    """Test the fence devices of NODE, or of all other nodes.

    Each device is asked for the node's power state, or for its SCSI reservation keys. Nothing is changed. The exit
    status is 1 if a device does not respond, or cannot report whether the node is on or off.

    \b
    Examples:
      sundog fence test
      sundog fence test n2 --json
    """
    levels = session.control.fence_test(node)
    _print_devices(session, levels)
    return 1 if any(level["error"] for node_levels in levels.values() for level in node_levels) else 0


def _print_devices(session: Session, levels: Mapping[str, list[FenceDeviceStatus]]) -> None:
    """Print the table, and the notes on each node on standard error, where they disturb no script."""
    session.print_result(
        formatting.table(COLUMNS, device_rows(levels)) if levels else msg("no fence devices are configured"), levels
    )
    if session.json:
        return
    for node, node_levels in levels.items():
        for note in filter(None, (*_describe_tests(node, node_levels), _describe_verification(node, node_levels))):
            dialogue.echo(formatting.printable(note), err=True)


def _describe_tests(node: str, levels: Sequence[FenceDeviceStatus]) -> Iterator[str]:
    for number, level in enumerate(levels, 1):
        if "took_s" in level:
            yield msg(
                "{node}, level {number}: the reading took {took_s:.2f} s",
                node=node,
                number=number,
                took_s=level["took_s"],
            )
        if "guest_text" in level and not level["error"]:
            yield msg("{node}, level {number}: {result}", node=node, number=number, result=level["guest_text"])


def _describe_verification(node: str, levels: Sequence[FenceDeviceStatus]) -> str:
    for level in levels:
        if level.get("verified"):
            return msg(
                "a failover after a power loss of {node} need not wait for its lease: {device} is verified",
                node=node,
                device=level["device"],
            )
        if level.get("why_unverified") and level.get("type") not in GUEST_KEYS:  # those have no `early_failover`
            return msg(
                "a failover after a power loss of {node} will wait for its lease: {reason}",
                node=node,
                reason=level["why_unverified"],
            )
    return ""


def device_rows(levels: Mapping[str, list[FenceDeviceStatus]]) -> list[tuple[str, ...]]:
    return [
        (
            node,
            str(number),
            level["device"],
            _POWER_STATES.get(level["state"], word(level["state"])),
            level["tested"] or "-",
            level["error"] or "-",
        )
        for node, node_levels in levels.items()
        for number, level in enumerate(node_levels, 1)
    ]
