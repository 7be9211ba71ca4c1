"""`sundog`, the operator's command: finds the subcommand, and turns errors into words and exit statuses.

A subcommand's module is imported only when it is called: the command starts fast.
"""

import gc

if __name__ == "__main__":
    # Before the imports, which make many objects and no garbage. A command that goes on for long still collects.
    gc.set_threshold(100_000)

import os
import sys
from contextlib import closing
from importlib import import_module
from typing import Any, Mapping, Optional, Sequence

import click

from sundog.cli.parts.session import BAD, EXITS, FAILED, NO_DAEMON, Failed, Session, as_json
from sundog.control.client import CONTROL, NoDaemon
from sundog.errors import ConfigProblem, SundogError
from sundog.language import local
from sundog.solaris.log import harmless
from sundog.solaris.output import printing

#: Each other file of this folder is a subcommand, and has a `command`.
SUBCOMMANDS: Mapping[str, str] = {
    file[:-3].replace("_", "-"): f"sundog.cli.{file[:-3]}"
    for file in sorted(os.listdir(os.path.dirname(__file__)))
    if file.endswith(".py") and file[0].isalpha() and file != "main.py"
}


class Lazy(click.Group):
    """A group that imports a subcommand when it is named."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(SUBCOMMANDS)

    def get_command(self, ctx: click.Context, cmd_name: str) -> Optional[click.Command]:
        if cmd_name not in SUBCOMMANDS:
            return None
        command: click.Command = import_module(SUBCOMMANDS[cmd_name]).command
        return command

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[Optional[str], Optional[click.Command], list[str]]:
        word = args[0]
        if word not in SUBCOMMANDS and not word.startswith("-") and not ctx.resilient_parsing:
            from difflib import get_close_matches

            meant = [
                f"{name} {word}" for name in SUBCOMMANDS if word in getattr(self.get_command(ctx, name), "commands", ())
            ]
            hint = " or ".join(f"'sundog {one}'" for one in meant or get_close_matches(word, list(SUBCOMMANDS), 1, 0.8))
            if hint:
                ctx.fail(f"No such command {word!r}. Did you mean {hint}?")
        return super().resolve_command(ctx, args)


def version(context: click.Context, _: click.Parameter, value: bool) -> None:
    if value and not context.resilient_parsing:
        from sundog.version import VERSION

        click.echo(f"sundog {VERSION}")
        context.exit()


@click.command(
    cls=Lazy, context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100}, epilog=EXITS
)
@click.option("--control", default=CONTROL, show_default=True, metavar="PATH", help="The coordinator's control socket.")
@click.option("--version", is_flag=True, is_eager=True, expose_value=False, callback=version, help="Print the version.")
@click.pass_context
def sundog(context: click.Context, control: str) -> None:
    """Operate a Sundog cluster from any of its nodes.

    \b
    Examples:
      sundog status --watch
      sundog group move web --node n2
      sundog explain web
      sundog check cluster.yaml && sundog apply cluster.yaml
    """
    context.ensure_object(Session).path = control


def exit_status(error: SundogError) -> int:
    if isinstance(error, NoDaemon):
        return NO_DAEMON
    if isinstance(error, Failed):
        return error.exit
    return BAD if isinstance(error, ConfigProblem) else FAILED


def help_on(error: click.ClickException) -> str:
    """The command that tells how it is used rightly."""
    context = error.ctx if isinstance(error, click.UsageError) else None
    return f"{context.command_path if context else 'sundog'} --help"


def run(args: Optional[Sequence[str]] = None) -> int:
    """Run the command with `args` (sys.argv without its first, if None). Its exit status."""
    words = sys.argv[1:] if args is None else list(args)
    session = Session(json="--json" in words)  # where the words cannot be read it is not told otherwise
    try:
        with closing(session):
            status: Any = sundog.main(args=words, prog_name="sundog", obj=session, standalone_mode=False)
    except click.ClickException as error:
        if session.json:
            click.echo(as_json(SundogError(error.format_message(), help_on(error), code="usage").answer()))
        else:
            error.show()
        return error.exit_code
    except (click.Abort, KeyboardInterrupt):
        click.echo(f"sundog: {local('interrupted')}", err=True)
        return FAILED
    except SundogError as error:
        if session.json:
            click.echo(as_json({**error.answer(), **session.facts}))
        else:
            click.echo(harmless(f"sundog: {local(str(error))}"), err=True)
        return exit_status(error)
    return status if isinstance(status, int) else 0


def main() -> None:
    status = printing("sundog", run)
    gc.freeze()  # or Python searches all modules for garbage, several times, as it ends
    sys.exit(status)


if __name__ == "__main__":
    main()
