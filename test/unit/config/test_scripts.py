"""Distributed scripts and the section `clusterpro`."""

import json
import os

import pytest
from hypothesis import example, given, settings, strategies

from sundog.cli.export import write_files
from sundog.config.diff import diff
from sundog.config.install import install
from sundog.config.load import load, parse, validate
from sundog.config.script_files import decode_script, file_bytes
from sundog.console.builder.archive import pack_draft, unpack_upload
from sundog.daemon.config.bundle_store_and_transfer import Bundle, unpack_bundle
from sundog.resource import parameters

BASE = """\
cluster: shop
mode: single
groups:
  db:
    resources:
      server: {type: exec, start: %s}
"""
SOURCE = BASE % "scripts/db/start.sh" + "scripts: [scripts/db/start.sh, scripts/db/data]\n"
CONTENTS = {
    "scripts/db/start.sh": "#!/bin/sh\n# 起動ソフト表\n".encode("shift_jis"),
    "scripts/db/data": b"\xef\xbb\xbf" + "設定\r\n".encode("euc_jp") + bytes(range(256)),
}
FILES = {name: decode_script(raw) for name, raw in CONTENTS.items()}


def parsed(source, files=FILES):
    return parse(source, name="cluster.yaml", types=parameters(), files=files)


def problems(source, files=FILES):
    result = validate(source, name="cluster.yaml", types=parameters(), fetch=files.__getitem__)
    return [f"{problem.severity}: {problem.text}" for problem in result.problems]


@settings(derandomize=True, deadline=None)
@given(strategies.binary())
@example("\U0010fe80\U0010feff".encode() + b"\x80\xed\xb2\x80")
def test_any_bytes_survive_as_valid_text(raw):
    assert file_bytes(json.loads(json.dumps(decode_script(raw), ensure_ascii=False).encode())) == raw


def test_scripts_arrive_byte_for_byte_and_executable(tmp_path):
    first = tmp_path / "first"
    (first / "scripts/db").mkdir(parents=True)
    (first / "cluster.yaml").write_text(SOURCE)
    for name, raw in CONTENTS.items():
        (first / name).write_bytes(raw)
    cluster = load(str(first / "cluster.yaml"), parameters())
    received = unpack_bundle(Bundle(cluster.source, cluster.files).packed(), cluster.digest)
    installed = install(received.source, received.files, str(tmp_path / "etc"))
    write_files(str(tmp_path / "export"), received.files, force=False)
    assert load(installed, parameters()).digest == cluster.digest
    for folder in ("etc", "etc/files", "export"):
        for name, raw in CONTENTS.items():
            assert (tmp_path / folder / name).read_bytes() == raw
            assert os.stat(tmp_path / folder / name).st_mode & 0o777 == 0o700
    draft = {"cluster.yaml": SOURCE, **cluster.files}
    assert unpack_upload("draft.tar", pack_draft(draft)) == draft


def test_changed_script_or_name_restarts_nothing():
    names = "clusterpro: {groups: [{name: 1st.group, group: db}]}\n"
    change = diff(parsed(SOURCE), parsed(SOURCE + names, {**FILES, "scripts/db/start.sh": "exit 0\n"}))
    assert (change.changed, change.live) == ((), ("scripts", "clusterpro"))


@pytest.mark.parametrize(
    "source, expected",
    [
        (BASE % "scripts/db/start.sh", "error: 'scripts/db/start.sh' is not distributed"),
        (BASE % "/bin/true" + "recovery: {script: scripts/x}", "error: 'scripts/x' is not distributed"),
        (BASE % "/bin/true" + "scripts: [scripts/../key]", "'..' component"),
        (BASE % "/bin/true" + "scripts: [bmc]", "it is not below scripts/"),
        (SOURCE.replace("scripts/db/data", "scripts/db/start.sh/x"), "is listed as a file, and is the folder"),
        (
            SOURCE.replace(
                "    resources", "    monitors: {m: {type: command, run: scripts/db/data, zone: z}}\n    resources"
            ),
            "cannot run in zone z",
        ),
        (SOURCE + "clusterpro: {groups: [{name: a, group: db}, {name: a, group: db}]}", "has 'a' twice"),
        (SOURCE + "clusterpro: {monitors: [{name: a, type: genw, checks: [db.x]}]}", "warning: clusterpro.monitors"),
    ],
)
def test_mistakes_are_named(source, expected):
    assert [text for text in problems(source) if expected in text]


def test_script_with_dos_line_ends_gets_a_warning():
    assert "CR LF" in problems(SOURCE, {**FILES, "scripts/db/start.sh": "#!/bin/sh\r\n"})[0]


def test_servers_are_ordered_by_priority():
    servers = "[{name: b, node: n2, priority: 1}, {name: a, node: n1, priority: 0}]"
    assert [one.name for one in parsed(f"{SOURCE}clusterpro: {{servers: {servers}}}").clusterpro.servers] == ["a", "b"]
