"""`sundog log`: shows the journals of the coordinators, or writes an operator's note into the journal."""

from __future__ import annotations

import os
from collections import deque
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import chain
from typing import TYPE_CHECKING, cast

import click

from sundog import runtime
from sundog.cli.parts import completion, dialogue
from sundog.cli.parts._selection import Selection, select_zones
from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session, until_interrupted
from sundog.config.fields import BadValue
from sundog.errors import SundogError
from sundog.incident import journal_entries
from sundog.incident.journal_entries import SEVERITIES, Entry, EntryFilter
from sundog.messages import join, msg
from sundog.procedures import _zone_names
from sundog.support import fetch_journal_entries
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.history import JournalEntry

_MAX_NAMES = 10000
#: The sources of `known_names`. They are only keys, and keep the values that a release has returned.
_CLUSTER = "the cluster has no"
_JOURNAL = "the journal has no"
_UNKNOWN_NAMES = {
    (_CLUSTER, "group"): msg("the cluster has no group {name!r}"),
    (_CLUSTER, "node"): msg("the cluster has no node {name!r}"),
    (_JOURNAL, "group"): msg("the journal has no group {name!r}"),
    (_JOURNAL, "node"): msg("the journal has no node {name!r}"),
}


def parse_time_option(context: click.Context, option: click.Parameter, value: str) -> str:
    try:
        return journal_entries.parse_time_argument(value, runtime.current().utc_now().astimezone()) if value else ""
    except BadValue as error:
        raise click.BadParameter(str(error), context, option) from error


@click.command(epilog=EXITS)
@click.option(
    "-n",
    "--lines",
    type=click.IntRange(0, 100000),
    help="Number of most recent entries to show.  [default: 20; with --since, up to 10000]",
)
@click.option("-f", "--follow", is_flag=True, help="Keep showing new entries until Ctrl-C.")
@click.option("--advice", is_flag=True, help="Add the recommended action to each entry that has one.")
@click.option(
    "--group",
    "groups",
    multiple=True,
    metavar="GROUP",
    shell_complete=completion.complete_groups,
    help="Only entries about this group.",
)
@click.option(
    "--zone",
    "zones",
    multiple=True,
    metavar="ZONE",
    shell_complete=completion.complete_zones,
    help="Only entries about this zone's group, except those of its neighbours' resources.",
)
@click.option(
    "--node",
    "nodes",
    multiple=True,
    metavar="NODE",
    shell_complete=completion.complete_nodes,
    help="Only entries about this node.",
)
@click.option(
    "--code", "codes", multiple=True, metavar="CODE", help="Only entries with this code, such as TAKEOVER (a failover)."
)
@click.option(
    "--severity", type=click.Choice(SEVERITIES, case_sensitive=False), help="Only entries of this severity or worse."
)
@click.option(
    "--since",
    default="",
    metavar="TIME",
    callback=parse_time_option,
    help=f"Only entries from this time on: {journal_entries.TIME_EXAMPLES}.",
)
@click.option("--until", default="", metavar="TIME", callback=parse_time_option, help="Only entries up to this time.")
@click.option(
    "--file",
    "files",
    multiple=True,
    metavar="FILE",
    shell_complete=completion.complete_files,
    help="Read this journal file. May be repeated; the files are merged by time.",
)
@click.option(
    "--host",
    "hosts",
    multiple=True,
    metavar="NODE",
    shell_complete=completion.complete_nodes,
    help="Only entries written by this node.",
)
@click.option("--grep", default="", metavar="TEXT", help="Only entries that contain this text, ignoring case.")
@click.option("--local", is_flag=True, help="Read only this node's journal, without asking other nodes.")
@click.option("--say", default=None, metavar="TEXT", help="The same as the argument TEXT.")
@click.argument("text", required=False)
@json_option
@pass_session
def command(
    session: Session,
    lines: int | None,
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
    say: str | None,
    text: str | None,
    zones: Sequence[str] = (),
) -> None:
    """Show the cluster's journal, or add a note to it.

    The journals of all nodes are merged by time. Each line has the time (UTC), severity, code, [reporting node], group
    and node, and text. The journal can be read even while this node's coordinator is down. --group, --zone, --node,
    --host and --code may be repeated.

    With TEXT, the command writes TEXT into the journal as a note.

    \b
    Examples:
      sundog log -n 100
      sundog log --group web --severity warning --since 2h
      sundog log --zone wiki
      sundog log -f --advice
      sundog log "backup begins" --group web
      sundog log -n 1000 --json | jq -r 'select(.code == "GROUP-BACK") | .text'
    """
    if say is not None or text is not None:
        if len(groups) > 1 or any(
            (
                nodes,
                codes,
                since,
                until,
                files,
                follow,
                hosts,
                grep,
                say and text,
                zones,
                advice,
                local,
                lines is not None,
            )
        ):
            raise click.UsageError(
                _advise_zone_option(session, text)
                or msg("a note takes one TEXT, and only --severity and one --group; to search for a text, use --grep")
            )
        written = session.control.note(say or text or "", (severity or SEVERITIES[0]).lower(), "".join(groups))
        if hint := _advise_zone_option(session, text):
            session.warn("sundog: " + hint)
        session.record_change()
        session.print_result(
            written if say else msg("written into the journal: {comment}", comment=written),
            {"ok": True, "text": written},
        )
        return
    if files and follow:
        raise click.UsageError(msg("--follow follows the coordinators, and --file reads a file"))
    if local and hosts:
        raise click.UsageError(msg("give --local or --host, not both"))
    if files and local:
        raise click.UsageError(msg("give --local or --file, not both"))
    # --file and --local must work while the coordinator hangs.
    selection = _select_zones(session, groups, zones) if zones or not (files or local) else Selection()
    has_default_limit = lines is None and not follow
    if lines is None:
        lines = journal_entries.MAX_LINES if since else 20
    choice = EntryFilter(
        tuple(dict.fromkeys([*groups, *selection.groups])),
        tuple(nodes),
        tuple(code.upper() for code in codes),
        (severity or "").lower(),
        since,
        until,
        grep,
        tuple(hosts),
    )
    source = fetch_journal_entries.read_local_journal if local else fetch_journal_entries.read_cluster_journal
    # The coordinator filters by group, so the last entries of a zone lie further back.
    searched = journal_entries.MAX_LINES if selection.hidden and not follow else lines
    selected: Iterable[Entry] = (
        fetch_journal_entries.read_journal_files(files, searched, choice)
        if files
        else source(session, searched, follow, choice)
    )
    if selection.hidden:
        selected = (entry for entry in selected if not _is_about(entry, selection.hidden))
        selected = selected if follow else deque(selected, lines)
    printed = 0
    with until_interrupted():
        for found in selected:
            entry = cast("JournalEntry", journal_entries.with_remedy(found) if advice else found)
            printed += 1
            remedy = entry["remedy"] if advice else ""
            to_do = "\n  " + msg("to do: {text}", text=remedy) if remedy else ""
            session.print_result(formatting.format_journal_entry(entry) + to_do, entry)
        if not printed and choice and not session.json:
            dialogue.echo("sundog: " + msg("no journal entry matches"), err=True)
            for hint in unknown_name_hints(session, choice, files):
                dialogue.echo("sundog: " + formatting.printable(hint), err=True)
        if printed == lines and has_default_limit and choice and not session.json:
            note = msg(
                "these are the last {count} matching entries; use -n or --until to see earlier ones", count=printed
            )
            dialogue.echo("sundog: " + note, err=True)


