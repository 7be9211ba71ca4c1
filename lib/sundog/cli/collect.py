"""`sundog collect`: writes a support bundle (support/bundle.py)."""

import os

import click

from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session
from sundog.messages import join, msg
from sundog.support.bundle import collect_parts, write_archive


@click.command(epilog=EXITS)
@click.option(
    "--output",
    default="",
    metavar="FILE",
    help="The archive to write. Default: sundog-HOST-DATE.tar.gz in the current directory.",
)
@click.option("--anonymous", is_flag=True, help="Replace names, addresses, users, notes and reasons with placeholders.")
@json_option
@pass_session
def command(session: Session, output: str, anonymous: bool) -> None:
    """Create a support bundle of this node.

    The archive contains the configuration, journals, status, services and their logs, software versions, and the
    output of 'sundog check --here'. Passwords and keys are removed. The command also works while the coordinator is
    down. Run it as root on each node.

    \b
    Examples:
      sundog collect
      sundog collect --anonymous --output /tmp/shop.tar.gz
      sundog collect --json
    """
    name, texts, missing = collect_parts(session, anonymous)
    path = output or f"{name}.tar.gz"
    write_archive(path, name, texts)
    lines = [msg("{part} is not available: {reason}", part=part, reason=reason) for part, reason in missing.items()]
    session.print_result(
        join(
            "\n",
            [
                *lines,
                msg(
                    "{path} has {count} files, {size} KB; review it before you send it",
                    path=path,
                    count=len(texts),
                    size=os.path.getsize(path) >> 10,
                ),
            ],
        ),
        {"ok": True, "file": path, "parts": list(texts), "missing": missing},
    )
