"""Converts an uploaded clp.conf, or a tar archive of it and its scripts, for the wizard "New cluster"."""

import tarfile
from pathlib import PurePosixPath
from typing import Any

from sundog.clusterpro.importer.conversion import convert
from sundog.clusterpro.importer.options import ImportOptions
from sundog.clusterpro.importer.source import CONFIG_NAME, MAX_FILES, SCRIPTS, Source, Unreadable
from sundog.config.fields import quoted
from sundog.config.install import FILE
from sundog.config.script_files import decode_script
from sundog.config.size_limits import MAX_FILE_BYTES
from sundog.config.tar_archive import find_main_file, is_archive, list_members, refuse_compressed
from sundog.errors import ConfigProblem
from sundog.messages import msg

_TAR_REMEDY = msg("create it with 'tar cf clp.tar clp.conf scripts', uncompressed")


def convert_upload(name: str, raw: bytes) -> dict[str, Any]:
    """Return the files and the report of the import. No password is among them. Raises ConfigProblem."""
    refuse_compressed(name, raw)
    source = _read_archive(name, raw) if is_archive(name) else Source(name, raw)
    result = convert(source, ImportOptions(copies_passwords=False))
    report = result.report.plain()
    return {
        "files": {FILE: result.cluster_yaml, **{file: decode_script(data) for file, data in result.files.items()}},
        "report": {key: report[key] for key in ("source", "counts", "todo", "assumed", "safety", "steps")},
        "report_text": result.report.format() + "\n",
    }


def _read_archive(name: str, raw: bytes) -> Source:
    try:
        members = {PurePosixPath(member.name): member for member in list_members(raw) if not member.isdir()}
    except ValueError as error:
        raise ConfigProblem(msg("{file} is not a tar archive", file=quoted(name)), _TAR_REMEDY) from error

    def read(member: tarfile.TarInfo) -> bytes:
        return raw[member.offset_data : member.offset_data + member.size]

    config = find_main_file(name, members, CONFIG_NAME)
    if config is None:
        raise ConfigProblem(msg("{file} has no {config_name}", file=quoted(name), config_name=CONFIG_NAME), _TAR_REMEDY)
    folder = config.parent
    if folder.name == "etc" and not any(folder / SCRIPTS in path.parents for path in members):
        folder = folder.parent  # an installation has etc/clp.conf and scripts/
    # macOS adds a ._NAME with the attributes of each file.
    scripts = {
        str(path.relative_to(folder)): member
        for path, member in members.items()
        if folder / SCRIPTS in path.parents and ".." not in path.parts and not path.name.startswith("._")
    }
    if len(scripts) > MAX_FILES:
        raise ConfigProblem(
            msg("{file} has more than {max_files} scripts", file=quoted(name), max_files=MAX_FILES),
            msg("pack only the scripts that are used"),
        )
    files = {}
    unreadable = {}
    for path, member in scripts.items():
        if not member.isfile():
            unreadable[path] = Unreadable(msg("it is not a regular file"))
        elif member.size > MAX_FILE_BYTES:
            unreadable[path] = Unreadable(msg("it is larger than {size} MiB", size=MAX_FILE_BYTES >> 20))
        else:
            files[path] = read(member)
    return Source(CONFIG_NAME, read(members[config]), files, unreadable)
