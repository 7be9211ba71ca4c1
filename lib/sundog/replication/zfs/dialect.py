"""Finds out what this host's zfs command can do, from its usage text. Release numbers say too little about that."""

import re

from sundog.records import dataclass
from sundog.replication.zfs.interface import ZfsCapabilities
from sundog.solaris.os_release import is_solaris
from sundog.solaris.storage.zfs import QUERY_TIMEOUT_S, ZFS
from sundog.system.run import CommandFailed, Run

SOLARIS = "solaris"
ILLUMOS = "illumos"


@dataclass(frozen=True)
class ZfsDialect:
    """The capabilities of a zfs command, and the forms in which it takes its arguments."""

    capabilities: ZfsCapabilities
    send_options: tuple[str, ...] = ()
    raw_send_options: tuple[str, ...] = ()
    #: The property that has a value other than "-" or "off" if a dataset is encrypted.
    encryption_property: str = ""
    #: One command sets several properties, or destroys several snapshots of a dataset.
    takes_lists: bool = False

    @property
    def is_solaris(self) -> bool:
        return self.capabilities.stream_format == SOLARIS


def detect_dialect(run: Run) -> ZfsDialect:
    """Raises CommandFailed and CommandNotRun."""
    on_solaris = is_solaris(run)
    result = run([ZFS, "help", "send"] if on_solaris else [ZFS, "-?"], timeout_s=QUERY_TIMEOUT_S)
    if result.timed_out or not re.search(r"\bsend \[", result.said):
        raise CommandFailed(result)
    return parse_solaris_usage(result.said) if on_solaris else parse_illumos_usage(result.said)


def parse_illumos_usage(usage: str) -> ZfsDialect:
    """Parse the output of `zfs -?` on illumos or OpenZFS."""
    flags = "".join(re.findall(r"\bsend \[-(\w+)\]", usage))
    has_bookmarks = "\tbookmark " in usage
    capabilities = ZfsCapabilities(
        "command",
        ILLUMOS,
        can_resume="\treceive -A " in usage,
        has_bookmarks=has_bookmarks,
        has_written=has_bookmarks,  # the property is the older of the two
        can_send_compressed="c" in flags,
        can_send_raw="w" in flags,
        can_send_large_blocks="L" in flags,
        can_estimate_size="n" in flags and "P" in flags,
    )
    # -L is always given: a change of it between two streams has zeroed files. -e is never given: an encrypted parent on
    # the standby would refuse the stream.
    return ZfsDialect(
        capabilities,
        send_options=tuple(f"-{flag}" for flag in "Lc" if flag in flags),
        raw_send_options=("-w",),
        encryption_property="encryptionroot" if capabilities.can_send_raw else "",
        takes_lists=has_bookmarks and "\tset <property=value> ..." in usage,
    )


def parse_solaris_usage(usage: str) -> ZfsDialect:
    """Parse the output of `zfs help send` on Solaris 11.4."""
    flags = "".join(re.findall(r"\[-(\w+)", usage))
    capabilities = ZfsCapabilities(
        "command",
        SOLARIS,
        can_resume="C" in flags,
        can_send_compressed="w" in flags,
        can_send_raw="w" in flags and "crypto" in usage,
    )
    return ZfsDialect(
        capabilities,
        send_options=("-w", "compress") if capabilities.can_send_compressed else (),
        raw_send_options=("-w", "crypto"),
        encryption_property="encryption" if capabilities.can_send_compressed else "",  # encryption is the older one
    )
