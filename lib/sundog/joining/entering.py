"""What a host that joins says to one that invites. Nothing is written before a person agrees."""

import time
from dataclasses import dataclass, replace
from typing import Any, Callable

from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.errors import SundogError
from sundog.joining import extras
from sundog.joining.guest import Guest
from sundog.joining.laying import Laying
from sundog.joining.line import Line, LineLost, told
from sundog.joining.places import Places
from sundog.resource import parameters

_ANSWERS_WITHIN_S = 300.0  # the other host reads the configuration, which may be large
_OTHERS_WITHIN_S = 1200.0
_APPLIES_WITHIN_S = 900.0


class NotJoined(SundogError):
    """The other host, or the person here, said no."""


@dataclass(frozen=True)
class Offer:
    """What this host would join, and as what."""

    cluster: str
    nodes: tuple[str, ...]
    node: str
    addresses: tuple[str, ...]


def enter(
    line: Line, guest: Guest, places: Places, agrees: Callable[[Offer], bool], tell: Callable[[str], None]
) -> Cluster:
    """Join over a line that is proven; the cluster with this host. `tell`: why it takes its time.

    Raises NotJoined, LineLost, SundogError.
    """
    line.say(host=replace(guest, clock=time.time()).plain())
    answer = _agreed(line.hear(_ANSWERS_WITHIN_S))
    offer = Offer(told(answer, "cluster"), _names(answer, "nodes"), told(answer, "node"), _names(answer, "addresses"))
    if not agrees(offer):
        line.say(joins=False)
        raise NotJoined(f"this host has not joined cluster {offer.cluster}, and nothing was written")
    line.say(joins=True)
    given = line.hear(_ANSWERS_WITHIN_S)
    if "waits" in given:
        tell(f"{told(given, 'waits')} more to join by this code; control-C ends it.")
        given = line.hear(_OTHERS_WITHIN_S)
    if "source" not in given:
        _agreed(given)
    try:
        source, files = str(given["source"]), {str(name): str(text) for name, text in given["files"].items()}
        key_file, key = str(given["key_file"]), str(given["key"]).encode("ascii")
    except (KeyError, AttributeError, UnicodeEncodeError):
        raise LineLost("the other host does not speak as a host of Sundog does") from None
    cluster = parse(source, name="cluster.yaml", types=parameters(), files=files)
    try:
        laying = Laying(key_file, key, source, files, places.etc)
    except SundogError:
        line.say(ok=False)
        raise
    try:
        line.say(ok=True)
        _agreed(line.hear(_APPLIES_WITHIN_S))
    except LineLost as error:
        laying.drop()
        raise LineLost(
            f"{error.what}; nothing was written here, and the cluster may have this host's name already",
            "join again: that is no hindrance",
        ) from None
    except BaseException:
        laying.drop()
        raise
    laying.settle()
    extras.store(given, places)
    return cluster


def _agreed(answer: dict[str, Any]) -> dict[str, Any]:
    if answer.get("ok") is not True:
        raise NotJoined(told(answer, "error") or "the other host gave no reason", told(answer, "remedy"))
    return answer


def _names(answer: dict[str, Any], key: str) -> tuple[str, ...]:
    found = answer.get(key)
    return tuple(told({"": one}, "") for one in found) if isinstance(found, list) else ()
