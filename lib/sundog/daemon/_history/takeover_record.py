"""Records in the cluster history who has taken over from a lost site (incident/_takeovers.py)."""

from collections.abc import Collection

from sundog.daemon._history.cluster_history import HistoryRecorder
from sundog.daemon.coordinator_interface import Coordinator
from sundog.incident.entry_fields import SITE_TAKEOVER
from sundog.journal.writer import make_entry
from sundog.messages import msg
from sundog.text import clean

_MAX_USER_CHARS = 50


def record_takeover(
    daemon: Coordinator, history: HistoryRecorder, site: str, survivors: Collection[str], by: str
) -> bool:
    """Record nothing, and return False, unless a whole site is without a survivor."""
    lost = {name: nodes for name, nodes in daemon.cluster.sites.items() if set(survivors).isdisjoint(nodes)}
    if not lost:
        return False
    user = clean(by, _MAX_USER_CHARS) or msg("a program")
    text = msg("{user} took over at site {site}, without site {lost}", user=user, site=site, lost=", ".join(lost))
    fields = {
        "user": user,
        "site": site,
        "nodes": sorted(survivors),
        "lost_sites": list(lost),
        "lost_nodes": [node for nodes in lost.values() for node in nodes],
    }
    history.record_journal_entry(make_entry(SITE_TAKEOVER, "warning", text, "", daemon.name, fields))
    return True
