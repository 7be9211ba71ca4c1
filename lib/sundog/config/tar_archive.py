"""Reads a configuration from a tar archive, such as the builder's export. Nothing is unpacked to disk."""

import io
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from sundog.config.fields import BadValue, quoted
from sundog.config.install import FILE
from sundog.messages import msg

if TYPE_CHECKING:
    from tarfile import TarInfo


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


def read_members(name: str, raw: bytes) -> dict[str, bytes]:
    """Return the regular files of an archive, by their path from its topmost cluster.yaml. Raises BadValue."""
    try:
        members = {
            PurePosixPath(member.name): raw[member.offset_data : member.offset_data + member.size]
            for member in list_members(raw)
            if member.isfile() and not member.issparse()
        }
    except ValueError as error:
        raise BadValue(
            msg("{file} is not a tar archive", file=quoted(name)), msg("create it with 'tar cf', uncompressed")
        ) from error
    roots = sorted((path.parent for path in members if path.name == FILE), key=lambda path: len(path.parts))
    if not roots:
        raise BadValue(msg("{file} has no cluster.yaml", file=quoted(name)), msg("check that you chose the right file"))
    # macOS adds a ._NAME with the attributes of each file.
    return {
        str(path.relative_to(roots[0])): content
        for path, content in members.items()
        if roots[0] in path.parents and not path.name.startswith("._")
    }
