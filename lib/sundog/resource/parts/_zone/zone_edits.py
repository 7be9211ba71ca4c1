"""Finds, keeps and discards the changes that were made to a zone with zonecfg or zadm on this host.

Such an edit is the difference from the export that host_config.py has saved. It lasts until the cluster's file means
the same, or an operator discards it. A start that must replace the edited configuration sets the edit aside in a file.
The caller holds the zone's lock.
"""

import os
from typing import NamedTuple

from sundog.config._zone_file_meaning import has_same_meaning
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg
from sundog.resource.parts._zone import host_config, zone_file
from sundog.resource.parts._zone.host_config import ZoneParams
from sundog.solaris.host import Host
from sundog.solaris.zone import zones


class ZoneEdit(NamedTuple):
    """The newest edit of a zone on one host."""

    text: str = ""  # the whole configuration, as the zone's file would have it; empty if there is no edit
    is_outdated: bool = False  # the zone's file has changed since the version that was edited
    is_manual: bool = False  # the zone was configured by hand on this host, so no change of its file arrives here


def read_edit(host: Host, params: ZoneParams) -> ZoneEdit:
    """Raises CommandFailed, OSError or UnicodeError."""
    has_copy = os.path.exists(host_config.copy_path(params.zone))
    is_manual = not has_copy and bool(zones.read_config_xml(params.zone))
    if text := host_config.read_present_edit(host, params):
        return ZoneEdit(text, host_config.has_file_changed(params))
    kept = _list_kept(params)
    return ZoneEdit(next(iter(kept.values()), ""), bool(kept), is_manual)


def _list_kept(params: ZoneParams) -> dict[str, str]:
    """Return the edits that were set aside, by path and newest first. Delete those that the zone's file has by now."""
    kept = {}
    for path in reversed(host_config.list_kept_edits(params.zone)):
        text = zone_file.read_text(path) or ""
        present = (host_config.read_config(params), host_config.read_baseline(params.zone))
        if not text or any(other and has_same_meaning(text, other) for other in present):
            os.unlink(path)
        else:
            kept[path] = text
    return kept


def discard_edit(host: Host, params: ZoneParams, text: str) -> None:
    """Drop the newest edit if it is still `text`. Raises SundogError, OSError or UnicodeError.

    zonecfg cannot replace the configuration of an attached zone, so that zone gets the file's at its next start.
    """
    if read_edit(host, params).text != text:
        raise SundogError(msg("zone {zone} has changed meanwhile", zone=params.zone), msg("repeat this command"))
    if not host_config.read_present_edit(host, params):
        os.unlink(next(iter(_list_kept(params))))
        return
    existing = zones.list_zones(host.run).get(params.zone)
    if problem := host_config.mismatch_problem(params, existing):  # it may be another zone of that name
        raise ConfigProblem(problem.what, problem.remedy)
    host_config.record_source(host, params.zone, text)
    if existing is not None and existing.state == "configured":
        host_config.configure_zone(host, params, existing)
        host_config.save_baseline(host, params.zone, host_config.copy_path(params.zone))
