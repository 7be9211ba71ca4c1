"""The whole cluster at a glance: what is wrong first, then what runs where. Pure: from the status alone.

The coordinator says what is wrong. Only for one of an earlier version, which has no `problems`, does `wrong` find out.
"""

from datetime import datetime, timezone
from typing import Any, Collection, Iterable, Mapping, Sequence

from sundog.language import local
from sundog.terminal import problems, show
from sundog.terminal.colour import coloured
from sundog.terminal.show import Page, printable

Status = Mapping[str, Any]
#: Group -> what speaks against every other host.
Alone = Mapping[str, str]
#: Lines of a terminal that are not the answer's: the command, and the next prompt.
TAKEN = 3
MOST_NAMES = 6
#: Problems for which the overview has a more detailed line from another field of the status.
_SHOWN_IN_DETAIL = ("maintenance", "node-detached", "stale-mirror")
_HEALTH_COLOURS = {"ok": "green", "critical": "red"}


def overview(status: Status, alone: Alone, on: Page, every: bool = False, remote: bool = False) -> str:
    """`every`: a line for each group, even where a terminal has no room for that. `remote`: of another host."""
    lease = status.get("lease_s")
    first = (
        f"cluster {status['cluster']}, configuration {status.get('config_version')}, "
        f"ledger {status.get('version')}; leader {status.get('leader') or 'none'}; "
        f"{'told by' if remote else 'this is'} {status['node']}, "
        + (f"lease {lease:.1f} s" if isinstance(lease, (int, float)) else "no lease")
    )
    if status.get("mode") == "single":
        first = f"single host {status['node']}, configuration {status.get('config_version')}"
        alone = {}
    lines = [line for text in (first, status.get("waits")) if text for line in show.wrapped(local(text), on.width)]
    troubled: Collection[str]
    if "problems" in status:
        troubled = [name for name, group in status["groups"].items() if not group.get("serving")]
        lines += verdict(status, on, every)
        notes = [*dropped(status), *never_good(status), *untrusted_probes(status)]
    else:
        troubled = troubles = {
            name: text for name, group in status["groups"].items() if (text := unheard(status, group) or trouble(group))
        }
        lines += section("WRONG", wrong(status, troubles, alone), on, "red")
        notes = warnings(status)
    lines += section("MAINTENANCE", [*maintenance(status), *detached(status)], on, "yellow")
    moving = [show.under_way(name, group) for name, group in status["groups"].items()]
    lines += section("UNDER WAY", [line for line in moving if line], on, "yellow")
    lines += ["", *show.table(show.NODE_HEAD, nodes(status, on), on).split("\n")]
    end = [
        line
        for text in (*versions(status), *notes, *arbiter(status))
        for line in show.wrapped(local(text), on.width, "  ")
    ]
    end = ["", *end] if end else []
    room = on.height - TAKEN - len(lines) - len(end) - 2
    table = groups(status, troubled, on, 0 if every else max(room, 1) if on.height else 0)
    return "\n".join([*lines, "", *table, *end])


def verdict(status: Status, on: Page, every: bool) -> list[str]:
    """The health, and the problems that no other section has."""
    health = status["health"]
    moving = {name for name, group in status["groups"].items() if show.under_way(name, group)}
    shown = [
        one
        for one in status["problems"]
        if one["code"] not in _SHOWN_IN_DETAIL and not (one["code"] == "group-in-transition" and one["group"] in moving)
    ]
    stale = [line for name, group in status["groups"].items() for line in show.stale_pools(name, group)]
    known = problems.lines((one for one in shown if one["severity"] != "unknown"), every)
    unknown = problems.lines((one for one in shown if one["severity"] == "unknown"), every)
    line = local(f"health: {health}")
    return [
        coloured(line, _HEALTH_COLOURS.get(health, "yellow")) if on.width else line,
        *section("WRONG", [*known, *stale], on, "red"),
        *section("UNKNOWN", unknown, on, "yellow"),
    ]


