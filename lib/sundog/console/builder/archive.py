"""Exports and imports a draft configuration as a tar archive or a single file, entirely in memory."""

import io
import tarfile
import time
from collections.abc import Mapping

from sundog.config.fields import quoted
from sundog.config.install import FILE, file_mode, path_inside
from sundog.config.script_files import decode_script, file_bytes, is_script
from sundog.config.size_limits import MAX_FILE_BYTES, larger_than_limit
from sundog.config.tar_archive import is_archive, read_members, refuse_compressed
from sundog.errors import ConfigProblem
from sundog.messages import msg


def pack_draft(draft: Mapping[str, str]) -> bytes:
    """Return the draft as a tar archive. Raise `ConfigProblem` for a name that would unpack outside the directory."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, text in draft.items():
            path_inside(".", name)
            member = tarfile.TarInfo(name)
            raw = file_bytes(text)
            member.size = len(raw)
            member.mode = file_mode(".", name)
            member.mtime = int(time.time())
            archive.addfile(member, io.BytesIO(raw))
    return buffer.getvalue()


def unpack_upload(name: str, raw: bytes) -> dict[str, str]:
    """Return the text files in an upload, by name. A YAML file of any name becomes cluster.yaml.

    Raise `ConfigProblem` if the upload cannot be used.
    """
    if not is_archive(name):
        refuse_compressed(name, raw)
        return {FILE if name.lower().endswith((".yaml", ".yml")) else name: decode_file(name, raw)}
    return {path: decode_file(path, content) for path, content in read_members(name, raw).items()}


def decode_file(name: str, raw: bytes) -> str:
    if len(raw) > MAX_FILE_BYTES:
        raise ConfigProblem(larger_than_limit(quoted(name)), msg("check that you chose the right file"))
    if is_script(name):
        return decode_script(raw)
    from w3lib.encoding import read_bom

    encoding, _ = read_bom(raw)
    try:
        text = raw.decode(encoding or "utf-8").removeprefix("\ufeff")
    except UnicodeDecodeError as error:
        line = raw.count(b"\n", 0, error.start) + 1
        raise ConfigProblem(
            msg("{file} is not UTF-8 on line {line}", file=quoted(name), line=line), msg("save it as UTF-8")
        ) from error
    return text.replace("\r\n", "\n").replace("\r", "\n")
