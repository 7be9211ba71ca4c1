"""Reading key files and password files, and refusing unusable ones."""

import base64
import os
from pathlib import Path

import pytest

from sundog.errors import ConfigProblem
from sundog.joining.inviter import load_key_text
from sundog.net.key_files import load_key, read_password, require_trusted_owner


def write_secret(folder: Path, text: bytes, mode: int = 0o600) -> str:
    file = folder / "secret"
    file.write_bytes(text)
    file.chmod(mode)
    return str(file)


@pytest.mark.parametrize("text", [b" pass word ", b" pass word \n", b" pass word \r\nmore\n"])
def test_password_is_the_first_line_including_spaces(tmp_path: Path, text: bytes) -> None:
    """ipmitool reads the same file in the same way."""
    assert read_password(write_secret(tmp_path, text)) == " pass word "


@pytest.mark.parametrize(
    ("text", "mode", "said"),
    [
        (b"sesame\n", 0o640, "mode 0640 gives access to users other than its owner; chmod 600 "),
        (b"", 0o600, "its first line is empty; write the password into it"),
        (b"\nsesame", 0o600, "its first line is empty"),
        (b"\xff\n", 0o600, "it is not UTF-8"),
    ],
)
def test_unusable_password_file_is_refused(tmp_path: Path, text: bytes, mode: int, said: str) -> None:
    with pytest.raises(ConfigProblem, match=f"password file {tmp_path}/secret: {said}"):
        read_password(write_secret(tmp_path, text, mode))


@pytest.mark.parametrize(
    ("text", "mode", "said"),
    [
        (base64.b64encode(bytes(32)), 0o604, "mode 0604 gives access to users other than its owner; chmod 600 "),
        (base64.b64encode(bytes(31)), 0o600, "31 bytes, not 32; copy it from another node"),
        (b"?", 0o600, "not base64; copy it from another node"),
    ],
)
def test_unusable_key_file_is_refused(tmp_path: Path, text: bytes, mode: int, said: str) -> None:
    with pytest.raises(ConfigProblem, match=f"key file {tmp_path}/secret: {said}"):
        load_key(write_secret(tmp_path, text, mode))
    assert load_key(write_secret(tmp_path, base64.b64encode(bytes(32)) + b"\n")) == bytes(32)


def test_missing_secret_is_reported_with_how_to_create_it(tmp_path: Path) -> None:
    with pytest.raises(
        ConfigProblem, match="No such file or directory; copy it from another node.*new cluster.*openssl rand"
    ):
        load_key(str(tmp_path / "key"))
    with pytest.raises(ConfigProblem, match="No such file or directory; write the password into it"):
        read_password(str(tmp_path / "password"))


def test_key_file_owned_by_another_user_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = write_secret(tmp_path, base64.b64encode(bytes(32)))
    os.chown(path, 4711, -1) if os.geteuid() == 0 else monkeypatch.setattr(os, "geteuid", lambda: 4711)
    with pytest.raises(ConfigProblem, match=f"key file {path} belongs to user .*, who can read it; chown root {path}"):
        require_trusted_owner(path)
    monkeypatch.setattr(os, "geteuid", lambda: os.stat(path).st_uid)
    require_trusted_owner(path)
    require_trusted_owner(str(tmp_path / "none"))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_key_file_with_a_byte_order_mark_is_read_and_passed_on_without_it(tmp_path: Path, encoding: str) -> None:
    line = base64.b64encode(bytes(range(32))).decode()
    path = write_secret(tmp_path, f"\ufeff{line}\r\n".encode(encoding))
    assert load_key(path) == bytes(range(32))
    assert load_key_text(path) == f"{line}\n"


def test_key_file_in_utf_16_without_a_mark_is_not_to_be_replaced(tmp_path: Path) -> None:
    with pytest.raises(ConfigProblem, match="contains a NUL character; save it as UTF-8"):
        load_key(write_secret(tmp_path, base64.b64encode(bytes(32)).decode().encode("utf-16-le")))
