"""The ledger's records of the rights that `sundog allow` has granted or revoked."""

from sundog.records import dataclass

#: What a right covers: the cluster, with `read`, `manage` or `configure` as its name, or one group or zone.
CLUSTER = "cluster"
GROUP = "group"
ZONE = "zone"


@dataclass(frozen=True)
class RightRecord:
    """The last grant or revocation of one right of one user. `version` is that of the ledger that has recorded it."""

    user: str
    scope: str
    name: str
    is_granted: bool
    version: int = 0

    @property
    def key(self) -> tuple[str, str, str]:
        return self.user, self.scope, self.name