def _advise_zone_option(session: Session, text: str | None) -> str:
    """Return a hint if the text of a note is the name of a zone, and otherwise an empty string."""
    if text and " " not in text:
        with suppress(SundogError):
            if any(zone.name == text for zone in _zone_names.list_zones(session.control.status())):
                return msg("to read the zone's entries, run 'sundog log --zone {zone}'", zone=text)
    return ""


def _select_zones(session: Session, groups: Sequence[str], zones: Sequence[str]) -> Selection:
    """Resolve the zones, also those that were given as groups. Such a name still selects a removed group's entries."""
    found = [match for name in groups if (match := _zone_names.look_up(session, name))]
    if not zones and not found:
        return Selection()
    status = session.control.status()
    known = _zone_names.list_zones(status)
    named = [*(selected.zone for selected in found), *(_zone_names.require_zone(name, known) for name in zones)]
    return select_zones(status, named, groups)


def _is_about(entry: Entry, parts: Collection[str]) -> bool:
    """Return whether the entry's fields name one of these resources or monitors, each given as GROUP.NAME."""
    fields = entry.get("fields") or {}
    return any(f"{entry.get('group')}.{fields.get(key)}" in parts for key in ("resource", "monitor", "application"))


def unknown_name_hints(session: Session, choice: EntryFilter, files: Sequence[str]) -> Iterator[str]:
    """Yield a hint for each code, group or node in the filter that does not exist."""
    from sundog.codes import CODES
    from sundog.terminal._status_notes import abbreviate_names

    yield from (
        msg("there is no code {code!r}", code=code) + suggest_name(code, CODES)
        for code in choice.codes
        if code not in CODES
    )
    requested = dict.fromkeys(
        [*(("group", name) for name in choice.groups), *(("node", name) for name in (*choice.nodes, *choice.hosts))]
    )
    source, known = known_names(session, files) if requested else ("", {})
    for kind, name in requested:
        if known.get(kind) and name not in known[kind]:
            yield _UNKNOWN_NAMES[source, kind].format(name=name) + (
                suggest_name(name, known[kind])
                or "; " + msg("it has {names}", names=abbreviate_names(sorted(known[kind])))
            )


def suggest_name(word: str, known: Collection[str]) -> str:
    from difflib import get_close_matches

    return join(
        "", ("; " + msg("did you mean {match}?", match=match) for match in get_close_matches(word, list(known), 1))
    )


def known_names(session: Session, files: Sequence[str]) -> tuple[str, dict[str, set[str]]]:
    """Return the source of the names, and the known groups and nodes.

    The names come from the coordinator or, if it cannot be used, from the journal.
    """
    if not files:
        with suppress(SundogError):
            status = session.control.status()
            return _CLUSTER, {"group": set(status["groups"]), "node": set(status["nodes"])}
    known: dict[str, set[str]] = {"group": set(), "node": set()}
    # A pipe cannot be read a second time.
    sources = (
        [journal_entries.iter_journal_file(file) for file in files if os.path.isfile(file)]
        if files
        else [journal_entries.iter_local_journal()]
    )
    try:
        for entry in chain.from_iterable(sources):
            for kind, key in (("group", "group"), ("node", "node"), ("node", "host")):
                if entry.get(key) and len(known[kind]) < _MAX_NAMES:
                    known[kind].add(entry[key])
    except SundogError:
        return "", {}
    return _JOURNAL, known
