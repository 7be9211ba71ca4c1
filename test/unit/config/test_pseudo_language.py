"""In the pseudo-language, the only English left in a problem or report is what the input has."""

import json
import re

import pytest

from sundog.backup import envelope
from sundog.clusterpro.commands import clpgrp, clptoratio
from sundog.clusterpro.commands.names import find
from sundog.config import fault_tolerance
from sundog.config.load import parse
from sundog.config.risks import find_missing_tie_breaker
from sundog.config.validation_errors import ConfigError
from sundog.control.client import Control
from sundog.errors import SundogError
from sundog.language import PSEUDO
from sundog.language.translation import translate
from sundog.message_codec import attach
from sundog.resource import parameters

CLUSTER = """\
cluster: C1
nodes: {N1: {addresses: [192.0.2.1]}, N2: {addresses: [192.0.2.2]}}
links: {L1: {type: lan, network: 192.0.2.0/24}}
"""
ADDRESS = "{type: floating-ip, address: 192.0.2.1/24}"


def english_in(text):
    return set(re.findall("[a-z]{2,}", translate(text, PSEUDO)))


def load(text):
    return parse(CLUSTER + text, name="F1", types=parameters(), files={})


@pytest.mark.parametrize(
    ("text", "keys"),
    [
        ("timing: &A {}", ""),
        ("timing: {timeout: }", "timing timeout"),
        ("timing: {timeout: X}", "timing timeout"),
        ("timing: {cipher: 1}", "timing timeout cipher protection watchdog ipmi"),
        ("key_file: X", "key file full path"),
        (f"groups: {{G1: {{nodes: [N1, N3], resources: {{R1: {ADDRESS}}}}}}}", ""),
        ("cluster_links: {C2: {key_file: /K, send: {E1: {group: G1}}}}", ""),
    ],
)
def test_problems_of_a_configuration(text, keys):
    with pytest.raises(ConfigError) as caught:
        load(text)
    assert english_in(str(caught.value)) == set(keys.split())


def test_a_secret_in_place_of_its_file_is_not_among_the_arguments():
    with pytest.raises(ConfigError) as caught:
        load("key_file: hunter2")
    assert "hunter2" not in json.dumps(attach(caught.value.answer()))


@pytest.mark.parametrize(
    "text",
    [
        "",
        "quorum: {holders: {D1: {type: disk, device: /dev/rdsk/c0t1d0s6}}}",
        "quorum: {arbiter: ping, targets: [192.0.2.9]}",
        "ledger: zookeeper\nzookeeper: {servers: ['192.0.2.9:2181']}",
    ],
)
def test_fault_tolerance(text):
    cluster = load(text)
    lines = [
        *fault_tolerance.describe_fault_tolerance(cluster).lines(),
        *(risk._replace(line="K").text for risk in find_missing_tie_breaker(cluster)),
    ]
    assert [line for line in lines if english_in(line)] == []


@pytest.mark.parametrize("data", [None, b"", b"text", envelope.MAGIC])
def test_a_file_that_is_no_backup(data, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    if data is not None:
        (tmp_path / "F1").write_bytes(data)
    with pytest.raises(SundogError) as caught:
        envelope.read("F1")
    assert english_in(str(caught.value)) == set()


def test_an_unknown_name_in_a_clp_command():
    with pytest.raises(SundogError) as caught:
        find("group", [], "G1")
    assert english_in(str(caught.value)) == set()


def test_clp_commands_translate_errors_but_not_the_output_for_scripts(monkeypatch, capsys):
    monkeypatch.setenv("LC_MESSAGES", PSEUDO)
    monkeypatch.setattr(Control, "stretch", lambda *_: None)
    assert clpgrp.main(["-s", "-t"]) == 1
    assert clptoratio.main(["-i"]) == 0
    output = capsys.readouterr()
    assert english_in(output.err) == {"clpgrp"}
    assert output.out == "Command succeeded.\n"
