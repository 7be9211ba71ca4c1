"""The backup file: its contents, its integrity and passphrase checks, and the entries that it may have."""

import hashlib
import json
import os
from dataclasses import replace

import pytest
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.kdf.hkdf import HKDFExpand

from sundog.backup import contents, create, envelope, included_files, restore, verify
from sundog.backup.contents import HostFile, UserRights
from sundog.backup.envelope import BadBackup, WrongPassphrase
from sundog.config.load import parse
from sundog.errors import SundogError
from sundog.messages import Message, msg
from sundog.net.key_files import format_key_file
from sundog.resource import parameters

KEY = bytes(range(32))
SOURCE = """cluster: shop
key_file: {top}/key
nodes: {{n1: {{addresses: [192.0.2.1]}}, n2: {{addresses: [192.0.2.2]}}}}
links: {{lan: {{type: lan, network: 192.0.2.0/24}}}}
fence:
  n1: [{{type: ipmi, address: 192.0.2.101, user: a, password_file: {top}/bmc}}]
  n2: [{{type: ipmi, address: 192.0.2.102, user: a, password_file: {top}/absent}}]
recovery: {{script: {top}/tell}}
groups:
  web:
    nodes: [n1, n2]
    resources:
      app:
        type: exec
        start: /bin/sh -e {top}/start {top}/data > {top}/log; {top}/program &
        stop: /usr/bin/su app -c '{top}/stop now'
        probe: /tank/probe
"""


@pytest.fixture(autouse=True)
def few_rounds(monkeypatch):
    monkeypatch.setattr(envelope, "ROUNDS", 10)


@pytest.fixture
def gathered(tmp_path, monkeypatch):
    for name, data in {
        "key": format_key_file(KEY),
        "bmc": b"hunter2\n",
        "start": b"true\n",
        "stop": b"#!/bin/sh\n",
        "tell": b"#!/bin/sh\n",
        "data": b"rows",
        "log": b"lines",
        "program": b"\x7fELF",
    }.items():
        (tmp_path / name).touch(0o600)
        (tmp_path / name).write_bytes(data)
    monkeypatch.setattr(create, "local_paths", lambda _, places: [one for one in places if one[:6] != "/tank/"])
    monkeypatch.setattr(create.user_attr_rights, "read_rights", tuple)
    return create.gather_contents(
        parse(SOURCE.format(top=tmp_path), name="x", types=parameters(), files={}), "ann", None
    )


def reopen(tmp_path, raw, passphrase="pässe"):
    file = tmp_path / "backup"
    file.write_bytes(raw)
    return verify.open_backup(envelope.read(str(file)), passphrase, str(file))


def sealed(held):
    return envelope.seal(contents.to_json(held), "pässe")


def test_backup_has_referenced_scripts_and_passwords_and_lists_omissions(gathered, tmp_path):
    assert {os.path.basename(one.path): one.kind for one in gathered.host_files} == {
        "key": "key",
        "bmc": "credential",
        "start": "script",
        "stop": "script",
        "tell": "script",
    }
    assert set(gathered.omitted) == {f"{tmp_path}/absent", f"{tmp_path}/program", "/tank/probe"}
    backup = reopen(tmp_path, sealed(gathered), "pa\u0308sse")
    assert (backup.contents, backup.key) == (gathered, KEY)
    assert "hunter2" not in json.dumps(gathered.summary()) + repr(gathered)


@pytest.fixture
def tokens(tmp_path, monkeypatch):
    """The console's tokens, beside a link in the place of its other file."""
    file, link = tmp_path / "tokens.json", tmp_path / "clusters.json"
    file.write_text('{"records": []}')
    link.symlink_to(tmp_path / "data")
    monkeypatch.setattr(included_files, "CONSOLE_STATE", (str(file), str(link)))
    monkeypatch.setattr(restore.install, "DIRECTORY", str(tmp_path))
    return file


