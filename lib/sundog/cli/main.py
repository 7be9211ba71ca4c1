"""Entry point of `sundog`: finds the subcommand, and turns errors into messages and exit statuses.

A subcommand's module is imported only when it is needed, so that the command starts fast.
"""

import gc

if __name__ == "__main__":
    # Set before the imports, which create many objects but no garbage. A long-running command still collects.
    gc.set_threshold(100_000)

import os
import sys
from collections.abc import Mapping, Sequence
from contextlib import closing
from importlib import import_module
from typing import TYPE_CHECKING, Any

import click

from sundog import _facets
from sundog.cli.parts import dialogue
from sundog.cli.parts.command_context import BAD, EXITS, FAILED, NO_DAEMON, Failed, Session, as_json
from sundog.control.client import CONTROL, NoDaemon
from sundog.errors import ConfigProblem, SundogError
from sundog.language import ENGLISH, current_language
from sundog.messages import msg
from sundog.system.output import run_with_output

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem

_OPTIONAL_FILES = [f"{module.rpartition('.')[2]}.py" for module in _facets.list_commands()]
#: Every other module in this directory is a subcommand, and defines `command`. An optional one may be absent.
SUBCOMMANDS: Mapping[str, str] = {
    file[:-3].replace("_", "-"): f"sundog.cli.{file[:-3]}"
    for file in sorted([*os.listdir(os.path.dirname(__file__)), *_OPTIONAL_FILES])
    if file.endswith(".py") and file[0].isalpha() and file != "main.py"
}

#: The sections of `sundog --help`, and their commands. Any other command is listed under OTHER_SECTION.
HELP_SECTIONS: Mapping[str, str] = {
    "Set up and operate a zone host": "init invite join zone status allow",
    "Status and diagnosis": "health explain log incident timeline link alert collect",
    "Groups and resources": "group resource replica monitor balance cluster site event",
    "Maintenance": "suspend resume timeouts upgrade",
    "Configuration": "builder check diff apply rollback export schema secret key",
    "Nodes, quorum and fencing": "node quorum fence",
    "Failover testing": "preflight drill simulate rehearse trial",
    "Migration and recovery": "import backup restore",
}
OTHER_SECTION = msg("Other commands")
#: As in click's own completion.
_COMPLETION_SUMMARY_WIDTH = 45


def with_localised_help(command: click.Command) -> click.Command:
    """Return the command, with its help in the user's language. In English, nothing more is imported."""
    if current_language() != ENGLISH:
        from sundog.cli.parts.localised_help import localise_help

        localise_help(command)
    return command


def show_usage_error(error: click.ClickException) -> None:
    if current_language() == ENGLISH:
        error.show()
        return
    from sundog.cli.parts.localised_help import format_usage_error

    click.echo(format_usage_error(error, current_language()), err=True)


def _build_refusal(name: str, error: SundogError) -> click.Command:
    """Return a stand-in for a command whose optional part is missing. It takes any arguments, and raises the error."""

    def refuse(words: Sequence[str]) -> None:
        raise error

    words = click.Argument(["words"], nargs=-1)
    settings = {"ignore_unknown_options": True}
    return click.Command(name, settings, callback=refuse, params=[words], add_help_option=False)


