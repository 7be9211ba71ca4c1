"""Parses syslog.conf(5), whose lines have the form `SELECTOR[;SELECTOR…] TAB ACTION`. No I/O."""

from __future__ import annotations

from sunlab.syslog.message import FACILITIES, LEVELS

_LEVEL_ALIASES = {"panic": "emerg", "error": "err", "warn": "warning"}
NONE = -1


class Rule:
    """One line of syslog.conf.

    `wants` maps each facility to the least urgent level that is logged, and `action` is a path or @HOST.
    """

    def __init__(self, wants: dict[int, int], action: str) -> None:
        self.wants = wants
        self.action = action

    def matches(self, facility: int, level: int) -> bool:
        return level <= self.wants.get(facility, NONE)


def parse_rules(text: str) -> tuple[list[Rule], list[str]]:
    """Return the rules, and syslogd's error message for each line that it ignores."""
    parsed: list[Rule] = []
    problems: list[str] = []
    for number, line in enumerate(text.splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        selectors, _, action = line.partition("\t")
        action = action.strip()
        try:
            if not action.startswith(("/", "@")):
                raise ValueError(
                    "sunlab: not modelled: an action that is neither a file nor @HOST"
                    if action
                    else "no action: selectors and action are separated by TABs"
                )
            parsed.append(Rule(_parse_selectors(selectors.strip()), action))
        except ValueError as problem:
            problems.append(f"syslogd: line {number}: {problem}")
    return parsed, problems


def _parse_selectors(selectors: str) -> dict[int, int]:
    wants: dict[int, int] = {}
    for selector in selectors.split(";"):
        names, dot, level = selector.rpartition(".")
        level = _LEVEL_ALIASES.get(level, level)
        if not dot or (level not in LEVELS and level != "none"):
            raise ValueError(f'unknown priority name "{level}"')
        for name in names.split(","):
            if name != "*" and name not in FACILITIES and name != "mark":
                raise ValueError(f'unknown facility name "{name}"')
            if name == "*":
                chosen = list(FACILITIES.values())  # * does not include mark
            elif name in FACILITIES:
                chosen = [FACILITIES[name]]
            else:
                chosen = []  # mark, which nothing sends in the lab
            wants.update(dict.fromkeys(chosen, NONE if level == "none" else LEVELS.index(level)))
    return wants