def section(head: str, said: Sequence[str], on: Page, colour: str) -> list[str]:
    """Nothing where there is nothing to say."""
    lines = [line for text in said for line in show.wrapped(f"  {printable(local(text))}", on.width, "    ")]
    return ["", coloured(local(head), f"bold {colour}") if on.width else local(head), *lines] if lines else []


def maintenance(status: Status) -> list[str]:
    """What is drained or suspended: why, by whom, until when."""
    return [
        f"{one['what']} is {one['done']} {'until ' + when(one['until']) if one['until'] else 'until it is resumed'}"
        f", since {when(one['since'])}: {one['reason']} ({one['by']})"
        for one in status.get("maintenance") or ()
    ]


def detached(status: Status) -> list[str]:
    return [
        f"{name} runs its groups without a coordinator, and nothing watches or moves them: 'svcadm enable -r "
        f"sundog' there; if it is off, 'sundog fence confirm {name}'"
        for name, node in status["nodes"].items()
        if node.get("detached")
    ]


def versions(status: Status) -> list[str]:
    """Each host's Sundog, in one line."""
    hosts: dict[str, list[str]] = {}
    for name, node in status["nodes"].items():
        if "version" in node:
            hosts.setdefault(node["version"] or "unknown", []).append(name)
    said = [f"{version} on {'all hosts' if len(hosts) == 1 else ', '.join(names)}" for version, names in hosts.items()]
    return [printable(f"version {'; '.join(said)}")] if said else []


def when(seconds: float) -> str:
    """An instant of a wall clock, as this host shows it."""
    return show.clock(datetime.fromtimestamp(seconds, timezone.utc).isoformat())


