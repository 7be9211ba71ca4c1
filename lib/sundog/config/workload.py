"""Can the groups run where they are meant to? Checks over what the reader found; each says all it finds."""

import ipaddress
from typing import Callable, Iterator, NamedTuple, Sequence

from sundog.config import shares
from sundog.config.fields import BadValue, Cidr, Command, Field, FileName, Fmri, ZoneName, quoted
from sundog.config.problems import RISK, WARNING, Mark
from sundog.config.schema import OWN
from sundog.config.sections import devices, single
from sundog.config.shape import Found, Record, Report, nearest
from sundog.config.smf_values import too_long
from sundog.config.topology import Topology
from sundog.config.uses import uses
from sundog.config.zone_description import ZoneDescription

#: The text of a file that the configuration names; raises BadValue.
Fetch = Callable[[str], str]


class Place(NamedTuple):
    """One word of one resource."""

    group: str
    resource: str
    word: Field
    mark: Mark


def words(top: Record) -> Iterator[Place]:
    """Every word that a resource's own keys hold, lists included."""
    for group, spec in top.record("groups").records():
        for resource, params in spec.record("resources").records():
            yield from words_of(group, resource, params)


def words_of(group: str, resource: str, params: Record) -> Iterator[Place]:
    for key, found in params.items():
        if key in ("type", "needs", "watch", "recovery"):
            continue
        for item in found.value if isinstance(found.value, tuple) else (found,):
            if isinstance(item.value, Field):
                yield Place(group, resource, item.value, item.mark)


def check(top: Record, topology: Topology, fetch: Fetch, report: Report) -> dict[str, str]:
    """All checks of the groups. The texts of the files that they name, by name."""
    texts = read_files(top, fetch, report)
    for group, spec in top.record("groups").records():
        check_nodes(group, spec, top.record("nodes"), report)
        check_needs(group, spec.record("resources"), report)
        check_zone_addresses(group, spec.record("resources"), texts, report)
        check_order(group, spec.record("resources"), report)
        check_lengths(group, spec.record("resources"), report)
        check_oneshots(group, spec.record("resources"), report)
    check_refusals(top, report)
    check_exclusive(top, report)
    check_partitions(top, report)
    check_beneath(top, texts, report)
    shares.check_nesting(top, mount_points(top), below, report)
    if not single.is_on(top):
        check_floating(top, topology, texts, report)
        check_pools(top, report)
    return texts


def check_nodes(group: str, spec: Record, nodes: Record, report: Report) -> None:
    seen = set()
    for name, mark, _ in spec.value("nodes", ()):
        if nodes.names and name not in nodes.names:
            near = nearest(name, nodes.names)
            report.say(
                mark,
                f"group {group} names node {quoted(name)}, which there is not",
                (f"did you mean '{near}'? " if near else "") + f"nodes are {', '.join(nodes.names)}",
            )
        elif name in seen:
            report.say(mark, f"group {group} names node {name} twice", "name it once, in order of preference")
        seen.add(name)
    if len(seen) == 1 and len(nodes.names) > 1:
        report.say(spec["nodes"].mark, f"group {group} has one node and cannot fail over", "add another", WARNING)


def check_lengths(group: str, resources: Record, report: Report) -> None:
    """Each parameter fits into one token of svccfg."""
    for resource, params in resources.records():
        for key, found in params.items():
            if key not in OWN:
                value = tuple(item.value for item in found.value) if isinstance(found.value, tuple) else found.value
                problem = too_long(f"groups.{group}.resources.{resource}.{key}", value)
                if problem is not None:
                    report.refuse(found.mark, *problem)


def check_oneshots(group: str, resources: Record, report: Report) -> None:
    for resource, params in resources.records():
        if params.value("oneshot") == "true" and params.value("pidfile"):
            report.say(
                params["pidfile"].mark,
                f"{group}.{resource} is a one-shot, which leaves no process for a pidfile to name",
                "leave out oneshot if it starts a server, and pidfile if it does not",
            )


