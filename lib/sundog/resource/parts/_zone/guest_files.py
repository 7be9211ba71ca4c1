"""The files of the host that the attributes of a bhyve guest name, and their comparison between hosts.

The brand reads them at each boot. If one is missing, it silently takes the path itself for the password or key, or
generates its own data for cloud-init (omniosorg/pkg5, bhyve/bootlib.py: file_or_string, build_cloudinit_image).
"""

import os
from typing import Iterable, Iterator, Mapping, NamedTuple

from sundog.messages import msg
from sundog.platforms.problems import CodedProblem

_PREFIX = "file:"
_ATTRIBUTES = ("password", "sshkey", "cloud-init")
_MAX_BYTES = 1 << 20


class GuestFile(NamedTuple):
    attribute: str
    path: str

    @property
    def is_password(self) -> bool:
        return self.attribute in ("vnc", "password")


def list_guest_files(resources: Iterable[tuple[str, Mapping[str, str]]]) -> list[GuestFile]:
    """Return the absolute paths in the attributes among a guest's zonecfg resources."""
    attributes = {entry.get("name", ""): entry.get("value", "") for kind, entry in resources if kind == "attr"}
    files = [GuestFile(name, attributes.get(name, "")) for name in _ATTRIBUTES]
    options = (option.partition("=") for option in attributes.get("vnc", "").split(","))
    files += [GuestFile("vnc", value) for name, _, value in options if name == "password"]
    if attributes.get("bootrom", "").startswith("/usr/"):  # bhyve opens it in the zone, which has the host's /usr
        files.append(GuestFile("bootrom", attributes["bootrom"]))
    return [one for one in files if one.path.startswith("/")]


def describe_files(files: Iterable[GuestFile]) -> list[str]:
    """Return one word for each of the owner's files. A value that names no file there may be the password itself."""
    return [f"{_PREFIX}{one.attribute}|{_read_checksum(one)}" for one in files if os.path.isfile(one.path)]


def compare_files(zone: str, files: Iterable[GuestFile], recorded: str) -> Iterator[CodedProblem]:
    """Yield a problem for each file among the words of `recorded` that this host lacks, or has with other contents."""
    words = (word.removeprefix(_PREFIX).partition("|") for word in recorded.split() if word.startswith(_PREFIX))
    checksums = {attribute: checksum for attribute, _, checksum in words}
    for one in (one for one in files if one.attribute in checksums):
        remedy = msg("copy it from the owner, or keep it on the group's pool")
        if not os.path.isfile(one.path):
            text = msg("zone {name} uses {path}, which does not exist on this host", name=zone, path=one.path)
            # A guest that has booted before can do without the data of cloud-init. Its console must not be opened.
            yield CodedProblem("file-missing", text, remedy, is_doubtful=one.attribute in _ATTRIBUTES)
        elif checksums[one.attribute] not in ("", _read_checksum(one)):
            text = msg("zone {name} uses {path}, which differs from the owner's", name=zone, path=one.path)
            yield CodedProblem("file-differs", text, remedy, is_latent=True)


def _read_checksum(file: GuestFile) -> str:
    """Return a checksum, or "". That of a password has only one byte, which does not help to guess the password."""
    import hashlib  # imported late: a start does not need it

    if file.attribute == "bootrom":  # it changes with the host's packages
        return ""
    try:
        with open(file.path, "rb") as opened:
            contents = opened.read(_MAX_BYTES).strip()
    except OSError:
        return ""
    return hashlib.sha256(contents).hexdigest()[: 2 if file.is_password else 6]
