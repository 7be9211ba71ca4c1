"""`sundog log`: what coordinators decided and saw, from their journals; and a line of the operator's own."""

import os
from contextlib import suppress
from datetime import datetime
from itertools import chain
from typing import Collection, Iterator, Optional, Sequence

import click

from sundog.cli.parts import names
from sundog.cli.parts.session import EXITS, Session, json_option, pass_session, until_interrupted
from sundog.config.fields import BadValue
from sundog.errors import SundogError
from sundog.incident import entries
from sundog.incident.entries import SEVERITIES, Choice
from sundog.language import local as local_words
from sundog.support import journals
from sundog.terminal import show

_MOST_NAMES = 10000


def time_option(context: click.Context, option: click.Parameter, value: str) -> str:
    try:
        return entries.instant(value, datetime.now().astimezone()) if value else ""
    except BadValue as error:
        raise click.BadParameter(str(error), context, option) from error


@click.command(epilog=EXITS)
@click.option(
    "-n",
    "--lines",
    type=click.IntRange(0, 100000),
    help="How many of the last entries.  [default: 20; with --since, up to 10000]",
)
@click.option("-f", "--follow", is_flag=True, help="Go on with new entries, until control-C.")
@click.option("--advice", is_flag=True, help="Add what to do about a line, where anything is to be done.")
@click.option(
    "--group", "groups", multiple=True, metavar="GROUP", shell_complete=names.groups, help="Only what is about it."
)
@click.option(
    "--node", "nodes", multiple=True, metavar="NODE", shell_complete=names.nodes, help="Only what is about it."
)
@click.option("--code", "codes", multiple=True, metavar="CODE", help="Only lines with it, as TAKEOVER.")
@click.option("--severity", type=click.Choice(SEVERITIES, case_sensitive=False), help="Only that, and what is worse.")
@click.option("--since", default="", metavar="TIME", callback=time_option, help=f"From then on: {entries.TIMES}.")
@click.option("--until", default="", metavar="TIME", callback=time_option, help="Up to then.")
@click.option(
    "--file",
    "files",
    multiple=True,
    metavar="FILE",
    shell_complete=names.files,
    help="Read this journal. Those of several hosts are merged by time.",
)
@click.option(
    "--host", "hosts", multiple=True, metavar="NODE", shell_complete=names.nodes, help="Only what it has written."
)
@click.option("--grep", default="", metavar="TEXT", help="Only lines with this text, in any case.")
@click.option("--local", is_flag=True, help="Only the journal of this host; no other is asked.")
@click.option("--say", default=None, metavar="TEXT", help="The same as the argument TEXT.")
@click.argument("text", required=False)
@json_option
@pass_session
def command(
    session: Session,
    lines: Optional[int],
    follow: bool,
    advice: bool,
    groups: Sequence[str],
    nodes: Sequence[str],
    codes: Sequence[str],
    severity: str,
    since: str,
    until: str,
    files: Sequence[str],
    hosts: Sequence[str],
    grep: str,
    local: bool,
    say: Optional[str],
    text: Optional[str],
) -> None:
    """Show the journals of all hosts, merged by time, or write TEXT into the journal.

    Each line is time (UTC), severity, code, [the host that wrote it], group and node, text. It can be read while this
    host's coordinator is down. --group, --node, --host and --code may be given several times.

    \b
    Examples:
      sundog log -n 100
      sundog log --group web --severity warning --since 2h
      sundog log -f --advice
      sundog log "backup begins" --group web
      sundog log -n 1000 --json | jq -r 'select(.code == "GROUP-BACK") | .text'
    """
    if say is not None or text is not None:
        if len(groups) > 1 or any((nodes, codes, since, until, files, follow, hosts, grep, say and text)):
            raise click.UsageError("one text is written, with --severity and one --group; --grep searches for a text")
        written = session.control.note(say or text or "", (severity or SEVERITIES[0]).lower(), "".join(groups))
        session.record_change()
        session.say(written if say else f"written into the journal: {written}", {"ok": True, "text": written})
        return
    if files and follow:
        raise click.UsageError("--follow follows the coordinators, and --file reads a file")
    if local and hosts:
        raise click.UsageError("give --local or --host, not both")
    cut_unasked = lines is None and not follow
    if lines is None:
        lines = entries.MOST_LINES if since else 20
    choice = Choice(
        tuple(groups),
        tuple(nodes),
        tuple(code.upper() for code in codes),
        (severity or "").lower(),
        since,
        until,
        grep,
        tuple(hosts),
    )
    source = journals.of_this_host if local else journals.of_cluster
    found = journals.of_files(files, lines, choice) if files else source(session, lines, follow, choice)
    told = 0
    with until_interrupted():
        for entry in map(entries.advised, found) if advice else found:
            told += 1
            remedy = entry["remedy"] if advice else ""
            to_do = f"\n  {local_words('to do')}: {local_words(remedy)}" if remedy else ""
            session.say(show.entry(entry) + to_do, entry)
        if not told and choice and not session.json:
            click.echo("sundog: no line of the journal fits", err=True)
            for hint in mistyped(session, choice, files):
                click.echo(f"sundog: {show.printable(hint)}", err=True)
        if told == lines and cut_unasked and choice and not session.json:
            click.echo(f"sundog: these are the last {told} lines that fit; -n and --until reach earlier ones", err=True)


def mistyped(session: Session, choice: Choice, files: Sequence[str]) -> Iterator[str]:
    """A line for each word of the choice that names nothing."""
    from sundog.codes import CODES
    from sundog.terminal.overview import named

    yield from (f"there is no code {code!r}{meant(code, CODES)}" for code in choice.codes if code not in CODES)
    asked = dict.fromkeys(
        [*(("group", name) for name in choice.groups), *(("node", name) for name in (*choice.nodes, *choice.hosts))]
    )
    lacks, known = known_names(session, files) if asked else ("", {})
    for kind, name in asked:
        if known.get(kind) and name not in known[kind]:
            yield f"{lacks} {kind} {name!r}" + (meant(name, known[kind]) or f"; it has {named(sorted(known[kind]))}")


def meant(word: str, known: Collection[str]) -> str:
    from difflib import get_close_matches

    return "".join(f"; did you mean {one}?" for one in get_close_matches(word, list(known), 1))


def known_names(session: Session, files: Sequence[str]) -> tuple[str, dict[str, set[str]]]:
    """How a sentence begins that denies a name, and the names by kind: the coordinator's, or else the journal's."""
    if not files:
        with suppress(SundogError):
            status = session.control.status()
            return "the cluster has no", {"group": set(status["groups"]), "node": set(status["nodes"])}
    known: dict[str, set[str]] = {"group": set(), "node": set()}
    # A pipe cannot be read a second time.
    sources = [entries.each(file) for file in files if os.path.isfile(file)] if files else [entries.each_here()]
    try:
        for entry in chain.from_iterable(sources):
            for kind, key in (("group", "group"), ("node", "node"), ("node", "host")):
                if entry.get(key) and len(known[kind]) < _MOST_NAMES:
                    known[kind].add(entry[key])
    except SundogError:
        return "", {}
    return "the journal has no", known
