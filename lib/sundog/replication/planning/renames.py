"""Orders the renames that give every dataset of a round its parent and its name."""

from __future__ import annotations

from collections.abc import Mapping

from sundog.replication.model import Dataset, PlanStep, Rename
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.names import leaf_of, parent_of, staging_name


def rename_holders(inventory: PoolInventory, holders: Mapping[str, Dataset]) -> list[PlanStep]:
    """Arrange `holders` (by relative name, parents first) below the root's holder, whatever name that one has.

    A dataset that is in the way gets a staging name. A rename also renames all descendants, so a dataset is known here
    by the name that it had at first, and by its slot: its parent's first name and its own last component.
    """
    top = holders[""]
    if top.name != inventory.top_of(top.name):
        return [Rename(top.name, staging_name(inventory.store, 0, inventory.datasets))]
    slots = {name: (parent_of(name), leaf_of(name)) for name in inventory.working}
    occupants = {slot: name for name, slot in slots.items()}
    leaves = {f"/{leaf}" for _, leaf in slots.values()}
    steps: list[PlanStep] = []

    def present_name(name: str) -> str:
        if name not in slots:
            return name
        parent, leaf = slots[name]
        return f"{present_name(parent)}/{leaf}"

    def move(name: str, slot: tuple[str, str]) -> None:
        old_name = present_name(name)
        del occupants[slots[name]]
        slots[name], occupants[slot] = slot, name
        steps.append(Rename(old_name, present_name(name)))

    for relative, holder in holders.items():
        slot = (holders[parent_of(relative)].name, leaf_of(relative))
        if not relative or slots[holder.name] == slot:
            continue
        if slot in occupants:
            spare = staging_name("", holder.snapshots[-1].guid, leaves)
            leaves.add(spare)
            move(occupants[slot], (slot[0], leaf_of(spare)))
        move(holder.name, slot)
    return steps