class LazyCommandGroup(click.Group):
    """A command group that imports a subcommand only when it is needed, and lists the subcommands by task."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(SUBCOMMANDS)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in SUBCOMMANDS:
            return None
        try:
            command: click.Command = import_module(SUBCOMMANDS[cmd_name]).command
        except ModuleNotFoundError as error:
            if not isinstance(error, SundogError):
                raise
            return _build_refusal(cmd_name, error)
        return with_localised_help(command)

    def _list_summaries(self, ctx: click.Context, prefix: str, width: int) -> dict[str, str]:
        """Return the summary of each visible command that begins with `prefix`. Only a site's own are imported."""
        from sundog.cli._summaries import SUMMARIES

        commands = {
            name: click.Command(name, help=SUMMARIES[name]) if name in SUMMARIES else self.get_command(ctx, name)
            for name in self.list_commands(ctx)
            if name.startswith(prefix)
        }
        return {name: each.get_short_help_str(width) for name, each in commands.items() if each and not each.hidden}

    def shell_complete(self, ctx: click.Context, incomplete: str) -> "list[CompletionItem]":
        from click.shell_completion import CompletionItem

        summaries = self._list_summaries(ctx, incomplete, _COMPLETION_SUMMARY_WIDTH)
        options = click.Command.shell_complete(self, ctx, incomplete)
        return [*(CompletionItem(name, help=summary) for name, summary in summaries.items()), *options]

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        names = self.list_commands(ctx)
        sections = {title: members.split() for title, members in HELP_SECTIONS.items()}
        sections[OTHER_SECTION] = [name for name in names if not any(name in known for known in sections.values())]
        name_width = max(map(len, names))
        # As in click's own list: the indent and the gap between the columns take six characters.
        summaries = self._list_summaries(ctx, "", formatter.width - 6 - name_width)
        for title, members in sections.items():
            rows = [(name.ljust(name_width), summaries[name]) for name in members if name in summaries]
            if rows:
                with formatter.section(title):
                    formatter.write_dl(rows)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        if not ctx.resilient_parsing and not self._is_command(ctx, args):
            from sundog.cli.parts.suggestions import refuse_guess

            refuse_guess(self, ctx, args)
        return super().resolve_command(ctx, args)

    def _is_command(self, ctx: click.Context, args: list[str]) -> bool:
        """Return whether the first word is a command, and the second one can follow it."""
        command = self.get_command(ctx, args[0])
        if command is None:
            return args[0].startswith("-")
        if len(args) == 1 or args[1].startswith("--") or args[1] in ctx.help_option_names:
            return True
        if isinstance(command, click.Group):
            return args[1] in command.commands
        takes_arguments = any(isinstance(parameter, click.Argument) for parameter in command.params)
        return takes_arguments or args[1].startswith("-") or any(word in ctx.help_option_names for word in args)


def print_version(context: click.Context, _: click.Parameter, value: bool) -> None:
    if value and not context.resilient_parsing:
        from sundog.version import VERSION

        click.echo(f"sundog {VERSION}")
        context.exit()


@click.command(
    cls=LazyCommandGroup,
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
    epilog=EXITS,
)
@click.option("--control", default=CONTROL, show_default=True, metavar="PATH", help="The coordinator's control socket.")
@click.option(
    "--version", is_flag=True, is_eager=True, expose_value=False, callback=print_version, help="Print the version."
)
@click.pass_context
def sundog(context: click.Context, control: str) -> None:
    """Operate a Sundog cluster from any of its nodes.

    Run 'sundog COMMAND --help' for the details of a command.

    \b
    Examples:
      sundog init                        # then 'invite' here, and 'join' there
      sundog zone add --pool tank        # protect the running zones of a pool
      sundog zone list
      sundog group move tank --node n2   # switch them over
    """
    context.ensure_object(Session).path = control


def exit_status(error: SundogError) -> int:
    if isinstance(error, NoDaemon):
        return NO_DAEMON
    if isinstance(error, Failed):
        return error.exit
    return BAD if isinstance(error, ConfigProblem) else FAILED


def help_command(error: click.ClickException) -> str:
    """Return the command line that shows the relevant help for a usage error."""
    context = error.ctx if isinstance(error, click.UsageError) else None
    return f"{context.command_path if context else 'sundog'} --help"


def run(args: Sequence[str] | None = None) -> int:
    """Run the command with `args`, by default those of the process. Return its exit status."""
    arguments = sys.argv[1:] if args is None else list(args)
    session = Session(json="--json" in arguments)  # set early, so that a usage error is printed as JSON too
    command = with_localised_help(sundog)
    try:
        with closing(session):
            status: Any = command.main(args=arguments, prog_name="sundog", obj=session, standalone_mode=False)
    except click.ClickException as error:
        if isinstance(error, click.NoSuchOption):
            from sundog.cli.parts.suggestions import explain_option

            error = explain_option(error, arguments)
        if session.json:
            click.echo(as_json(SundogError(error.format_message(), help_command(error), code="usage").answer()))
        else:
            show_usage_error(error)
        return error.exit_code
    except (click.Abort, KeyboardInterrupt):
        dialogue.echo("sundog: " + msg("interrupted"), err=True)
        return FAILED
    except SundogError as error:
        if session.json:
            click.echo(as_json({**error.answer(), **session.facts}))
        else:
            dialogue.echo("sundog: " + str(error), err=True)
        return exit_status(error)
    return status if isinstance(status, int) else 0


def main() -> None:
    status = run_with_output("sundog", run)
    gc.freeze()  # otherwise Python scans all modules for garbage several times at exit
    sys.exit(status)


if __name__ == "__main__":
    main()
