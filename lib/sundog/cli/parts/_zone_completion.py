"""Shell completion of zones."""

import click

from sundog.cli.parts.completion import TIMEOUT_S, create_control, with_prefix
from sundog.errors import SundogError


def complete_group_zones(context: click.Context, parameter: click.Parameter, prefix: str) -> list[str]:
    """Offer the zones of the group that the command names, or those of all groups if it names none yet."""
    # While an option lacks its value, click leaves the operands unparsed.
    group = context.params.get("name") or next(iter(context.args), "")
    return with_prefix(sorted(_fetch_zones(context, group)), prefix)


def complete_unprotected_zones(context: click.Context, parameter: click.Parameter, prefix: str) -> list[str]:
    """Offer the running zones of this host that no group has. The inventory of all nodes is too slow for a key."""
    from sundog.solaris.zone.zones import list_zones
    from sundog.system.run import run

    try:
        zones = list_zones(lambda argv, **_: run(argv, timeout_s=TIMEOUT_S))
    except SundogError:
        return []
    running = {name for name, zone in zones.items() if zone.state == "running"}
    return with_prefix(sorted(running - _fetch_zones(context, "")), prefix)


def _fetch_zones(context: click.Context, group: str) -> set[str]:
    try:
        rows = create_control(context).ask(op="resources", group=group)["resources"]
    except SundogError:
        return set()
    return {row["settings"]["zone"] for row in rows if "zone" in row["settings"]}
