"""`sundog builder`: serves the configuration builder on this machine, without a cluster."""

from contextlib import suppress
from pathlib import Path

import click

from sundog.cli.parts.command_context import EXITS, Session, json_option
from sundog.messages import msg


@click.command(epilog=EXITS)
@click.argument("file", required=False, type=click.Path(path_type=Path))
@click.option(
    "--port", type=click.IntRange(0, 65535), default=0, metavar="PORT", help="The port. By default, any free one."
)
@json_option
@click.pass_obj
def command(session: Session, file: Path | None, port: int) -> None:
    """Edit a configuration in a browser, without a cluster.

    The command needs no root privileges. It serves the console's builder and the manual on 127.0.0.1, prints their
    address, and runs until you press Ctrl-C. The address contains a secret token, so do not pass it on.

    The page opens FILE and the files that it names, or else an example. No file is changed: the page downloads the
    result.

    \b
    Examples:
      sundog builder
      sundog builder cluster.yaml --port 8123
    """
    from sundog.console.builder import standalone

    files = standalone.read_draft(file) if file else None
    with standalone.listen(port) as listener, suppress(KeyboardInterrupt):
        server = standalone.BuilderServer(listener, files)
        session.print_result(
            msg("open this address in a browser, and press Ctrl-C to stop the builder\n{url}", url=server.url),
            {"ok": True, "url": server.url},
        )
        server.run_until_stopped()
