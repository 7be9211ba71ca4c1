"""The ledger's record of the resources that the active configuration has removed without a stop."""

from collections.abc import Mapping
from dataclasses import field

from sundog.core.ledger import formats
from sundog.records import dataclass


@dataclass(frozen=True)
class GroupRelease:
    """What leaves one group. The leader fills in the owner."""

    resources: tuple[str, ...]  # empty for a group whose stop only has to follow that of a released dependent
    stops_group: bool  # the rest of the group stops too, and does not stay online
    node: str = ""
    boot_id: str = ""
    is_pending: bool = True  # that boot may still have units for the resources
    # Only in the request: what identifies the resources, for `Ledger.released`.
    holds: tuple[str, ...] = field(default=(), metadata=formats.IN_NINTH)


@dataclass(frozen=True)
class Release:
    """The node `sender` changes the configuration `base_digest` into `digest`, which becomes `config_version`."""

    sender: str
    base_digest: str
    digest: str
    is_rollback: bool
    groups: Mapping[str, GroupRelease]
    config_version: int = 0

    @property
    def pending(self) -> dict[str, GroupRelease]:
        return {name: part for name, part in self.groups.items() if part.is_pending}
