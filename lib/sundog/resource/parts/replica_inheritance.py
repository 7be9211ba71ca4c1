"""Compares what a replicated dataset inherits from its parent, which no round carries, between owner and standby.

The owner records the values as the dataset's identity: those of PROPERTIES, in order, separated by tabs. A value is
empty if the dataset does not inherit it.
"""

import shlex
import zlib
from collections.abc import Mapping
from typing import NamedTuple

from sundog.kinds import Problem, own_group
from sundog.messages import join, msg
from sundog.platforms.problems import CodedProblem
from sundog.solaris.host import Host
from sundog.solaris.storage import zfs
from sundog.solaris.storage._listing import read_listing
from sundog.system.run import CommandFailed

#: These decide where the data appears, and whether it can be used. A new one goes at the end.
PROPERTIES = ("mountpoint", "readonly", "sharenfs", "sharesmb", "exec", "setuid", "devices")
#: A longer value is recorded as its checksum, which keeps the ledger small.
_MAX_VALUE_LENGTH = 64
_CHECKSUM_MARK = "#"


class PropertySetting(NamedTuple):
    value: str
    is_own: bool  # it is set on the dataset itself, or does not apply to it


def identity_key(dataset: str) -> str:
    return f"dataset {dataset}"


def describe_inheritance(host: Host, dataset: str) -> dict[str, str]:
    """Return the identity to record. Raises CommandFailed."""
    parents, own = _read_settings(host, dataset)
    values = ("" if own[prop].is_own else _shorten(parents[prop].value) for prop in PROPERTIES)
    return {identity_key(dataset): "\t".join(values)} if own and parents else {}


def inheritance_problems(host: Host, dataset: str, known: Mapping[str, str]) -> list[Problem]:
    """Return the differences from the last owner. Raises CommandFailed."""
    recorded = known.get(identity_key(dataset))
    if not recorded:
        return []
    parents, own = _read_settings(host, dataset)
    # Only a standby's copy is made read-only. A change on the source is the operator's intent.
    if not parents or (own and own["readonly"] != PropertySetting("on", is_own=True)):
        return []
    return [
        _describe_difference(dataset, prop, parents[prop].value, wanted)
        for prop, wanted in zip(PROPERTIES, recorded.split("\t"))
        if wanted and wanted != _shorten(parents[prop].value)
    ]


def _describe_difference(dataset: str, prop: str, value: str, wanted: str) -> Problem:
    parent = dataset.rpartition("/")[0]
    if wanted.startswith(_CHECKSUM_MARK):
        remedy = msg("give {parent} the same {prop} as on that node", parent=parent, prop=prop)
    else:
        remedy = f"zfs set {prop}={shlex.quote(wanted)} {parent}"
    if prop == "mountpoint" and not value.startswith("/"):
        remedy += f"; zfs unmount {dataset}"  # zfs mounts the file systems that get their first mount point
    alternative = msg(
        "if the group is offline and the change is intended, run '{command}'",
        command=f"sundog group accept {own_group()}",
    )
    return CodedProblem(
        "storage-mismatch",
        msg(
            "{dataset} inherits {prop}={value} from {parent} on this host, unlike on its last owner",
            dataset=dataset,
            prop=prop,
            value=value,
            parent=parent,
        ),
        join("; ", (remedy, alternative)),
    )


def _read_settings(host: Host, dataset: str) -> tuple[dict[str, PropertySetting], dict[str, PropertySetting]]:
    """Return the settings of the parent and of the dataset. One that does not exist has none."""
    names = (dataset.rpartition("/")[0], dataset)
    query = ("get", "-H", "-o", "name,source,value", ",".join(PROPERTIES), *names)
    rows, result = read_listing(host.run, *query, timeout_s=zfs.QUERY_TIMEOUT_S)
    if not result.ok and "does not exist" not in result.said:
        raise CommandFailed(result)

    def settings_of(wanted: str) -> dict[str, PropertySetting]:
        # Solaris has other names for the share properties, so the rows are matched by their order.
        settings = [
            PropertySetting(value, source in ("local", "received", "temporary", "-"))
            for name, source, value in rows
            if name == wanted
        ]
        return dict(zip(PROPERTIES, settings)) if len(settings) == len(PROPERTIES) else {}

    return settings_of(names[0]), settings_of(dataset)


def _shorten(value: str) -> str:
    if len(value) <= _MAX_VALUE_LENGTH and value.isascii() and value.isprintable():
        return value
    return f"{_CHECKSUM_MARK}{zlib.crc32(value.encode(errors='replace')):08x}"
