"""svcadm enable -r: finds all instances that an instance requires (svcadm.c, enable_fmri_rec)."""

from typing import TYPE_CHECKING

from sunlab.smf.configd.fmri import MASTER, parse
from sunlab.smf.configd.properties import first_value, values
from sunlab.smf.configd.repository import Instance
from sunlab.smf.tools import listing

if TYPE_CHECKING:
    from sunlab.smf.request import Reply
    from sunlab.smf.startd_interface import Startd


def find_required_instances(startd: "Startd", instance: Instance, reply: "Reply") -> list[Instance]:
    """Return the instance and, recursively, its restarter, its require_all entities, and the entity of each require_any
    dependency that has only one.
    """
    required: list[Instance] = []
    _walk(startd, instance, required, [], reply)
    return required


def _walk(
    startd: "Startd", instance: Instance, required: list[Instance], ancestors: list[Instance], reply: "Reply"
) -> None:
    if instance in ancestors:
        reply.err(f"svcadm: {instance.fmri}: Dependency cycle detected.")
        return
    if instance in required:
        return
    required.append(instance)
    view = instance.running()
    wanted = [e for e in values(view, "general", "restarter") if e != MASTER]
    for name in listing.dependency_groups(view):
        entities = values(view, name, "entities")
        grouping = first_value(view, name, "grouping")
        if grouping == "require_any" and len(entities) > 1:
            reply.out("\n".join([f"{instance.fmri} requires one of:", *(f"  {e}" for e in entities)]))
        elif grouping in ("require_all", "require_any"):
            wanted += [e for e in entities if parse(e) is not None]
    for entity in wanted:
        targets = listing.resolve_entity(startd, entity)
        if len(targets) > 1:
            reply.err(f"svcadm: {instance.fmri} depends on {entity}, which has multiple instances.")
        elif targets:
            _walk(startd, targets[0], required, [*ancestors, instance], reply)