def check_needs(group: str, resources: Record, report: Report) -> None:
    """Every need names another resource of the group, once, and no chain of needs comes back."""
    needs: dict[str, list[Found]] = {}
    for resource, params in resources.records():
        known: list[Found] = []
        for found in params.value("needs", ()):
            name = found.value
            if name == resource:
                report.say(found.mark, f"resource {group}.{resource} needs itself", "remove it")
            elif name not in resources.names:
                near = nearest(name, resources.names)
                report.say(
                    found.mark,
                    f"resource {group}.{resource} needs {quoted(name)}, which group {group} has not",
                    (f"did you mean '{near}'? " if near else "") + f"it has {', '.join(resources.names)}",
                )
            elif any(name == other.value for other in known):
                report.say(found.mark, f"resource {group}.{resource} needs {name} twice", "name it once")
            else:
                known.append(found)
        needs[resource] = known
    check_cycles(group, needs, report)


def check_cycles(group: str, needs: dict[str, list[Found]], report: Report) -> None:
    """Say every cycle once, at the need that closes it. Depth first, without recursion: chains may be long."""
    done: dict[str, bool] = {}
    for start in needs:
        path: list[str] = []
        stack: list[tuple[str, Iterator[Found]]] = [("", iter((Found(start, Mark(1, 1), Mark(1, 1)),)))]
        while stack:
            found = next(stack[-1][1], None)
            if found is None:
                leaving, _ = stack.pop()
                if leaving:
                    done[leaving] = True
                    path.pop()
            elif found.value in path:
                cycle = path[path.index(found.value) :] + [found.value]
                report.say(found.mark, f"group {group}: {' needs '.join(cycle)}", "remove one of these needs")
            elif found.value not in done:
                path.append(found.value)
                stack.append((found.value, iter(needs.get(found.value, ()))))


def check_refusals(top: Record, report: Report) -> None:
    for place in words(top):
        word = place.word
        if word.refusal:
            report.refuse(place.mark, f"{word.told(word)} is not {word.kind}: {word.refusal}", f"write {word.hint()}")


def check_exclusive(top: Record, report: Report) -> None:
    """A pool, a zone or an address belongs to one resource of one group, and an address to no node besides."""
    owners: dict[tuple[str, str], tuple[str, Mark]] = {}
    for node, spec in top.record("nodes").records():
        for address, mark, _ in spec.value("addresses", ()):
            owners.setdefault(("address", address.identity), (f"node {node}", mark))
    for place in words(top):
        if not place.word.exclusive:
            continue
        here = f"{place.group}.{place.resource}"
        key = (place.word.exclusive, place.word.identity)
        if key in owners:
            who, where = owners[key]
            report.say(
                place.mark,
                f"{key[0]} {quoted(place.word)} of {here} is {who}'s already, line {where.line}",
                "never two owners: give it to one of them",
            )
        else:
            owners[key] = (here, place.mark)


def check_partitions(top: Record, report: Report) -> None:
    """A partition that holds votes or heartbeats holds no file system."""
    sections = {"quorum.holders": top.record("quorum").record("holders"), "links": top.record("links")}
    taken = {
        place: f"{section}.{name}"
        for section, named in sections.items()
        for name, spec in named.records()
        for place in devices.places(spec, top.record("nodes").names)
    }
    for place in words(top):
        for node, _, _ in top.record("groups").record(place.group).value("nodes", ()):
            user = taken.get((node, getattr(place.word, "raw", "")))
            if user:
                report.say(
                    place.mark,
                    f"{place.word} of {place.group}.{place.resource} is the partition of {user}",
                    "give each a partition of its own",
                )


def check_beneath(top: Record, texts: dict[str, str], report: Report) -> None:
    """Resources start at once unless one needs the other: a mount may hide another, and a stop find its pool busy."""
    held = {(one.word.exclusive, one.word.identity): one for one in words(top) if one.word.exclusive}
    said = set()
    for place, use in ((one, use) for one in words(top) for use in uses(one.word, texts)):
        here = place[:2]
        itself = (place.word.exclusive, place.word.identity)
        base = next((held[key] for key in use.beneath if key in held and key != itself and held[key][:2] != here), None)
        if base is None or (here, base[:2]) in said:
            continue
        resources = top.record("groups").record(place.group).record("resources")
        if not use.sure and (base.group != place.group or place.resource in below(base.resource, resources)):
            continue
        said.add((here, base[:2]))
        what = f"{use.shown} of {place.group}.{place.resource} is on {base.group}.{base.resource}"
        if base.group != place.group:
            report.say(place.mark, f"{what}, which may stop or move without it", "put both into one group", WARNING)
        elif base.resource not in below(place.resource, resources):
            report.say(
                place.mark,
                f"{what} and does not need it: they start and stop in any order",
                f"add {base.resource} to its needs",
                WARNING,
            )


