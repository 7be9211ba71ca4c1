"""`sundog secret`: keeps password files identical on all nodes."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

import click

from sundog.cli.parts.command_context import EXITS, Failed, Session, json_option, pass_session
from sundog.cli.parts.password_prompt import read_hidden
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import CONTROL, NoDaemon
from sundog.language.authors import describe_author
from sundog.messages import join, msg
from sundog.secret.validation import parse_name
from sundog.terminal import formatting
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.access import SecretChangeReply, SecretDelivery, SecretRow

_TIMEOUT_S = 180.0
#: By whether the secret is removed, and whether this is a dry run.
_RESULTS = {
    (False, False): msg("secret {name} is set on {nodes}: {file}"),
    (False, True): msg("secret {name} would be set on {nodes}: {file}"),
    (True, False): msg("secret {name} is removed on {nodes}: {file}"),
    (True, True): msg("secret {name} would be removed on {nodes}: {file}"),
}
_dry_run_option = click.option(
    "--dry-run", is_flag=True, help="Check the request and the nodes, without changing anything."
)


@click.group(epilog=EXITS)
def command() -> None:
    """Keep password files identical on all nodes.

    The secret NAME is the file /etc/sundog/NAME, which only root can read. Refer to that path in cluster.yaml.

    \b
    Examples:
      sundog secret set bmc
      sundog secret list --json
      sundog secret remove bmc
    """


@command.command("set", epilog=EXITS, context_settings={"allow_extra_args": True})
@click.argument("name")
@click.option(
    "--file",
    type=click.Path(allow_dash=True, readable=False),
    metavar="FILE",
    help="Read the value from FILE, or from standard input if FILE is '-'.",
)
@_dry_run_option
@json_option
@pass_session
def set_secret(session: Session, name: str, file: str | None, dry_run: bool) -> None:
    """Write the password file /etc/sundog/NAME on every node.

    At a terminal the command prompts for the value. Otherwise it reads the value from standard input. A node that is
    down, is added later or is replaced receives the secret when it joins.

    \b
    Examples:
      sundog secret set bmc
      sundog secret set db-password --file /root/db-password
      openssl rand -hex 16 | sundog secret set community --json
    """
    # click would repeat the extra arguments in its error message, and they may be the password.
    if click.get_current_context().args or "=" in name:
        raise click.UsageError(
            msg(
                "the value is not accepted on the command line, where other users can read it; type it at the "
                "prompt, or use --file"
            )
        )
    name = parse_name(name)
    _change(session, name, read_hidden(file, "value", twice=True), False, dry_run)


@command.command(epilog=EXITS)
@click.argument("name")
@click.option("--force", is_flag=True, help="Remove the secret even if the configuration refers to its file.")
@_dry_run_option
@json_option
@pass_session
def remove(session: Session, name: str, force: bool, dry_run: bool) -> None:
    """Delete the secret NAME from every node.

    A node that is down deletes the secret when it rejoins.

    \b
    Example:
      sundog secret remove bmc
    """
    _change(session, parse_name(name), None, force, dry_run)


def _change(session: Session, name: str, value: str | None, force: bool, dry_run: bool) -> None:
    operation = "secret-remove" if value is None else "secret-set"
    request = {"force": force} if value is None else {"value": value}
    session.record_change(False)
    try:
        answer: SecretChangeReply = session.ask(
            _TIMEOUT_S, op=operation, name=name, dry_run=dry_run, by=current_user_label(), **request
        )
    except NoDaemon as error:
        if not error.absent or session.path != CONTROL or os.geteuid() != 0:
            raise
        answer = _change_locally(name, value, force, dry_run)
    session.record_change(answer["changed"])
    session.facts["hosts"] = answer["hosts"]
    failed = [node for node, host in answer["hosts"].items() if host["error"] and host["up"]]
    if not (failed and session.json):
        session.print_result(_describe(answer, value is None, dry_run), answer)
    if failed:
        raise Failed(
            msg("secret {name} cannot be changed on {failed}", name=name, failed=", ".join(failed)),
            msg("correct the cause; the cluster retries automatically"),
        )


def _change_locally(name: str, value: str | None, force: bool, dry_run: bool) -> SecretChangeReply:
    """Change the secret while no coordinator runs. The coordinator distributes it when it starts."""
    from sundog.backup.offline_audit_log import record
    from sundog.cli.local import config_file, stopped_member
    from sundog.secret.credential_files import check_against, check_value
    from sundog.secret.store import SecretStore

    cluster = config_file.load_from_disk() if os.path.exists(config_file.path()) else None
    check_against(cluster, name, value is None, force)
    check_value(cluster, name, value)
    store = SecretStore()
    here = os.uname().nodename.split(".")[0]
    store.check_change(name, value)
    newest = None if dry_run or cluster is None else stopped_member.find_newest_secret(cluster, name)
    changed = not dry_run and store.change(name, value, current_user_label(), newest)
    if changed:
        record(
            "ASKED",
            (
                msg("{user} asks: remove secret {name}") if value is None else msg("{user} asks: set secret {name}")
            ).format(user=current_user_label(), name=name),
        )
    others = cluster.nodes if cluster is not None and not cluster.single else ()
    hosts: dict[str, SecretDelivery] = {
        node: {"error": msg("no coordinator runs on {node}", node=here), "up": False} for node in others
    }
    hosts[here] = {"error": "", "up": True}
    return {"ok": True, "name": name, "file": store.path(name), "hosts": hosts, "changed": changed}


def _describe(answer: SecretChangeReply, removes: bool, dry_run: bool) -> str:
    done = [node for node, host in answer["hosts"].items() if not host["error"]]
    lines = [_RESULTS[removes, dry_run].format(name=answer["name"], nodes=", ".join(done), file=answer["file"])]
    for node, host in answer["hosts"].items():
        if host["error"]:
            lines.append(
                msg(
                    "{node}: {state} ({error})",
                    node=node,
                    state=msg("failed") if host["up"] else msg("pending until it joins"),
                    error=host["error"],
                )
            )
    return join("\n", lines)


@command.command("list", epilog=EXITS)
@json_option
@pass_session
def list_secrets(session: Session) -> None:
    """List the secrets, and their state on each node.

    Values are never shown. On each node a secret is ok, missing, outdated, modified (by hand), or unknown if the node
    does not respond.

    \b
    Examples:
      sundog secret list
      sundog secret list --json
    """
    answer = session.control.ask(op="secrets")
    rows = [_row(secret) for secret in answer["secrets"]]
    text = formatting.table(("NAME", "IN USE", "SET", "BY", "NODES"), rows) if rows else msg("there are no secrets")
    session.print_result(join("\n", [text, *answer["unreached"].values()]), answer)


def _row(secret: SecretRow) -> tuple[str, ...]:
    hosts = join(", ", (f"{node} " + word(state) for node, state in secret["hosts"].items()))
    return (
        secret["name"],
        msg("yes") if secret["in_use"] else msg("no"),
        secret["time"],
        describe_author(secret["by"]),
        hosts,
    )
