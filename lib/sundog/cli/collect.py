"""`sundog collect`: writes a support bundle (support/bundle.py)."""

import os

import click

from sundog.cli.parts.session import EXITS, Session, json_option, pass_session
from sundog.support.bundle import gathered, write


@click.command(epilog=EXITS)
@click.option("--output", default="", metavar="FILE", help="Without it, sundog-HOST-DATE.tar.gz in this folder.")
@click.option("--anonymous", is_flag=True, help="Replace names, addresses, users, notes and reasons by stand-ins.")
@json_option
@pass_session
def command(session: Session, output: str, anonymous: bool) -> None:
    """Put what a helper far away asks first into one archive.

    That is the configuration, journals, status, services and their logs, releases, and what 'sundog check --here' says.
    Passwords and keys are taken out. It works while the coordinator is down. Run it as root on each host.

    \b
    Examples:
      sundog collect
      sundog collect --anonymous --output /tmp/shop.tar.gz
      sundog collect --json
    """
    name, texts, missing = gathered(session, anonymous)
    path = output or f"{name}.tar.gz"
    write(path, name, texts)
    lines = [f"{part} is not to be had: {why}" for part, why in missing.items()]
    session.say(
        "\n".join(
            [
                *lines,
                f"{path} has {len(texts)} files, {os.path.getsize(path) >> 10} KB; look through it before you send it",
            ]
        ),
        {"ok": True, "file": path, "parts": list(texts), "missing": missing},
    )
