"""The groups of a containment run: several applications each, on shared storage, of which one is faulty."""

import re
from typing import NamedTuple

from virtual import shapes

#: The number of nodes, the quorum device, and whether the nodes have fence devices.
SHAPES = {
    "two nodes and a disk": (2, shapes.DISK, False),
    "two nodes, a disk and fencing": (2, shapes.DISK, True),
    "two nodes and a witness": (2, shapes.WITNESS, False),
    "three nodes": (3, "", False),
}
_GROUPS = ("shop", "mail", "files")


class Application(NamedTuple):
    group: str
    name: str
    needs: list  # the pool "data", the address "ip", and earlier applications of its group
    has_monitor: bool
    is_critical: bool

    def __str__(self):
        return f"{self.group}.{self.name}"


def draw_applications(random):
    """Return two or three groups of two to five applications. Most need no other application."""
    applications = []
    for group in _GROUPS[: random.choice((2, 2, 3))]:
        names = [f"app{number}" for number in range(1, random.randint(2, 5) + 1)]
        for position, name in enumerate(names):
            needs = random.choice((["data"], ["data", "ip"]))
            if position > 1 and random.random() < 0.3:
                needs = [*needs, random.choice(names[:position])]
            applications.append(Application(group, name, needs, random.random() < 0.5, True))
    return applications


def list_needed(applications, application):
    """Return the names of the application and of everything that it needs, directly or indirectly."""
    needed = {application.name, *application.needs}
    for other in applications:
        if other.group == application.group and other.name in application.needs:
            needed |= list_needed(applications, other)
    return needed


def build_source(shape, applications, timeout_s):
    """Return the configuration. Each group prefers another node, so that groups run on several."""
    size, quorum, has_fencing = SHAPES[shape]
    nodes = [f"n{number}" for number in range(1, size + 1)]
    lines = [shapes.without_private_link(shapes.build_nodes(size, quorum, has_fencing, timeout_s)), "groups:"]
    for position, group in enumerate(dict.fromkeys(one.group for one in applications)):
        first = position % size
        members = [one for one in applications if one.group == group]
        lines += [
            f"  {group}:",
            f"    nodes: [{', '.join(nodes[first:] + nodes[:first])}]",
            "    resources:",
            f"      data: {{type: zpool, pool: {group}}}",
            f"      ip: {{type: floating-ip, address: 192.0.2.{100 + position}/24}}",
            *map(_describe_resource, members),
        ]
        monitors = [
            f"      {one.name}-page: {{type: command, run: /opt/check, resource: {one.name}}}"
            for one in members
            if one.has_monitor
        ]
        lines += ["    monitors:", *monitors] if monitors else []
    return "\n".join(lines) + "\n"


def slow_down_checks(source, faulty):
    """Return the configuration with five minutes between the checks of all resources but the faulty one."""
    lines = source.splitlines(keepends=True)
    group = ""
    for number, line in enumerate(lines):
        if found := re.fullmatch(r"  (\w+):\n", line):
            group = found[1]
        elif line.startswith("      ") and not (group == faulty.group and line.strip().startswith(faulty.name)):
            every = "every: 300s" if "type: command" in line else "watch: {every: 300s}"
            lines[number] = line.replace("}\n", f", {every}}}\n")
    return "".join(lines)


def _describe_resource(application):
    program = f"/opt/{application.group}/{application.name}"
    keys = ["type: exec", f"start: {program} start", f"stop: {program} stop"]
    keys.append(f"needs: [{', '.join(application.needs)}]")
    if not application.has_monitor:
        keys.append(f"probe: {program} ping")
    if not application.is_critical:
        keys.append("critical: false")
    return f"      {application.name}: {{{', '.join(keys)}}}"
