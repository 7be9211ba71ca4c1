"""Any spelling of clp.conf gives the same result, a faulty one is named with its line, and nothing goes unreported."""

import gzip
import json
import random
import re
import tarfile
from xml.etree import ElementTree

import pytest
import yaml

from sundog.clusterpro.importer.errors import InputRefused
from unit.clusterpro.importer.samples import (
    PASSWORD,
    SOURCE,
    TEXT,
    add,
    added_todos,
    faults,
    is_as_ready_as_sample,
    line_of,
    run,
    todo,
)

SPELLINGS = {
    "EUC-JP": TEXT.replace("UTF-8", "EUC-JP").encode("euc_jp"),
    "SJIS": TEXT.replace("UTF-8", "SJIS").encode("cp932"),
    "ASCII": TEXT.replace("UTF-8", "ASCII").encode("ascii", "xmlcharrefreplace"),
    "converted, with the old declaration": TEXT.replace("UTF-8", "EUC-JP").encode(),
    "mislabelled": TEXT.replace("UTF-8", "EUC-JP").encode("cp932"),
    "BOM and CR LF": TEXT.replace("\n", "\r\n").encode("utf-8-sig"),
    "UTF-16": TEXT.encode("utf-16"),
    "one line": "".join(line.strip() for line in TEXT.splitlines()).encode(),
    "blank lines first": f"\n \n{TEXT}".encode(),
}


@pytest.mark.parametrize("name", SPELLINGS)
def test_every_spelling_gives_the_same_configuration(name):
    text = run(SPELLINGS[name]).cluster_yaml
    assert text == run().cluster_yaml and "# 表の更新" in text


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        ("solaris<", "windows<", "windows"),
        ("6000", "__TIMEOUT__", "not-a-number"),
        ("6000", "9" * 5000, "not-a-number"),
        ("10.243.0.2", "%%IP%%", "not-an-address"),
        ("start.sh", "../../../../etc/shadow", "leaves-folder"),
        ("<root>", '<!DOCTYPE root [<!ENTITY a "b"><!ENTITY c "&a;&a;">]><root>', "doctype"),
        ("6000", "&undefined;", "not-xml"),
        ("6000", "<a>" * 30, "too-large"),
        ("fip@fip1", "fip@fip9", "unknown-resource"),
        ('<server name="n2"', '<server name="n1"', "duplicate-name"),
    ],
    ids=lambda value: value[:20],
)
def test_fault_is_named_with_its_line(old, new, code):
    assert faults(TEXT.replace(old, new)) == [(code, line_of(old))]


def test_truncated_undecodable_and_oversized_files_are_refused():
    assert faults(TEXT[: TEXT.index(PASSWORD) + 20]) == [("truncated", line_of(PASSWORD))]
    assert faults(SOURCE.data.replace(b"6000", b"\x81\x20\xff")) == [("encoding", line_of("6000"))]
    assert faults(b" " * (5 << 20)) == [("too-large", 1)]
    assert faults(b"") == [("empty", 1)]


def test_missing_script_is_named_in_both_files():
    result = run(files={})
    note = added_todos(result)[0]
    assert todo(result) == ["missing-script"] * 2 and not result.report.is_valid
    assert note.line == line_of("start.sh")
    assert result.cluster_yaml.splitlines()[note.target_line - 1] == "  - scripts/failover1/exec-db/start.sh"


def test_unknown_and_repeated_parts_are_reported_without_their_values():
    text = add("novel/token=hidden", "</exec>").replace("<gid>", 'stray<gid flavour="hidden">')
    text = text.replace("<devname>orders</devname>", "<devname>orders</devname><devname>hidden</devname>")
    report = run(text).report
    assert [(entry.path.rpartition("/")[2], entry.status) for entry in report.elements if not entry.is_known] == [
        (name, "not supported") for name in ("text()", "novel", "token", "devname")
    ]
    assert "/root/group@failover1/gid/@flavour" in report.format()
    assert "hidden" not in report.format() + json.dumps(report.plain())


