"""`sundog allow`: give a user rights on all hosts, take them away, or show them."""

from typing import Any, Mapping

import click

from sundog.cli.parts import names
from sundog.cli.parts.session import EXITS, Failed, Session, json_option, pass_session
from sundog.control.asker import asker


@click.command(epilog=EXITS)
@click.argument("user", required=False)
@click.argument("groups", nargs=-1, metavar="[GROUP]...", shell_complete=names.groups)
@click.option("--read", is_flag=True, help="See the whole cluster.")
@click.option("--manage", is_flag=True, help="Start, stop, move and suspend all groups; drain hosts.")
@click.option("--configure", is_flag=True, help="Apply configurations and fence hosts. This amounts to root.")
@click.option("--remove", is_flag=True, help="Take these rights away.")
@click.option("--here", is_flag=True, help="On this host only.")
@json_option
@pass_session
def command(session: Session, user: str, groups: tuple[str, ...], remove: bool, here: bool, **flags: bool) -> None:
    """Let USER see and operate each GROUP, or more.

    The rights are RBAC authorisations, set on all hosts. They hold for sundog, svcadm and the console.
    With USER alone it shows that user's rights; without, your own.

    \b
    Examples:
      sundog allow ann web
      sundog allow bob --read
      sundog allow ann web --remove
    """
    rights = [name for name, given in flags.items() if given]
    if rights and not user or remove and not (rights or groups):
        raise click.UsageError("name a USER, and a GROUP, --read, --manage or --configure")
    if not user:
        answer = session.control.ask(op="rights")
        session.say(f"{answer['user']} {described(answer['rights'])}", answer)
        return
    answer = session.control.ask(
        op="allow", user=user, groups=groups, rights=rights, remove=remove, here=here, by=asker()
    )
    hosts = session.facts["hosts"] = answer["hosts"]
    if groups or rights:
        session.record_change(answer.get("changed", True))  # An earlier coordinator does not say.
    failed = [node for node, one in hosts.items() if one["error"]]
    if not (failed and session.json):
        session.say(
            "\n".join(
                f"{node}: " + (one["error"] or f"{user} {described(one['rights'])}") for node, one in hosts.items()
            ),
            answer,
        )
    if failed:
        raise Failed(f"not done on {', '.join(failed)}", "mend that, then repeat the command")
    if (
        remove
        and any(one["rights"][right] for one in hosts.values() for right in rights)
        or remove
        and any(
            one["rights"]["manage"] or group in one["rights"]["groups"] for one in hosts.values() for group in groups
        )
    ):
        click.echo(f"sundog: {user} keeps it by another right, a profile or a zone: see 'auths {user}'", err=True)


def described(rights: Mapping[str, Any]) -> str:
    if rights["manage"]:
        return "may configure the cluster" if rights["configure"] else "may manage all groups"
    may = ["see the whole cluster"] if rights["read"] else []
    may += [f"manage {', '.join(rights['groups'])}"] if rights["groups"] else []
    return f"may {' and '.join(may)}" if may else "has no rights"
