"""`sundog allow`: grants, revokes or shows a user's rights on all nodes."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

import click

from sundog import platforms
from sundog.cli.parts import completion, dialogue
from sundog.cli.parts.command_context import EXITS, Failed, Session, json_option, pass_session
from sundog.control.audit_user_name import current_user_label
from sundog.messages import join, msg
from sundog.platforms import SOLARIS
from sundog.procedures import _zone_names

if TYPE_CHECKING:
    from sundog.control.replies.access import NodeRights, UserRights


class _Subjects(NamedTuple):
    groups: list[str]
    zones: list[_zone_names.ProtectedZone]
    former_zones: list[str]  # unknown names, whose rights are revoked in case they were those of zones


@click.command(epilog=EXITS)
@click.argument("user", required=False)
@click.argument("groups", nargs=-1, metavar="[GROUP|ZONE]...", shell_complete=completion.complete_groups_and_zones)
@click.option(
    "--zone",
    "zones",
    multiple=True,
    metavar="ZONE",
    shell_complete=completion.complete_zones,
    help="A zone that has the same name as a group; may be repeated.",
)
@click.option("--read", is_flag=True, help="Allow viewing the whole cluster.")
@click.option(
    "--manage", is_flag=True, help="Allow starting, stopping, moving and suspending all groups, and draining nodes."
)
@click.option(
    "--configure", is_flag=True, help="Allow applying configurations and fencing nodes. This is equivalent to root."
)
@click.option("--remove", is_flag=True, help="Revoke these rights instead of granting them.")
@click.option("--here", is_flag=True, help="Change the rights on this node only.")
@json_option
@pass_session
def command(
    session: Session,
    user: str,
    groups: tuple[str, ...],
    remove: bool,
    here: bool,
    zones: Sequence[str] = (),
    **flags: bool,
) -> None:
    """Grant, revoke or show a user's rights.

    With GROUP, USER may view and operate that group. With ZONE, USER may stop, start and restart that zone, but not its
    neighbours. With USER alone, the command shows that user's rights. Without arguments, it shows your own.

    Rights are RBAC authorisations, which are set on all nodes, also on those that are down now or join later. They
    apply to sundog, svcadm and the console. A right to a group or zone ends when that is removed. On
    Linux they are the Unix groups sundog-read, sundog-manage, sundog-configure and sundog-manage-GROUP.

    \b
    Examples:
      sundog allow ann web
      sundog allow ann wiki
      sundog allow bob --read
      sundog allow ann web --remove
    """
    rights = [name for name, given in flags.items() if given]
    if (rights or zones) and not user or remove and not (rights or groups or zones):
        raise click.UsageError(msg("name a USER, and a GROUP, a ZONE, --read, --manage or --configure"))
    if here and not user:
        raise click.UsageError(msg("--here needs a USER"))
    if not user:
        own = session.control.ask(op="rights")
        session.print_result(msg("{user} {rights}", user=own["user"], rights=format_rights(own["rights"])), own)
        return
    named = _sort_names(session, groups, zones, remove)
    with _zone_names.suggesting_zones(session, named.groups):
        answer = session.control.ask(
            op="allow",
            user=user,
            groups=named.groups,
            zones=[*(zone.name for zone in named.zones), *named.former_zones],
            rights=rights,
            remove=remove,
            here=here,
            by=current_user_label(),
        )
    hosts = session.facts["hosts"] = answer["hosts"]
    if groups or zones or rights:
        session.record_change(answer["changed"])
    failed = [node for node, result in hosts.items() if result["error"]]
    if not (failed and session.json):
        session.print_result(
            join(
                "\n",
                (f"{node}: " + _describe_result(user, result) for node, result in hosts.items()),
            ),
            answer,
        )
    if failed and not (groups or zones or rights):
        raise Failed(msg("the rights could not be read on {failed}", failed=", ".join(failed)))
    if failed:
        raise Failed(
            msg("the rights were not changed on {failed}", failed=", ".join(failed)),
            msg("fix the cause, then repeat the command"),
        )
    if remove and any(_has_access(result["rights"], rights, named) for result in hosts.values() if result["rights"]):
        show = platforms.current().accounts.show_rights(user)
        dialogue.echo(
            "sundog: "
            + msg(
                "{user} still has access through another right, a profile or a zone; see '{command}'",
                user=user,
                command=show,
            ),
            err=True,
        )


def _sort_names(session: Session, names: Sequence[str], zones: Sequence[str], remove: bool) -> _Subjects:
    """Tell groups from zones. The name of a group always means that group."""
    named = _Subjects([], [], [])
    if not names and not zones:
        return named
    status = session.control.status()
    known = _zone_names.list_zones(status)
    for name in names:
        zone = None if name in status["groups"] else _zone_names.find_zone(name, known)
        if zone is not None:
            named.zones.append(zone)
            continue
        named.groups.append(name)
        if remove and name not in status["groups"] and platforms.current().name == SOLARIS.name:
            named.former_zones.append(name)
    for name in zones:
        if remove and _zone_names.find_zone(name, known) is None:
            named.former_zones.append(name)
        else:
            named.zones.append(_zone_names.require_zone(name, known))
    return named


def _describe_result(user: str, result: NodeRights) -> str:
    if result["error"] or result["rights"] is None:
        return result["error"] or result.get("pending", "")
    return msg("{user} {rights}", user=user, rights=format_rights(result["rights"]))


def _has_access(held: UserRights, rights: Sequence[str], named: _Subjects) -> bool:
    """Return whether the user has any of these rights, or may manage any of these groups or zones."""
    if any(zone.name in held.get("zones", {}).get(zone.group, ()) for zone in named.zones):
        return True
    groups = [*named.groups, *(zone.group for zone in named.zones)]
    return any(held.get(right) for right in rights) or any(held["manage"] or name in held["groups"] for name in groups)


def format_rights(rights: UserRights) -> str:
    if rights["manage"]:
        return msg("may configure the cluster") if rights["configure"] else msg("may manage all groups")
    zones = [msg("zone {zone}", zone=zone) for names in rights.get("zones", {}).values() for zone in names]
    groups = join(", ", [*rights["groups"], *zones])
    if rights["read"] and groups:
        return msg("may see the whole cluster and manage {groups}", groups=groups)
    if groups:
        return msg("may manage {groups}", groups=groups)
    return msg("may see the whole cluster") if rights["read"] else msg("has no rights")