def test_text_of_users_stays_text():
    comment = 'a&#10;mode: single&#x2028;x: "y" #\\'
    text = TEXT.replace("表の更新", comment).replace("failover1", "1st group: $(x)").replace("fip1", "no")
    text = text.replace("start.sh", "/opt/app/run $(reboot); x")
    files = {name.replace("failover1", "1st group: $(x)"): data for name, data in SOURCE.files.items()}
    result = run(text, files)
    config = yaml.safe_load(result.cluster_yaml)
    resources = config["groups"]["group-1st-group-x"]["resources"]
    assert is_as_ready_as_sample(result) and "mode" not in config and "no" in resources
    assert resources["exec-db"]["start"] == "/opt/app/run '$(reboot);' x"
    assert config["clusterpro"]["groups"] == [
        {"name": "1st group: $(x)", "group": "group-1st-group-x", "comment": 'a mode: single x: "y" #\\'}
    ]


def mutate(root, chance):
    words = ["", "0", "1", "2", "4", "16", "99999", "/", "/a b", "n1", "fip1", "exec-db", "failover1", "grp", "cls"]
    words += [
        "rsc",
        "zfs",
        "::1",
        "10.243.9.0",
        "0.0.0.0",
        "10.0.0.1/99%",
        "'\"\\: #",
        "\u2028",
        "名",
        "x" * 300,
        "userw",
    ]
    tags = [
        "disk",
        "nas",
        "vm",
        "ddns",
        "md",
        "fip",
        "exec",
        "mtw",
        "genw",
        "ipw",
        "diskw",
        "oraclew",
        "httpw",
        "psw",
        "pidw",
        "fipw",
        "db2w",
        "comhb",
        "depend",
        "policy",
    ]
    for _ in range(chance.randint(1, 4)):
        parent = chance.choice([element for element in root.iter() if len(element)])
        element = chance.choice(parent)
        change = chance.randrange(6)
        if change == 0:
            parent.remove(element)
        elif change == 1:
            twin = ElementTree.fromstring(ElementTree.tostring(element))
            twin.set("name", chance.choice(words))
            parent.append(twin)
        elif change == 2:
            old, new = chance.choice(["exec", "volmgr", "fip", "psqlw", "userw", "diskhb"]), chance.choice(tags)
            for found in root.iter():
                found.tag = new if found.tag == old else found.tag
                found.attrib = {key: value.replace(f"{old}@", f"{new}@") for key, value in found.attrib.items()}
        elif not len(element) and element.tag != "password":
            element.text = chance.choice(words)


def test_mutated_files_are_refused_or_fully_reported():
    converted = 0
    for seed in range(150):
        root = ElementTree.fromstring(TEXT)
        mutate(root, random.Random(seed))
        try:
            result = run(ElementTree.tostring(root))
        except InputRefused:
            continue
        converted += 1
        report = result.report
        assert len([entry for entry in report.elements if "/@" not in entry.path]) == len(list(root.iter())), seed
        assert report.is_valid or todo(result), seed
        assert PASSWORD not in result.cluster_yaml + report.format() + json.dumps(report.plain()), seed
    assert converted > 50


@pytest.mark.parametrize(
    "data, cause",
    [
        (gzip.compress(TEXT.encode()), "unpack it"),
        (tarfile.TarInfo("clp.conf").tobuf() + TEXT.encode(), "unpack it"),
        ("cluster: shop\n", "does not begin with '<'"),
        (TEXT.replace("表の更新", "R&D"), "'&' must be written as '&amp;'"),
    ],
    ids=["gzip", "tar", "yaml", "ampersand"],
)
def test_refusal_names_the_cause(data, cause):
    with pytest.raises(InputRefused) as caught:
        run(data)
    assert cause in str(caught.value)


@pytest.mark.parametrize("comment, codec", [("受注データベース", "euc_jp"), ("ﾃﾞｰﾀﾍﾞｰｽ", "shift_jis")])
def test_file_that_declares_sjis_keeps_its_comments(comment, codec):
    text = re.sub(r"[^\0-\x7f]+", comment, re.sub(r'encoding="[^"]+"', 'encoding="SJIS"', TEXT))
    assert f"# {comment}" in run(text.encode(codec)).cluster_yaml


def test_assumed_network_says_that_the_option_did_not_match():
    notes = run(networks=("10.9.0.0/22",)).report.notes_of("assumed")
    assert any(note.text.endswith("no --network contains the address") for note in notes)