def mount_points(top: Record) -> set[str]:
    """Where the resources mount file systems, as far as the configuration shows: ZFS does that under their names."""
    held = list(words(top))
    placed = {one[:2] for one in held if one.word.exclusive == "mountpoint"}
    return {
        *(str(one.word) for one in held if one.word.exclusive == "mountpoint"),
        *(f"/{one.word}" for one in held if one.word.exclusive in ("pool", "dataset") and one[:2] not in placed),
    }


def check_floating(top: Record, topology: Topology, texts: dict[str, str], report: Report) -> None:
    """Every node of a group needs an address in the network of each floating address that it may carry."""
    alone = {zone for zone, (file, text) in zone_files(list(words(top)), texts).items() if file.own_network(text)}
    uncarried = {one[:2] for one in words(top) if isinstance(one.word, ZoneName) and one.word in alone}
    for place in words(top):
        if not isinstance(place.word, Cidr):
            continue
        net = topology.network_of(place.word.address)
        carried = place[:2] not in uncarried
        if net is None:
            if topology.whole and carried:
                report.say(
                    place.mark,
                    f"address {place.word} of {place.group}.{place.resource} is outside every "
                    f"network of the cluster ({topology.described()})",
                    "correct it, or name its network under networks",
                )
            continue
        if place.word.prefix != net.net.prefixlen and place.word.prefix != net.net.max_prefixlen:
            report.say(
                place.mark,
                f"address {place.word} of {place.group}.{place.resource} has another prefix than "
                f"network {net.name} {net.net}",
                f"write {place.word.address}/{net.net.prefixlen}",
                WARNING,
            )
        nodes = top.record("groups").record(place.group).value("nodes", ())
        for node in dict.fromkeys(found.value for found in nodes):
            if carried and node in top.record("nodes") and (node, net.name) not in topology.seats:
                report.say(
                    place.mark,
                    f"node {node} has no address in network {net.name}, so it cannot carry "
                    f"{place.word} of {place.group}.{place.resource}",
                    f"give {node} an address in {net.net}, or take it out of groups.{place.group}.nodes",
                )


def zone_files(places: list[Place], texts: dict[str, str]) -> dict[str, tuple[ZoneDescription, str]]:
    """Zone -> the file that it is made from, and its text."""
    files = {one[:2]: (one.word, texts.get(one.word, "")) for one in places if isinstance(one.word, ZoneDescription)}
    return {str(one.word): files[one[:2]] for one in places if one.word.exclusive == "zone" and one[:2] in files}


def check_zone_addresses(group: str, resources: Record, texts: dict[str, str], report: Report) -> None:
    """An address for a zone needs it up; through any other address the zone is not reached."""
    held = {name: list(words_of(group, name, params)) for name, params in resources.records()}
    zones = {str(one.word): name for name, places in held.items() for one in places if one.word.exclusive == "zone"}
    files = zone_files([one for places in held.values() for one in places], texts)
    against = {zone: file.against_address(text) for zone, (file, text) in files.items()}
    instead = "remove it: the zone sets its address itself, and a monitor of type tcp watches that"
    # A service, a share or a command of the host itself may be what answers.
    served = any(
        isinstance(one.word, (Fmri, Command)) or one.word.before_address for places in held.values() for one in places
    )
    for name, places in held.items():
        if not any(isinstance(one.word, Cidr) for one in places):
            continue
        meant = next((one for one in places if isinstance(one.word, ZoneName)), None)
        zone = str(meant.word) if meant is not None else ""
        needs = below(name, resources)
        if meant is not None and zone not in zones:
            report.say(
                meant.mark,
                f"{group}.{name} is for zone {quoted(zone)}, which group {group} has not",
                f"it has {', '.join(zones)}" if zones else "add a resource of type zone",
            )
        elif meant is not None and zones[zone] not in needs and needs <= set(held):
            report.say(
                meant.mark,
                f"{group}.{name} is for zone {zone} and does not need it: a zone that does not run takes no address",
                f"write needs: [{zones[zone]}]",
            )
        elif meant is not None and against.get(zone):
            report.refuse(meant.mark, f"{group}.{name} cannot start: {against[zone]}", instead)
        elif meant is not None and zone in files:
            check_allowed(places, *files[zone], report)
        elif meant is None and zones and not served:
            one = next(iter(zones))
            report.say(
                resources.record(name).mark,
                f"{group}.{name} answers ping, and no request reaches zone {one} by it",
                instead if against.get(one) else f"write zone: {one}, needs: [{zones[one]}]",
                WARNING,
            )


