"""Decides when svc.startd begins to manage an instance that `svccfg add` has created.

illumos waits for general/enabled (startd/graph.c, configure_vertex). Solaris 11 also has incomplete instances, which
lack general/complete (svcs(1), -a). It is not known whether `add` sets that property on Solaris, so a node can be set
to behave either way.
"""

from sunlab.platform import Platform
from sunlab.smf.configd.properties import Group, Prop, first_value
from sunlab.smf.configd.repository import Instance, Repository

#: On a Solaris node, this file selects one of the three behaviours below. The default is INCOMPLETE.
FILE = "/etc/sunlab-svccfg-add"
#: INCOMPLETE: `add` creates an empty instance that needs general/complete. COMPLETE: it creates `general` with both
#: properties. PLAIN: it behaves as on illumos.
INCOMPLETE = "incomplete"
COMPLETE = "complete"
PLAIN = "plain"


def read_add_behaviour(platform: Platform) -> str:
    if not platform.incomplete_instances:
        return PLAIN
    try:
        with open(FILE, encoding="ascii") as file:
            return file.read().strip()
    except FileNotFoundError:
        return INCOMPLETE


def initialise_instance(platform: Platform, repository: Repository, instance: Instance) -> None:
    """Give a new instance the properties that `add` sets."""
    if read_add_behaviour(platform) == COMPLETE:
        repository.put_group(
            instance,
            "general",
            Group("framework", {"complete": Prop("astring", (instance.text,)), "enabled": Prop("boolean", ("false",))}),
        )


def is_incomplete(platform: Platform, instance: Instance) -> bool:
    if "last-import" in instance.snapshots or "restarter" in instance.groups:
        return False
    general = instance.groups.get("general")
    return (general is None or "complete" not in general.props) and read_add_behaviour(platform) != PLAIN


def can_be_managed(platform: Platform, instance: Instance) -> bool:
    """Return whether svc.startd manages the instance: it has general/enabled and is not incomplete."""
    return bool(first_value(instance.current(), "general", "enabled")) and not is_incomplete(platform, instance)