def nodes(status: Status, on: Page) -> list[show.Row]:
    """Where many links would leave the groups no room, those that are up are counted."""
    rows = show.node_rows(status)
    if on.width and any(len(row[3]) > on.width // 3 for row in rows):
        return [
            (*row[:3], links(status["nodes"][name].get("links") or {}), row[4])
            for name, row in zip(status["nodes"], rows)
        ]
    return rows


def links(states: Mapping[str, str]) -> str:
    up = sum(state == "up" for state in states.values())
    return (
        ", ".join([f"{link} {state}" for link, state in states.items() if state != "up"] + ([f"{up} up"] if up else []))
        or "-"
    )


def groups(status: Status, troubled: Collection[str], on: Page, room: int) -> list[str]:
    """The table of groups. Where more than `room` lines are needed, those that are well are counted (0: no bound)."""
    shown = status["groups"]
    if room and len(shown) > room:
        shown = {name: group for name, group in shown.items() if name in troubled or not at_rest(group)}
    # At a terminal, what is to say of single resources stands further up.
    rows = show.group_rows({"groups": shown}, brief=bool(on.width))
    more = len(status["groups"]) - len(shown)
    told = f"{more} {'more ' if rows else ''}groups are online and well: 'sundog status --all' has a line for each"
    return [
        *(show.table(show.GROUP_HEAD, rows, on, cut=True).split("\n") if rows or not more else []),
        *([local(told)] if more else []),
    ]


def at_rest(group: Mapping[str, Any]) -> bool:
    return bool(group["state"] == "online" and not group.get("doing"))


def wrong(status: Status, troubles: Mapping[str, str], alone: Alone) -> list[str]:
    """What an operator should see to, the worst first."""
    of_groups = status["groups"].items()
    outside = status["nodes"].get(status["node"], {}).get("state") == "out"
    lost = (
        []
        if status.get("leader")
        else [f"{status['node']} hears no leader: what it shows of other hosts may be old; ask one of them, too"]
    )
    return [
        *lost,
        *together(troubles.items()),
        *strays(status, troubles),
        *layout_failures(status),
        *(
            f"{name}: {'not in the cluster' if node['state'] == 'out' else node['state']} for "
            f"{show.age(node.get('since_s'))}"
            for name, node in status["nodes"].items()
            if node["state"] != "up" and not (outside and node["state"] == "unknown")
        ),
        *(
            f"{name}: link {link} {state}"
            for name, node in status["nodes"].items()
            if node["state"] == "up"
            for link, state in (node.get("links") or {}).items()
            if state in ("lost", "down")
        ),
        *not_emptied(status),
        *sick(status),
        *failures(status),
        *together(
            (name, f"no other host could take it: {why}")
            for name, why in alone.items()
            if not status["groups"].get(name, {}).get("strays")
        ),
        *together(
            (name, f"{group['misplaced']}; see 'sundog balance'") for name, group in of_groups if group.get("misplaced")
        ),
        *(line for name, group in of_groups for line in show.stale_pools(name, group)),
        *fence_troubles(status),
        *dropped(status),
        *never_good(status),
    ]


def strays(status: Status, troubles: Mapping[str, str]) -> list[str]:
    """Resources that are active without a permit, unless the group's own line has said so."""
    return [
        f"{name}: {one['text']}; it starts on no other node meanwhile"
        for name, group in status["groups"].items()
        for one in group.get("strays") or ()
        if one["text"] not in troubles.get(name, "")
    ]


def layout_failures(answer: Mapping[str, Any]) -> list[str]:
    """From a status or the answer to an apply. Groups that fail on a node for the same cause share a line."""
    groups: dict[tuple[str, str], list[str]] = {}
    for one in answer.get("layout_failures") or ():
        groups.setdefault((one["node"], one["cause"]), []).extend([one["group"]] if one["group"] else [])
    return [
        f"{node} cannot set up the SMF instances of {named(names)}: {printable(cause)}"
        if names
        else f"{node} cannot take the configuration: {printable(cause)}"
        for (node, cause), names in groups.items()
    ]


def never_good(status: Status) -> list[str]:
    """Of this host's groups: only the owner has the findings."""
    frozen = {one["what"] for one in status.get("maintenance") or ()}
    lines = (
        show.never_good(name, monitor, status["node"], one)
        for name, group in status["groups"].items()
        for monitor, one in (group.get("monitors") or {}).items()
        if f"{name}.{monitor}" not in frozen
    )
    return [line for line in lines if line]


def not_emptied(status: Status) -> list[str]:
    """An operator who reads only "drained" reboots the host under its groups."""
    drained = {one["what"] for one in status.get("maintenance") or () if one["done"] == "drained"}
    return together(
        (name, f"still on {group['owner']}, which is drained")
        for name, group in status["groups"].items()
        if group["state"] == "online" and f"node {group['owner']}" in drained
    )


def set_aside(status: Status) -> list[str]:
    """The maintenance that keeps groups from moving."""
    kinds = ("the cluster", "group ", "node ")
    return maintenance(
        {"maintenance": [one for one in status.get("maintenance") or () if one["what"].startswith(kinds)]}
    )


def unheard(status: Status, group: Mapping[str, Any]) -> str:
    """The ledger has a group online until it is taken over, which a stretch or a fence can put off for long."""
    owner = status["nodes"].get(group.get("owner"), {})
    silent = group["state"] == "online" and owner.get("state") == "down" and not owner.get("detached")
    return f"may not be serving: {group['owner']} is down" if silent else ""


def trouble(group: Mapping[str, Any]) -> str:
    """Why its users are not served, or not by all of it."""
    if group["state"] == "stop-failed":
        return f"does not stop on {group['owner']}: {show.reason(group)}"
    if group["state"] == "offline" and group.get("wanted") == "online":
        return f"offline: {show.reason(group) or 'no reason is known'}"
    said = list(show.odd(group).values()) if group["state"] == "online" and not group.get("doing") else []
    said += [
        f"{name} says: {one['said']}" for name, one in (group.get("monitors") or {}).items() if one["state"] == "bad"
    ]
    # Only the owner has the findings; other hosts learn of an ill group from the ledger.
    return ", ".join(said) or (show.reason(group) if group.get("ill") else "")


def together(said: Iterable[tuple[str, str]]) -> list[str]:
    """ "web, db: offline": names of which the same is said share a line; nothing is said of those with no text."""
    names: dict[str, list[str]] = {}
    for name, text in said:
        if text:
            names.setdefault(text, []).append(name)
    return [f"{named(found)}: {text}" for text, found in names.items()]


def named(names: Sequence[str]) -> str:
    if len(names) <= MOST_NAMES:
        return ", ".join(names)
    return f"{', '.join(names[: MOST_NAMES - 1])} and {len(names) - MOST_NAMES + 1} more"


def failures(status: Status) -> list[str]:
    return [
        f"{name} failed on {failure['node']}"
        + (f" {failure['count']} times" if failure.get("count", 1) > 1 else "")
        + f": {printable(failure.get('reason') or 'no reason given')}; 'sundog group clear {name}' forgets it"
        for name, group in status["groups"].items()
        for failure in group.get("failures") or ()
    ]


def warnings(status: Status) -> list[str]:
    """What serves, and an operator should know of all the same; and whether anybody looks."""
    lines = [
        f"{name}: {looked_at}: {printable(one['warning'])}"
        for name, group in status["groups"].items()
        for looked_at, one in {**(group.get("watch") or {}), **(group.get("monitors") or {})}.items()
        if one.get("warning")
    ]
    lines += [
        f"{status['node']}: {name}: {printable(one['warning'])}"
        for name, one in (status.get("monitors") or {}).items()
        if one.get("warning")
    ]
    lines += untrusted_probes(status)
    unseen = {
        one["said"]
        for group in status["groups"].values()
        for one in (group.get("watch") or {}).values()
        if one["state"] == "waiting" and one.get("said")
    }
    return lines + [f"what runs on {status['node']} is not looked at: {said}" for said in sorted(unseen)]


def untrusted_probes(status: Status) -> list[str]:
    return [
        f"{name}: {resource}: its probe says yes where it is stopped, so a second copy would go unnoticed"
        for name, group in status["groups"].items()
        for resource in group.get("untrusted_probes") or ()
    ]


def arbiter(status: Status) -> list[str]:
    """How the ping arbiter's targets look from here."""
    targets = (status.get("arbiter") or {}).get("targets") or {}
    said = ", ".join(f"{name} {'answers' if one['answers'] else 'is silent'}" for name, one in targets.items())
    return [f"arbiter: {said}; {status['arbiter']['threshold']} must answer"] if targets else []


def sick(status: Status) -> list[str]:
    """What the probes of this host have found, and the state of its watchdog if that is bad."""
    host = dict(status.get("host") or {})
    failfast = host.pop("failfast", None) or {}
    lines = [f"{status['node']} is not well: {printable(text)}" for text in host.values() if text != "well"]
    lines += [
        f"{status['node']}: {name} says: {printable(one['said'])}"
        for name, one in (status.get("monitors") or {}).items()
        if one["state"] == "bad"
    ]
    if failfast.get("watchdog") == "failing":
        lines.append(f"{status['node']}: its controller's watchdog does not take its commands")
    return lines


def fence_troubles(status: Status) -> list[str]:
    return [
        f"fence device {level['device']} of {node} does not work: {printable(level['error'])}"
        for node, levels in (status.get("fence") or {}).items()
        for level in levels
        if level["error"]
    ]


def dropped(status: Status) -> list[str]:
    counts = (status.get("counters") or {}).get("dropped") or {}
    said = (
        ("key", "with a wrong key (another cluster on this network, or another key file)"),
        ("garbage", "that were garbage"),
    )
    return [f"{counts[kind]} frames dropped {why}" for kind, why in said if counts.get(kind)]
