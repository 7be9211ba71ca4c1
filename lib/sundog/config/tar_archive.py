"""Reads a configuration from a tar archive, such as the builder's export. Nothing is unpacked to disk."""

import io
from pathlib import PurePosixPath

from sundog.config.fields import BadValue, quoted
from sundog.config.install import FILE
from sundog.messages import msg


def is_archive(name: str) -> bool:
    return name.lower().endswith(".tar")


def read_members(name: str, raw: bytes) -> dict[str, bytes]:
    """Return the regular files of an archive, by their path from its topmost cluster.yaml. Raises BadValue."""
    import tarfile  # slow to import, and every daemon loads this module

    members: dict[PurePosixPath, bytes] = {}
    try:
        with tarfile.open(fileobj=io.BytesIO(raw), mode="r:") as archive:
            for member in archive:
                if archive.offset < member.offset_data:  # tarfile follows a negative size, and never ends
                    raise tarfile.ReadError
                if member.isfile() and not member.issparse():
                    members[PurePosixPath(member.name)] = raw[member.offset_data : member.offset_data + member.size]
    except (tarfile.TarError, ValueError, OverflowError, IndexError, RecursionError) as error:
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