def test_console_records_are_restored_only_to_their_host_if_it_has_lost_them(tokens, gathered, tmp_path):
    def is_restored(held):
        backup = reopen(tmp_path, sealed(held))
        plan = restore.RestorePlan(backup, "n1", backup.cluster)
        restore._plan_files(plan, True)
        return str(tokens) in [file.path for file in plan.files]

    assert gathered.summary()["contents"]["console"] == [str(tokens)]
    assert f"{tmp_path}/clusters.json" in gathered.omitted
    tokens.write_text("newer")
    assert not is_restored(gathered)
    tokens.unlink()
    assert is_restored(gathered) and not is_restored(replace(gathered, host="another"))


def test_backup_says_that_it_omits_the_tokens(tokens, monkeypatch, request):
    monkeypatch.setattr(included_files, "CONSOLE_TOKENS", str(tokens))
    gathered = request.getfixturevalue("gathered")
    assert str(tokens) in gathered.omitted and not gathered.summary()["contents"]["console"]


def test_restore_revives_no_token_of_an_earlier_releases_backup(tokens, gathered, tmp_path, monkeypatch):
    monkeypatch.setattr(included_files, "CONSOLE_TOKENS", str(tokens))
    tokens.unlink()
    backup = reopen(tmp_path, sealed(gathered))
    plan = restore.RestorePlan(backup, "n1", backup.cluster)
    restore._plan_files(plan, True)
    assert str(tokens) not in [file.path for file in plan.files] and len(plan.warnings) == 1


def test_stored_backup_with_separate_console_records_opens(tokens, gathered):
    stored = json.loads(contents.to_json(gathered))
    files = stored["host_files"]
    stored["console_state"] = [file for file in files if file["kind"] == contents.CONSOLE_RECORDS]
    stored["host_files"] = [file for file in files if file["kind"] != contents.CONSOLE_RECORDS]
    assert stored["console_state"]
    assert set(contents.from_json(json.dumps(stored), "backup").host_files) == set(gathered.host_files)


def test_another_library_opens_the_file_by_its_documented_format():
    text = "".join(map(str, range(50_000)))
    raw = envelope.seal(text, "secret")
    assert b"1234567" not in raw and raw != envelope.seal(text, "secret")
    master = hashlib.pbkdf2_hmac("sha256", b"secret", raw[20:36], int.from_bytes(raw[16:20], "big"))
    password = HKDFExpand(hashes.SHA256(), 32, b"cipher").derive(master).hex().encode()
    key = hashlib.sha256(password).digest()
    cipher = Cipher(algorithms.AES(key), modes.CBC(hashlib.sha256(key + password).digest()[:16]))
    plain = cipher.decryptor().update(raw[60:-64])
    assert plain[: -plain[-1]].decode() == text == envelope.unseal(raw, "secret", "x")


def flipped(raw, at):
    return raw[:at] + bytes([raw[at] ^ 1]) + raw[at + 1 :]


def with_checksum(raw):
    return raw[:-32] + hashlib.sha256(raw[:-32]).digest()


