"""When svc.startd takes up an instance that `svccfg add` has made.

illumos waits for general/enabled (startd/graph.c, configure_vertex). Solaris 11 also knows incomplete instances, which
lack general/complete (svcs(1), -a). Whether its `add` sets that property is not known, so a node can have either.
"""

from sunlab.platform import Platform
from sunlab.smf.configd.properties import Group, Prop, first
from sunlab.smf.configd.repository import Instance, Repository

#: On a Solaris node, one of the three words below. Without the file: INCOMPLETE.
FILE = "/etc/sunlab-svccfg-add"
#: `add` makes an empty instance that needs general/complete; it makes `general` with both properties; as on illumos.
INCOMPLETE = "incomplete"
COMPLETE = "complete"
PLAIN = "plain"


def behaviour(platform: Platform) -> str:
    if not platform.incomplete_instances:
        return PLAIN
    try:
        with open(FILE, encoding="ascii") as file:
            return file.read().strip()
    except FileNotFoundError:
        return INCOMPLETE


def added(platform: Platform, repository: Repository, instance: Instance) -> None:
    """What `add` puts into a new instance."""
    if behaviour(platform) == COMPLETE:
        repository.put_group(
            instance,
            "general",
            Group("framework", {"complete": Prop("astring", (instance.text,)), "enabled": Prop("boolean", ("false",))}),
        )


def is_incomplete(platform: Platform, instance: Instance) -> bool:
    if "last-import" in instance.snapshots or "restarter" in instance.groups:
        return False
    general = instance.groups.get("general")
    return (general is None or "complete" not in general.props) and behaviour(platform) != PLAIN


def can_be_taken_up(platform: Platform, instance: Instance) -> bool:
    return bool(first(instance.current(), "general", "enabled")) and not is_incomplete(platform, instance)
