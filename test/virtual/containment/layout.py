"""The groups of a containment run: several applications each, on shared storage, of which one is faulty."""

from typing import NamedTuple

from virtual.shapes import DISK, WITNESS, Shape, format_group

SHAPES = {
    "two nodes and a disk": Shape(2, DISK),
    "two nodes, a disk and fencing": Shape(2, DISK, has_fencing=True),
    "two nodes and a witness": Shape(2, WITNESS),
    "three nodes": Shape(3),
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


def build_source(shape, applications, timeout_s, is_rarely_checked):
    """Return the configuration. Each group prefers another node, so that groups run on several.

    `is_rarely_checked` tells which resources and their monitors have five minutes between their checks.
    """
    groups = "\ngroups:\n"
    for position, group in enumerate(dict.fromkeys(one.group for one in applications)):
        members = [one for one in applications if one.group == group]
        resources = {
            "data": f"type: zpool, pool: {group}",
            "ip": f"type: floating-ip, address: 192.0.2.{100 + position}/24",
            **{one.name: _describe_resource(one) for one in members},
        }
        monitors = {}
        for name in resources:
            if is_rarely_checked(group, name):
                resources[name] += ", watch: {every: 300s}"
        for name in (one.name for one in members if one.has_monitor):
            every = ", every: 300s" if is_rarely_checked(group, name) else ""
            monitors[f"{name}-page"] = f"type: command, run: /opt/check, resource: {name}{every}"
        groups += format_group(group, SHAPES[shape].list_nodes(position), resources, monitors)
    return SHAPES[shape].build(groups, timeout_s, has_private_link=False)


def _describe_resource(application):
    program = f"/opt/{application.group}/{application.name}"
    keys = ["type: exec", f"start: {program} start", f"stop: {program} stop"]
    keys.append(f"needs: [{', '.join(application.needs)}]")
    if not application.has_monitor:
        keys.append(f"probe: {program} ping")
    if not application.is_critical:
        keys.append("critical: false")
    return ", ".join(keys)
