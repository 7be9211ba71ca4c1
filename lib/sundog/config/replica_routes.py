"""Resolves the key `standbys` of a zfs-replica into the settings for each pair of source and standby.

Each setting comes from the first of these that has it:

1. the standby's entry;
2. between two sites: the entry of the standby's site, of the source, or of the source's site;
3. the resource.

The source's `link` also counts without sites, because it may be the only link that reaches the source.
"""

import math

from sundog.config.model import ReplicaRoute, Timing
from sundog.config.replica_fields import MaxLoss, ReplicationLink, RoundInterval, TransferLimit
from sundog.config.schema_shapes import Key, LocatedValue, Named, ParsedSection, Scalar, Section
from sundog.config.sections.sites import node_sites
from sundog.messages import msg

DEFAULT_EVERY_S = 1.0
#: With the default timing, it tolerates a lag of 44 s, so a busy moment does not cost the automatic failover.
SUGGESTED_MAX_LOSS = "60s"
_INHERITED = msg("the resource's value")
_ENTRY = Section(
    {
        "every": Key(Scalar(RoundInterval), False, msg("the interval between rounds"), _INHERITED),
        "max_loss": Key(Scalar(MaxLoss), False, msg("the most that this standby may lack"), _INHERITED),
        "link": Key(Scalar(ReplicationLink), False, msg("the LAN link or network that carries the data"), _INHERITED),
        "limit": Key(Scalar(TransferLimit), False, msg("the most bytes sent in a second"), _INHERITED),
    }
)
STANDBYS = Key(
    Named(_ENTRY, least=1), False, msg("`every`, `max_loss`, `link` and `limit` for single nodes or sites"), msg("none")
)


def suggest_max_loss(every_s: float, timing: Timing) -> str:
    """Return SUGGESTED_MAX_LOSS, or the next multiple of it that allows a round to be late by one interval."""
    step_s = MaxLoss(SUGGESTED_MAX_LOSS).seconds
    return f"{math.ceil((timing.smallest_max_loss_s(every_s) + every_s) / step_s) * step_s:.0f}s"


class RouteResolver:
    """Looks up the settings of one resource. An empty source is an unknown one, and an empty standby has no entry."""

    def __init__(self, top: ParsedSection, group: ParsedSection, keys: ParsedSection) -> None:
        self._sites = node_sites(top)
        self._manual_nodes = [found.value for found in group.value("manual_nodes", ())]
        self._keys = keys
        self._entries = keys.record("standbys")

    def find(self, key: str, source: str, standby: str) -> LocatedValue | None:
        entry = self._find_entry(key, source, standby)
        return (self._entries.record(entry) if entry else self._keys).get(key)

    def resolve(self, source: str, standby: str) -> ReplicaRoute:
        max_loss, link, limit = (self.find(key, source, standby) for key in ("max_loss", "link", "limit"))
        every_s = self._every_s(source, standby)
        limit_entry = self._find_entry("limit", source, standby)
        is_slower = every_s > self._every_s("", "") or bool(limit_entry)
        return ReplicaRoute(
            every_s,
            max_loss.value.seconds if max_loss else 0.0,
            str(link.value) if link else "",
            limit.value.bytes if limit else 0,
            limit_entry,
            is_distant=is_slower or standby in self._manual_nodes or self._is_between_sites(source, standby),
        )

    def _every_s(self, source: str, standby: str) -> float:
        every = self.find("every", source, standby)
        return float(every.value.seconds) if every else DEFAULT_EVERY_S

    def _is_between_sites(self, source: str, standby: str) -> bool:
        return bool(source) and self._sites.get(source) != self._sites.get(standby)

    def _find_entry(self, key: str, source: str, standby: str) -> str:
        names = [standby]
        if self._is_between_sites(source, standby):
            names += [self._sites.get(standby, ""), source, self._sites.get(source, "")]
        elif key == "link":
            names.append(source)
        return next((name for name in names if key in self._entries.record(name)), "")
