"""The keys of an iscsi-target in cluster.yaml, and the types of their values."""

import re
from collections.abc import Mapping
from typing import Annotated, Any, NamedTuple

from sundog.config.fields import Field, Word, strangers
from sundog.config.monitor_fields import PasswordFile
from sundog.messages import msg
from sundog.solaris.storage import comstar
from sundog.solaris.storage.dataset_trees import is_in_tree


class IscsiName(Field):
    """The name of an initiator or a target (RFC 7143, 4.2.7), spelt as COMSTAR lists it."""

    kind = msg("the name of an iSCSI node")
    example = "iqn.2026-01.com.example:shop"

    @classmethod
    def objection(cls, text: str) -> str:
        if text.startswith("eui."):
            return (
                "" if re.fullmatch("[0-9A-F]{16}", text[4:]) else msg("it must have 16 upper-case hexadecimal digits")
            )
        if not text.startswith("iqn.") or text != text.lower():
            return msg("it must begin with 'iqn.' and be in lower case")
        return strangers(text, ".-:") or (msg("it is longer than 223 characters") if len(text) > 223 else "")


class TargetName(IscsiName):
    """The name of a target, which only one resource may use."""

    exclusive = "iSCSI target"
    before_address = True

    @property
    def refusal(self) -> str:
        """Apply the rule of validate_iscsi_name (libiscsit.c). stmfadm accepts an initiator name without a date."""
        if self.startswith("eui.") or re.match(r"iqn\.[0-9]{4}-(0[0-9]|1[0-2])\.", self):
            return ""
        return msg("it does not begin with 'iqn.YYYY-MM.', a year and a month")


class VolumeName(Field):
    """A volume of a pool (zfs create -V)."""

    kind = msg("the name of a volume")
    example = "shopweb/disk1"
    exclusive = "volume"
    allows_long_list = True

    @classmethod
    def objection(cls, text: str) -> str:
        return msg("it is not POOL/NAME") if "/" not in text or "" in text.split("/") else strangers(text, "/_-.:")

    @property
    def file(self) -> str:
        return comstar.VOLUME_DIRECTORIES[0] + self

    @property
    def beneath(self) -> tuple[tuple[str, str], ...]:
        above = (self.rsplit("/", levels)[0] for levels in range(self.count("/")))
        return (*(("dataset", name) for name in above), ("pool", self.partition("/")[0]))


class VolumeTree(VolumeName):
    """A pool or file system whose volumes a target serves."""

    kind = msg("the name of a pool or file system")
    example = "shopweb/disks"
    exclusive = "volume tree"

    @classmethod
    def objection(cls, text: str) -> str:
        return msg("it is not POOL or POOL/NAME") if "" in text.split("/") else strangers(text, "/_-.:")


class HostGroupName(Field):
    """A host group of COMSTAR (stmfadm create-hg)."""

    kind = msg("the name of a host group")
    example = "esx"
    min_items = 1

    @classmethod
    def objection(cls, text: str) -> str:
        if text in ("", "All") or text.startswith("-") or len(text) > 255:
            return msg("it is empty, too long or reserved")
        return strangers(text, "_-.:")


class ChapUser(Field):
    kind = msg("a CHAP user name")
    example = "shop"

    @classmethod
    def objection(cls, text: str) -> str:
        return strangers(text, "_-.:@") if 0 < len(text) <= 223 else msg("it is empty, too long or reserved")


class ChapSecretFile(PasswordFile):
    """The path of a file with a CHAP secret. itadm takes the whole file, except for a final line feed."""

    example = "/etc/sundog/chap"

    def content_problem(self, content: bytes) -> str:
        secret = content.removesuffix(b"\n")
        if 12 <= len(secret) <= 255 and re.search(rb"[\0\r\n]|^\xef\xbb\xbf", secret) is None:
            return ""
        return msg("the CHAP secret in {path} must be one line of 12 to 255 bytes", path=self)


class SyncMode(Word):
    """A value of the ZFS property `sync`."""

    allowed = ("always", "standard")


class Params(NamedTuple):
    target: Annotated[TargetName, "the target's name, the same on every host"]
    volumes: Annotated[
        tuple[VolumeName, ...] | None, "the volumes to serve; each keeps its first LUN", "set `volumes_below`"
    ] = None
    initiators: Annotated[
        tuple[IscsiName, ...] | None, "the initiators that may access the volumes", "set `host_groups` or `access`"
    ] = None
    sync: Annotated[
        SyncMode | None,
        "`always`: a write is on disk before it is acknowledged; `standard`: it may be cached",
        "`always`",
    ] = None
    volumes_below: Annotated[
        VolumeTree | None, "a pool or file system, to serve the logical units of all its volumes", "set `volumes`"
    ] = None
    host_groups: Annotated[
        tuple[HostGroupName, ...] | None,
        "the host groups that may access the volumes; with `initiators`, the one group that is created for them",
        "a group for each initiator",
    ] = None
    chap_secret_file: Annotated[
        ChapSecretFile | None,
        "a file with the CHAP secret of the initiators, on each node",
        "the host's default",
    ] = None
    chap_user: Annotated[ChapUser | None, "the CHAP user of the initiators", "each initiator's name"] = None

    def defaults(self) -> Mapping[str, str]:
        return {"sync": "always"}

    @staticmethod
    def one_of() -> tuple[str, ...]:
        return ("volumes", "volumes_below")

    @staticmethod
    def live_keys() -> tuple[str, ...]:
        return ("volumes", "volumes_below")

    @staticmethod
    def nested_keys() -> Mapping[str, Any]:
        from sundog.config.share_access import KEYS

        return KEYS

    def find_missing_access_list(self) -> str:
        return f"initiators: [{IscsiName.example}]" if self.initiators is None and self.host_groups is None else ""

    def covers(self, volume: str) -> bool:
        return is_in_tree(volume, self.volumes_below) if self.volumes_below else volume in (self.volumes or ())

    def pools(self) -> list[str]:
        names = (self.volumes_below,) if self.volumes_below else self.volumes or ()
        return sorted({name.partition("/")[0] for name in names})
