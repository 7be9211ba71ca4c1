"""`sundog import`: converts the configuration of another cluster product."""

import os
from collections.abc import Callable
from typing import TYPE_CHECKING

import click

from sundog.cli.parts import dialogue, password_prompt
from sundog.cli.parts.command_context import FAILED, Session, json_option, pass_session
from sundog.config.fields import Address, BadValue, Field, Network, RawPartition, quoted
from sundog.errors import ConfigProblem, SundogError
from sundog.language.translation import translate
from sundog.messages import join, msg

if TYPE_CHECKING:
    from sundog.clusterpro.importer.options import Question

EXITS = """\b
Exit status: 0 the result is ready to apply; 1 it needs a person, or cannot be written;
2 wrong usage or faulty input, and nothing was written."""
ZONECFG = "/usr/sbin/zonecfg"
ZONECFG_TIMEOUT_S = 30.0


def parse_value(kind: type[Field], text: str, option: str) -> str:
    try:
        return str(kind.parse(text.strip()))
    except BadValue as error:
        raise click.BadParameter(str(error), param_hint=f"'{option}'") from error


def split_pair(text: str, option: str, form: str) -> tuple[str, str]:
    name, _, value = text.partition("=")
    if not name.strip() or not value:
        raise click.BadParameter(msg("write it as {form}", form=form), param_hint=f"'{option}'")
    return name.strip(), value


@click.group(epilog=EXITS)
def command() -> None:
    """Convert the configuration of another cluster product.

    \b
    Examples:
      sundog import clusterpro /root/clp --out /root/sundog
      sundog import clusterpro clp.conf --out /root/sundog --json
    """


@command.command(epilog=EXITS)
@click.argument("path", type=click.Path())
@click.option("--out", required=True, type=click.Path(), metavar="DIR", help="The folder for the result.")
@click.option(
    "--network", "networks", multiple=True, metavar="NETWORK", help="A network such as 10.0.0.0/22. May be repeated."
)
@click.option(
    "--address",
    "addresses",
    multiple=True,
    metavar="SERVER=ADDRESS",
    help="A server's address in a network that has floating addresses but no heartbeat. May be repeated.",
)
@click.option(
    "--password",
    "passwords",
    multiple=True,
    metavar="NAME=FILE",
    help="A file with a password that clp.conf has only encrypted. The report gives the names. May be repeated.",
)
@click.option(
    "--vote-disk", metavar="DEVICE", help="A raw partition that all nodes can reach, to use as the quorum disk."
)
@click.option(
    "--prefer-ping", is_flag=True, help="Break ties with the ping targets, even if there is a disk heartbeat."
)
@click.option("--heartbeat-timeout", metavar="DURATION", help="A timeout such as 5s, in place of CLUSTERPRO's.")
@click.option("--no-input", is_flag=True, help="Ask no questions, even at a terminal.")
@click.option("--force", is_flag=True, help="Replace an earlier result in DIR, which moves to a subfolder.")
@json_option
@pass_session
def clusterpro(
    session: Session,
    path: str,
    out: str,
    networks: tuple[str, ...],
    addresses: tuple[str, ...],
    passwords: tuple[str, ...],
    vote_disk: str | None,
    prefer_ping: bool,
    heartbeat_timeout: str | None,
    no_input: bool,
    force: bool,
) -> int:
    """Convert a CLUSTERPRO X (EXPRESSCLUSTER) configuration.

    PATH is a clp.conf, or the folder that 'clpcfctrl --pull' writes. The command writes a commented cluster.yaml, the
    scripts and a report to DIR. It needs no cluster, and changes neither CLUSTERPRO nor Sundog.

    The report lists every element of clp.conf as carried over, changed or not supported, and names each line that needs
    a person. What clp.conf does not hold, such as prefix lengths, is taken from the options, from this host if it is
    one of the servers, or from your answers at a terminal. Otherwise it is marked as assumed. Passwords go to files of
    mode 0600 in DIR/secrets.

    \b
    Examples:
      sundog import clusterpro /root/clp --out /root/sundog
      sundog import clusterpro clp.conf --out new --network 10.0.0.0/22 --heartbeat-timeout 5s
      sundog import clusterpro /root/clp --out new --json | jq -r '.todo[].text'
    """
    from sundog.clusterpro.importer.conversion import convert
    from sundog.clusterpro.importer.options import ImportOptions
    from sundog.clusterpro.importer.output import find_existing, write_result
    from sundog.clusterpro.importer.source import read_source
    from sundog.config.schema import Timeout

    if vote_disk and prefer_ping:
        raise click.UsageError(msg("--vote-disk and --prefer-ping exclude each other"))
    server_addresses = [split_pair(text, "--address", "SERVER=ADDRESS") for text in addresses]
    password_files = [split_pair(text, "--password", "NAME=FILE") for text in passwords]
    options = ImportOptions(
        networks=tuple(parse_value(Network, text, "--network") for text in networks),
        addresses=tuple((server, parse_value(Address, text, "--address")) for server, text in server_addresses),
        host_addresses=find_host_addresses(),
        passwords={name: read_password(name, file) for name, file in password_files},
        quorum_disk=parse_value(RawPartition, vote_disk, "--vote-disk") if vote_disk else "",
        prefers_ping=prefer_ping,
        heartbeat_timeout=parse_value(Timeout, heartbeat_timeout, "--heartbeat-timeout") if heartbeat_timeout else "",
        export_zone=export_zone,
    )
    is_interactive = password_prompt.is_interactive() and not session.json and not no_input
    source = read_source(path)
    existing = find_existing(out, source)
    if existing and not force:
        problem = msg("{out} already has {existing}", out=out, existing=", ".join(existing))
        if not is_interactive or not dialogue.confirm(
            msg("{problem}. Move them to a subfolder?", problem=problem), err=True
        ):
            raise ConfigProblem(problem, msg("name another folder, or add --force"), code="exists")
    result = convert(source, options._replace(ask=ask_at_terminal) if is_interactive else options)
    backup = write_result(result, out, may_replace=bool(existing))
    written = msg("written to {out}", out=out) + (
        "; " + msg("the earlier files are in {backup}", backup=backup) if backup else ""
    )
    lines = [result.report.format(translate), written]
    session.print_result(
        join("\n", lines), {**result.report.plain(), "out": os.path.abspath(out), "backup": backup or None}
    )
    return 0 if result.report.is_ready else FAILED


