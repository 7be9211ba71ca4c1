"""The files of the host that the attributes of a bhyve guest name, and their comparison between hosts.

The brand reads them at each boot. If one is missing, it silently takes the path itself for the password or key, or
generates its own data for cloud-init (omniosorg/pkg5, bhyve/bootlib.py: file_or_string, build_cloudinit_image).
"""

import os
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts._file_comparison import FileComparison

_PREFIX = "file:"
_RECORD_PREFIX = "digest:"
_ATTRIBUTES = ("password", "sshkey", "cloud-init")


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
    return [guest_file for guest_file in files if guest_file.path.startswith("/")]


def describe_files(files: Iterable[GuestFile]) -> list[str]:
    """Return words that name the owner's files, and compare them. A value that names no file may be the password."""
    existing = [guest_file for guest_file in files if os.path.isfile(guest_file.path)]
    # The boot ROM changes with the host's packages.
    record = FileComparison().describe(guest_file.path for guest_file in existing if guest_file.attribute != "bootrom")
    return [
        *(f"{_PREFIX}{guest_file.attribute}|" for guest_file in existing),
        *(_RECORD_PREFIX + word for word in record.split()),
    ]


def compare_files(zone: str, files: Iterable[GuestFile], recorded: str) -> Iterator[CodedProblem]:
    """Yield a problem for each file among the words of `recorded` that this host lacks, or has with other contents."""
    words = recorded.split()
    record = " ".join(word.removeprefix(_RECORD_PREFIX) for word in words if word.startswith(_RECORD_PREFIX))
    for guest_file in (
        candidate for candidate in files if any(word.startswith(f"{_PREFIX}{candidate.attribute}|") for word in words)
    ):
        remedy = msg("copy it from the owner, or keep it on the group's pool")
        if not os.path.isfile(guest_file.path):
            text = msg("zone {name} uses {path}, which does not exist on this host", name=zone, path=guest_file.path)
            # A guest that has booted before can do without the data of cloud-init. Its console must not be opened.
            yield CodedProblem("file-missing", text, remedy, is_doubtful=guest_file.attribute in _ATTRIBUTES)
        elif FileComparison().find_different([guest_file.path], record):
            text = msg("zone {name} uses {path}, which differs from the owner's", name=zone, path=guest_file.path)
            yield CodedProblem("file-differs", text, remedy, is_latent=True)
