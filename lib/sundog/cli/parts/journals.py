"""Where `sundog log` gets its entries: this host's coordinator, its files, or the other hosts."""
import os
import time
from typing import Any, Dict, Iterator, Mapping, Set, Tuple

import click

from sundog.cli.parts import elsewhere, show
from sundog.cli.parts.session import Session
from sundog.control.client import NoDaemon, Refused
from sundog.incident import entries
from sundog.incident.entries import MOST_LINES, RECENT, Choice, Entry, NoJournal

POLL_S = 1.0


def of_cluster(session: Session, lines: int, follow: bool, choice: Choice) -> Iterator[Entry]:
    """Raises NoDaemon, Refused."""
    try:
        # Following needs to know where each host's journal ends.
        answer = session.control.ask(**choice.request(min(max(lines, RECENT * follow), MOST_LINES)))
    except Refused as error:
        if not is_older(error):
            raise
        yield from of_this_host(session, lines, follow, choice)
        return
    except NoDaemon as error:
        if follow:
            raise
        answer = _without_coordinator(session, min(lines, MOST_LINES), choice, error)
    session.close()
    report_missing(answer["missing"])
    if answer.get("truncated") or lines > len(answer["entries"]) == MOST_LINES:
        _warn("older lines are left out: ask for them with --until, or with --local on each host")
    yield from choice.last(answer["entries"], lines)
    if follow:
        yield from _following(session, choice, answer)


def is_older(error: Refused) -> bool:
    return error.what.startswith("unknown op")


def report_missing(missing: Mapping[str, str]) -> None:
    for node, why in missing.items():
        _warn(f"lines of {node} are missing: {why}")


def _following(session: Session, choice: Choice, answer: Mapping[str, Any]) -> Iterator[Entry]:
    oldest = answer["entries"][0]["time"] if answer["entries"] else ""
    after: Dict[str, str] = dict.fromkeys(answer["hosts"], oldest)
    seen: Set[Tuple[str, str, Tuple[str, ...]]] = set()
    while True:
        for entry in answer["entries"]:
            after[entry["host"]] = max(after.get(entry["host"], ""), entry["time"])
        seen = {one for one in (*seen, *map(_mark, answer["entries"])) if one[1] == after[one[0]]}
        time.sleep(POLL_S)
        missed, answer = answer["missing"], session.control.ask(**choice.request(MOST_LINES), after=after)
        session.close()
        report_missing({node: why for node, why in answer["missing"].items() if node not in missed})
        yield from (entry for entry in answer["entries"]
                    if entry["time"] >= after.get(entry["host"], "") and _mark(entry) not in seen)


def _mark(entry: Entry) -> Tuple[str, str, Tuple[str, ...]]:
    return entry["host"], entry["time"], entries.identity(entry)


def _without_coordinator(session: Session, lines: int, choice: Choice, error: NoDaemon) -> Dict[str, Any]:
    answers = elsewhere.all_hosts(session.path, {**choice.request(lines), "here": True})
    name = os.uname().nodename.split(".")[0]
    try:
        own = entries.merged([[{"host": name, **entry} for entry in entries.here()], entries.last_words()])
    except NoJournal:
        if not any(answer["ok"] for answer in answers.values()):
            raise error from None
        own = []
    if not choice:
        _warn(f"{error.what}: this is what it has written before" + (", and the other hosts" if answers else ""))
    return entries.of_cluster({name: {"ok": True, "entries": choice.last(own, lines)}, **answers}, lines, lines)


def of_this_host(session: Session, lines: int, follow: bool, choice: Choice) -> Iterator[Entry]:
    """Raises NoDaemon."""
    if not follow and (choice or lines > RECENT):
        try:
            yield from choice.last(entries.here(), lines)
            return
        except NoJournal:               # The coordinator answers users who may not read its files.
            pass
    asked = min(lines, RECENT) if follow or not choice else RECENT
    try:
        fitting = (entry for entry in session.control.log(asked, follow) if choice.fits(entry))
        yield from fitting if follow or not choice else choice.last(fitting, lines)
    except NoDaemon as error:
        if follow:
            raise
        try:
            kept = choice.last(entries.here(), lines)
        except NoJournal:
            raise error from None
        _warn(f"{error.what}: this is what it has written before")
        yield from kept


def _warn(text: str) -> None:
    click.echo(f"sundog: {show.printable(text)}", err=True)