def read_password(name: str, file: str) -> str:
    """Read the file of --password. The error omits its name, in case the password was typed in its place."""
    if file != "-" and not os.path.exists(file):
        raise click.BadParameter(
            msg("the file for {name} does not exist", name=quoted(name)), param_hint="'--password'"
        )
    return password_prompt.read_hidden(file, "password", twice=True)


def find_host_addresses() -> tuple[str, ...]:
    """Return this host's addresses with their prefix lengths, or none if it is not a Solaris host."""
    from sundog.joining.host_discovery import find_primary_addresses
    from sundog.system.run import run

    try:
        return tuple(f"{found.address}/{found.network.partition('/')[2]}" for found in find_primary_addresses(run))
    except SundogError:
        return ()


def export_zone(zone: str) -> str | None:
    """Return the zone's configuration, if this host has it."""
    from sundog.system.run import run

    try:
        result = run([ZONECFG, "-z", zone, "export"], timeout_s=ZONECFG_TIMEOUT_S)
    except SundogError:
        return None
    return result.out if result.ok else None


def ask_at_terminal(question: "Question") -> str | None:
    """Ask until the answer is valid. An empty answer takes the default, or leaves the question to the report."""
    if question.kind == "password":
        text = msg("{text} (Enter to set it later)", text=question.text)
        return dialogue.prompt(text, default="", show_default=False, hide_input=True, err=True) or None
    parse = checked_by(question.check)
    answer = dialogue.prompt(
        question.text, default=question.default, value_proc=parse, show_default=bool(question.default), err=True
    )
    return answer or None


def checked_by(check: Callable[[str], object]) -> Callable[[str], str]:
    def parse(answer: str) -> str:
        try:
            if answer.strip():
                check(answer.strip())
        except BadValue as error:
            raise click.BadParameter(str(error)) from error
        return answer.strip()

    return parse