@pytest.mark.parametrize(
    "spoil, reason",
    [
        (lambda raw: b"", "not a Sundog backup"),
        (lambda raw: b"cluster: shop\n" * 20, "not a Sundog backup"),
        (lambda raw: raw[:5], "truncated"),
        (lambda raw: raw[: len(raw) // 2], "truncated"),
        (lambda raw: raw[:-1], "truncated"),
        (lambda raw: raw + b"\n", "damaged"),
        (lambda raw: flipped(raw, 25), "damaged"),
        (lambda raw: flipped(raw, 200), "damaged"),
        (lambda raw: with_checksum(flipped(raw, 200)), "authentication fails"),
        (lambda raw: with_checksum(raw[:16] + b"\xff" + raw[17:]), "damaged"),
        (lambda raw: raw[:15] + b"\x02" + raw[16:], "backup format 2"),
        (lambda raw: raw + bytes(20_000), "larger than"),
        (lambda raw: envelope.seal('{"cluster": 1}', "pässe"), "malformed"),
    ],
)
def test_a_bad_file_is_refused_with_the_reason(gathered, tmp_path, monkeypatch, spoil, reason):
    monkeypatch.setattr(envelope, "MAX_BYTES", 20_000)
    with pytest.raises(BadBackup, match=reason):
        reopen(tmp_path, spoil(sealed(gathered)))


def test_wrong_passphrase_is_distinguished_from_damage(gathered, tmp_path):
    with pytest.raises(WrongPassphrase):
        reopen(tmp_path, sealed(gathered), "passe")


@pytest.mark.parametrize("path", ["/opt/unnamed", "{top}/../x", "relative", "/bin/sh", "{top}/start"])
def test_an_entry_that_the_configuration_does_not_allow_is_refused(gathered, tmp_path, path):
    stray = HostFile(path.format(top=tmp_path), contents.SCRIPT, 0o755, "root", "root", b"x")
    with pytest.raises(BadBackup, match="outside the allowed places"):
        reopen(tmp_path, sealed(replace(gathered, host_files=(*gathered.host_files, stray))))


@pytest.mark.parametrize(
    "change",
    [
        {"files": {"../x": ""}},
        {"files": {"unnamed": ""}},
        {"pools": {"../x": "1"}},
        {"host_files": ()},
        {"rights": (UserRights("ann", ("solaris.*",), ()),)},
        {"rights": (UserRights("ann", (), ("All",)),)},
    ],
)
def test_other_malformed_contents_are_refused(gathered, tmp_path, change):
    with pytest.raises(BadBackup):
        reopen(tmp_path, sealed(replace(gathered, **change)))


def test_a_backup_of_another_cluster_is_refused(gathered, tmp_path, monkeypatch):
    backup = reopen(tmp_path, sealed(gathered))
    assert verify.require_same_cluster(backup, b"cluster: 'shop'\n", format_key_file(KEY)) is True
    assert verify.require_same_cluster(backup, b"\xff", b"damaged") is False
    for configuration, key in ((b"cluster: office\n", None), (b"cluster: shop\n", format_key_file(bytes(32)))):
        with pytest.raises(verify.OtherCluster):
            verify.require_same_cluster(backup, configuration, key)
    for host in ("n9", "n1.example.com"):
        monkeypatch.setattr(os, "uname", lambda host=host: os.uname_result(("", host, "", "", "")))
        with pytest.raises(verify.OtherCluster):
            verify.node_name(backup.cluster, ())
    assert verify.node_name(backup.cluster, (verify.ADDRESSES,)) == "n1"


def test_the_files_of_the_console_are_found():
    text = "tls: {certificate_file: /c.pem, key_file: /k.pem}\ntokens: {a: {file: /t, access: metrics}}\nlisten: x\n"
    assert sorted(included_files.console_files(text)) == ["/c.pem", "/k.pem", "/t"]
    assert included_files.console_files("a: [") == included_files.console_files("&a {b: *a}") == []


def test_backup_replaces_only_a_backup_and_atomically(tmp_path, monkeypatch):
    file = tmp_path / "backup"
    file.write_text("notes")
    with pytest.raises(SundogError, match="not a Sundog backup"):
        create.check_target(str(file))
    file.write_bytes(envelope.MAGIC)
    create.check_target(str(file))
    create.write_file(str(file), b"new")
    assert file.stat().st_mode & 0o777 == 0o600

    def full(_):
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(os, "fsync", full)
    with pytest.raises(SundogError, match="No space"):
        create.write_file(str(file), b"newer")
    assert (os.listdir(tmp_path), file.read_bytes()) == (["backup"], b"new")


def test_omissions_keep_their_message_ids_in_the_file(gathered):
    gathered.omitted[msg("secret {name}", name="S1")] = msg("it is not a regular file")
    omitted = contents.from_json(contents.to_json(gathered), "backup").omitted
    assert omitted == gathered.omitted
    assert all(isinstance(text, Message) for text in (*omitted.values(), list(omitted)[-1]))