def check_allowed(places: list[Place], file: ZoneDescription, text: str, report: Report) -> None:
    """The address of a zone with a stack of its own is only waited for: its file must let the zone have it."""
    only = file.only_addresses(text)
    for one in places:
        if isinstance(one.word, Cidr) and only and not is_among(one.word.address, only):
            report.refuse(
                one.mark,
                f"{one.group}.{one.resource} cannot start: {one.word.address} is no "
                f"allowed-address of {file}, which has {', '.join(only)}",
                "write the same address in both",
            )


def is_among(address: str, allowed: Sequence[str]) -> bool:
    """Each is an address or a whole network. A host's name may stand for any address."""
    try:
        faces = [ipaddress.ip_interface(one) for one in allowed]
    except ValueError:
        return True
    wanted = ipaddress.ip_address(address)
    return any(wanted == one.ip or one.ip == one.network.network_address and wanted in one.network for one in faces)


def check_order(group: str, resources: Record, report: Report) -> None:
    """NFS calls a file stale, and an initiator a disk gone, where the address is up and they are not."""
    held = {name: list(words_of(group, name, params)) for name, params in resources.records()}
    first = [name for name, places in held.items() if any(one.word.before_address for one in places)]
    for name, places in held.items():
        late = [one for one in first if one not in below(name, resources)]
        if late and any(isinstance(one.word, Cidr) for one in places):
            report.say(
                resources.record(name).mark,
                f"{group}.{name} may be up before {' and '.join(late)}, and "
                "clients would be told that there is nothing",
                f"write needs: [{', '.join(late)}]",
                WARNING,
            )


def below(name: str, resources: Record) -> set[str]:
    """All that a resource needs, and what that needs."""
    found: set[str] = set()
    left = [name]
    while left:
        needs = {str(one.value) for one in resources.record(left.pop()).value("needs", ())} - found
        found |= needs
        left += needs
    return found


def check_pools(top: Record, report: Report) -> None:
    """Rule 12: without a fence device, a host that was paused may write to a pool that another one has taken."""
    sure = top.record("recovery").value("fencing", "required") == "required"
    for place in words(top):
        if not place.word.fragile:
            continue
        thing = place.word.exclusive
        nodes = [str(found.value) for found in top.record("groups").record(place.group).value("nodes", ())]
        bare = [node for node in dict.fromkeys(nodes) if not sure or node not in top.record("fence").names]
        if not bare:
            continue
        which = "nodes" if len(bare) == len(set(nodes)) else ", ".join(bare)
        lacking = "a fence device" if sure else "a fence that is required (recovery.fencing: tried)"
        report.say(
            place.mark,
            f"{thing} {place.word} of {place.group}.{place.resource} is on {which} without "
            f"{lacking}: a host paused with its clock could write after another took the {thing}",
            "do not suspend or pause these hosts while they are in the cluster",
            RISK,
        )


def read_files(top: Record, fetch: Fetch, report: Report) -> dict[str, str]:
    texts: dict[str, str] = {}
    for place in words(top):
        if isinstance(place.word, FileName) and str(place.word) not in texts:
            try:
                text = texts[str(place.word)] = fetch(str(place.word))
            except BadValue as error:
                report.say(place.mark, f"{place.group}.{place.resource}: {error.what}", error.remedy)
                continue
            for what, remedy in place.word.remarks(text):
                report.say(place.mark, f"{place.group}.{place.resource}: {what}", remedy, WARNING)
            for what, remedy in place.word.refusals(text):
                report.refuse(place.mark, f"{place.group}.{place.resource}: {what}", remedy)
    return texts
