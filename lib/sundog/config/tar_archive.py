"""Reads a configuration from a tar archive, such as the builder's export. Nothing is unpacked to disk."""

import io
import re
from collections.abc import Mapping
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from sundog.config.fields import BadValue, quoted
from sundog.config.install import FILE
from sundog.messages import msg

if TYPE_CHECKING:
    from tarfile import TarInfo

#: The first bytes of the formats gzip, compress, xz, zstd, zip and bzip2.
_COMPRESSED = rb"\x1f[\x8b\x9d]|\xfd7zXZ|\x28\xb5\x2f\xfd|PK\x03\x04|BZh[1-9]1AY&SY"


def refuse_compressed(name: str, raw: bytes) -> None:
    if re.match(_COMPRESSED, raw):
        raise BadValue(msg("{file} is compressed", file=quoted(name)), msg("uncompress it first"))


def is_archive(name: str) -> bool:
    return name.lower().endswith(".tar")


def list_members(raw: bytes) -> list["TarInfo"]:
    """Return the headers of an uncompressed archive. Raises ValueError if any of them is damaged.

    tarfile takes a damaged header for the end of the archive. Depending on its patch level, it does the same with a
    negative size, or follows that size backwards for ever.
    """
    import tarfile  # slow to import, and every daemon loads this module

    members = []
    end = 0
    try:
        with tarfile.open(fileobj=io.BytesIO(raw), mode="r:") as archive:
            for member in archive:
                # A long name or extended attributes come first, with a header and a size of their own.
                first = tarfile.TarInfo.frombuf(raw[end : end + tarfile.BLOCKSIZE], "ascii", "replace")
                if first.size < 0 or member.size < 0 or archive.offset < member.offset_data:
                    raise ValueError(f"negative size at offset {end}")
                members.append(member)
                end = archive.offset
    except (tarfile.TarError, OverflowError, IndexError, RecursionError) as error:
        raise ValueError(f"unreadable member near offset {end}") from error
    if any(raw[end : end + 2 * tarfile.BLOCKSIZE]):
        raise ValueError(f"neither a header nor the end marker at offset {end}")
    return members


def find_main_file(name: str, members: Mapping[PurePosixPath, "TarInfo"], file: str) -> PurePosixPath | None:
    """Return the path of the topmost `file` in an archive. Raises BadValue if there are several, or if it is a link."""
    paths = sorted((path for path in members if path.name == file), key=lambda path: (len(path.parts), path))
    if not paths:
        return None
    first = quoted(str(paths[0]))
    if paths[1:] and len(paths[0].parts) == len(paths[1].parts):
        raise BadValue(
            msg(
                "{file} contains both {first} and {second}",
                file=quoted(name),
                first=first,
                second=quoted(str(paths[1])),
            ),
            msg("pack only one configuration"),
        )
    if not _is_regular(members[paths[0]]):
        raise BadValue(
            msg("{member} in {file} is not a regular file", member=first, file=quoted(name)),
            msg("pack the file itself instead of a link"),
        )
    return paths[0]


def _is_regular(member: "TarInfo") -> bool:
    return member.isfile() and not member.issparse()


def read_members(name: str, raw: bytes) -> dict[str, bytes]:
    """Return the regular files of an archive, by their path from its topmost cluster.yaml. Raises BadValue."""
    refuse_compressed(name, raw)
    try:
        members = {PurePosixPath(member.name): member for member in list_members(raw) if not member.isdir()}
    except ValueError as error:
        raise BadValue(
            msg("{file} is not a tar archive", file=quoted(name)), msg("create it with 'tar cf', uncompressed")
        ) from error
    main = find_main_file(name, members, FILE)
    if main is None:
        raise BadValue(msg("{file} has no cluster.yaml", file=quoted(name)), msg("check that you chose the right file"))
    # macOS adds a ._NAME with the attributes of each file.
    return {
        str(path.relative_to(main.parent)): raw[member.offset_data : member.offset_data + member.size]
        for path, member in members.items()
        if _is_regular(member) and main.parent in path.parents and not path.name.startswith("._")
    }
