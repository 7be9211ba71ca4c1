"""The leader's answers to questions, as data; and as the lines of text that nodes of the first format exchange."""

from dataclasses import dataclass, field
from typing import Mapping, Optional


@dataclass(frozen=True)
class Findings:
    """Each question fills its own fields. Durations are seconds."""

    # explain: node -> verdict, in the group's order; standbys: group -> why no other node could take it.
    verdicts: Mapping[str, str] = field(default_factory=dict)
    # links: node that the leader hears -> "peer/link" -> how long that has been silent there; -1: never heard.
    silent: Mapping[str, Mapping[str, float]] = field(default_factory=dict)
    # quorum: holder -> age of its last acknowledgement, and its life; and why a change of the voters waits.
    holders: Mapping[str, tuple[float, str]] = field(default_factory=dict)
    waits: str = ""
    # fitness: node -> group -> why it cannot run there; `verdicts` has the nodes that take no group.
    unfit: Mapping[str, Mapping[str, str]] = field(default_factory=dict)


def as_text(question: str, found: Findings) -> str:
    """The answer in the first format."""
    if question == "quorum":
        return "\n".join([found.waits, *(f"{name} {age:.3f} {life}" for name, (age, life) in found.holders.items())])
    if question == "links":
        return "\n".join(
            " ".join([node, *(f"{way}={for_s:g}" for way, for_s in sorted(ways.items()))])
            for node, ways in found.silent.items()
        )
    return "\n".join(f"{name} {' '.join(verdict.split())}" for name, verdict in found.verdicts.items())


def of_text(question: str, text: str) -> Optional[Findings]:
    """An answer of the first format; None for a request that is no question."""
    if question == "quorum":
        waits, *lines = text.split("\n")
        rows = (line.split(" ") for line in lines)
        return Findings(holders={name: (float(age), life) for name, age, life in rows}, waits=waits)
    named = {name: rest for name, _, rest in (line.partition(" ") for line in text.splitlines())}
    if question == "links":
        return Findings(
            silent={
                node: {way: float(for_s) for way, _, for_s in (one.partition("=") for one in rest.split())}
                for node, rest in named.items()
            }
        )
    return Findings(named) if question in ("explain", "standbys") else None
