"""Writes the result of an import into a folder: all of it or nothing, and without destroying any file."""

import contextlib
import itertools
import json
import os
import shutil
import tempfile

from sundog.clusterpro.importer.conversion import ImportResult
from sundog.clusterpro.importer.passwords import SECRETS_FOLDER
from sundog.clusterpro.importer.source import SCRIPTS, Source, is_inside
from sundog.config import install
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg, strerror

REPORT_TEXT = "report.txt"
REPORT_JSON = "report.json"
#: All that an import writes. cluster.yaml comes last, so a folder that has it has the rest.
ENTRIES = (SCRIPTS, "zones", SECRETS_FOLDER, REPORT_TEXT, REPORT_JSON, install.FILE)
_PRIVATE_FOLDER = 0o700


def find_existing(folder: str, source: Source) -> list[str]:
    """Return the entries of `folder` that an import would replace. Raises ConfigProblem for an unsuitable folder."""
    if not folder or (os.path.lexists(folder) and not os.path.isdir(folder)):
        raise ConfigProblem(msg("{folder!r} is not a folder", folder=folder), msg("name a new folder with --out"))
    if is_inside(folder, install.DIRECTORY):
        raise ConfigProblem(
            msg("{directory} holds the active configuration", directory=install.DIRECTORY),
            msg("import into another folder, and run 'sundog apply'"),
        )
    scripts = os.path.join(source.folder, SCRIPTS)
    has_scripts = bool(source.folder and (source.files or source.unreadable))
    if any(is_inside(source.name, os.path.join(folder, name)) for name in ENTRIES) or (
        has_scripts and (is_inside(folder, scripts) or is_inside(scripts, os.path.join(folder, SCRIPTS)))
    ):
        raise ConfigProblem(
            msg("writing to {folder} would change the input", folder=folder), msg("name another folder with --out")
        )
    return [name for name in ENTRIES if os.path.lexists(os.path.join(folder, name))]


def write_result(result: ImportResult, folder: str, may_replace: bool = False) -> str:
    """Write the result. Return the subfolder to which existing entries were moved, or "". Raises SundogError."""
    folder = os.path.abspath(folder)
    exists = os.path.isdir(folder)
    staging = ""
    try:
        os.makedirs(os.path.dirname(folder), exist_ok=True)
        staging = tempfile.mkdtemp(prefix=".import-", dir=folder if exists else os.path.dirname(folder))
        _write_files(result, staging)
        if exists:
            return _move_entries(staging, folder, may_replace)
        os.rename(staging, folder)
        install.sync_directory(os.path.dirname(folder))
        return ""
    except OSError as error:
        remedy = install.write_failure_hint(os.path.dirname(folder))
        raise SundogError(
            msg("cannot write to {folder}: {error}", folder=folder, error=strerror(error)), remedy
        ) from None
    finally:
        if staging:
            shutil.rmtree(staging, ignore_errors=True)


def _write_files(result: ImportResult, folder: str) -> None:
    contents = {
        **result.files,
        **{f"{SECRETS_FOLDER}/{name}": f"{value}\n".encode() for name, value in result.secrets.items()},
        REPORT_TEXT: f"{result.report.format()}\n".encode(),
        REPORT_JSON: f"{json.dumps(result.report.plain(), indent=1)}\n".encode(),
        install.FILE: result.cluster_yaml.encode(),
    }
    for name, data in contents.items():
        path = install.path_inside(folder, name)
        os.makedirs(os.path.dirname(path), _PRIVATE_FOLDER, exist_ok=True)
        install.write_synced(path, data, install.file_mode(folder, path))


def _move_entries(staging: str, folder: str, may_replace: bool) -> str:
    """Move the existing entries aside and the new ones in. If one move fails, undo the others."""
    existing = [name for name in reversed(ENTRIES) if os.path.lexists(os.path.join(folder, name))]
    backup = ""
    if existing and not may_replace:
        raise ConfigProblem(
            msg("{folder} already has {existing}", folder=folder, existing=", ".join(existing)),
            msg("name another folder, or add --force"),
        )
    if existing:
        candidates = (os.path.join(folder, f"before-import-{number}") for number in itertools.count(1))
        backup = next(path for path in candidates if not os.path.lexists(path))
        os.mkdir(backup, _PRIVATE_FOLDER)
    moves = [(os.path.join(folder, name), os.path.join(backup, name)) for name in existing]
    written = [name for name in ENTRIES if os.path.lexists(os.path.join(staging, name))]
    moves += [(os.path.join(staging, name), os.path.join(folder, name)) for name in written]
    with contextlib.ExitStack() as undo:
        if backup:
            undo.callback(os.rmdir, backup)
        for old, new in moves:
            os.rename(old, new)
            undo.callback(os.rename, new, old)
        install.sync_directory(folder)
        undo.pop_all()
    return backup
